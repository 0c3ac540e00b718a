//! Requests members to vouch for unproven records, in rounds. It owns the timer of their table.
//!
//! If all members sent a `PROVE` to all newcomers, a large cluster would start with N² round trips.
//! So the records beyond the first few begin as candidates. The first round sends a `VOUCH_QUERY`
//! to their sender and its witness, each further round to a random member.
//!
//! When a cluster starts, only its seed knows the lives. So each further round also sends a `PROVE`
//! to a few random candidates. The number of members that know a life then doubles with each round.
//!
//! Some members cannot reach each other, for example because of their IP versions. If a `PROVE`
//! gets no answer, each round requests the record from members. After the last one it is dropped.

use std::collections::BTreeMap;

use rand::seq::SliceRandom;

use crate::engine::address::proofs::{self, SEARCH_INTERVAL, VOUCHERS};
use crate::engine::address::queries::Queries;
use crate::engine::address::unproven::{Informants, Place, Stage};
use crate::engine::address::unreached;
use crate::engine::context::Context;
use crate::engine::members::claim::ClaimSource;
use crate::engine::members::member::Member;
use crate::engine::pace::timeouts::Wait;
use crate::engine::timers::Timer;
use crate::model::{Claim, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::Vouch;

/// Of many candidates, one in this many gets a `PROVE` in each round after the first. With a fixed
/// share, log2(128) = 7 doublings reach all members, however large the cluster is.
const PROVEN_ONE_IN: usize = 128;

/// Number of rounds after which a candidate with one voucher gets a `PROVE`: twice the doublings of
/// [`PROVEN_ONE_IN`], and two rounds for lost packets.
const VOUCHED_ROUNDS: u8 = 2 * PROVEN_ONE_IN.ilog2() as u8 + 2;

/// Number of rounds for a record that nobody vouches for. Then a candidate gets a `PROVE`, and any
/// other record is dropped. Three outlast two lost packets; more would keep false records longer.
const UNVOUCHED_ROUNDS: u8 = 3;

/// Maximum number of candidates that a random member is queried about. At 12 bytes each they fill
/// about ten datagrams, which fit its socket buffer.
const QUERIED_MAX: usize = 1024;

/// Maximum number of records that are requested together, so that the answer fits a datagram if
/// they have few tags.
const REQUESTED_MAX: usize = 8;

/// The rounds of all unproven records.
#[derive(Debug, Default)]
pub(crate) struct Vouching {
    queries: Queries,
    /// Time of the candidates' next round, which they share so that queries are full. `None` while
    /// there is no candidate.
    round: Option<Time>,
}

impl Vouching {
    /// Starts the rounds that are due, and the first one of new candidates.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        request_unanswered(cx);
        if self.round.take_if(|round| *round <= cx.now).is_some() {
            self.next_round(cx);
        }
        for (Informants { sender, witness }, places) in cx.addresses.unproven.take_arrived() {
            self.query(cx, sender, &places);
            if ![sender, cx.me()].contains(&witness) && cx.members.ring.contains(witness) {
                self.query(cx, witness, &places);
            } else {
                self.query_random(cx, sender, &places);
            }
        }
        if cx.addresses.unproven.count(Stage::Proving) > 0 {
            cx.timers.hasten(Timer::Unproven, cx.now + SEARCH_INTERVAL);
        }
        if cx.addresses.unproven.count(Stage::Candidate) > 0 {
            let round = *self.round.get_or_insert(cx.now + cx.timeout(cx.me(), Wait::Request));
            cx.timers.hasten(Timer::Unproven, round);
        } else {
            *self = Vouching::default(); // Frees the open queries.
        }
    }

    /// Queries members about most candidates, and sends a `PROVE` to the others.
    fn next_round(&mut self, cx: &mut Context) {
        let mut places = cx.addresses.unproven.due(cx.now, Stage::Candidate);
        places.shuffle(&mut cx.rng);
        let proven = (places.len() / PROVEN_ONE_IN).max(cx.tuning.proofs_per_round);
        let (mut vouched, mut unvouched) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for (i, place) in places.into_iter().enumerate() {
            let Some(candidate) = cx.addresses.unproven.get_mut(place) else { continue };
            candidate.rounds += 1;
            let is_vouched = !candidate.vouchers.is_empty();
            let rounds_max = if is_vouched { VOUCHED_ROUNDS } else { UNVOUCHED_ROUNDS };
            if i < proven || candidate.rounds >= rounds_max {
                let claim = candidate.claim.clone();
                if is_known(cx, &claim) || !proofs::request_proof(cx, &claim, true) {
                    cx.addresses.unproven.remove(place);
                }
            } else if is_vouched {
                vouched.push(place);
            } else if let Some(sender) = candidate.senders.first() {
                unvouched.entry(*sender).or_default().push(place);
            }
        }
        unvouched.iter().for_each(|(sender, places)| self.query(cx, *sender, places));
        self.query_random(cx, LifeId::NONE, &vouched);
    }

    /// Queries random members other than `without`. Established ones know the most.
    fn query_random(&mut self, cx: &mut Context, without: LifeId, places: &[Place]) {
        for places in places.chunks(QUERIED_MAX) {
            let is_fit = |m: &Member| m.is_established(cx.now) && m.claim.nonce != without;
            let peers = cx.members.pick_peers(&mut cx.rng, 2, is_fit);
            if let Some(peer) = peers.into_iter().find(|peer| *peer != without) {
                self.query(cx, peer, places);
            }
        }
    }

    fn query(&mut self, cx: &mut Context, peer: LifeId, places: &[Place]) {
        let Some(to) = cx.members.target(peer) else { return };
        let records = places.iter().filter_map(|place| cx.addresses.unproven.get(*place));
        let open = records.filter(|p| p.is_candidate() && !p.vouchers.contains(&peer));
        let contacts: Vec<_> = open.map(|p| p.claim.contact.clone()).collect();
        self.queries.send(cx, to, &contacts);
    }

    /// Handles `VOUCH`: accepts the candidates that have enough vouchers now. Returns the lives to
    /// acknowledge, so that the sender offers their entries.
    pub(crate) fn on_vouch(
        &mut self,
        cx: &mut Context,
        sender: LifeId,
        vouch: Vouch,
    ) -> Vec<LifeId> {
        let mut acknowledged = Vec::new();
        for contact in self.queries.close(sender, vouch).unwrap_or_default() {
            let place = (contact.life.nonce, contact.address);
            let candidate = cx.addresses.unproven.get(place);
            let Some(candidate) =
                candidate.filter(|p| p.is_candidate() && p.claim.contact == contact)
            else {
                continue;
            };
            if is_known(cx, &candidate.claim) {
                cx.addresses.unproven.remove(place);
            } else if proofs::add_voucher(cx, place, sender) {
                proofs::accept(cx, place, ClaimSource::Vouched);
                acknowledged.push(place.0);
            }
        }
        // In a surge the sender probably lacks the entries too. Comparisons bring them afterwards.
        if cx.pace.expects_groups(cx.now) { Vec::new() } else { acknowledged }
    }
}

/// Whether the claim of a candidate has been accepted in another way meanwhile.
fn is_known(cx: &Context, claim: &Claim) -> bool {
    cx.members.claim(claim.nonce).is_some_and(|known| known.rank() >= claim.rank())
}

/// Requests from members the records whose lives have not answered, and drops a record after its
/// last round.
fn request_unanswered(cx: &mut Context) {
    let next = cx.now + cx.timeout(cx.me(), Wait::Request);
    let (mut lives, mut senders) = (Vec::new(), Vec::<LifeId>::new());
    for place in cx.addresses.unproven.due(cx.now, Stage::Proving) {
        let Some(pending) = cx.addresses.unproven.get_mut(place) else { continue };
        if pending.rounds < UNVOUCHED_ROUNDS {
            (pending.rounds, pending.due) = (pending.rounds + 1, next);
            lives.push(place.0);
            senders.extend(pending.senders.first());
        } else if let Some(dropped) = cx.addresses.unproven.remove(place) {
            cx.counters.records_unproven += 1;
            unreached::on_dropped(cx, &dropped);
        }
    }
    lives.dedup();
    senders.sort_unstable();
    senders.dedup();
    for (i, lives) in lives.chunks(REQUESTED_MAX).enumerate() {
        // A member that has sent the record knows it, unless it is a false one.
        request_records(cx, lives, senders.get(i % senders.len().max(1)).copied());
    }
}

/// Requests records from a member that has sent them and from random ones, together with a token
/// that shows who answers.
fn request_records(cx: &mut Context, lives: &[LifeId], sender: Option<LifeId>) {
    let routes = &cx.outbox.routes;
    let is_fit =
        |m: &Member| m.claim.status == MemberStatus::Alive && routes.reaches(m.claim.address);
    let mut peers = cx.members.pick_peers(&mut cx.rng, VOUCHERS, is_fit);
    peers.extend(sender.filter(|sender| !peers.contains(sender)));
    for peer in peers {
        let Some(to) = cx.members.target(peer) else { continue };
        cx.prove(to);
        cx.request_records(to, lives);
    }
}
