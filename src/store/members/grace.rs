//! The dead members for which messages are still queued (`message_grace`).
//!
//! A grace starts in the same step in which the member list shows the death, so no concurrent
//! `send` can skip the member. Only the engine lets it expire, because it must then report a gap.

use super::{Members, Table};
use crate::collections::hash::HashSet;
use crate::model::{Claim, LifeId, MemberStatus};

/// Whether messages can be sent to a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    Present,
    InGrace,
    Gone,
}

#[derive(Debug, Default)]
pub(super) struct Grace {
    is_enabled: bool,
    members: HashSet<LifeId>,
    /// The members whose topics are unknown, because they died before this node joined.
    unmet: Vec<LifeId>,
}

impl Grace {
    pub(super) fn on_change(&mut self, row: &Claim, was_present: bool, is_banned: bool) {
        if is_banned || !row.is_cut_off() {
            self.end(row.nonce);
        } else if was_present && self.is_enabled {
            self.members.insert(row.nonce);
        }
    }

    pub(super) fn end(&mut self, life: LifeId) {
        self.members.remove(&life);
    }
}

impl Table {
    pub(super) fn reach(&self, life: LifeId) -> Reach {
        if self.status(life).is_some_and(MemberStatus::is_present) {
            Reach::Present
        } else if self.grace.members.contains(&life) {
            Reach::InGrace
        } else {
            Reach::Gone
        }
    }
}

impl Members {
    pub(in crate::store) fn enable_grace(&self) {
        self.table.write().grace.is_enabled = true;
    }

    /// Whether a member is dead, and messages are still queued for it.
    pub fn is_in_grace(&self, life: LifeId) -> bool {
        self.table.read().grace.members.contains(&life)
    }

    /// Starts or ends the time in which a member gets every broadcast.
    pub(crate) fn set_unmet(&self, life: LifeId, is_unmet: bool) {
        let table = &mut *self.table.write();
        table.grace.unmet.retain(|other| *other != life);
        if is_unmet {
            table.grace.unmet.push(life);
            table.grace.members.insert(life);
        } else if table.status(life).is_none() {
            table.grace.end(life);
        }
    }

    /// Whether a member gets every broadcast.
    pub fn is_unmet(&self, life: LifeId) -> bool {
        self.table.read().grace.unmet.contains(&life)
    }

    /// Adds those members to the receivers of a broadcast. Returns how many were missing.
    pub(in crate::store) fn add_unmet(&self, receivers: &mut Vec<LifeId>) -> usize {
        let known = receivers.len();
        for life in &self.table.read().grace.unmet {
            if !receivers.contains(life) {
                receivers.push(*life);
            }
        }
        receivers.len() - known
    }

    pub(in crate::store) fn has_any_in_grace(&self) -> bool {
        !self.table.read().grace.members.is_empty()
    }

    pub(crate) fn end_message_grace(&self, life: LifeId) {
        self.table.write().grace.end(life);
    }

    /// Looks up several members atomically.
    pub(crate) fn with_reach<R>(&self, read: impl FnOnce(&dyn Fn(LifeId) -> Reach) -> R) -> R {
        let table = self.table.read();
        read(&|life| table.reach(life))
    }
}
