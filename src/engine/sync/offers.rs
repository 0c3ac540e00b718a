//! Offers the journals of departed members. Digests cover only present members, so no comparison
//! finds that a peer lacks them.
//!
//! The peer answers with its rows of these lives, and the usual transfer follows. Nothing is sent
//! while no departed member has a journal.
//!
//! An observer may exit as soon as it has read a journal, so it must know when it has all of them.
//! If A serves observer O and holds the journal of the departed C, A repeats its offer until a row
//! of O covers that journal. Until then, an empty offer precedes each of A's answers to a
//! comparison, in the same packet. So an answer without an offer tells O that nothing is missing.

use std::collections::{BTreeMap, BTreeSet};

use rand::seq::SliceRandom;

use crate::engine::context::Context;
use crate::engine::members::role::Relation;
use crate::engine::membership::orphans::is_shared;
use crate::model::{Claim, LifeId};
use crate::time::Time;
use crate::wire::frame::{Purpose, Statement, kind};

/// Number of times that the offer to a newcomer is repeated. At 20 % loss, all five offers are lost
/// for one newcomer in 3,000.
const REPEATS: u32 = 4;

/// Maximum number of newcomers to which it is repeated. It bounds the repeats of one second to
/// 1,024 datagrams. Further newcomers wait for their random turn.
const NEWCOMERS_MAX: usize = 64;

/// Maximum number of datagrams of an offer to a newcomer. They hold over 100 records, and fit its
/// socket beside the table of members. Each offer picks its lives at random.
const DATAGRAMS_MAX: usize = 16;

/// Number of repeats without an acknowledgement after which an observer gets only the periodic
/// offers. An observer with lower limits may never accept the rest.
const OBSERVER_REPEATS: u32 = 30;

/// The journals that an observer has not acknowledged since its admission.
#[derive(Debug)]
struct Owed {
    lives: BTreeSet<LifeId>,
    /// Number of offers since the last acknowledgement.
    repeats: u32,
}

/// Who gets the next offers.
#[derive(Debug, Default)]
pub(super) struct Offers {
    /// Newcomers, with the number of repeats that are left.
    newcomers: Vec<(LifeId, u32)>,
    /// Time of the next offer to a random peer.
    next: Time,
    /// By observer.
    owed: BTreeMap<LifeId, Owed>,
    /// At an observer: whether an offer has arrived since the server's last answer.
    has_offer: bool,
    /// At an observer: the server whose last answer came without an offer.
    completed_by: Option<LifeId>,
}

impl Offers {
    /// Makes the first offer to a newcomer or an observer.
    pub(super) fn on_newcomer(&mut self, cx: &mut Context, peer: LifeId) {
        let mut lives = offered(cx);
        if !lives.is_empty() && cx.members.observers.contains_key(&peer) {
            self.owed.insert(peer, Owed { lives: lives.iter().copied().collect(), repeats: 0 });
        } else if !lives.is_empty() && self.newcomers.len() < NEWCOMERS_MAX {
            self.newcomers.push((peer, REPEATS));
        }
        send(cx, peer, &mut lives, DATAGRAMS_MAX);
    }

    /// Notes that an offer has arrived.
    pub(super) fn on_offer(&mut self) {
        (self.has_offer, self.completed_by) = (true, None);
    }

    /// Whether `server` has nothing more to offer to this observer.
    pub(super) fn is_completed_by(&self, server: LifeId) -> bool {
        self.completed_by == Some(server)
    }

    /// Handles a statement between an observer and its server, before it is answered.
    pub(super) fn on_statement(
        &mut self,
        cx: &mut Context,
        (sender, relation): (LifeId, Relation),
        statement: &Statement,
    ) {
        let is_answer = matches!(statement.purpose, Purpose::Reply | Purpose::Equal);
        if relation == Relation::Server && is_answer {
            self.completed_by = (!std::mem::take(&mut self.has_offer)).then_some(sender);
        }
        let Some(owed) = self.owed.get_mut(&sender) else { return };
        for row in &statement.rows {
            let is_held = cx.members.get(row.nonce).is_some_and(|m| row.held.covers(m.log.held()));
            if is_held && owed.lives.remove(&row.nonce) {
                owed.repeats = 0;
            }
        }
        if statement.purpose == Purpose::Request
            && !owed.lives.is_empty()
            && let Some(to) = cx.members.target(sender)
        {
            cx.send_encoded(to, kind::ORPHANS, &[]);
        }
    }

    /// Makes the offers that are due. Call it at the interval of housekeeping.
    pub(super) fn repeat(&mut self, cx: &mut Context) {
        let is_due = self.next <= cx.now;
        if !is_due && self.newcomers.is_empty() && self.owed.is_empty() {
            return;
        }
        let mut lives = offered(cx);
        self.owed.retain(|peer, owed| {
            owed.lives.retain(|life| lives.binary_search(life).is_ok());
            !owed.lives.is_empty() && cx.members.observers.contains_key(peer)
        });
        let due = self.owed.iter_mut().filter(|(_, owed)| owed.repeats < OBSERVER_REPEATS);
        for (peer, owed) in due.take(NEWCOMERS_MAX) {
            let datagrams = if owed.repeats < REPEATS { DATAGRAMS_MAX } else { 1 };
            owed.repeats += 1;
            send(cx, *peer, &mut Vec::from_iter(owed.lives.iter().copied()), datagrams);
        }
        self.newcomers.retain_mut(|(peer, left)| {
            send(cx, *peer, &mut lives, DATAGRAMS_MAX);
            *left -= 1;
            *left > 0
        });
        if is_due {
            self.next = cx.now + cx.settings.dead_probe_interval;
            if !lives.is_empty() {
                let mut peers = cx.members.pick_peers(&mut cx.rng, 1, |_| true);
                peers.extend(cx.members.observers.keys());
                peers.into_iter().for_each(|peer| send(cx, peer, &mut lives, 1));
            }
        }
    }
}

/// The departed lives whose journals this node sends, ascending.
fn offered(cx: &Context) -> Vec<LifeId> {
    let has_departed = cx.members.len() > cx.members.ring.len() || !cx.members.orphans.is_empty();
    if !has_departed || !cx.is_staying() {
        return Vec::new();
    }
    let is_offered = |claim: &Claim| {
        !claim.status.is_present()
            && is_shared(cx, claim)
            && !cx.members.banned.contains(claim.life.id.as_str())
    };
    let mut lives = cx.store.journal_owners();
    lives.retain(|life| cx.members.get(*life).is_some_and(|member| is_offered(&member.claim)));
    lives.sort_unstable();
    lives
}

/// Sends the records of as many lives as fit a number of datagrams.
fn send(cx: &mut Context, peer: LifeId, lives: &mut [LifeId], datagrams: usize) {
    let Some(to) = cx.members.target(peer) else { return };
    lives.shuffle(&mut cx.rng);
    let mut bodies: Vec<Vec<u8>> = Vec::new();
    for member in lives.iter().filter_map(|life| cx.members.get(*life)) {
        let mut record = Vec::new();
        member.claim.to_record(cx.now).put(&mut record);
        let is_full = bodies.len() == datagrams;
        match bodies.last_mut().filter(|body| body.len() + record.len() <= cx.outbox.room()) {
            Some(body) => body.extend(record),
            None if is_full => break,
            None => bodies.push(record),
        }
    }
    bodies.iter().for_each(|body| cx.send_encoded(to, kind::ORPHANS, body));
}
