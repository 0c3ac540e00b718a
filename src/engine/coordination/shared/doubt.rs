//! A node that was away for very long doubts its old values: others may have deleted them, and
//! forgotten that. In doubt it rather keeps a value than loses it.
//!
//! Only a member whose *history* reaches back to before the absence can show that a value was
//! deleted. A member inherits the history of the members that it syncs from. For example, C is away
//! while A deletes a value and is then replaced by A2. A2 has A's history, so C drops the value. If
//! A2 had bootstrapped a new cluster instead, C would have the only copy, and would keep it.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::engine::context::Context;
use crate::model::keys::key;
use crate::model::{JoinStage, LifeId};
use crate::store::entries::entry::Entry;
use crate::store::shared::mark::Mark;
use crate::time::Time;

/// Time in which the other side shows its values, and whether it doubts too.
const DOUBT_TIME: Duration = Duration::from_secs(60);

/// Interval at which the marks are read. It is short because the doubted values are withheld
/// meanwhile, also from a new cluster that needs them.
const INTERVAL: Duration = Duration::from_millis(250);

/// The marks of the other present members.
fn marks(cx: &Context) -> impl Iterator<Item = (LifeId, Mark)> + '_ {
    let entries = cx.store.get(cx.now, None, key::SHARES, false);
    entries.into_iter().filter_map(|view| {
        let life = Some(view.entry.head().life.nonce).filter(|life| *life != cx.me())?;
        Some((life, cx.store.mark_of(life).filter(|_| cx.members.contains(life))?))
    })
}

/// The start of the longest history among the other present members, if any of them has a mark.
pub(super) fn inherited_history(cx: &Context) -> Option<Time> {
    marks(cx).map(|(_, mark)| if mark.doubts { cx.now } else { mark.history }).min()
}

/// A pause or isolation that was longer than deletions are remembered.
#[derive(Clone, Copy, Debug)]
pub(super) struct Absence {
    /// When it began.
    pub since: Time,
    /// Versions that have arrived since then are newer than any forgotten deletion.
    pub before: Time,
}

/// One period of doubt.
#[derive(Debug)]
pub(super) struct Doubt {
    absence: Absence,
    began: Time,
    /// Position of the change log when it began.
    position: u64,
    /// Members whose history covers the absence.
    witnesses: BTreeSet<LifeId>,
    /// Members that were cut off as well. If they counted, all sides would drop their values.
    fellows: BTreeSet<LifeId>,
}

impl Doubt {
    pub(super) fn new(cx: &Context, absence: Absence) -> Doubt {
        let (witnesses, fellows) = Default::default();
        Doubt { absence, began: cx.now, position: cx.members.changes.head(), witnesses, fellows }
    }

    /// When to read the marks again; `None` if it is decided. Call it after [`Doubt::has_witness`].
    pub(super) fn next(&self, cx: &Context) -> Option<Time> {
        // After a match with a synced peer, this node has the marks of the whole other side.
        let has_all_marks = || {
            let synced = cx.members.others().filter(|(_, m)| m.claim.stage == JoinStage::Synced);
            synced.map(|(_, m)| m.peer.contact().proven).any(|proven| proven >= self.position)
        };
        let is_new_cluster =
            self.witnesses.is_empty() && self.fellows.is_empty() && has_all_marks();
        (cx.now < self.began + DOUBT_TIME && !is_new_cluster).then(|| cx.now + INTERVAL)
    }

    /// Notes what the members state. Returns whether one of them shows that values must go.
    pub(super) fn has_witness(&mut self, cx: &Context) -> bool {
        for (life, mark) in marks(cx) {
            if mark.doubts {
                self.fellows.insert(life);
            } else if mark.history <= self.absence.since {
                self.witnesses.insert(life);
            }
        }
        !self.witnesses.is_subset(&self.fellows)
    }

    /// Whether a version is old, and no other present member has any version of its key.
    pub(super) fn covers(&self, cx: &Context, version: &Entry) -> bool {
        let is_of_other = |copy: &Entry| {
            let life = copy.head().life.nonce;
            life != cx.me() && cx.store.members.status(life).is_present()
        };
        version.head().received <= self.absence.before
            && !cx.store.shared_copies(version.key()).iter().any(is_of_other)
    }
}
