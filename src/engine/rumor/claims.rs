//! Rumors of claims: records of members that have joined, left, or changed their status.
//!
//! The member that makes a claim or admits a newcomer starts the rumor. Members that did not know
//! the claim pass it on.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::collections::token_bucket::TokenBucket;
use crate::engine::context::Context;
use crate::engine::members::claim::ClaimSource;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::pace::timeouts::Wait;
use crate::engine::rumor::pending_acks::PendingAcks;
use crate::engine::rumor::tree::{self, Branch, TREE_FANOUT};
use crate::engine::rumor::{BRANCH_TRIES, COALESCE_TIME, FAILED_MAX, record_size, rumor_room};
use crate::engine::timers::Timer;
use crate::model::{ClaimRank, LifeId, MemberStatus, claim_rank};
use crate::time::Time;
use crate::wire::frame::{Claims, Frame, Record};

/// Maximum number of claims that wait to be announced. Further ones wait for the gossip interval.
const WAITING_MAX: usize = 1024;

/// A claim that an exchange has brought is still passed on if the tree brings it within this time.
const PASS_ON_WINDOW: Duration = Duration::from_secs(1);

/// Maximum bytes of claims per second, and in one burst. Claims have their own budget, so that
/// entries cannot use it up. Claims over it wait for the gossip interval.
const RATE: f64 = 64e3;
const BURST: f64 = 256.0 * 1024.0;

/// Maximum number of tries of a hop. With half as many and 20 % loss, every seventh rumor would
/// miss one of 100 members.
const TRIES_MAX: u32 = 8;

/// Maximum number of tries of a hop in a surge, or if half of the budget is used. A member that
/// does not answer is more likely gone or overloaded then.
const BUSY_TRIES_MAX: u32 = 4;

/// Minimum timeout of the later tries, because the member may be overloaded.
const LATE_TRY_DELAY: Duration = Duration::from_millis(100);

/// Approximate size of a record in bytes.
const RECORD_BYTES: usize = 128;

/// Claims that were sent to a member and wait for its acknowledgement.
#[derive(Debug)]
struct ClaimHop {
    peer: LifeId,
    branch: Branch,
    lives: Arc<[LifeId]>,
    tries: u32,
    /// Members that have not acknowledged in this range.
    failed: Vec<LifeId>,
}

/// State of the rumors of claims.
#[derive(Debug)]
pub(crate) struct ClaimRumors {
    waiting: Vec<LifeId>,
    /// Time of the last announcement.
    last: Time,
    pending: PendingAcks<ClaimHop>,
    budget: TokenBucket,
    /// Recent claims that did not arrive by a rumor. Members in this node's range may still lack
    /// them.
    not_passed_on: BTreeMap<LifeId, (ClaimRank, Time)>,
}

impl ClaimRumors {
    /// No rumor yet.
    pub(crate) fn new(now: Time) -> ClaimRumors {
        ClaimRumors {
            waiting: Vec::new(),
            last: now,
            pending: PendingAcks::default(),
            budget: TokenBucket::new(now, RATE, BURST),
            not_passed_on: BTreeMap::new(),
        }
    }

    /// Announces the claim about a life to all members, together with others of the same moment.
    pub(crate) fn announce(&mut self, cx: &mut Context, life: LifeId) {
        if self.waiting.contains(&life) || self.waiting.len() >= WAITING_MAX {
            return;
        }
        self.waiting.push(life);
        let due = cx.timers.get(Timer::ClaimRumor).min(cx.now.max(self.last + COALESCE_TIME));
        cx.timers.set(Timer::ClaimRumor, due);
        if due <= cx.now {
            self.on_timeout(cx);
        }
    }

    /// Sends the claims that wait.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        cx.timers.stop(Timer::ClaimRumor);
        self.last = cx.now;
        let waiting = std::mem::take(&mut self.waiting);
        self.spread(cx, Branch::Root, &waiting);
    }

    /// Forgets old claims that did not arrive by a rumor.
    pub(crate) fn prune(&mut self, now: Time) {
        self.not_passed_on.retain(|_, (_, at)| now.since(*at) < PASS_ON_WINDOW);
    }

    /// Notes a claim that did not arrive by a rumor.
    pub(crate) fn note_learned(&mut self, now: Time, life: LifeId, rank: ClaimRank) {
        if self.not_passed_on.len() < WAITING_MAX {
            self.not_passed_on.insert(life, (rank, now));
        }
    }

    /// Handles `CLAIMS`: merges the records and passes on the new ones. Returns the lives to
    /// acknowledge.
    pub(crate) fn on_claims(
        &mut self,
        cx: &mut Context,
        sender: LifeId,
        claims: Claims,
    ) -> Vec<LifeId> {
        let (mut news, mut merged) = (Vec::new(), Vec::new());
        for record in claims.records {
            let (life, rank) = (record.nonce, claim_rank(record.incarnation, record.status));
            let outcome = merge::merge(cx, sender, record, ClaimSource::Tree(claims.range));
            if outcome != MergeOutcome::Deferred {
                merged.push(life);
            }
            // If an exchange has brought a claim first, the members in this range still lack it.
            let learned = self.not_passed_on.remove(&life);
            let is_missing = learned
                .is_some_and(|(known, at)| known == rank && cx.now.since(at) < PASS_ON_WINDOW);
            if outcome == MergeOutcome::Applied || outcome == MergeOutcome::Stale && is_missing {
                news.push(life);
            }
        }
        cx.note_claims(news.len());
        self.spread(cx, Branch::Local(claims.range), &news);
        merged
    }

    /// Sends the records of lives down a branch, as many together as fit a datagram.
    pub(crate) fn spread(&mut self, cx: &mut Context, branch: Branch, lives: &[LifeId]) {
        let room = rumor_room(cx);
        let (mut first, mut bytes) = (0, 0);
        for (i, life) in lives.iter().enumerate() {
            let size = record_size(cx, *life);
            if bytes + size > room && i > first {
                self.spread_together(cx, branch, &lives[first..i]);
                (first, bytes) = (i, 0);
            }
            bytes += size;
        }
        self.spread_together(cx, branch, &lives[first..]);
    }

    fn spread_together(&mut self, cx: &mut Context, branch: Branch, lives: &[LifeId]) {
        if lives.is_empty() || cx.members.peer_count() == 0 {
            return;
        }
        if !self.spend(cx, lives.len()) {
            cx.counters.rumors_held_back += 1;
            return;
        }
        cx.counters.claims_told += 1;
        self.hand_on(cx, branch, lives.into(), &[]);
    }

    fn spend(&mut self, cx: &Context, records: usize) -> bool {
        self.budget.spend(cx.now, records * RECORD_BYTES * TREE_FANOUT, 0.0)
    }

    /// Sends claims down a branch, without members that have failed to acknowledge them.
    fn hand_on(
        &mut self,
        cx: &mut Context,
        branch: Branch,
        lives: Arc<[LifeId]>,
        failed: &[LifeId],
    ) {
        for (peer, branch) in tree::split(cx, branch, |life| failed.contains(&life)) {
            let (lives, failed) = (lives.clone(), failed.to_vec());
            self.send(cx, ClaimHop { peer, branch, lives, tries: 0, failed });
        }
    }

    fn send(&mut self, cx: &mut Context, hop: ClaimHop) {
        let Some(to) = cx.members.target(hop.peer) else { return };
        let records: Vec<Record> = hop
            .lives
            .iter()
            .filter_map(|life| Some(cx.members.claim(*life)?.to_record(cx.now)))
            .collect();
        cx.send(to, &Frame::Claims(Claims { range: hop.branch.range(cx), records }));
        let delay = if hop.tries < BRANCH_TRIES { Duration::ZERO } else { LATE_TRY_DELAY };
        let due =
            cx.now + cx.timeout(hop.peer, Wait::Hop).max(delay) + cx.pace.load.queue_time(cx.now);
        let lives = hop.lives.clone();
        if self.pending.add(due, hop) {
            // Track which peers know these claims.
            lives.iter().for_each(|life| *cx.members.tracked.entry(*life).or_default() += 1);
        }
        cx.timers.set(Timer::ClaimAck, self.pending.next_timeout());
    }

    /// Checks hops whose acknowledgement is due.
    pub(crate) fn on_ack_timeout(&mut self, cx: &mut Context) {
        while let Some(hop) = self.pending.pop_due(cx.now) {
            let is_known = knows_all(cx, &hop);
            untrack(cx, &hop.lives);
            self.on_hop_due(cx, hop, is_known);
        }
        cx.timers.set(Timer::ClaimAck, self.pending.next_timeout());
    }

    /// Repeats an unacknowledged hop once. Then serves its branch without that member, and goes on
    /// sending to the member alone.
    fn on_hop_due(&mut self, cx: &mut Context, mut hop: ClaimHop, is_known: bool) {
        if is_known || !self.spend(cx, hop.lives.len()) {
            return;
        }
        hop.tries += 1;
        let is_busy =
            cx.pace.surge.is_high(cx.now) || !self.budget.wait_for(0, BURST / 2.0).is_zero();
        let tries_max = match cx.members.get(hop.peer).map(|m| m.claim.status) {
            Some(MemberStatus::Alive) if is_busy => BUSY_TRIES_MAX,
            Some(MemberStatus::Alive) => TRIES_MAX,
            Some(status) if status.is_present() => BRANCH_TRIES,
            _ => 0,
        };
        if hop.tries >= tries_max.min(BRANCH_TRIES) && hop.branch != Branch::NONE {
            let branch = std::mem::replace(&mut hop.branch, Branch::NONE);
            hop.failed.push(hop.peer);
            if hop.failed.len() < FAILED_MAX {
                cx.counters.rumor_arcs_taken_over += 1;
                self.hand_on(cx, branch, hop.lives.clone(), &hop.failed);
            }
        }
        if hop.tries < tries_max {
            cx.counters.rumors_repeated += 1;
            self.send(cx, hop);
        }
    }

    /// Checks the timer against the queue of hops.
    pub(crate) fn check_invariants(&self, cx: &Context) -> Result<(), String> {
        cx.timers.expect(Timer::ClaimAck, self.pending.next_timeout())
    }
}

/// Whether a present peer has stated to know everything that was sent to it.
fn knows_all(cx: &Context, hop: &ClaimHop) -> bool {
    let Some(peer) = cx.members.get(hop.peer).filter(|m| m.is_present()) else { return false };
    hop.lives.iter().all(|life| {
        let Some(claim) = cx.members.claim(*life) else { return true };
        peer.peer.recent().claims.get(life).is_some_and(|rank| *rank >= claim.rank())
    })
}

fn untrack(cx: &mut Context, lives: &[LifeId]) {
    let tracked = &mut cx.members.tracked;
    for life in lives {
        match tracked.get_mut(life) {
            Some(hops) if *hops > 1 => *hops -= 1,
            _ => _ = tracked.remove(life),
        }
    }
    if tracked.is_empty() {
        *tracked = Default::default(); // Frees the table.
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};

    /// Announces a claim to peers that never answer. Returns the tries for each peer.
    fn tries(peers: u64, is_surge: bool) -> f64 {
        let mut engine = engine(Settings::default());
        for life in (2..2 + peers).map(LifeId) {
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
        }
        let (cx, mut rumors) = (&mut engine.cx, ClaimRumors::new(START));
        if is_surge {
            cx.pace.surge.note_claims(START, 1000, 1000, &cx.tuning);
        }
        let sent = |cx: &Context| cx.counters.frames_sent.iter().sum::<u64>();
        let before = sent(cx);
        rumors.spread(cx, Branch::Root, &[cx.me()]);
        while rumors.pending.next_timeout() != Time::NEVER {
            cx.now = rumors.pending.next_timeout();
            rumors.on_ack_timeout(cx);
        }
        (sent(cx) - before) as f64 / peers as f64
    }

    #[test]
    fn hops_are_tried_less_often_if_many_fail() {
        assert_eq!(tries(3, false), f64::from(TRIES_MAX));
        assert_eq!(tries(3, true), f64::from(BUSY_TRIES_MAX));
        let tries = tries(99, false);
        assert!(tries < f64::from(BUSY_TRIES_MAX + 1), "{tries}");
    }
}
