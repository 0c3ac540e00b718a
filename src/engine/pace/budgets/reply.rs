//! Limits answers to an unproven address: they never have more bytes than the packet that they
//! answer.

/// Budget of the packet that is being handled.
#[derive(Debug, Default)]
pub(crate) struct ReplyBudget {
    room: usize,
    is_stranger_answered: bool,
    is_proven: bool,
    is_compared: bool,
    is_summed: bool,
}

impl ReplyBudget {
    /// Starts with a packet of `size` bytes.
    pub(crate) fn reset(&mut self, size: usize) {
        *self = ReplyBudget { room: size, ..ReplyBudget::default() };
    }

    /// Bytes that are left.
    pub(crate) fn room(&self) -> usize {
        self.room
    }

    /// Takes the bytes of an answer, if there is room for it.
    pub(crate) fn spend(&mut self, size: usize) -> bool {
        let is_allowed = size <= self.room;
        if is_allowed {
            self.room -= size;
        }
        is_allowed
    }

    /// Notes that the packet has returned a token of this node from its source address.
    pub(crate) fn note_proof(&mut self) {
        self.is_proven = true;
    }

    /// Whether the packet has returned such a token, so that its sender is no forger.
    pub(crate) fn is_proven(&self) -> bool {
        self.is_proven
    }

    /// Whether a request for a comparison may be answered: once per packet.
    pub(crate) fn may_compare(&mut self) -> bool {
        !std::mem::replace(&mut self.is_compared, true)
    }

    /// Whether sums over all members may be computed: once per packet.
    pub(crate) fn may_sum(&mut self) -> bool {
        !std::mem::replace(&mut self.is_summed, true)
    }

    /// Whether a sender that is not a member may be answered: once per packet.
    pub(crate) fn may_answer_stranger(&mut self) -> bool {
        !std::mem::replace(&mut self.is_stranger_answered, true)
    }
}
