//! Proves the addresses of many lives at once, by the word of two members.
//!
//! If all members sent a `PROVE` to all newcomers, a large cluster would start with N² round trips.
//! So the records beyond the first few become candidates. The first round queries their sender and
//! its witness, each further round a random member. Two members that hold a candidate to be alive
//! make its record count, so one broken member cannot.
//!
//! When a cluster starts, only its seed knows the lives. So each further round also sends a `PROVE`
//! to a few random candidates. The number of members that know a life then doubles with each round.

use std::collections::BTreeMap;

use rand::seq::SliceRandom;

use crate::engine::address::proofs;
use crate::engine::address::queries::Queries;
use crate::engine::address::state::{Candidate, Informants};
use crate::engine::context::Context;
use crate::engine::effects::{Effect, Proven};
use crate::engine::members::claim::ClaimSource;
use crate::engine::members::member::Member;
use crate::engine::pace::timeouts::Wait;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::Vouch;

/// Of many candidates, one in this many gets a `PROVE` in each round after the first, so that the
/// number of rounds does not grow.
const PROVEN_ONE_IN: usize = 128;

/// Number of rounds after which a candidate gets a `PROVE`.
const ROUNDS_MAX: u8 = 16;

/// The same for a candidate that no member has vouched for, not even its sender.
const UNVOUCHED_ROUNDS_MAX: u8 = 3;

/// Maximum number of candidates that a random member is queried about, so that the queries fit its
/// socket buffer.
const QUERIED_MAX: usize = 1024;

/// The rounds of all candidates.
#[derive(Debug, Default)]
pub(crate) struct Vouching {
    queries: Queries,
    /// Time of the next round. `None` while there is no candidate.
    due: Option<Time>,
}

impl Vouching {
    /// Starts the next round if it is due, and the first one of new candidates.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        if self.due.take_if(|due| *due <= cx.now).is_some() {
            self.next_round(cx);
        }
        for (Informants { sender, witness }, lives) in std::mem::take(&mut cx.unproven.arrived) {
            self.query(cx, sender, &lives);
            if ![sender, cx.me()].contains(&witness) && cx.members.ring.contains(witness) {
                self.query(cx, witness, &lives);
            } else {
                self.query_random(cx, sender, &lives);
            }
        }
        if cx.unproven.candidates.is_empty() {
            // Frees the tables.
            cx.unproven.candidates = Default::default();
            *self = Vouching::default();
            return;
        }
        let due = *self.due.get_or_insert(cx.now + cx.timeout(cx.me(), Wait::Request));
        cx.timers.set(Timer::Vouching, due);
    }

    fn next_round(&mut self, cx: &mut Context) {
        let candidates = cx.unproven.candidates.iter();
        let mut lives: Vec<LifeId> =
            candidates.filter(|(_, c)| c.due <= cx.now).map(|(life, _)| *life).collect();
        lives.shuffle(&mut cx.rng);
        let proven = (lives.len() / PROVEN_ONE_IN).max(cx.tuning.proofs_per_round);
        let (mut vouched, mut unvouched) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for (i, life) in lives.into_iter().enumerate() {
            let Some(candidate) = cx.unproven.candidates.get_mut(&life) else { continue };
            candidate.rounds += 1;
            let is_vouched = candidate.voucher != LifeId::NONE;
            let rounds_max = if is_vouched { ROUNDS_MAX } else { UNVOUCHED_ROUNDS_MAX };
            if i < proven || candidate.rounds >= rounds_max {
                prove(cx, life);
            } else if is_vouched {
                vouched.push(life);
            } else {
                unvouched.entry(candidate.sender).or_default().push(life);
            }
        }
        unvouched.iter().for_each(|(sender, lives)| self.query(cx, *sender, lives));
        self.query_random(cx, LifeId::NONE, &vouched);
    }

    /// Queries random members other than `without`. Established ones know the most.
    fn query_random(&mut self, cx: &mut Context, without: LifeId, lives: &[LifeId]) {
        for lives in lives.chunks(QUERIED_MAX) {
            let is_fit = |m: &Member| m.is_established(cx.now) && m.claim.nonce != without;
            let peers = cx.members.pick_peers(&mut cx.rng, 2, is_fit);
            if let Some(peer) = peers.into_iter().find(|peer| *peer != without) {
                self.query(cx, peer, lives);
            }
        }
    }

    fn query(&mut self, cx: &mut Context, peer: LifeId, lives: &[LifeId]) {
        let Some(to) = cx.members.target(peer) else { return };
        let candidates = lives.iter().filter_map(|life| cx.unproven.candidates.get(life));
        let open = candidates.filter(|c| c.voucher != peer);
        let contacts: Vec<_> = open.map(|c| c.claim.contact.clone()).collect();
        self.queries.send(cx, to, &contacts);
    }

    /// Handles `VOUCH`: lets the candidates count that another member has vouched for before.
    /// Returns the lives to acknowledge, so that the sender offers their entries.
    pub(crate) fn on_vouch(
        &mut self,
        cx: &mut Context,
        sender: LifeId,
        vouch: Vouch,
    ) -> Vec<LifeId> {
        let mut acknowledged = Vec::new();
        let contacts = self.queries.close(sender, vouch).unwrap_or_default();
        for contact in contacts {
            let life = contact.life.nonce;
            let candidate = cx.unproven.candidates.get_mut(&life);
            let Some(candidate) = candidate.filter(|c| c.claim.contact == contact) else {
                continue;
            };
            if [LifeId::NONE, sender].contains(&candidate.voucher) {
                candidate.voucher = sender;
            } else if let Some(candidate) = take(cx, life) {
                let (record, senders) = (candidate.claim.to_record(cx.now), Vec::new());
                let (proof, source) = (ClaimSource::Vouched, ClaimSource::Peer);
                cx.effects.push(Effect::Proven(Box::new(Proven {
                    record,
                    proof,
                    source,
                    senders,
                })));
                acknowledged.push(life);
            }
        }
        // In a surge the sender probably lacks the entries too. Comparisons bring them afterwards.
        if cx.pace.expects_groups(cx.now) { Vec::new() } else { acknowledged }
    }
}

/// Removes a candidate. Returns it unless its claim has arrived in another way meanwhile.
fn take(cx: &mut Context, life: LifeId) -> Option<Candidate> {
    let candidate = cx.unproven.candidates.remove(&life)?;
    let is_known = cx.members.claim(life).is_some_and(|c| c.rank() >= candidate.claim.rank());
    (!is_known).then_some(candidate)
}

/// Lets a candidate prove its address itself.
fn prove(cx: &mut Context, life: LifeId) {
    if let Some(candidate) = take(cx, life) {
        let record = candidate.claim.to_record(cx.now);
        proofs::add_single(cx, candidate.sender, &record, ClaimSource::Peer);
    }
}
