//! A node that was cut off for very long doubts its old values: others may have deleted them, and
//! forgotten that. In doubt it rather keeps a value than loses it.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::engine::context::Context;
use crate::model::LifeId;
use crate::store::entries::entry::Entry;
use crate::time::Time;

/// Time in which the other side shows its values, and whether it doubts too.
const DOUBT_TIME: Duration = Duration::from_secs(60);

/// The present members that have run for as long as a deletion is remembered, up to `end`.
pub(super) fn elders(cx: &Context, end: Time) -> impl Iterator<Item = LifeId> + '_ {
    let start = end.back(cx.settings.record_time());
    let elders = cx.members.others().filter(move |(_, m)| m.is_present() && m.claim.since <= start);
    elders.map(|(life, _)| life)
}

/// One period of doubt.
#[derive(Debug)]
pub(super) struct Doubt {
    /// Versions that have arrived since then are newer than any forgotten deletion.
    before: Time,
    began: Time,
    /// Members that have held shared values all along.
    witnesses: BTreeSet<LifeId>,
    /// Members that were cut off as well. If they counted, all sides would drop their values.
    fellows: BTreeSet<LifeId>,
}

impl Doubt {
    pub(super) fn new(now: Time, before: Time) -> Doubt {
        Doubt { before, began: now, witnesses: BTreeSet::new(), fellows: BTreeSet::new() }
    }

    /// When it is decided.
    pub(super) fn end(&self) -> Time {
        self.began + DOUBT_TIME
    }

    /// Notes what the members state. Returns whether one of them shows that values must go.
    pub(super) fn has_witness(&mut self, cx: &Context) -> bool {
        for life in elders(cx, self.began) {
            match cx.store.mark_of(life).map(|mark| mark.doubts) {
                Some(true) => _ = self.fellows.insert(life),
                Some(false) => _ = self.witnesses.insert(life),
                None => {}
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
        version.head().received <= self.before
            && !cx.store.shared_copies(version.key()).iter().any(is_of_other)
    }
}
