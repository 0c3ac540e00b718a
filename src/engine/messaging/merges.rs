//! Recognizes a member that has run beside this node without either knowing of the other.
//!
//! Example: the only worker on the seed host C restarts during an outage, and bootstraps a cluster
//! of its own. When it later meets A, neither has seen the other die, and to A it looks like any
//! newcomer. But C can tell: A is older than C's sync, so an ordinary join would have shown it.
//!
//! The entry `cluster:grace` is written at the sync, so it tells whether A was serving clients, or
//! was itself still waiting for a seed, as in a cold start.

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::membership::merge::OLD_CLAIM;
use crate::model::LifeId;
use crate::model::keys::key;
use crate::time::Time;

/// When a member with a grace became synced.
pub(super) fn synced_at(cx: &Context, life: LifeId) -> Option<Time> {
    cx.store.entry(key::GRACE, life).map(|entry| entry.head().written())
}

#[derive(Debug, Default)]
pub(super) struct Merges {
    /// When this node last became synced.
    own_sync: Option<Time>,
    /// The members that have arrived since then, and when. Their entries have not arrived yet.
    arrivals: HashMap<LifeId, Time>,
}

impl Merges {
    pub(super) fn on_synced(&mut self, now: Time) {
        self.own_sync = Some(now);
    }

    pub(super) fn on_added(&mut self, cx: &Context, life: LifeId) {
        if cx.store.is_synced() && !cx.settings.message_grace.is_zero() && life != cx.me() {
            self.arrivals.insert(life, cx.now);
        }
    }

    /// Takes the members whose entries have now shown that they come from another side.
    pub(super) fn take_merged(&mut self, cx: &Context) -> Vec<LifeId> {
        let mut merged = Vec::new();
        self.arrivals.retain(|life, met_at| {
            let Some(claim) = cx.members.get(*life).map(|member| &member.claim) else {
                return false;
            };
            let Some(synced) = synced_at(cx, *life) else {
                return cx.now < *met_at + cx.settings.message_grace;
            };
            // A suspicion restarts the age of a claim, so the entry can be the older of the two.
            let is_older = Some(claim.since.min(synced)) <= self.own_sync;
            merged.extend((is_older && synced + OLD_CLAIM <= *met_at).then_some(*life));
            false
        });
        merged.sort_unstable();
        merged
    }
}
