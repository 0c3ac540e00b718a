//! The members that can carry shared values, and the order in which they take one over.

use std::time::Duration;

use crate::engine::context::Context;
use crate::model::keys::key;
use crate::model::{LifeId, MemberId};
use crate::store::SetRequest;
use crate::store::members::owners::score;
use crate::wire::value::{self, Plain};

/// Time that an heir leaves to those before it. Much longer than a rumor takes, and than members
/// differ in noticing a death.
const TURN: Duration = Duration::from_secs(1);

/// Orders the members for one key; the highest comes first. It ignores weights, so that all members
/// agree on it at all times.
pub(super) fn precedence(key: &str, id: &MemberId, life: LifeId) -> (Option<u64>, LifeId) {
    (score(key.as_bytes(), id.as_str(), 1), life)
}

/// Publishes that this node can carry values, and whether it doubts its old ones.
pub(super) fn announce(cx: &Context, doubts: bool) {
    let (type_url, value) = value::encode(Plain::Bool(doubts));
    // Fails only if this node has left or failed, and then it inherits nothing.
    let _ = cx.store.set_reserved(cx.now, key::SHARES, SetRequest::if_changed(type_url, &value));
}

/// Whether a member states that it doubts its old values; `None` if it has held none.
pub(super) fn doubts(cx: &Context, life: LifeId) -> Option<bool> {
    cx.store.entry(key::SHARES, life).map(|entry| {
        matches!(value::read(entry.type_url(), entry.value(), false), Plain::Bool(true))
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
