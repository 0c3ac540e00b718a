//! The table of hops: every rumor that this node has sent to a member, until it is acknowledged.
//!
//! 1. A hop sends a payload to one member, with the branch that this member is to serve.
//! 2. A hop without an acknowledgement is repeated.
//! 3. If that fails too, other members take its branch over. The silent member gets the remaining
//!    tries alone.
//!
//! A hop to a collector has no branch. When its tries have failed, the next collector takes over.
//! The table knows no kind of rumor: a [`Payload`] and its [`Policy`] have all that differs.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::{BuildHasher, Hash};
use std::sync::Arc;
use std::time::Duration;

use crate::collections::hash::{HashMap, HashState};
use crate::collections::recent::Recent;
use crate::collections::token_bucket::TokenBucket;
use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::pace::controller::TREE_FANOUT;
use crate::engine::rumor::collector::Choice;
use crate::engine::rumor::policy::{BRANCH_TRIES, Kind, POLICIES, Policy, Submission};
use crate::engine::rumor::tree::{self, Branch, Shape};
use crate::model::{LifeId, MemberStatus, RingRange};
use crate::time::Time;

/// Maximum number of hops of one kind that wait. Further ones are sent once, and left to sync. It
/// bounds the payloads in memory to 5 MB, and is reached only while most hops fail.
const WAITING_MAX: usize = 4096;

/// Number of past hops of one kind that are recognized. It covers some timeouts at the highest rate
/// of batches, and each arriving hop scans them.
const PAST_MAX: usize = 256;

/// Number of ids for which memory is kept while no hop waits: those of a few rumors.
const CAPACITY_KEPT: usize = 16 * TREE_FANOUT;

/// The kind of a frame, and its body.
pub(super) type Encoded = (u8, Vec<u8>);

/// What a rumor carries. All hops of a rumor share it.
pub(super) trait Payload: Debug + Send + Sync {
    /// Selects the policy.
    fn kind(&self) -> Kind;

    /// Approximate size in bytes, for the budget.
    fn size(&self) -> usize;

    /// The frame for the present try of a hop.
    fn encode(&self, cx: &Context, hop: &Hop) -> Encoded;

    /// Sends the present try of a hop.
    fn send(&self, cx: &mut Context, to: Target, hop: &Hop) {
        let (kind, body) = self.encode(cx, hop);
        cx.send_encoded(to, kind, &body);
    }

    /// Looks whether the statements of the peer acknowledge a hop that is due.
    fn receipt(&self, _cx: &mut Context, _hop: &Hop) -> Receipt {
        Receipt::Missing
    }

    /// Notes that a hop begins to wait for its receipt, or ends to.
    fn on_waiting(&self, _cx: &mut Context, _begins: bool) {}

    /// The one member that it comes from. That member gets no hop.
    fn owner(&self) -> Option<LifeId> {
        None
    }

    /// Whether a member that has no branch to serve is left out, because it is too far behind.
    fn skips(&self, _cx: &Context, _peer: LifeId) -> bool {
        false
    }

    /// The tree for a branch.
    fn shape(&self, _cx: &mut Context, _branch: Branch) -> Shape {
        Shape::NARROW
    }

    /// A cheaper payload for a take-over, because most of the branch may have this one already.
    fn substitute(&self) -> Option<Arc<dyn Payload>> {
        None
    }
}

/// State of a hop that is due.
#[derive(Clone, Copy, Debug)]
pub(super) enum Receipt {
    Acknowledged,
    /// The acknowledgement may still come. The table looks again at this time.
    Expected(Time),
    Missing,
}

/// A payload that was sent to a member.
#[derive(Debug)]
pub(super) struct Hop {
    /// Never 0. Repeats have the same.
    pub id: u32,
    pub peer: LifeId,
    /// Time of the first try.
    pub sent: Time,
    /// Number of tries that have failed.
    pub tries: usize,
    /// The members that the peer is to serve. `None`: it is to collect the payload.
    branch: Option<Branch>,
    payload: Arc<dyn Payload>,
    /// Members that have failed before in this branch.
    failed: Vec<LifeId>,
}

impl Hop {
    /// The range that the frame states. `None`: the peer is to collect the payload.
    pub(super) fn range(&self, cx: &Context) -> Option<RingRange> {
        self.branch.map(|branch| branch.range(cx))
    }

    fn policy(&self) -> &'static Policy {
        self.payload.kind().policy()
    }

    fn submission(&self) -> Option<&'static Submission> {
        self.policy().submission.as_ref().filter(|_| self.branch.is_none())
    }

    /// Timeout of the present try.
    fn timeout(&self, cx: &Context) -> Duration {
        let (tries, patience) = match self.submission() {
            Some(way) => (way.tries, way.patience.nth(self.failed.len() as u32)),
            None => (self.policy().tries, Duration::ZERO),
        };
        let (factor, wait) = tries[self.tries];
        cx.timeout(self.peer, wait) * factor + patience
    }
}

/// A hop that has begun: its peer and its id.
pub(super) type Started = (LifeId, u32);

/// A hop that a frame has acknowledged.
#[derive(Clone, Copy, Debug)]
pub(super) struct Acknowledged {
    /// Time of its first try.
    pub sent: Time,
    pub is_submission: bool,
    /// It was given up already.
    pub is_late: bool,
}

/// What the table keeps for each kind of rumor.
#[derive(Debug)]
struct Lane {
    budget: TokenBucket,
    /// Number of its hops in the table.
    waiting: usize,
    collectors: Choice,
    /// Time of the first try of the latest hop that a frame has acknowledged.
    newest_acked: Time,
    /// Hops that were given up, each with the time of its first try.
    given_up: Recent<(Started, Time), PAST_MAX>,
    /// Hashes of the hops that have arrived here.
    received: Recent<u64, PAST_MAX>,
}

/// The hops that wait for an acknowledgement.
#[derive(Debug)]
pub(super) struct Hops {
    /// The hops by the time at which they are due, and their id.
    queue: BTreeMap<(Time, u32), Hop>,
    /// That time by id, for the hops that a frame acknowledges.
    due: HashMap<u32, Time>,
    lanes: [Lane; POLICIES.len()],
    last_id: u32,
}

impl Hops {
    /// No hop yet, and full budgets.
    pub(super) fn new(now: Time) -> Hops {
        let lanes = std::array::from_fn(|kind| Lane {
            budget: TokenBucket::new(now, POLICIES[kind].budget.0, POLICIES[kind].budget.1),
            waiting: 0,
            collectors: Choice::default(),
            newest_acked: now,
            given_up: Recent::default(),
            received: Recent::default(),
        });
        Hops { queue: BTreeMap::new(), due: HashMap::default(), lanes, last_id: 0 }
    }

    fn lane(&mut self, kind: Kind) -> &mut Lane {
        &mut self.lanes[kind as usize]
    }

    /// Sends a payload down a branch, and returns its hops. `None`: the budget is used up, and the
    /// payload is left to sync.
    pub(super) fn spread(
        &mut self,
        cx: &mut Context,
        branch: Branch,
        payload: Arc<dyn Payload>,
    ) -> Option<Vec<Started>> {
        self.spread_without(cx, branch, payload, &[])
    }

    fn spread_without(
        &mut self,
        cx: &mut Context,
        branch: Branch,
        payload: Arc<dyn Payload>,
        failed: &[LifeId],
    ) -> Option<Vec<Started>> {
        let (kind, owner) = (payload.kind(), payload.owner());
        let shape = payload.shape(cx, branch);
        let mut parts =
            tree::split(cx, branch, shape, |life| Some(life) == owner || failed.contains(&life));
        if !kind.policy().reaches_suspects {
            // The tree picks a suspect only if all members of its part are suspects.
            parts.retain(|(peer, _)| {
                cx.members.claim(*peer).is_some_and(|c| !c.status.is_accused())
            });
        }
        parts.retain(|(peer, part)| {
            !payload.skips(cx, *peer)
                || !matches!(part, Branch::Local(range) if tree::is_leaf(cx, *peer, *range))
        });
        let is_free = kind.policy().is_paced && failed.is_empty();
        if !is_free && !self.lane(kind).budget.spend(cx.now, payload.size() * parts.len(), 0.0) {
            cx.counters.rumors_held_back += 1;
            return None;
        }
        let start = |(peer, part)| self.start(cx, (peer, Some(part)), payload.clone(), failed);
        Some(parts.into_iter().map(start).collect())
    }

    /// Sends a payload to the collector, and returns that member. Sends nothing if it is this node.
    pub(super) fn submit(&mut self, cx: &mut Context, payload: Arc<dyn Payload>) -> LifeId {
        self.submit_without(cx, payload, &[])
    }

    fn submit_without(
        &mut self,
        cx: &mut Context,
        payload: Arc<dyn Payload>,
        failed: &[LifeId],
    ) -> LifeId {
        let kind = payload.kind();
        let collector = self.lane(kind).collectors.choose(cx, kind.policy(), failed);
        if collector != cx.me() {
            self.start(cx, (collector, None), payload, failed);
        }
        collector
    }

    /// Passes over a collector for a while.
    pub(super) fn avoid(&mut self, now: Time, kind: Kind, collector: LifeId) {
        self.lane(kind).collectors.avoid(now, kind.policy(), collector);
    }

    fn start(
        &mut self,
        cx: &mut Context,
        (peer, branch): (LifeId, Option<Branch>),
        payload: Arc<dyn Payload>,
        failed: &[LifeId],
    ) -> Started {
        self.last_id = self.last_id.checked_add(1).unwrap_or(1);
        let (id, sent, failed) = (self.last_id, cx.now, failed.to_vec());
        let hop = Hop { id, peer, sent, tries: 0, branch, payload, failed };
        let due = transmit(cx, &hop);
        let lane = self.lane(hop.payload.kind());
        if lane.waiting < WAITING_MAX {
            lane.waiting += 1;
            hop.payload.on_waiting(cx, true);
            self.wait(due, hop);
        }
        (peer, id)
    }

    fn wait(&mut self, due: Time, hop: Hop) {
        if hop.policy().ack.is_some() {
            self.due.insert(hop.id, due);
        }
        self.queue.insert((due, hop.id), hop);
    }

    /// Ends a hop that was taken out of the queue.
    fn end(&mut self, cx: &mut Context, hop: &Hop) {
        self.lane(hop.payload.kind()).waiting -= 1;
        hop.payload.on_waiting(cx, false);
        if hop.policy().ack.is_some() {
            self.due.remove(&hop.id);
        }
    }

    /// Whether a hop still waits for the frame that acknowledges it.
    pub(super) fn is_waiting(&self, id: u32) -> bool {
        self.due.contains_key(&id)
    }

    /// Acknowledges a hop that has arrived with an id. Returns whether it is new, and no repeat.
    pub(super) fn receive(
        &mut self,
        cx: &mut Context,
        kind: Kind,
        sender: LifeId,
        id: u32,
    ) -> bool {
        let (Some(to), Some(ack)) = (cx.members.target(sender), kind.policy().ack) else {
            return false;
        };
        cx.send(to, &ack(id));
        self.is_first(kind, (sender, id))
    }

    /// Notes a hop that has arrived, by a key that its repeats have too. Returns whether it is the
    /// first. A repeat must not be passed on, because it would multiply down the tree.
    pub(super) fn is_first(&mut self, kind: Kind, key: impl Hash) -> bool {
        let (received, hash) = (&mut self.lane(kind).received, HashState.hash_one(key));
        let is_first = !received.contains(&hash);
        if is_first {
            received.push(hash);
        }
        is_first
    }

    /// Handles the frame that acknowledges a hop. Returns `None` if the hop is not known.
    pub(super) fn on_ack(
        &mut self,
        cx: &mut Context,
        kind: Kind,
        sender: LifeId,
        id: u32,
    ) -> Option<Acknowledged> {
        let is_meant = |hop: &Hop| hop.peer == sender && hop.payload.kind() == kind;
        let key = self.due.get(&id).map(|due| (*due, id));
        let key = key.filter(|key| self.queue.get(key).is_some_and(is_meant));
        let acked = if let Some(hop) = key.and_then(|key| self.queue.remove(&key)) {
            self.end(cx, &hop);
            Acknowledged { sent: hop.sent, is_submission: hop.branch.is_none(), is_late: false }
        } else {
            let (_, sent) = self.lane(kind).given_up.take(|(hop, _)| *hop == (sender, id))?;
            Acknowledged { sent, is_submission: false, is_late: true }
        };
        let lane = self.lane(kind);
        lane.newest_acked = lane.newest_acked.max(acked.sent);
        Some(acked)
    }

    /// Limits all deadlines to the current timeouts.
    pub(super) fn shorten_deadlines(&mut self, cx: &Context) {
        for ((due, _), hop) in std::mem::take(&mut self.queue) {
            self.wait(due.min(cx.now + hop.timeout(cx)), hop);
        }
    }

    /// When the next hop is due.
    pub(super) fn next_timeout(&self) -> Time {
        self.queue.first_key_value().map_or(Time::NEVER, |((due, _), _)| *due)
    }

    /// Checks the hops that are due. Returns the frames of the submissions that this node must
    /// collect itself, because the collectors before it have failed.
    pub(super) fn on_timeout(&mut self, cx: &mut Context) -> Vec<Encoded> {
        let mut own = Vec::new();
        while let Some(first) = self.queue.first_entry().filter(|first| first.key().0 <= cx.now) {
            let hop = first.remove();
            match self.receipt(cx, &hop) {
                Receipt::Acknowledged => self.end(cx, &hop),
                Receipt::Expected(due) => self.wait(due, hop),
                Receipt::Missing => own.extend(self.on_missing(cx, hop)),
            }
        }
        own
    }

    fn receipt(&mut self, cx: &mut Context, hop: &Hop) -> Receipt {
        if hop.policy().ack.is_none() {
            return hop.payload.receipt(cx, hop);
        }
        // Queues may have grown since it was sent. Its acknowledgement may also wait in the socket
        // here, unless one has arrived for a hop that was sent with it or later (RACK, RFC 8985).
        let (timeout, waited) = (hop.timeout(cx), cx.now.since(hop.sent));
        let is_overtaken = self.lane(hop.payload.kind()).newest_acked >= hop.sent;
        if waited < timeout || !is_overtaken && waited < cx.pace.load.repair_delay(cx.now) {
            return Receipt::Expected(cx.now + timeout / 2);
        }
        Receipt::Missing
    }

    /// Handles a failed try. Returns its frame if this node must collect the payload now.
    fn on_missing(&mut self, cx: &mut Context, mut hop: Hop) -> Option<Encoded> {
        let (kind, policy) = (hop.payload.kind(), hop.policy());
        let cost = hop.payload.size() * policy.failure_cost;
        if !self.lane(kind).budget.spend(cx.now, cost, 0.0) {
            cx.counters.rumors_held_back += 1;
            self.end(cx, &hop);
            return None;
        }
        hop.tries += 1;
        let is_last = hop.tries >= self.tries_max(cx, &hop);
        let is_failed = is_last || hop.branch.is_some() && hop.tries >= BRANCH_TRIES;
        let own = if is_failed { self.take_over(cx, &mut hop) } else { None };
        if is_last {
            self.end(cx, &hop);
            if policy.ack.is_some() && hop.branch.is_some() {
                self.lane(kind).given_up.push(((hop.peer, hop.id), hop.sent));
            }
        } else {
            cx.counters.rumors_repeated += 1;
            let due = transmit(cx, &hop);
            self.wait(due, hop);
        }
        own
    }

    /// Number of tries that a hop gets as things are now.
    fn tries_max(&mut self, cx: &Context, hop: &Hop) -> usize {
        let Some(member) = cx.members.get(hop.peer).filter(|m| m.is_present()) else { return 0 };
        let half = hop.policy().budget.1 / 2.0;
        let is_budget_low = !self.lane(hop.payload.kind()).budget.spend(cx.now, 0, half);
        let (fewer, applies) = hop.policy().fewer_tries;
        let tries = match hop.submission() {
            Some(way) => way.tries.len(),
            None if applies(cx, member, is_budget_low) => fewer,
            None => hop.policy().tries.len(),
        };
        if member.claim.status == MemberStatus::Alive { tries } else { tries.min(BRANCH_TRIES) }
    }

    /// Gives the task of a silent member to others. Returns the frame if this node must collect.
    fn take_over(&mut self, cx: &mut Context, hop: &mut Hop) -> Option<Encoded> {
        note_late(cx, hop.peer);
        if hop.branch == Some(Branch::NONE) {
            return None;
        }
        hop.failed.push(hop.peer);
        let Some(branch) = hop.branch else {
            cx.counters.rumor_arcs_taken_over += 1;
            self.avoid(cx.now, hop.payload.kind(), hop.peer);
            let collector = self.submit_without(cx, hop.payload.clone(), &hop.failed);
            return (collector == cx.me()).then(|| hop.payload.encode(cx, hop));
        };
        hop.branch = Some(Branch::NONE);
        if hop.failed.len() < hop.policy().failed_max {
            cx.counters.rumor_arcs_taken_over += 1;
            let payload = hop.payload.substitute().unwrap_or_else(|| hop.payload.clone());
            self.spread_without(cx, branch, payload, &hop.failed);
        }
        None
    }

    /// Frees the memory that a burst has left.
    pub(super) fn prune(&mut self) {
        self.due.shrink_to(CAPACITY_KEPT);
    }

    /// Checks the index and the counts against the queue.
    pub(super) fn check_invariants(&self) -> Result<(), String> {
        let (mut waiting, mut indexed) = ([0; POLICIES.len()], 0);
        for ((due, id), hop) in &self.queue {
            waiting[hop.payload.kind() as usize] += 1;
            indexed += usize::from(hop.policy().ack.is_some());
            if self.due.get(id) != hop.policy().ack.and(Some(due)) {
                return Err(format!("the index of hops is wrong about {hop:?}"));
            }
        }
        if indexed != self.due.len() || waiting != self.lanes.each_ref().map(|lane| lane.waiting) {
            return Err("hops are counted that do not wait".to_owned());
        }
        Ok(())
    }
}

/// Sends the present try of a hop. Returns when its acknowledgement is due.
fn transmit(cx: &mut Context, hop: &Hop) -> Time {
    if let Some(to) = cx.members.target(hop.peer) {
        hop.payload.send(cx, to, hop);
    }
    cx.now + hop.timeout(cx)
}

/// Notes that a member has not acknowledged in time, so that trees have it as a leaf.
pub(super) fn note_late(cx: &mut Context, peer: LifeId) {
    cx.pushes.release(&mut cx.pace.controller.uplink, peer);
    cx.pace.controller.clock.on_silent(peer);
    if let Some(member) = cx.members.get_mut(peer) {
        member.peer.contact_mut().missed_ack = true;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::Engine;
    use crate::engine::testing::{START, engine, record};
    use crate::wire::frame::kind;

    /// A payload that no statement acknowledges.
    #[derive(Debug)]
    struct Blank(Kind, usize);

    impl Payload for Blank {
        fn kind(&self) -> Kind {
            self.0
        }

        fn size(&self) -> usize {
            self.1
        }

        fn encode(&self, _: &Context, _: &Hop) -> Encoded {
            (kind::PADDING, Vec::new())
        }
    }

    fn with_peers(peers: u64) -> (Engine, Hops) {
        let mut engine = engine(Settings::default());
        for life in (2..2 + peers).map(LifeId) {
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
        }
        (engine, Hops::new(START))
    }

    fn start(cx: &mut Context, hops: &mut Hops, kind: Kind) -> Vec<Started> {
        hops.spread(cx, Branch::Root, Arc::new(Blank(kind, 0))).expect("it costs nothing")
    }

    /// Lets all hops fail. Returns the peers that were tried, and the frames for this node.
    fn fail_all(cx: &mut Context, hops: &mut Hops) -> (BTreeSet<LifeId>, usize) {
        let (mut peers, mut own) = (BTreeSet::new(), 0);
        while hops.next_timeout() != Time::NEVER {
            peers.extend(hops.queue.values().map(|hop| hop.peer));
            cx.now = hops.next_timeout();
            own += hops.on_timeout(cx).len();
            assert_eq!(hops.check_invariants(), Ok(()));
        }
        (peers, own)
    }

    /// Sends a rumor to peers that never answer. Returns the average number of tries of a peer.
    fn tries(kind: Kind, peers: u64, prepare: fn(&mut Context)) -> f64 {
        let (mut engine, mut hops) = with_peers(peers);
        let cx = &mut engine.cx;
        prepare(cx);
        let sent = |cx: &Context| cx.counters.frames_sent.iter().sum::<u64>();
        let before = sent(cx);
        hops.spread(cx, Branch::Root, Arc::new(Blank(kind, 128)));
        assert_eq!(fail_all(cx, &mut hops).0.len() as u64, peers, "{kind:?}: each is reached");
        (sent(cx) - before) as f64 / peers as f64
    }

    #[test]
    fn silent_members_are_replaced_and_get_the_tries_of_their_kind() {
        use Kind::*;
        for (kind, expected) in [(Entries, 7.0), (Claims, 8.0), (Batches, 3.0), (Groups, 2.0)] {
            assert_eq!(tries(kind, 12, |_| ()), expected, "{kind:?}");
        }
    }

    #[test]
    fn deadlines_follow_a_timeout_that_has_shrunk() {
        let (mut engine, mut hops) = with_peers(1);
        let (cx, ms) = (&mut engine.cx, std::time::Duration::from_millis);
        cx.pace.health.note_lateness(START, ms(200));
        start(cx, &mut hops, Kind::Batches);
        let due = hops.next_timeout();
        cx.now = START + ms(400);
        cx.pace.health.note_lateness(cx.now, ms(0));
        hops.shorten_deadlines(cx);
        assert!((cx.now..due).contains(&hops.next_timeout()));
        assert_eq!(hops.check_invariants(), Ok(()));
    }

    #[test]
    fn hops_are_tried_less_often_under_strain() {
        assert_eq!(tries(Kind::Batches, 1, |cx| note_late(cx, LifeId(2))), 1.0);
        let surge = |cx: &mut Context| cx.pace.surge.note_claims(START, 1000, 1000, &cx.tuning);
        assert_eq!(tries(Kind::Claims, 3, surge), 4.0);
        let tries = tries(Kind::Claims, 99, |_| ());
        assert!(tries < 5.0, "{tries}");
    }

    #[test]
    fn only_the_peer_acknowledges_and_only_with_the_frame_of_the_kind() {
        let (mut engine, mut hops) = with_peers(2);
        let cx = &mut engine.cx;
        let [(peer, id), (other, late)] = start(cx, &mut hops, Kind::Batches)[..] else {
            panic!("each peer has a hop");
        };
        assert!(hops.on_ack(cx, Kind::Batches, other, id).is_none());
        assert!(hops.on_ack(cx, Kind::Groups, peer, id).is_none());
        assert!(hops.on_ack(cx, Kind::Batches, peer, id).is_some_and(|acked| !acked.is_late));
        assert_eq!(fail_all(cx, &mut hops).0, [other].into());
        assert!(hops.on_ack(cx, Kind::Batches, other, late).is_some_and(|acked| acked.is_late));
    }

    #[test]
    fn submission_returns_when_all_collectors_have_failed() {
        let (mut engine, mut hops) = with_peers(3);
        let cx = &mut engine.cx;
        hops.avoid(cx.now, Kind::Batches, cx.me());
        assert_ne!(hops.submit(cx, Arc::new(Blank(Kind::Batches, 0))), cx.me());
        let (peers, own) = fail_all(cx, &mut hops);
        assert!(peers.len() > 1 && own == 1, "{peers:?}, {own}");
    }

    #[test]
    fn many_hops_of_one_kind_leave_room_for_the_others() {
        let (mut engine, mut hops) = with_peers(1);
        for kind in std::iter::repeat_n(Kind::Entries, WAITING_MAX + 9).chain([Kind::Claims]) {
            start(&mut engine.cx, &mut hops, kind);
        }
        assert_eq!(hops.queue.len(), WAITING_MAX + 1);
    }
}
