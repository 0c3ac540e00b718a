//! Each accepted message reaches a listener that outlives the fault, or that listener gets a gap.
//! No message is lost unless a limit was reached.

use super::{Case, Check, Excuse, Verdict};

/// What has become of a message's sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sender {
    Running,
    /// It has exited cleanly, whether or not its flush succeeded.
    Left,
    /// The same, but it was separated from the listener, and no survivor has seen it leave.
    LeftUnheard,
    Crashed,
}

/// A documented reason to give up on a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The sender has filled its `max_message_buffer`.
    SendBuffer,
    /// One of the two members has banned the other, or has considered it dead outside a grace.
    Separation,
    /// The sender has left, and its flush has timed out.
    LeaveTimeout,
}

/// A message that `send` has accepted, and that has not reached a listener that still runs.
#[derive(Clone, Copy, Debug)]
pub struct Missing {
    pub number: u64,
    pub from: usize,
    /// `None` for a message to any one listener.
    pub to: Option<usize>,
    pub sender: Sender,
    /// The listener got a gap in the message's place.
    pub has_gap: bool,
    /// The listener has lost all its peers at once, so it needs nobody to tell it of a loss.
    pub was_isolated: bool,
    pub limit: Option<Limit>,
    /// A fault has touched the sender or the listener since the cluster was last healthy. A slow
    /// link that all listeners share is not a fault: it must only slow the sender down.
    pub was_disturbed: bool,
}

impl Case for Missing {
    const CHECK: Check = Check::Messages;

    fn verdict(&self) -> Verdict {
        let violated = |why: &str| Verdict::Violated(why.to_owned());
        if self.was_isolated && !self.has_gap {
            violated("an isolated listener got neither a message nor a gap")
        } else if self.sender == Sender::Crashed {
            if self.has_gap { Verdict::Held } else { Verdict::Excused(Excuse::SenderCrashed) }
        } else if !self.has_gap && self.sender == Sender::LeftUnheard {
            Verdict::Excused(Excuse::SenderLeftUnheard)
        } else if !self.has_gap {
            violated("a listener got neither a message nor a gap")
        } else if !self.was_disturbed {
            violated("a message between two healthy members was dropped")
        } else if self.limit.is_none() {
            violated("a message was dropped although no limit was reached")
        } else {
            Verdict::Held
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A loss that the manual allows: the listener was declared dead, and got a gap.
    const FLAGGED: Missing = Missing {
        number: 1,
        from: 0,
        to: Some(1),
        sender: Sender::Running,
        has_gap: true,
        was_isolated: false,
        limit: Some(Limit::Separation),
        was_disturbed: true,
    };

    #[test]
    fn loss_without_a_gap_fails_unless_the_sender_has_crashed() {
        let silent = |sender| Missing { sender, has_gap: false, ..FLAGGED };
        assert!(silent(Sender::Running).is_violated());
        assert!(silent(Sender::Left).is_violated());
        assert_eq!(silent(Sender::Crashed).verdict(), Verdict::Excused(Excuse::SenderCrashed));
        assert!(Missing { was_isolated: true, ..silent(Sender::Crashed) }.is_violated());
    }

    #[test]
    fn loss_with_a_gap_needs_a_fault_and_a_limit() {
        assert_eq!(FLAGGED.verdict(), Verdict::Held);
        assert!(Missing { limit: None, ..FLAGGED }.is_violated());
        assert!(Missing { was_disturbed: false, ..FLAGGED }.is_violated());
    }
}
