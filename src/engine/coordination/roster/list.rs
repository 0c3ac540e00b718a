//! The list that the host reads: the voters, and the guests.
//!
//! A guest has the entry but does not vote, because it has no `roster_key` or has the rule
//! `local`. Each node lists and drops guests by its own view.

use std::collections::{BTreeMap, BTreeSet};

use crate::config::RosterRule;
use crate::engine::context::Context;
use crate::engine::coordination::roster::decision::is_quorum;
use crate::engine::coordination::roster::peers::{Peers, takes_part};
use crate::model::LifeId;
use crate::store::entries::entry::Entry;

/// The listed members with their entries.
#[derive(Debug, Default)]
pub(super) struct List {
    entries: BTreeMap<LifeId, Entry>,
    /// Those that count for the majority without a vote.
    guests: BTreeSet<LifeId>,
    /// The host has this list.
    is_shown: bool,
}

/// The entry with which a member wants to be listed.
pub(super) fn entry_of(cx: &Context, life: LifeId) -> Option<Entry> {
    cx.store.entry(&cx.settings.roster_key, life).filter(|entry| entry.is_visible(cx.now))
}

impl List {
    /// The listed members.
    pub(super) fn lives(&self) -> impl Iterator<Item = LifeId> + '_ {
        self.entries.keys().copied()
    }

    pub(super) fn has_guests(&self) -> bool {
        !self.guests.is_empty()
    }

    pub(super) fn is_guest(&self, life: LifeId) -> bool {
        self.guests.contains(&life)
    }

    /// Whether a member has another entry than the listed one.
    fn has_news(&self, cx: &Context, life: LifeId) -> bool {
        entry_of(cx, life).is_some_and(|new| !self.entries.get(&life).is_some_and(|e| e.same(&new)))
    }

    /// Whether the members that satisfy `is_with` are a majority of the voters and guests.
    pub(super) fn is_majority(
        &self,
        cx: &Context,
        (peers, voters): (&Peers, &[LifeId]),
        is_with: impl Fn(LifeId) -> bool,
    ) -> bool {
        let guests = self.guests.iter().filter(|guest| !voters.contains(guest));
        let all: Vec<LifeId> = voters.iter().chain(guests).copied().collect();
        cx.settings.roster_rule == RosterRule::Local
            || is_quorum(&all, |life| peers.has_ended(cx, life), is_with)
    }

    /// Follows the roll and the guests, and shows changes to the host.
    pub(super) fn update(&mut self, cx: &Context, peers: &mut Peers, voters: &[LifeId]) {
        if cx.members.role().writes() {
            // The voters of this node's former roster count until they have followed it.
            self.guests.extend(self.entries.keys().filter(|life| !voters.contains(life)));
        }
        let may_drop = self.is_majority(cx, (peers, voters), |life| peers.is_alive(cx, life));
        for life in self.lives() {
            if may_drop && peers.is_overdue(cx, life) && !voters.contains(&life) {
                peers.time_out(life);
            }
        }
        let listed = self.entries.len();
        self.entries.retain(|life, _| !peers.has_ended(cx, *life));
        self.is_shown &= listed == self.entries.len();
        let guests = new_guests(cx, peers);
        self.guests.extend(guests.into_iter().filter(|life| !self.entries.contains_key(life)));
        self.guests.retain(|life| !peers.has_ended(cx, *life) && !voters.contains(life));
        let wanted = voters.iter().chain(&self.guests).chain(self.entries.keys());
        for life in wanted.copied().collect::<BTreeSet<_>>() {
            if self.has_news(cx, life) && !peers.has_ended(cx, life) {
                self.entries.extend(entry_of(cx, life).map(|entry| (life, entry)));
                self.is_shown = false;
            }
        }
        if !std::mem::replace(&mut self.is_shown, true) {
            cx.store.set_roster(self.entries.values().cloned().collect());
        }
    }
}

/// Whether the entry of a member has overtaken its earlier entries, which may include the mark of a
/// voter. If they do not, their arrival is no news for the roster.
pub(super) fn has_undecided_guest(cx: &Context) -> bool {
    cx.members.others().any(|(life, member)| {
        let is_early = |entry: Entry| member.log.held().watermark < entry.seq();
        member.is_present() && entry_of(cx, life).is_some_and(is_early) && !takes_part(cx, life)
    })
}

/// The members that may be listed as guests now.
fn new_guests(cx: &Context, peers: &Peers) -> Vec<LifeId> {
    let is_local = cx.settings.roster_rule == RosterRule::Local;
    // Newcomers must not turn the smaller side of a partition into a majority.
    if !is_local && peers.silent().len() > 0 {
        return Vec::new();
    }
    let guests = cx.members.others().filter(|(life, member)| {
        // The mark of a voter has a lower number than its entry, but may arrive later.
        let has_no_mark =
            |entry: Entry| member.log.held().watermark >= entry.seq() && !takes_part(cx, *life);
        member.is_present() && entry_of(cx, *life).is_some_and(|e| is_local || has_no_mark(e))
    });
    let own = entry_of(cx, cx.me()).filter(|_| is_local).map(|_| cx.me());
    guests.map(|(life, _)| life).chain(own).collect()
}
