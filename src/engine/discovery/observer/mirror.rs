//! Keeps an observer's shared values equal to those of its cluster.
//!
//! Every node keeps the winning version of a key when its carrier departs, because a member must
//! republish it. An observer cannot republish. So if no member does, the cluster has lost or
//! deleted that version, and the observer drops it too.
//!
//! Example: observer O has `maintenance` from member A. A stops, and B starts with no state. O
//! syncs with B, finds no carrier for `maintenance`, waits for a handoff, and reports a deletion.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::context::Context;
use crate::store::entries::entry::Entry;
use crate::store::shared::index::{carried_rank, rank};
use crate::time::Time;

/// Time for a republished version to reach this node, including a few retransmissions.
const PROPAGATION_TIME: Duration = Duration::from_secs(5);

/// Members republish in turns of this length, with twice as many members in each turn.
const HANDOFF_TURN: Duration = Duration::from_secs(1);

/// Maximum number of keys scanned or dropped in one step, so that packets do not wait for long.
const KEYS_MAX: usize = 16_384;

/// Finds and drops the versions that no member carries.
#[derive(Debug, Default)]
pub(super) struct Mirror {
    /// The digest and the count of applied entries when the last scan began.
    scanned: Option<(u64, u64)>,
    /// The keys that the current scan has not checked yet.
    unchecked: Vec<Box<str>>,
    /// Keys whose winning version has no carrier, and since when.
    uncarried: BTreeMap<Box<str>, Time>,
}

impl Mirror {
    /// Call it about once a second. `is_receiving`: a transfer may still bring a missing version.
    pub(super) fn step(&mut self, cx: &Context, is_receiving: bool) {
        if !cx.store.is_synced() {
            *self = Mirror::default();
            return;
        }
        self.scan(cx);
        if is_receiving {
            return;
        }
        let turns = usize::BITS - cx.members.peer_count().leading_zeros();
        let overdue = cx.now.back(PROPAGATION_TIME + HANDOFF_TURN * turns);
        let due = self.uncarried.iter().filter(|(_, since)| **since <= overdue).take(KEYS_MAX);
        for key in due.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.uncarried.remove(&key);
            let Some((version, copies)) = uncarried_version(cx, &key) else { continue };
            cx.store.forget_shared(cx.now, &version);
            // The members may have an older version, for example from a file.
            copies.iter().for_each(|copy| cx.store.take_in(cx.now, copy));
        }
    }

    /// Checks the next keys. A new scan begins only if members or entries have changed.
    fn scan(&mut self, cx: &Context) {
        let state = Some((cx.members.digest(), cx.counters.entries_applied));
        if self.unchecked.is_empty() && self.scanned != state {
            (self.scanned, self.unchecked) = (state, cx.store.shared_keys());
        }
        for key in self.unchecked.split_off(self.unchecked.len().saturating_sub(KEYS_MAX)) {
            if uncarried_version(cx, &key).is_some() {
                self.uncarried.entry(key).or_insert(cx.now);
            } else {
                self.uncarried.remove(&key);
            }
        }
    }
}

/// The winning version of a key if no present member carries it, with the members' older copies.
fn uncarried_version(cx: &Context, key: &str) -> Option<(Entry, Vec<Entry>)> {
    let winner = cx.store.shared_version(key)?;
    let mut copies = cx.store.shared_copies(key);
    copies.retain(|copy| cx.store.members.status(copy.head().life.nonce).is_present());
    let differs = match copies.iter().filter_map(|copy| carried_rank(copy, cx.now)).max() {
        Some(best) => best < rank(&winner),
        None => !winner.head().deleted,
    };
    differs.then_some((winner, copies))
}
