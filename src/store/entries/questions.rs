//! Positions of lives that this node does not know.
//!
//! Such a life may be a former one of its member. Or it is a later one, and the journal here is of
//! a life that has ended, which the reader may have read already. A position does not show which.
//! So the reader waits until the engine has confirmed that the life here is the latest.

use crate::collections::recent::Recent;

/// Maximum number of positions that are remembered for a life. A further one replaces the oldest.
const QUESTIONS_MAX: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    New,
    /// The engine looks for an answer.
    Asked,
    Former,
}

/// The unknown lives in positions for one known life, each by its bits in a position.
#[derive(Default)]
pub(super) struct Questions(Recent<(u64, Stage), QUESTIONS_MAX>);

impl Questions {
    /// Whether a life is confirmed to be a former one; `None` if no reader has named it.
    pub(super) fn is_former(&self, bits: u64) -> Option<bool> {
        self.0.iter().find(|(known, _)| *known == bits).map(|(_, stage)| *stage == Stage::Former)
    }

    /// Adds a life that no reader has named yet.
    pub(super) fn add(&mut self, bits: u64) {
        self.0.push((bits, Stage::New));
    }

    /// Notes that the engine has taken the questions so far.
    pub(super) fn on_asked(&mut self) {
        self.advance(Stage::New, Stage::Asked);
    }

    /// Notes that the known life was the latest after the engine had taken the questions.
    pub(super) fn on_confirmed(&mut self) {
        self.advance(Stage::Asked, Stage::Former);
    }

    fn advance(&mut self, from: Stage, to: Stage) {
        self.0.iter_mut().filter(|(_, stage)| *stage == from).for_each(|(_, stage)| *stage = to);
    }
}
