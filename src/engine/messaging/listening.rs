//! Confirms that peers know this node's listeners.
//!
//! All waits share one round of queries. A peer that is late is
//! skipped until it catches up, so a paused member delays one round and not each new listener.
//!
//! The wait during the join counts too. For example, C joins through A, and waits 150 ms for the
//! paused member B to prove its address. C's first round then waits only 100 ms more for B.

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::coordination::confirmation::{self, Confirmation, is_late};
use crate::engine::link::outbox::Target;
use crate::engine::messaging::lanes::is_reachable;
use crate::model::{Claim, LifeId};
use crate::time::Time;
use crate::wire::frame::{DigestRow, Purpose};

/// Number of queries that a peer gets even if it is already late, because its silence during the
/// join may be a single lost packet.
const TRIES_MIN: u32 = 3;

#[derive(Clone, Copy, Debug, Default)]
struct Peer {
    /// The peer holds this node's entries up to this sequence number.
    holds: u64,
    /// The goal of the round that it has missed. It is late while it holds less.
    missed: u64,
    /// When this node, while joining, sent it a packet that got no answer.
    unanswered: Option<Time>,
}

#[derive(Debug)]
struct Round {
    goal: u64,
    began: Time,
    confirmation: Confirmation,
}

#[derive(Debug, Default)]
pub(super) struct Listening {
    peers: HashMap<LifeId, Peer>,
    round: Option<Round>,
}

fn query(cx: &mut Context, to: Target) {
    cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[cx.me()]));
}

impl Listening {
    pub(super) fn due(&self) -> Time {
        self.round.as_ref().map_or(Time::NEVER, |round| round.confirmation.due())
    }

    /// Handles the rows of a statement, which may also be the acknowledgement of a rumor.
    pub(super) fn on_rows(&mut self, cx: &Context, peer: LifeId, rows: &[DigestRow]) {
        if cx.store.messages.interest.is_used()
            && let Some(row) = rows.iter().find(|row| row.nonce == cx.me())
            && row.status.is_present()
            && cx.members.ring.contains(peer)
        {
            let state = self.peers.entry(peer).or_default();
            (state.holds, state.unanswered) = (row.held.watermark, None);
            if let Some(round) = self.round.as_mut().filter(|r| r.goal <= row.held.watermark) {
                round.confirmation.remove(peer);
            }
        }
    }

    pub(super) fn on_unanswered(&mut self, cx: &Context, life: LifeId, since: Time) {
        if !cx.store.is_synced() && is_reachable(cx, life) {
            self.peers.entry(life).or_default().unanswered = Some(since);
        }
    }

    /// A late peer stays late while it is cut off, because it may still wake, send and leave.
    pub(super) fn on_absent(&mut self, cx: &Context, life: LifeId) {
        if !(self.is_late(life) && cx.members.claim(life).is_some_and(Claim::is_cut_off)) {
            self.peers.remove(&life);
        }
        self.round.iter_mut().for_each(|round| _ = round.confirmation.remove(life));
    }

    pub(super) fn is_late(&self, life: LifeId) -> bool {
        self.peers.get(&life).is_some_and(|peer| peer.holds < peer.missed)
    }

    pub(super) fn stop_awaiting(&mut self, life: LifeId) {
        self.peers.entry(life).or_default().missed = u64::MAX;
    }

    /// Starts, continues and ends rounds.
    pub(super) fn advance(&mut self, cx: &mut Context) {
        while let Some(mut round) = self.round.take().or_else(|| self.start(cx)) {
            if round.confirmation.due() <= cx.now {
                self.skip_late_peers(cx, &mut round);
            }
            for to in round.confirmation.poll(cx) {
                query(cx, to);
            }
            if !round.confirmation.is_complete() {
                self.round = Some(round);
                return;
            }
            let confirming = self.peers.iter().filter(|(_, peer)| peer.holds >= round.goal);
            cx.store.confirm_listening(cx.now, round.goal, confirming.map(|(life, _)| *life));
        }
    }

    fn start(&self, cx: &Context) -> Option<Round> {
        let goal = cx.store.messages.interest.unconfirmed().filter(|_| cx.store.is_synced())?;
        let state = |life: &LifeId| self.peers.get(life).copied().unwrap_or_default();
        let peers = cx.members.ring.iter().copied().filter(|life| *life != cx.me());
        let is_awaited = |peer: Peer| (peer.missed..goal).contains(&peer.holds);
        let missing = peers.filter(|life| is_reachable(cx, *life) && is_awaited(state(life)));
        let mut confirmation = Confirmation::new(&confirmation::ROUTING, cx.now);
        confirmation.add_members(cx, missing);
        Some(Round { goal, began: cx.now, confirmation })
    }

    fn skip_late_peers(&mut self, cx: &Context, round: &mut Round) {
        let has_tried = round.confirmation.rounds() >= TRIES_MIN;
        round.confirmation.retain(|life| {
            let heard = cx.members.get(life).map(|member| member.peer.contact().heard);
            let unanswered = self.peers.get(&life).and_then(|peer| peer.unanswered);
            let since = unanswered.filter(|at| heard < Some(*at) && has_tried);
            let is_late = is_late(cx, life, since.unwrap_or(round.began));
            if is_late {
                self.peers.entry(life).or_default().missed = round.goal;
            }
            !is_late
        });
    }

    /// Asks the late peers whether they have caught up. Call it about once a second.
    pub(super) fn query_late_peers(&mut self, cx: &mut Context) {
        self.peers.retain(|life, _| cx.members.claim(*life).is_some());
        let late = self.peers.keys().filter(|it| self.is_late(**it) && is_reachable(cx, **it));
        let late = late.take(confirmation::ROUTING.queries_max);
        for to in late.filter_map(|life| cx.members.target(*life)).collect::<Vec<_>>() {
            query(cx, to);
        }
    }
}
