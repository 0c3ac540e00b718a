//! Groups: during a surge, the claims of many origins share one tree.
//!
//! 1. An origin hands its claims to the collector: the first established member on the ring of its
//!    zone. If there is none, the origin collects them itself.
//! 2. The collector sends full datagrams of claims down a tree.
//! 3. Each hop acknowledges at once. It passes the group on when the addresses in it are proven.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use crate::collections::token_bucket::TokenBucket;
use crate::engine::context::Context;
use crate::engine::members::claim::ClaimSource;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::membership::update;
use crate::engine::pace::timeouts::Wait;
use crate::engine::rumor::pending_acks::PendingAcks;
use crate::engine::rumor::tree::{self, Branch};
use crate::engine::rumor::{BRANCH_TRIES, RATE, record_size, rumor_room};
use crate::engine::timers::Timer;
use crate::model::{Cause, ClaimRank, LifeId, RingRange, claim_rank};
use crate::time::Time;
use crate::wire::frame::{Frame, Group};

/// Interval at which claims and groups that wait are looked at.
const INTERVAL: Duration = Duration::from_millis(5);

/// Maximum number of groups that an origin or a collector starts in an interval.
const SENT_MAX: usize = 4;

/// Maximum time that a collector waits for a full datagram.
const GATHER_TIME: Duration = Duration::from_millis(50);

/// Time for which a collector recognizes a claim, because each seed of a newcomer announces it.
const KNOWN_KEPT: Duration = Duration::from_secs(2);

/// Maximum number of claims at a collector. Further ones wait for the gossip interval.
const COLLECTED_MAX: usize = 16_384;

/// Maximum number of groups that wait for proofs, and for how long.
const HELD_MAX: usize = 1024;
const HELD_TIME: Duration = Duration::from_millis(500);

/// Number of members that may fail to acknowledge in one range. It is high, because most members
/// may be behind a partition.
const FAILED_MAX: usize = 24;

/// Number of received groups whose repeats are recognized.
const SEEN_MAX: usize = 64;

/// Maximum bytes of groups in one burst. Groups over [`RATE`] are not passed on.
const BURST: f64 = 2e6;

/// Bytes by which the records of a group may grow on their way, as their ages do.
const GROWTH: usize = 32;

/// The claims of a group on their way from this node.
#[derive(Clone, Debug)]
struct Outgoing {
    lives: Arc<[LifeId]>,
    /// The member that has sent the claims here, and so knows them too.
    witness: LifeId,
    /// The members to reach. `None`: the collector.
    branch: Option<Branch>,
    /// Members that have not acknowledged.
    failed: Vec<LifeId>,
}

/// A group that was sent to a member and waits for its acknowledgement.
#[derive(Debug)]
struct Hop {
    peer: LifeId,
    group: Outgoing,
    tries: u32,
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
pub(crate) struct GroupRumors {
    /// Claims of this node for the collector.
    own: BTreeSet<LifeId>,
    /// Claims that this node has collected, and when to send them at the latest.
    collected: BTreeSet<LifeId>,
    collected_due: Time,
    /// Claims that this node has collected lately, and when to forget them.
    known: BTreeSet<(LifeId, ClaimRank, Cause)>,
    known_until: Time,
    held: Vec<Incoming>,
    /// Sender and id of the last groups.
    seen: VecDeque<(LifeId, u32)>,
    hops: BTreeMap<u32, Hop>,
    pending: PendingAcks<u32>,
    last_id: u32,
    budget: TokenBucket,
}

impl GroupRumors {
    /// No group yet.
    pub(crate) fn new(now: Time) -> GroupRumors {
        GroupRumors {
            own: BTreeSet::new(),
            collected: BTreeSet::new(),
            collected_due: now,
            known: BTreeSet::new(),
            known_until: now,
            held: Vec::new(),
            seen: VecDeque::new(),
            hops: BTreeMap::new(),
            pending: PendingAcks::default(),
            last_id: 0,
            budget: TokenBucket::new(now, RATE, BURST),
        }
    }

    /// Announces the claim about a life to all members.
    pub(crate) fn announce(&mut self, cx: &mut Context, life: LifeId) {
        self.own.insert(life);
        self.schedule(cx);
    }

    /// Removes the claims that this node has not sent yet, because it leaves.
    pub(crate) fn take_waiting(&mut self) -> Vec<LifeId> {
        self.own.append(&mut self.collected);
        std::mem::take(&mut self.own).into_iter().collect()
    }

    fn is_idle(&self) -> bool {
        self.own.is_empty() && self.collected.is_empty() && self.held.is_empty()
    }

    fn schedule(&self, cx: &mut Context) {
        if !self.is_idle() && cx.timers.get(Timer::Group) == Time::NEVER {
            cx.timers.set(Timer::Group, cx.now + INTERVAL);
        }
    }

    /// Sends the claims and groups whose wait is over.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        for group in std::mem::take(&mut self.held) {
            self.pass_on(cx, group);
        }
        let room = rumor_room(cx);
        for _ in 0..SENT_MAX {
            let Some(lives) = take_datagram(cx, &mut self.own, room, true) else { break };
            self.start(cx, lives, LifeId::NONE, None);
        }
        let is_due = self.collected_due <= cx.now;
        for _ in 0..SENT_MAX {
            let Some(lives) = take_datagram(cx, &mut self.collected, room, is_due) else { break };
            self.collected_due = cx.now + GATHER_TIME;
            self.start(cx, lives, LifeId::NONE, Some(Branch::Root));
        }
        self.schedule(cx);
    }

    fn collect(&mut self, cx: &mut Context, lives: impl IntoIterator<Item = LifeId>) {
        if self.collected.is_empty() {
            self.collected_due = cx.now + GATHER_TIME;
        }
        if self.known_until <= cx.now || self.known.len() >= COLLECTED_MAX {
            (self.known, self.known_until) = (BTreeSet::new(), cx.now + KNOWN_KEPT);
        }
        let is_news = |life: &LifeId| {
            cx.members.claim(*life).is_some_and(|c| self.known.insert((*life, c.rank(), c.cause)))
        };
        let room = COLLECTED_MAX - self.collected.len();
        self.collected.extend(lives.into_iter().filter(is_news).take(room));
        self.schedule(cx);
    }

    /// Handles `GROUP`: acknowledges it, merges its records and passes them on.
    pub(crate) fn on_group(&mut self, cx: &mut Context, sender: LifeId, group: Group) {
        let Some(to) = cx.members.target(sender) else { return };
        cx.send(to, &Frame::GroupAck(group.id));
        if self.seen.contains(&(sender, group.id)) {
            return;
        }
        self.seen.truncate(SEEN_MAX - 1);
        self.seen.push_front((sender, group.id));
        let mut claims = Vec::with_capacity(group.records.len());
        update::prefetch(cx, group.records.iter().map(|record| record.nonce));
        for record in group.records {
            let claim = (record.nonce, claim_rank(record.incarnation, record.status));
            let outcome = merge::merge(cx, sender, record, ClaimSource::Group(group.witness));
            let is_news = outcome != MergeOutcome::Stale;
            if is_news {
                cx.note_claims(1);
            }
            // In a surge, exchanges bring many claims first. The range still lacks them.
            if is_news || cx.pace.surge.is_high(cx.now) {
                claims.push(claim);
            }
        }
        let until = cx.now + HELD_TIME;
        self.pass_on(cx, Incoming { sender, range: group.range, claims, until });
    }

    /// Passes on the claims that count here, or holds the group while proofs are open.
    fn pass_on(&mut self, cx: &mut Context, group: Incoming) {
        let is_open = |(life, _): &(LifeId, ClaimRank)| {
            cx.members.unproven.candidates.contains_key(life) || cx.members.is_waiting(*life)
        };
        if group.until > cx.now && self.held.len() < HELD_MAX && group.claims.iter().any(is_open) {
            self.held.push(group);
            return self.schedule(cx);
        }
        if group.range.is_some_and(|range| tree::is_leaf(cx, cx.me(), range)) {
            return note_spreading(cx, group.claims.len());
        }
        let counts = |(life, rank): &&(LifeId, ClaimRank)| {
            cx.members.claim(*life).is_some_and(|claim| claim.rank() >= *rank)
                && cx.members.role_of(*life).is_listed()
        };
        let mut lives: BTreeSet<LifeId> =
            group.claims.iter().filter(counts).map(|claim| claim.0).collect();
        let Some(range) = group.range else { return self.collect(cx, lives) };
        // The records may be larger here, or the datagrams smaller.
        while let Some(lives) = take_datagram(cx, &mut lives, rumor_room(cx) + GROWTH, true) {
            self.start(cx, lives, group.sender, Some(Branch::Local(range)));
        }
    }

    fn start(&mut self, cx: &mut Context, lives: Vec<LifeId>, witness: LifeId, to: Option<Branch>) {
        cx.counters.claims_told += 1;
        note_spreading(cx, lives.len());
        self.hand_on(cx, Outgoing { lives: lives.into(), witness, branch: to, failed: Vec::new() });
    }

    /// Sends a group down its branch, or to the collector.
    fn hand_on(&mut self, cx: &mut Context, group: Outgoing) {
        let Some(branch) = group.branch else {
            return match collector(cx, &group.failed) {
                Some(peer) => self.open(cx, peer, group),
                None => self.collect(cx, group.lives.iter().copied()),
            };
        };
        if group.failed.len() >= FAILED_MAX {
            return;
        }
        for (peer, branch) in tree::split(cx, branch, |life| group.failed.contains(&life)) {
            // An accused member serves a branch only if all of its members are accused.
            if cx.members.get(peer).is_some_and(|m| !m.claim.status.is_accused()) {
                self.open(cx, peer, Outgoing { branch: Some(branch), ..group.clone() });
            }
        }
    }

    fn open(&mut self, cx: &mut Context, peer: LifeId, group: Outgoing) {
        if !self.budget.spend(cx.now, rumor_room(cx), 0.0) {
            cx.counters.rumors_held_back += 1;
            return;
        }
        self.last_id = self.last_id.wrapping_add(1);
        self.send(cx, self.last_id, Hop { peer, group, tries: 1 });
    }

    fn send(&mut self, cx: &mut Context, id: u32, hop: Hop) {
        let Some(to) = cx.members.target(hop.peer) else { return };
        let record = |life: &LifeId| Some(cx.members.claim(*life)?.to_record(cx.now));
        let records = hop.group.lives.iter().filter_map(record).collect();
        let (range, witness) = (hop.group.branch.map(|branch| branch.range(cx)), hop.group.witness);
        cx.send(to, &Frame::Group(Group { id, range, witness, records }));
        let due = cx.now + cx.timeout(hop.peer, Wait::Hop) + cx.pace.load.queue_time(cx.now);
        if self.pending.add(due, id) {
            self.hops.insert(id, hop);
        }
        cx.timers.set(Timer::GroupAck, self.pending.next_timeout());
    }

    /// Handles `GROUP_ACK`.
    pub(crate) fn on_ack(&mut self, sender: LifeId, id: u32) {
        if self.hops.get(&id).is_some_and(|hop| hop.peer == sender) {
            self.hops.remove(&id);
        }
    }

    /// Repeats an unacknowledged hop once. Then sends its group to other members.
    pub(crate) fn on_ack_timeout(&mut self, cx: &mut Context) {
        while let Some(id) = self.pending.pop_due(cx.now) {
            let Some(mut hop) = self.hops.remove(&id) else { continue };
            if let Some(member) = cx.members.get_mut(hop.peer) {
                if hop.tries < BRANCH_TRIES {
                    cx.counters.rumors_repeated += 1;
                    self.send(cx, id, Hop { tries: hop.tries + 1, ..hop });
                    continue;
                }
                member.peer.contact_mut().missed_ack = true;
            }
            cx.counters.rumor_arcs_taken_over += 1;
            hop.group.failed.push(hop.peer);
            self.hand_on(cx, hop.group);
        }
        cx.timers.set(Timer::GroupAck, self.pending.next_timeout());
    }

    /// Checks the timers against the queues.
    pub(crate) fn check_invariants(&self, cx: &Context) -> Result<(), String> {
        if !self.is_idle() && cx.timers.get(Timer::Group) == Time::NEVER {
            return Err("claims wait for a group without a timer".to_owned());
        }
        cx.timers.expect(Timer::GroupAck, self.pending.next_timeout())
    }
}

/// Lets comparisons wait if a group has many claims.
fn note_spreading(cx: &mut Context, claims: usize) {
    if cx.pace.surge.is_high(cx.now) && claims >= cx.tuning.spreading_claims {
        cx.pace.surge.note_spreading(cx.now);
    }
}

/// The member that collects claims; `None` if this node does.
fn collector(cx: &Context, failed: &[LifeId]) -> Option<LifeId> {
    let is_fit = |life: &LifeId| {
        let member = cx.members.get(*life).filter(|_| !failed.contains(life));
        member.is_some_and(|m| m.is_established(cx.now))
    };
    let ring = cx.members.local_ring().filter(|_| failed.len() < FAILED_MAX)?;
    ring.iter().copied().find(is_fit).filter(|life| *life != cx.me())
}

/// Removes the lives whose records fill `room` bytes. `is_due`: fewer are enough.
fn take_datagram(
    cx: &Context,
    lives: &mut BTreeSet<LifeId>,
    room: usize,
    is_due: bool,
) -> Option<Vec<LifeId>> {
    let mut bytes = 0;
    let fits = |life: &&LifeId| {
        bytes += record_size(cx, **life);
        bytes <= room
    };
    let count = lives.iter().take_while(fits).count().max(1);
    let is_ready = count < lives.len() || is_due && !lives.is_empty();
    is_ready.then(|| (0..count).filter_map(|_| lives.pop_first()).collect())
}
