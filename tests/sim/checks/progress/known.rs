//! Violations of the progress checks that the engine is known to commit.
//!
//! A run counts a violation that meets one of these preconditions, and continues. Keep each
//! precondition as narrow as its cause, because it hides every other bug that meets it. Each
//! failure has a scenario in `tests/protocol/progress.rs` that must still fail.

use super::Case;
use super::elections::Election;
use super::joining::Joiner;
use super::latency::{Carrier, Recovery};
use super::messages::Missing;
use super::requests::Call;

/// Write rate in bytes per second from which a write backlog never ends: 64 KiB in 100 ms.
const BACKLOG_RATE: usize = 10 * (64 << 10);

/// A bug that is not fixed yet. Remove its variant together with the bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KnownFailure {
    /// A fast writer that has had a write backlog keeps delaying its writes.
    WriteBacklogNeverEnds,
}

impl KnownFailure {
    pub const ALL: &[KnownFailure] = &[KnownFailure::WriteBacklogNeverEnds];
}

/// Recognizes the known failures among the violations of one check.
pub trait Classify: Case {
    /// The known failure whose precondition this violated case meets.
    fn known_failure(&self) -> Option<KnownFailure> {
        None
    }
}

impl Classify for Call {}

impl Classify for Joiner {}

impl Classify for Election {}

impl Classify for Missing {}

impl Classify for Recovery {
    fn known_failure(&self) -> Option<KnownFailure> {
        let is_fast = self.carrier == Carrier::Writes && self.bytes_per_second >= BACKLOG_RATE;
        is_fast.then_some(KnownFailure::WriteBacklogNeverEnds)
    }
}
