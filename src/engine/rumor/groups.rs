//! Groups: during a surge or a cold start, the claims of many origins share one tree.
//!
//! 1. An origin submits its claims to the collector.
//! 2. The collector sends full datagrams of claims down a tree.
//! 3. Each hop acknowledges at once. It passes the group on when the addresses in it are proven.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::claim::ClaimSource;
use crate::engine::members::member::ESTABLISHED_AFTER;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::rumor::collector::Collector;
use crate::engine::rumor::hops::{Encoded, Hop, Hops, Payload};
use crate::engine::rumor::meters;
use crate::engine::rumor::policy::{Kind, RUMOR_BYTES_MAX, RUMOR_HEAD_BYTES, rumor_room};
use crate::engine::rumor::records::{self, RECORD_BYTES};
use crate::engine::rumor::tree::{self, Branch};
use crate::model::{Cause, Claim, ClaimRank, LifeId, RingRange, claim_rank};
use crate::time::Time;
use crate::wire::frame::{Frame, Group, kind};

/// Interval at which claims and groups that wait are looked at. Each hop of a tree may add it, so
/// it is about the time of a few round trips in a LAN.
const INTERVAL: Duration = Duration::from_millis(5);

/// Maximum number of groups that an origin or a collector starts in an interval. With four copies
/// of each, that is half of the rate of groups. The rest is for repeats.
const SENT_MAX: usize = 4;

/// Minimum time between two groups of a collector, unless the second is full. Each group costs
/// every member a round of proofs, so claims wait longer than entries do.
const GATHER_TIME: Duration = Duration::from_millis(50);

/// Maximum time for which a collector recognizes a claim. Each seed of a newcomer announces it, and
/// those rumors arrive within the time that a surge lasts at least.
const KNOWN_KEPT: Duration = Duration::from_secs(2);

/// Maximum number of such claims: one for each member at the default `max_members`.
const KNOWN_MAX: usize = 16_384;

/// Maximum number of groups that wait for proofs. They hold the claims of 10,000 members.
const HELD_MAX: usize = 1024;

/// Maximum time that a group waits for proofs. One dead address in it delays the whole branch by
/// this, and a shorter time would leave out addresses whose first proof is lost.
const HELD_TIME: Duration = Duration::from_millis(500);

/// Bytes by which the records of a group may grow on their way, as their ages do: the part of the
/// room for the head that the head does not need.
const GROWTH: usize = RUMOR_HEAD_BYTES / 2;

/// The claims of a group on their way from this node.
#[derive(Debug)]
struct Outgoing {
    lives: Vec<LifeId>,
    /// The member that has sent the claims here, and so knows them too.
    witness: LifeId,
}

impl Payload for Outgoing {
    fn kind(&self) -> Kind {
        Kind::Groups
    }

    fn size(&self) -> usize {
        RUMOR_BYTES_MAX.min(self.lives.len() * RECORD_BYTES)
    }

    fn encode(&self, cx: &Context, hop: &Hop) -> Encoded {
        let records = records::of(cx, &self.lives);
        let group = Group { id: hop.id, range: hop.range(cx), witness: self.witness, records };
        (kind::GROUP, Frame::Group(group).encode())
    }
}

/// A received group that is not passed on yet.
#[derive(Debug)]
struct Incoming {
    sender: LifeId,
    range: Option<RingRange>,
    claims: Vec<(LifeId, ClaimRank)>,
    until: Time,
}

/// State of the groups of claims.
#[derive(Debug)]
pub(super) struct GroupRumors {
    /// Claims of this node for the collector.
    own: Collector<LifeId>,
    /// Claims that this node has collected.
    collected: Collector<LifeId>,
    /// Claims that this node has collected lately, and when to forget them.
    known: BTreeSet<(LifeId, ClaimRank, Cause)>,
    known_until: Time,
    held: Vec<Incoming>,
    /// End of the present interval, while claims or groups wait.
    due: Time,
}

impl GroupRumors {
    /// No group yet.
    pub(super) fn new(now: Time) -> GroupRumors {
        GroupRumors {
            own: records::queue(),
            collected: records::queue(),
            known: BTreeSet::new(),
            known_until: now,
            held: Vec::new(),
            due: Time::NEVER,
        }
    }

    /// Announces the claim about a life to all members.
    pub(super) fn announce(&mut self, cx: &Context, life: LifeId) {
        records::add(cx, &mut self.own, life);
        self.schedule(cx.now);
    }

    /// Removes the claims that this node has not sent yet, because it leaves.
    pub(super) fn take_waiting(&mut self, now: Time) -> Vec<LifeId> {
        self.own.take(now, usize::MAX).chain(self.collected.take(now, usize::MAX)).collect()
    }

    /// When claims or groups are due.
    pub(super) fn due(&self) -> Time {
        self.due
    }

    fn schedule(&mut self, now: Time) {
        if !self.own.is_empty() || !self.collected.is_empty() || !self.held.is_empty() {
            self.due = self.due.min(now + INTERVAL);
        }
    }

    /// Sends the claims and groups whose wait is over.
    pub(super) fn send(&mut self, cx: &mut Context, hops: &mut Hops) {
        if self.due > cx.now {
            return;
        }
        self.due = Time::NEVER;
        for group in std::mem::take(&mut self.held) {
            self.pass_on(cx, hops, group);
        }
        for lives in take_due(cx, &mut self.own, Duration::ZERO) {
            let group = outgoing(cx, lives, LifeId::NONE);
            if hops.submit(cx, group.clone()) == cx.me() {
                self.collect(cx, group.lives.iter().copied());
            }
        }
        for lives in take_due(cx, &mut self.collected, GATHER_TIME) {
            let group = outgoing(cx, lives, LifeId::NONE);
            hops.spread(cx, Branch::Root, group);
        }
        self.schedule(cx.now);
    }

    /// Queues the claims that this collector has not had lately.
    pub(super) fn collect(&mut self, cx: &Context, lives: impl IntoIterator<Item = LifeId>) {
        if self.known_until <= cx.now || self.known.len() >= KNOWN_MAX {
            (self.known, self.known_until) = (BTreeSet::new(), cx.now + KNOWN_KEPT);
        }
        for life in lives {
            let claim = cx.members.claim(life);
            if claim.is_some_and(|claim| self.known.insert((life, claim.rank(), claim.cause))) {
                records::add(cx, &mut self.collected, life);
            }
        }
        self.schedule(cx.now);
    }

    /// Handles `GROUP`: acknowledges it, merges its records and passes them on.
    pub(super) fn on_group(
        &mut self,
        cx: &mut Context,
        hops: &mut Hops,
        sender: LifeId,
        group: Group,
    ) {
        if !hops.receive(cx, Kind::Groups, sender, group.id) {
            return;
        }
        let mut claims = Vec::with_capacity(group.records.len());
        for record in group.records {
            let claim = (record.nonce, claim_rank(record.incarnation, record.status));
            let outcome = merge::merge(cx, sender, record, ClaimSource::Group(group.witness));
            let is_news = outcome != MergeOutcome::Stale;
            if is_news {
                meters::note_claims(cx, 1);
            }
            // While many members join, exchanges bring claims first. The range still lacks them.
            let is_young = |known: &Claim| cx.now.since(known.since) < ESTABLISHED_AFTER;
            if is_news
                || cx.members.claim(claim.0).is_some_and(is_young)
                || cx.pace.surge.is_high(cx.now)
            {
                claims.push(claim);
            }
        }
        let until = cx.now + HELD_TIME;
        self.pass_on(cx, hops, Incoming { sender, range: group.range, claims, until });
    }

    /// Passes on the claims that are accepted here, or holds the group while proofs are open.
    fn pass_on(&mut self, cx: &mut Context, hops: &mut Hops, group: Incoming) {
        let is_open = |(life, _): &(LifeId, ClaimRank)| cx.addresses.unproven.contains(*life);
        if group.until > cx.now && self.held.len() < HELD_MAX && group.claims.iter().any(is_open) {
            self.held.push(group);
            return self.schedule(cx.now);
        }
        if group.range.is_some_and(|range| tree::is_leaf(cx, cx.me(), range)) {
            return note_spreading(cx, group.claims.len());
        }
        let is_accepted = |(life, rank): &&(LifeId, ClaimRank)| {
            cx.members.claim(*life).is_some_and(|claim| claim.rank() >= *rank)
                && cx.members.role_of(*life).is_listed()
        };
        let lives: Vec<LifeId> = group.claims.iter().filter(is_accepted).map(|c| c.0).collect();
        let Some(range) = group.range else { return self.collect(cx, lives) };
        // The records may be larger here, or the datagrams smaller.
        for lives in records::split(cx, &lives, rumor_room(cx) + GROWTH) {
            let part = outgoing(cx, lives, group.sender);
            hops.spread(cx, Branch::Local(range), part);
        }
    }
}

/// Removes the datagrams of claims that may leave in this interval.
fn take_due(cx: &Context, queue: &mut Collector<LifeId>, gather: Duration) -> Vec<Vec<LifeId>> {
    let room = rumor_room(cx);
    let next = || (queue.due(room, gather) <= cx.now).then(|| queue.take(cx.now, room).collect());
    std::iter::from_fn(next).take(SENT_MAX).collect()
}

/// Makes and counts a group that this node sends.
fn outgoing(cx: &mut Context, lives: Vec<LifeId>, witness: LifeId) -> Arc<Outgoing> {
    cx.counters.claims_told += 1;
    note_spreading(cx, lives.len());
    Arc::new(Outgoing { lives, witness })
}

/// Postpones comparisons of tables while large groups spread.
fn note_spreading(cx: &mut Context, claims: usize) {
    if cx.pace.surge.is_high(cx.now) && claims >= cx.tuning.spreading_claims {
        cx.pace.surge.note_spreading(cx.now);
    }
}
