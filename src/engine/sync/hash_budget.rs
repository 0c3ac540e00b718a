//! Limits the entries that are hashed for other members, because hashing delays all other work.

use crate::collections::token_bucket::TokenBucket;
use crate::engine::context::Context;
use crate::model::LifeId;
use crate::time::Time;

/// Maximum bytes hashed per second for other members: one value of the default `max_value_size`.
/// Queries are small, so without a limit one datagram could keep this node busy.
pub(super) const HASH_RATE: f64 = (16 << 20) as f64;

/// Maximum bytes in one burst: the slices of four peers that query at the same moment.
const HASH_BURST: f64 = 4.0 * HASH_RATE;

/// Bytes that may be hashed now.
#[derive(Debug)]
pub(super) struct HashBudget(TokenBucket);

impl HashBudget {
    /// A full budget.
    pub(super) fn new(now: Time) -> HashBudget {
        HashBudget(TokenBucket::new(now, HASH_RATE, HASH_BURST))
    }

    /// A budget that allows nothing.
    #[cfg(test)]
    pub(super) fn empty() -> HashBudget {
        HashBudget(TokenBucket::new(Time::default(), 0.0, 0.0))
    }

    /// Whether the entries of these owners may be hashed. Spends their size.
    pub(super) fn spend(&mut self, cx: &Context, owners: &[LifeId]) -> bool {
        let bytes: usize = owners.iter().map(|owner| state_size(cx, *owner)).sum();
        self.0.spend(cx.now, bytes.min(HASH_BURST as usize), 0.0)
    }
}

/// Size in bytes of an owner's entries, at least 1.
pub(super) fn state_size(cx: &Context, owner: LifeId) -> usize {
    cx.members.get(owner).map_or(0, |m| m.log.size().1 + 1)
}
