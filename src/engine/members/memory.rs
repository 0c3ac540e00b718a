//! Memory of the entries of all members, and the part of it that each owner may use.
//!
//! The setting `max_state_size` limits the sum. Three quarters of it are open to every owner. The
//! members that are alive and have answered this node share the last quarter equally, so that
//! neither one owner nor invented members can shut out the others.

use std::time::Duration;

use crate::engine::members::Members;
use crate::engine::members::member::Member;
use crate::model::{LifeId, MemberStatus};
use crate::time::Time;

/// One part in this many of the limit is shared equally. A larger part would protect small owners
/// better, and leave less to a cluster in which one owner has most entries.
const SHARED_PART: usize = 4;

/// Minimum interval between two counts over all members. Near the limit each packet would cause
/// one. Freed memory stays unused for this long, less than a default gossip interval.
const COUNT_INTERVAL: Duration = Duration::from_millis(200);

/// Memory of other members' entries.
#[derive(Debug, Default)]
pub(crate) struct EntryMemory {
    /// Memory in bytes. Too high after entries were removed, until the next count.
    used: usize,
    /// Number of members that share the last quarter, at the last count.
    sharers: usize,
    /// Earliest time of the next count.
    count_after: Time,
}

impl EntryMemory {
    /// Maximum memory in bytes that the entries of `owner` may use now, if `more` bytes of them
    /// arrive. `max`: limit for all entries.
    pub(crate) fn limit_of(
        &mut self,
        now: Time,
        members: &Members,
        max: usize,
        (owner, more): (LifeId, usize),
    ) -> usize {
        let Some(member) = members.get(owner) else { return 0 };
        let (open, local) = (max - max / SHARED_PART, members.local().log.memory());
        if self.used + local + more > open && self.count_after <= now {
            self.count(members);
            self.count_after = now + COUNT_INTERVAL;
        }
        let others = (self.used + local).saturating_sub(member.log.memory());
        let share = if is_sharer(member) { max / SHARED_PART / self.sharers.max(1) } else { 0 };
        open.saturating_sub(others).max(share)
    }

    /// Memory of other members' entries in bytes.
    pub(crate) fn used(&self) -> usize {
        self.used
    }

    /// Whether at least half of the limit `max` is free.
    pub(crate) fn has_room(&mut self, members: &Members, max: usize) -> bool {
        self.count(members);
        self.used + members.local().log.memory() < max / 2
    }

    /// Notes that the memory of an owner's entries has changed.
    pub(crate) fn note(&mut self, before: usize, after: usize) {
        self.used = (self.used + after).saturating_sub(before);
    }

    fn count(&mut self, members: &Members) {
        self.used = members.other_owners().map(|(_, member)| member.log.memory()).sum();
        self.sharers = members.others().filter(|(_, member)| is_sharer(member)).count();
    }
}

/// Whether a member has answered this node and is alive. Records alone prove neither.
fn is_sharer(member: &Member) -> bool {
    member.claim.status == MemberStatus::Alive && member.peer.srtt_us().is_some()
}
