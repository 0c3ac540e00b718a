//! The handoff rule of bans and shared values: when the member that publishes one is gone, the
//! successors take turns until one of them has republished it.
//!
//! Example: the order for a key is A, B, C, and its publisher dies together with A. Nobody knows
//! yet that A is dead, so B waits one turn, sees no copy, and publishes. C sees the copy of B and
//! does nothing. No successor is special, so the last member that knows the value still keeps it.

use std::time::Duration;

use crate::engine::context::Context;
use crate::model::{LifeId, MemberId};
use crate::store::members::owners::score;

/// Time that a successor leaves to those before it. Much longer than a rumor takes, and than
/// members differ in noticing a death.
pub(super) const TURN: Duration = Duration::from_secs(1);

/// Orders the members for one key; the highest comes first. It ignores weights, so that all members
/// agree on it at all times.
pub(super) fn precedence(key: &str, id: &MemberId, life: LifeId) -> (Option<u64>, LifeId) {
    (score(key.as_bytes(), id.as_str(), 1), life)
}

/// The other members that can take over, and whether each has a weight.
pub(super) struct Successors(Vec<(bool, MemberId, LifeId)>);

impl Successors {
    /// The successors among `lives`, which may include this node.
    pub(super) fn among(cx: &Context, lives: impl Iterator<Item = LifeId>) -> Successors {
        let claims = lives.filter(|life| *life != cx.me()).filter_map(|l| cx.members.claim(l));
        Successors(claims.map(|c| (c.contact.weight() > 0, c.life.id.clone(), c.nonce)).collect())
    }

    /// Time for which this node leaves a key to others. Members without a weight come last, because
    /// they are about to leave.
    pub(super) fn wait(&self, cx: &Context, key: &str) -> Duration {
        let local = &cx.members.local().claim;
        let own = (local.contact.weight() > 0, precedence(key, &local.life.id, local.nonce));
        let before =
            self.0.iter().filter(|(has, id, life)| (*has, precedence(key, id, *life)) > own);
        wait_behind(before.count())
    }

    /// Time after which every successor has had its turn.
    pub(super) fn total(&self) -> Duration {
        wait_behind(self.0.len()) + TURN
    }
}

/// Each turn has twice as many successors as the previous turn, in case few of them hold the value.
fn wait_behind(successors: usize) -> Duration {
    TURN * (usize::BITS - successors.leading_zeros())
}
