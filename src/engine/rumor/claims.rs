//! Rumors of claims: records of members that have joined, left, or changed their status.
//!
//! The member that makes a claim or admits a newcomer starts the rumor. Members that did not know
//! the claim pass it on. A receiver acknowledges with the rows of the lives.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::claim::ClaimSource;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::pace::controller::COALESCE_TIME;
use crate::engine::rumor::collector::Collector;
use crate::engine::rumor::hops::{Encoded, Hop, Hops, Payload, Receipt};
use crate::engine::rumor::meters;
use crate::engine::rumor::policy::{Kind, rumor_room};
use crate::engine::rumor::records::{self, RECORD_BYTES};
use crate::engine::rumor::tree::Branch;
use crate::model::{ClaimRank, LifeId, RingRange, claim_rank};
use crate::time::Time;
use crate::wire::frame::{Claims, Frame, kind};

/// A claim that an exchange has brought is still passed on if the tree brings it within this time.
/// In a LAN without load, all tries of a hop take less.
const PASS_ON_WINDOW: Duration = Duration::from_secs(1);

/// Maximum number of such claims. The budget would not pass on more in that time.
const LEARNED_MAX: usize = 1024;

/// The lives whose claims a rumor carries.
#[derive(Debug)]
struct Lives(Vec<LifeId>);

impl Payload for Lives {
    fn kind(&self) -> Kind {
        Kind::Claims
    }

    fn size(&self) -> usize {
        self.0.len() * RECORD_BYTES
    }

    fn encode(&self, cx: &Context, hop: &Hop) -> Encoded {
        let range = hop.range(cx).unwrap_or(RingRange::NONE);
        (kind::CLAIMS, Frame::Claims(Claims { range, records: records::of(cx, &self.0) }).encode())
    }

    fn receipt(&self, cx: &mut Context, hop: &Hop) -> Receipt {
        let Some(peer) = cx.members.get(hop.peer).filter(|m| m.is_present()) else {
            return Receipt::Missing;
        };
        let is_known = |life: &LifeId| {
            let Some(claim) = cx.members.claim(*life) else { return true };
            peer.peer.recent().claims.get(life).is_some_and(|rank| *rank >= claim.rank())
        };
        if self.0.iter().all(is_known) { Receipt::Acknowledged } else { Receipt::Missing }
    }

    /// Lets sync note which claims of these lives the peers state.
    fn on_waiting(&self, cx: &mut Context, begins: bool) {
        let tracked = &mut cx.members.tracked;
        for life in &self.0 {
            match tracked.get_mut(life) {
                _ if begins => *tracked.entry(*life).or_default() += 1,
                Some(hops) if *hops > 1 => *hops -= 1,
                _ => _ = tracked.remove(life),
            }
        }
        if tracked.is_empty() {
            *tracked = Default::default(); // Frees the table.
        }
    }
}

/// State of the rumors of claims.
#[derive(Debug)]
pub(super) struct ClaimRumors {
    waiting: Collector<LifeId>,
    /// Recent claims that did not arrive by a rumor. Members in this node's range may still lack
    /// them.
    not_passed_on: BTreeMap<LifeId, (ClaimRank, Time)>,
}

impl ClaimRumors {
    /// No rumor yet.
    pub(super) fn new() -> ClaimRumors {
        ClaimRumors { waiting: records::queue(), not_passed_on: BTreeMap::new() }
    }

    /// Announces the claim about a life to all members, together with others of the same moment.
    pub(super) fn announce(&mut self, cx: &mut Context, hops: &mut Hops, life: LifeId) {
        records::add(cx, &mut self.waiting, life);
        self.send(cx, hops, COALESCE_TIME);
    }

    /// When claims are due. No full datagram ever waits.
    pub(super) fn due(&self) -> Time {
        self.waiting.due(usize::MAX, COALESCE_TIME)
    }

    /// Sends full datagrams of claims, and the rest if the last one was `gather` ago.
    pub(super) fn send(&mut self, cx: &mut Context, hops: &mut Hops, gather: Duration) {
        let room = rumor_room(cx);
        while self.waiting.due(room, gather) <= cx.now {
            let lives = self.waiting.take(cx.now, room).collect();
            start(cx, hops, Branch::Root, lives);
        }
    }

    /// Forgets old claims that did not arrive by a rumor.
    pub(super) fn prune(&mut self, now: Time) {
        self.not_passed_on.retain(|_, (_, at)| now.since(*at) < PASS_ON_WINDOW);
    }

    /// Notes a claim that did not arrive by a rumor.
    pub(super) fn note_learned(&mut self, now: Time, life: LifeId, rank: ClaimRank) {
        if self.not_passed_on.len() < LEARNED_MAX {
            self.not_passed_on.insert(life, (rank, now));
        }
    }

    /// Handles `CLAIMS`: merges the records and passes on the new ones. Returns the lives to
    /// acknowledge.
    pub(super) fn on_claims(
        &mut self,
        cx: &mut Context,
        hops: &mut Hops,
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
        meters::note_claims(cx, news.len());
        spread(cx, hops, Branch::Local(claims.range), &news);
        merged
    }
}

/// Sends the records of lives down a branch, as many together as fit a datagram.
pub(super) fn spread(cx: &mut Context, hops: &mut Hops, branch: Branch, lives: &[LifeId]) {
    for lives in records::split(cx, lives, rumor_room(cx)) {
        start(cx, hops, branch, lives);
    }
}

fn start(cx: &mut Context, hops: &mut Hops, branch: Branch, lives: Vec<LifeId>) {
    if cx.members.peer_count() > 0 {
        let is_sent = hops.spread(cx, branch, Arc::new(Lives(lives))).is_some();
        cx.counters.claims_told += u64::from(is_sent);
    }
}
