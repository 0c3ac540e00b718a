//! Revival: the other side of a healed partition returns as a whole, without refutations.
//!
//! 1. A packet of a dead member arrives, or a peer states that many dead members are alive.
//! 2. This node queries that peer about the dead members whose process may still run: first by
//!    sums over ranges of them, then one by one in the ranges that differ.
//! 3. A random sample of the members that are alive there must answer a `PROVE`.
//! 4. All of them are alive again, with the incarnation that they had. A few peers are notified,
//!    and do the same.
//!
//! Deaths from before the revival are ignored for two seconds, while it spreads. Apart from that a
//! death outranks such a claim. So a member that is revived by mistake is dead again as soon as a
//! probe of it fails.

use std::time::Duration;

use rand::seq::{IndexedRandom, SliceRandom};

use crate::collections::backoff::Backoff;
use crate::collections::token_bucket::TokenBucket;
use crate::engine::address::queries::{self, Queries};
use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::members::member::Member;
use crate::engine::membership::inform;
use crate::engine::membership::{merge, newcomer, pieces, removal};
use crate::engine::pace::timeouts::Wait;
use crate::engine::timers::Timer;
use crate::model::event::Level;
use crate::model::{Cause, Claim, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::{DigestRow, Frame, Purpose, SideQuery, Vouch};

/// The members of a side die within this time of their median. Other deaths would spoil its sums.
/// It is several times what a large cluster needs to declare a side dead.
const SIDE_TIME: Duration = Duration::from_secs(60);

/// Maximum number of open queries. Each is a full datagram, and together they must fit the socket
/// buffer of the peer beside those of other members.
const WINDOW: usize = 8;

/// Number of timeouts in a row that end an attempt. Each is twice as long as the one before, so
/// together they wait 15 times as long as the first, for a side that is far away.
const TIMEOUTS_MAX: u32 = 4;

/// Maximum length of an attempt, because a broken peer may answer slowly, and dead members do not
/// refute meanwhile. It leaves a dozen round trips between continents.
const ATTEMPT_TIME: Duration = Duration::from_secs(5);

/// Minimum time between two attempts. Each one visits all dead members, so packets of theirs must
/// not start one each. Meanwhile dead members refute one by one.
const PAUSE: Duration = Duration::from_secs(1);

/// Number of random peers that are notified. With two, the revival spreads exponentially. The
/// successor on the ring is notified too, so that no member is left out by chance.
const NOTIFIED: usize = 2;

/// Maximum number of members that queries of others visit in a second: some 20 ms of work.
const SUMMED_MAX: f64 = 200_000.0;

/// A revival in progress.
#[derive(Debug)]
struct Attempt {
    peer: Target,
    /// The first query until it is answered, and the dead members in its sums.
    summed: Option<(SideQuery, Vec<LifeId>)>,
    /// Dead members that the peer is not queried about yet, in random order.
    unknown: Vec<LifeId>,
    /// Dead members that are alive at the peer.
    side: Vec<LifeId>,
    /// Members of the sample that have not answered. Empty until all queries are answered.
    sample: Vec<Target>,
    timeouts: u32,
    deadline: Time,
}

/// State of revivals.
#[derive(Debug)]
pub(crate) struct Revival {
    /// Members that queries of others may still visit.
    budget: TokenBucket,
    attempt: Option<Attempt>,
    queries: Queries,
    /// Earliest time of the next attempt.
    next: Time,
}

impl Revival {
    /// No attempt yet.
    pub(crate) fn new(now: Time) -> Revival {
        Revival {
            budget: TokenBucket::new(now, SUMMED_MAX, SUMMED_MAX),
            attempt: None,
            queries: Queries::default(),
            next: now,
        }
    }

    /// Handles `SIDE_QUERY`. Sums are computed once per packet, for a member, within the budget.
    /// Other senders have to list the lives.
    pub(crate) fn on_query(&mut self, cx: &mut Context, from: Target, query: &SideQuery) {
        let may_sum = cx.members.was_member(from.nonce)
            && cx.reply.may_sum()
            && self.budget.spend(cx.now, cx.members.len(), 0.0);
        queries::answer_side(cx, from, query, may_sum);
    }

    /// Starts an attempt if a packet is from a dead member. Returns whether its sender may be
    /// revived in a moment. Such a sender is not notified of its death, because each refutation
    /// would have to reach all members.
    pub(crate) fn on_packet(&mut self, cx: &mut Context, from: Target) -> bool {
        let is_there = |claim: &Claim| cx.outbox.routes.towards(claim.address) == from.address;
        if cx.members.dead.len() < cx.tuning.side_members
            || !lost(cx, from.nonce).is_some_and(is_there)
        {
            return false;
        }
        self.start(cx, from.nonce);
        self.concerns(from.nonce)
    }

    /// Whether an attempt queries this member, has just begun, or has found a side.
    fn concerns(&self, life: LifeId) -> bool {
        self.attempt
            .as_ref()
            .is_some_and(|a| a.peer.nonce == life || a.timeouts == 0 || !a.side.is_empty())
    }

    /// Starts an attempt if a member states that many dead members are alive. Returns whether the
    /// statement can be ignored because of that.
    pub(crate) fn on_rows(&mut self, cx: &mut Context, sender: LifeId, rows: &[DigestRow]) -> bool {
        let is_back = |row: &&DigestRow| {
            row.status == MemberStatus::Alive
                && lost(cx, row.nonce).is_some_and(|claim| claim.incarnation == row.incarnation)
        };
        if cx.members.dead.len() < cx.tuning.side_members
            || rows.iter().filter(is_back).count() < cx.tuning.side_stated
        {
            return false;
        }
        self.start(cx, sender);
        self.concerns(sender)
    }

    fn start(&mut self, cx: &mut Context, peer: LifeId) {
        if self.attempt.is_some() || cx.now < self.next || !cx.is_staying() {
            return;
        }
        let Some(peer) = cx.members.claim(peer).map(Claim::target) else { return };
        self.next = cx.now + PAUSE;
        let mut side: Vec<_> = cx.members.proven_claims().filter(is_lost).collect();
        if side.len() < cx.tuning.side_members {
            return;
        }
        let mut times: Vec<Time> = side.iter().map(|claim| claim.since).collect();
        let median = *times.select_nth_unstable(side.len() / 2).1;
        let span = median.back(SIDE_TIME)..median + SIDE_TIME;
        let unknown = side.extract_if(.., |c| !span.contains(&c.since)).map(|c| c.nonce).collect();
        let lives = side.iter().map(|claim| claim.nonce).collect();
        self.attempt = Some(Attempt {
            peer,
            summed: Some((queries::about_side(cx, peer, &side), lives)),
            unknown,
            side: Vec::new(),
            sample: Vec::new(),
            timeouts: 0,
            deadline: cx.now + ATTEMPT_TIME,
        });
        self.advance(cx);
    }

    /// Sends the next queries, or a `PROVE` to the sample.
    fn advance(&mut self, cx: &mut Context) {
        let Some(attempt) = &mut self.attempt else { return };
        if attempt.deadline <= cx.now {
            return self.give_up(cx);
        }
        // The other side may be much farther away than the members that are present.
        let timeout =
            Backoff::new(cx.timeout(attempt.peer.nonce, Wait::Request)).nth(attempt.timeouts);
        cx.timers.set(Timer::Revival, cx.now + timeout);
        if let Some((query, _)) = &attempt.summed {
            return cx.send(attempt.peer, &Frame::SideQuery(query.clone()));
        }
        // One query shows whether there is a side at all.
        let window = if attempt.side.is_empty() { 1 } else { WINDOW };
        let count = window.saturating_sub(self.queries.len()) * queries::capacity(cx);
        let next = attempt.unknown.split_off(attempt.unknown.len().saturating_sub(count));
        let contacts =
            next.iter().filter_map(|life| Some(cx.members.claim(*life)?.contact.clone()));
        let contacts: Vec<_> = contacts.collect();
        self.queries.send(cx, attempt.peer, &contacts);
        if self.queries.len() == 0 && attempt.sample.is_empty() {
            if attempt.side.len() < cx.tuning.side_members {
                return self.give_up(cx);
            }
            let target = |life: &LifeId| cx.members.claim(*life).map(Claim::target);
            attempt.sample = attempt
                .side
                .sample(&mut cx.rng, cx.tuning.side_sample)
                .filter_map(target)
                .collect();
            if attempt.sample.len() < cx.tuning.side_sample {
                return self.give_up(cx);
            }
        }
        attempt.sample.iter().for_each(|to| cx.prove(*to));
    }

    /// Handles `VOUCH`.
    pub(crate) fn on_vouch(&mut self, cx: &mut Context, sender: LifeId, vouch: Vouch) {
        let Some(attempt) = &mut self.attempt else { return };
        let is_answered =
            |query: &SideQuery| (attempt.peer.nonce, query.token) == (sender, vouch.token);
        if let Some((query, lives)) = attempt.summed.take_if(|(query, _)| is_answered(query)) {
            attempt.side = lives;
            let differs = |life: &mut LifeId| {
                vouch.alive >> SideQuery::range_of(*life, query.sums.len()) & 1 == 0
            };
            attempt.unknown.extend(attempt.side.extract_if(.., differs));
            attempt.unknown.shuffle(&mut cx.rng);
            attempt.timeouts = 0;
            return self.advance(cx);
        }
        let Some(alive) = self.queries.close(sender, vouch) else { return };
        attempt.side.extend(alive.iter().map(|contact| contact.life.nonce));
        attempt.timeouts = 0;
        if attempt.side.is_empty() { self.give_up(cx) } else { self.advance(cx) }
    }

    /// Handles `PROOF`: revives the side when enough of its sample have answered.
    pub(crate) fn on_proof(&mut self, cx: &mut Context, sender: LifeId, token: u64) {
        let Some(attempt) = self.attempt.as_mut().filter(|a| !a.sample.is_empty()) else { return };
        attempt.sample.retain(|to| {
            let address = cx.outbox.routes.towards(to.address);
            to.nonce != sender || !cx.is_proof(Target { address, ..*to }, token)
        });
        if attempt.sample.len() <= cx.tuning.side_silent
            && let Some(attempt) = self.end(cx)
        {
            // There may be a third side.
            self.next = cx.now;
            revive_side(cx, &attempt.side);
        }
    }

    /// Repeats the open queries or proofs.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        let Some(attempt) = &mut self.attempt else { return };
        attempt.timeouts += 1;
        if attempt.timeouts >= TIMEOUTS_MAX {
            return self.give_up(cx);
        }
        self.queries.repeat(cx, attempt.peer);
        self.advance(cx);
    }

    fn give_up(&mut self, cx: &mut Context) {
        self.next = cx.now + PAUSE;
        if let Some(Attempt { peer, .. }) = self.end(cx)
            && lost(cx, peer.nonce).is_some()
        {
            inform::notify_accused(cx, peer.nonce, None);
        }
    }

    fn end(&mut self, cx: &mut Context) -> Option<Attempt> {
        cx.timers.stop(Timer::Revival);
        self.queries.close_all();
        self.attempt.take()
    }
}

/// The claim about a former member that is dead, and whose process may still run.
fn lost(cx: &Context, life: LifeId) -> Option<&Claim> {
    cx.members.claim(life).filter(is_lost).filter(|_| cx.members.was_member(life))
}

fn is_lost(claim: &&Claim) -> bool {
    claim.status == MemberStatus::Dead && claim.cause < Cause::Refused
}

/// Revives members, and notifies peers that probably hold them to be dead.
fn revive_side(cx: &mut Context, side: &[LifeId]) {
    let mut peers = cx.members.pick_peers(&mut cx.rng, NOTIFIED, Member::is_responsive);
    peers.extend(cx.members.ring.after(cx.me()).next());
    let mut lives: Vec<LifeId> = side.iter().copied().filter(|life| revive(cx, *life)).collect();
    cx.counters.members_revived += lives.len() as u64;
    cx.log(Level::Info, || format!("a partition has healed: {} members are back", lives.len()));
    cx.pace.note_revival(cx.now, lives.len(), cx.members.len(), &cx.tuning);
    lives.truncate(cx.tuning.side_stated * 2);
    for peer in peers {
        if let Some(to) = cx.members.target(peer) {
            cx.send_rows(to, Purpose::Ack, cx.members.digest_rows(&lives));
        }
    }
}

/// Returns whether a dead member is alive again.
fn revive(cx: &mut Context, life: LifeId) -> bool {
    let Some(claim) = lost(cx, life).filter(|_| !pieces::is_clearing(cx, life)) else {
        return false;
    };
    let (status, cause, accuser) = (MemberStatus::Alive, Cause::None, LifeId::NONE);
    let claim = Claim { status, cause, accuser, since: cx.now, is_revived: true, ..claim.clone() };
    if cx.members.contains(life) {
        merge::replace_claim(cx, life, claim);
        return true;
    }
    // If another life has the id, the rules for records decide.
    let has_rival = removal::latest_life(cx, claim.life.id.as_str()).is_some()
        || removal::later_life(cx, &claim).is_some();
    if has_rival || !removal::make_room(cx) {
        return false;
    }
    let known = cx.members.departed.remove(life).map(|departed| departed.known);
    newcomer::add(cx, claim, None, known);
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::wire::packet;

    #[test]
    fn one_packet_gets_sums_once_and_a_stranger_none() {
        let (mut engine, member) = (engine(Settings::default()), LifeId(2));
        engine.merge_for_test(START, member, record(member, 1, MemberStatus::Alive));
        let (revival, cx) = (&mut engine.revival, &mut engine.cx);
        let from = cx.members.target(member).expect("a member");
        // This node gets its own members as the side, so that all sums agree.
        let side: Vec<&Claim> = cx.members.proven_claims().collect();
        let query = queries::about_side(cx, from, &side);
        let mut agreements = |from: Target, count: usize| {
            cx.reply.reset(1000);
            (0..count).for_each(|_| revival.on_query(cx, from, &query));
            cx.outbox.flush(&mut cx.counters);
            let answer = cx.outbox.pop().expect("an answer").bytes;
            let frames = packet::frames(&answer[packet::HEAD..]);
            let frames = frames.flatten().flat_map(|(kind, body)| Frame::decode(kind, body));
            frames.filter(|frame| matches!(frame, Frame::Vouch(v) if v.alive != 0)).count()
        };
        assert_eq!([agreements(from, 3), agreements(from, 1)], [1, 1]);
        assert_eq!(agreements(Target { nonce: LifeId(9), ..from }, 1), 0);
    }
}
