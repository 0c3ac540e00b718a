//! Confirms that all present members have this node's current record, with its weight and tags.
//!
//! A draining node sets `weight=0` and waits here; after that, no member assigns a key to it.
//! Rumors carry the record. This module only queries which incarnation each member has, with a
//! frame that every release answers.

use std::collections::VecDeque;
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::engine::context::Context;
use crate::engine::membership::inform;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::wire::frame::Purpose;

/// Interval between two rounds of queries: more than a round trip in a data center.
const INTERVAL: Duration = Duration::from_millis(100);

/// Maximum number of queries in a round, so that the answers fit the socket buffer.
const ROUND_MAX: usize = 128;

/// Maximum number of members that the message of a timeout names.
const NAMED_MAX: usize = 4;

/// The members that have not confirmed the record yet.
#[derive(Debug, Default)]
pub(crate) struct Announcement {
    /// The highest ticket that this confirmation serves.
    ticket: u64,
    /// The incarnation that they must have.
    incarnation: u64,
    missing: HashSet<LifeId>,
    /// The order in which they are queried. It may still have members that have confirmed.
    queue: VecDeque<LifeId>,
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
        if std::mem::replace(&mut self.incarnation, incarnation) != incarnation {
            // Nobody lists an observer, so it has nothing to announce.
            let peers = cx.members.ring.iter().filter(|_| cx.members.role().is_listed());
            self.queue = peers.copied().filter(|life| *life != cx.me()).collect();
            self.missing = self.queue.iter().copied().collect();
        }
        self.on_timeout(cx);
    }

    /// Notes that a peer has stated this incarnation of this node.
    pub(crate) fn on_record_seen(&mut self, cx: &mut Context, peer: LifeId, incarnation: u64) {
        if incarnation >= self.incarnation && self.missing.remove(&peer) && self.missing.is_empty()
        {
            self.on_timeout(cx);
        }
    }

    /// Queries the next members, or ends the waits if none is left.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        self.missing.retain(|life| cx.members.ring.contains(*life) && cx.is_staying());
        self.queue.retain(|life| self.missing.contains(life));
        cx.effects.wants_record_seen = !self.missing.is_empty();
        if self.missing.is_empty() {
            cx.timers.stop(Timer::Announcement);
            return cx.store.confirm_announcement(self.ticket);
        }
        let count = self.queue.len().min(ROUND_MAX);
        for life in self.queue.iter().take(count) {
            if let Some(to) = cx.members.target(*life) {
                inform::send_records(cx, to, &[cx.me()]);
                cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[cx.me()]));
            }
        }
        self.queue.rotate_left(count);
        cx.timers.set(Timer::Announcement, cx.now + INTERVAL);
    }

    /// The members that have not confirmed, in words.
    pub(crate) fn describe(&self, cx: &Context) -> String {
        let missing = self.queue.iter().filter(|life| self.missing.contains(*life));
        let claims = missing.filter_map(|life| cx.members.claim(*life)).take(NAMED_MAX);
        let names: Vec<String> = claims.map(|claim| claim.label()).collect();
        match self.missing.len().saturating_sub(names.len()) {
            _ if names.is_empty() => "the members are being queried".to_owned(),
            0 => format!("no confirmation from {}", names.join(", ")),
            more => format!("no confirmation from {} and {more} more", names.join(", ")),
        }
    }
}
