//! The reasons for a probe, and which means each one uses.

use std::time::Duration;

use crate::engine::detector::path::Lost;
use crate::engine::detector::pings::PingSize;
use crate::model::LifeId;
use crate::wire::frame::Record;

/// Why a member is probed.
#[derive(Clone, Debug)]
pub(super) enum ProbeReason {
    /// It is the successor on the ring, or this node stands in for its predecessor.
    Ring,
    /// Another member is unreachable, and many more may be lost.
    Sweep,
    /// Its turn in random order.
    Random,
    /// `accuser` suspects it and requests a vote.
    Vote { accuser: LifeId },
    /// `asker` sent a `PING_REQ` with this number, and expects a `NACK` after this time.
    Relay { asker: LifeId, seq: u32, within: Duration },
    /// A suspicion of another member is overdue.
    Overdue,
    /// This record accuses it, and is too old to be trusted.
    Verify(Box<Record>),
    /// `relay` has reached it. Does this node reach it too?
    Direct { relay: LifeId },
    /// Entries for it were lost. An answer shows that the path is the cause.
    Path(Lost),
}

impl ProbeReason {
    /// Whether the probe is a regular turn of failure detection. Its answer is compared too.
    pub(super) fn is_turn(&self) -> bool {
        matches!(self, ProbeReason::Ring | ProbeReason::Sweep | ProbeReason::Random)
    }

    /// Whether a TCP connection shows why there is no answer.
    pub(super) fn connects(&self) -> bool {
        !matches!(self, ProbeReason::Direct { .. }) && self.size() == PingSize::Small
    }

    pub(super) fn size(&self) -> PingSize {
        match self {
            ProbeReason::Path(Lost::LargePackets(_)) => PingSize::Full,
            _ => PingSize::Small,
        }
    }

    /// Whether other members probe the target too if it does not answer.
    pub(super) fn uses_relays(&self) -> bool {
        self.is_turn() || matches!(self, ProbeReason::Overdue | ProbeReason::Verify(_))
    }
}
