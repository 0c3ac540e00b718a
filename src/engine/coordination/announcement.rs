//! Confirms that all present members have this node's current record, with its weight and tags.
//!
//! A draining node sets `weight=0` and waits here; after that, no member assigns a key to it.
//! Rumors carry the record. This module only queries which incarnation each member has.

use crate::engine::context::Context;
use crate::engine::coordination::confirmation::{self, Confirmation, names};
use crate::engine::link::outbox::Target;
use crate::engine::membership::inform;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::Purpose;

/// The members that have not confirmed the record yet.
#[derive(Debug)]
pub(crate) struct Announcement {
    /// The highest ticket that this confirmation serves.
    ticket: u64,
    /// The incarnation that they must have.
    incarnation: u64,
    confirmation: Confirmation,
}

impl Default for Announcement {
    fn default() -> Announcement {
        let confirmation = Confirmation::new(&confirmation::RECORD, Time::NEVER);
        Announcement { ticket: 0, incarnation: 0, confirmation }
    }
}

/// Sends this node's record to a peer, and asks which incarnation the peer has.
pub(crate) fn query(cx: &mut Context, to: Target) {
    inform::send_records(cx, to, &[cx.me()]);
    cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[cx.me()]));
}

impl Announcement {
    /// Starts a confirmation if the application has begun a new wait.
    pub(crate) fn start_if_requested(&mut self, cx: &mut Context) {
        let ticket = cx.store.announcement_requested();
        if ticket == self.ticket {
            return;
        }
        let incarnation = cx.members.local().claim.incarnation;
        self.ticket = ticket;
        // Nobody lists an observer, so it has nothing to announce.
        if std::mem::replace(&mut self.incarnation, incarnation) != incarnation
            && cx.members.role().is_listed()
        {
            let peers = cx.members.ring.iter().copied().filter(|life| *life != cx.me());
            self.confirmation.add_members(cx, peers);
        }
        self.confirmation.reschedule(cx.now);
        self.on_timeout(cx);
    }

    /// Notes that a peer has stated this incarnation of this node.
    pub(crate) fn on_record_seen(&mut self, cx: &mut Context, peer: LifeId, incarnation: u64) {
        if incarnation >= self.incarnation
            && self.confirmation.remove(peer)
            && self.confirmation.is_complete()
        {
            self.on_timeout(cx);
        }
    }

    /// Queries the next members, or ends the waits if none is left.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        self.confirmation.retain(|life| cx.members.ring.contains(life) && cx.is_staying());
        cx.effects.wants_record_seen = !self.confirmation.is_complete();
        if self.confirmation.is_complete() {
            cx.timers.stop(Timer::Announcement);
            return cx.store.confirm_announcement(self.ticket);
        }
        for to in self.confirmation.poll(cx) {
            query(cx, to);
        }
        cx.timers.set(Timer::Announcement, self.confirmation.due());
    }

    /// The members that have not confirmed, in words.
    pub(crate) fn describe(&self, cx: &Context) -> String {
        match names(cx, self.confirmation.missing()) {
            names if names.is_empty() => "the members are being queried".to_owned(),
            names => format!("no confirmation from {names}"),
        }
    }
}
