//! The members that can carry shared values, and the order in which they take one over.

use std::time::Duration;

use crate::engine::context::Context;
use crate::model::keys::key;
use crate::model::{LifeId, MemberId};
use crate::store::members::owners::score;

/// Time that an heir leaves to those before it. Much longer than a rumor takes, and than members
/// differ in noticing a death.
const TURN: Duration = Duration::from_secs(1);

/// Time after which a member is surely synced, unless it is cut off.
const NEW_TIME: Duration = Duration::from_secs(60);

/// Orders the members for one key; the highest comes first. It ignores weights, so that all members
/// agree on it at all times.
pub(super) fn precedence(key: &str, id: &MemberId, life: LifeId) -> (Option<u64>, LifeId) {
    (score(key.as_bytes(), id.as_str(), 1), life)
}

/// Whether a member is present that may not be synced yet. Members of older releases never have a
/// mark, so they count only for a while.
pub(super) fn has_newcomer(cx: &Context) -> bool {
    cx.members.others().any(|(life, member)| {
        member.is_present()
            && cx.now.since(member.claim.since) < NEW_TIME
            && cx.store.mark_of(life).is_none()
    })
}

/// The other present members that have announced themselves, and whether each has a weight.
pub(super) struct Heirs(Vec<(bool, MemberId, LifeId)>);

impl Heirs {
    pub(super) fn read(cx: &Context) -> Heirs {
        let entries = cx.store.get(cx.now, None, key::SHARES, false);
        let lives = entries.iter().map(|view| view.entry.head().life.nonce);
        let claims = lives.filter(|life| *life != cx.me()).filter_map(|l| cx.members.claim(l));
        Heirs(claims.map(|c| (c.contact.weight() > 0, c.life.id.clone(), c.nonce)).collect())
    }

    /// Time for which this node leaves a key to others. Each turn has twice as many heirs, in case
    /// few hold the value. Members without a weight come last, because they go soon.
    pub(super) fn wait(&self, cx: &Context, key: &str) -> Duration {
        let local = &cx.members.local().claim;
        let own = (local.contact.weight() > 0, precedence(key, &local.life.id, local.nonce));
        let before =
            self.0.iter().filter(|(has, id, life)| (*has, precedence(key, id, *life)) > own);
        TURN * (usize::BITS - before.count().leading_zeros())
    }
}
