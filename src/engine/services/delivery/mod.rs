//! Deliveries: hosts wait until other members hold an entry of this node.
//!
//! The committed offsets prove it. Acknowledgements and comparisons bring them, but after a rumor
//! only from the few members that this node has sent it to. The others are queried once the rumor
//! should have reached them. Nothing is queried while no host waits.
//!
//! Uses the frame `STATEMENT` with the purpose `QUERY`, and the timer `Delivery`.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::engine::timers::Timer;
use crate::error::{Error, Result, Status, shown};
use crate::model::{Held, Holders, LifeId, MemberStatus, NodeState};
use crate::time::Time;
use crate::wire::frame::Purpose;

/// Time in which a rumor passes a member, besides the way to it. A member that is queried too
/// early gets the entry twice.
const HOP_TIME: Duration = Duration::from_micros(250);

/// Number of members that one member passes a rumor on to.
const FANOUT: f64 = 4.0;

/// Bytes that a member passes on in a second at least. Large values are queried later.
const RATE_MIN: f64 = 50e6;

/// Pause after the first round of queries, and the longest one. Each is twice as long as the one
/// before.
const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Maximum number of members queried in one round.
const QUERIES_MAX: usize = 512;

/// Maximum number of members that an explanation names.
const NAMED_MAX: usize = 5;

/// The end of a delivery: `None` if the members hold the entry, otherwise why they never will.
pub type Outcome = Arc<OnceLock<Option<(Status, String)>>>;

#[derive(Debug)]
struct Delivery {
    /// Events of the delivery go to the subscriptions that name this number.
    id: u64,
    /// Sequence number of the entry.
    seq: u64,
    holders: Holders,
    /// Members that are proven to hold the entry.
    proven: HashSet<LifeId>,
    /// Number of members that must hold it, this node included, by the last review.
    needed: usize,
    /// Next round of queries, and the pause after it.
    next: Time,
    pause: Duration,
    outcome: Outcome,
}

/// All deliveries that hosts wait for.
#[derive(Debug, Default)]
pub(crate) struct Deliveries {
    open: Vec<Delivery>,
    /// The member that was queried last.
    queried: LifeId,
}

impl Deliveries {
    pub(crate) fn add(
        &mut self,
        cx: &mut Context,
        id: u64,
        (seq, holders): (u64, Holders),
        outcome: Outcome,
    ) -> Result<()> {
        if matches!(&holders, Holders::Members(ids) if ids.is_empty()) {
            let message = "the list of members that must hold the entry is empty";
            return Err(Error::new(Status::InvalidArgument, message));
        }
        let last = cx.store.last_seq();
        if seq == 0 || seq > last {
            let message =
                format!("this node has not written sequence number {seq}; the last one is {last}");
            return Err(Error::new(Status::InvalidArgument, message));
        }
        let proven = cx.members.others().map(|(life, _)| life).filter(|l| holds(cx, *l, seq));
        let proven = proven.collect();
        let next = cx.now + spread_time(cx, seq);
        let mut delivery =
            Delivery { id, seq, holders, proven, needed: 0, next, pause: PAUSE_MIN, outcome };
        if !delivery.review(cx) {
            self.open.push(delivery);
        }
        self.schedule(cx);
        Ok(())
    }

    pub(crate) fn remove(&mut self, cx: &mut Context, id: u64) {
        self.open.retain(|delivery| delivery.id != id);
        self.schedule(cx);
    }

    /// Notes that a peer has stated what it holds of this node.
    pub(crate) fn on_stated(&mut self, cx: &mut Context, peer: LifeId) {
        self.open.retain_mut(|delivery| {
            let is_new = !delivery.proven.contains(&peer) && holds(cx, peer, delivery.seq);
            if is_new {
                delivery.proven.insert(peer);
            }
            // Counting the members takes long in a large cluster.
            !(is_new && delivery.proven.len() + 1 >= delivery.needed && delivery.review(cx))
        });
        self.schedule(cx);
    }

    /// Follows a change of the members.
    pub(crate) fn on_members_changed(&mut self, cx: &mut Context) {
        if !self.open.is_empty() {
            self.open.retain_mut(|delivery| !delivery.review(cx));
            self.schedule(cx);
        }
    }

    /// Forgets all proofs, because the members may have removed the entries of this node.
    pub(crate) fn forget_proofs(&mut self) {
        self.open.iter_mut().for_each(|delivery| delivery.proven.clear());
    }

    /// Queries the members that are not proven to hold the entries.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        // Also notices named members that were removed.
        self.open.retain_mut(|delivery| !delivery.review(cx));
        let mut missing = BTreeSet::new();
        for delivery in self.open.iter_mut().filter(|delivery| delivery.next <= cx.now) {
            missing.extend(delivery.missing(cx));
            delivery.next = cx.now + delivery.pause;
            delivery.pause = (delivery.pause * 2).min(PAUSE_MAX);
        }
        // Behind the last ones, so that members that do not answer keep none from being queried.
        let last = self.queried;
        let queried = missing.range((Excluded(last), Unbounded)).chain(missing.range(..=last));
        for peer in queried.take(QUERIES_MAX).copied() {
            self.queried = peer;
            if let Some(to) = cx.members.target(peer) {
                cx.counters.deliveries_queried += 1;
                cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[cx.me()]));
            }
        }
        self.schedule(cx);
    }

    /// Names the members that are not proven to hold the entry; `None` if the delivery has ended.
    pub(crate) fn explain(&self, cx: &Context, id: u64) -> Option<String> {
        let delivery = self.open.iter().find(|delivery| delivery.id == id)?;
        let missing = delivery.missing(cx);
        let holding = match &delivery.holders {
            Holders::Members(ids) => ids.len() - missing.len(),
            _ => 1 + counting(cx).filter(|life| delivery.proven.contains(life)).count(),
        };
        let (present, needed) = (holding + missing.len(), delivery.needed);
        if present < needed {
            return Some(format!("{present} of {needed} members are present"));
        }
        let labels = missing.iter().filter_map(|life| Some(cx.members.claim(*life)?.label()));
        let mut labels: Vec<String> = labels.collect();
        labels.sort();
        let more = labels.len().saturating_sub(NAMED_MAX);
        labels.truncate(NAMED_MAX);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        let labels = labels.join(", ");
        Some(format!("{holding} of {needed} members hold the entry; not proven: {labels}{more}"))
    }

    /// Checks the timer. For the simulator.
    pub(crate) fn check_invariants(&self, cx: &Context) -> std::result::Result<(), String> {
        cx.timers.expect(Timer::Delivery, self.next_timeout())
    }

    fn next_timeout(&self) -> Time {
        self.open.iter().map(|delivery| delivery.next).min().unwrap_or(Time::NEVER)
    }

    fn schedule(&self, cx: &mut Context) {
        cx.awaits_proofs = !self.open.is_empty();
        cx.timers.set(Timer::Delivery, self.next_timeout());
    }
}

impl Delivery {
    /// Ends the delivery if enough members hold the entry, or never will. Returns whether it has
    /// ended.
    fn review(&mut self, cx: &Context) -> bool {
        // A member that was held dead may have removed the entries of this node meanwhile.
        self.proven.retain(|life| cx.members.get(*life).is_some_and(Member::is_present));
        let Some(outcome) = self.decide(cx) else { return false };
        let (code, text) = match &outcome {
            None => (Status::Ok.code(), String::new()),
            Some((status, text)) => (status.code(), text.clone()),
        };
        // Set only here, once.
        let _ = self.outcome.set(outcome);
        cx.store.report_delivery(self.id, code, &text);
        true
    }

    /// The outcome, once it is certain.
    fn decide(&mut self, cx: &Context) -> Option<Option<(Status, String)>> {
        if !cx.is_active() {
            let (state, why) = cx.store.state_and_why();
            let status = if state == NodeState::Left { Status::Left } else { Status::Failed };
            let text = format!("this node takes no part in the cluster any more: {why}");
            return Some(Some((status, text)));
        }
        if let Holders::Members(ids) = &self.holders {
            self.needed = ids.len();
            let gone = ids.iter().find_map(|id| gone(cx, id));
            return match gone {
                Some(text) => Some(Some((Status::NotFound, text))),
                None => self.missing(cx).is_empty().then_some(None),
            };
        }
        // A node that has just started knows only itself.
        if !cx.store.is_synced() {
            return None;
        }
        let (mut present, mut holding) = (1, 1);
        for life in counting(cx) {
            present += 1;
            holding += usize::from(self.proven.contains(&life));
        }
        self.needed = match self.holders {
            Holders::Majority => present / 2 + 1,
            Holders::Count(count) => count,
            _ => present,
        };
        (holding >= self.needed).then_some(None)
    }

    /// Members that should hold the entry and are not proven to.
    fn missing(&self, cx: &Context) -> Vec<LifeId> {
        let is_missing = |life: &LifeId| !self.proven.contains(life);
        match &self.holders {
            Holders::Members(ids) => {
                let lives = ids.iter().filter_map(|id| cx.store.members.find(id));
                let others = lives.map(|(life, _)| life).filter(|life| *life != cx.me());
                others.filter(is_missing).collect()
            }
            _ => counting(cx).filter(is_missing).collect(),
        }
    }
}

/// Other members that count: those that answer, or may do so soon.
fn counting(cx: &Context) -> impl Iterator<Item = LifeId> {
    let counts = |status| matches!(status, MemberStatus::Alive | MemberStatus::Suspect);
    let others = cx.members.others().filter(move |(_, member)| {
        counts(member.claim.status) && !cx.members.banned.contains(member.claim.life.id.as_str())
    });
    others.map(|(life, _)| life)
}

/// Why a member will not hold new entries. A dead member may come back.
fn gone(cx: &Context, id: &str) -> Option<String> {
    let why = match cx.store.members.find(id) {
        None => "is not known",
        Some((_, MemberStatus::Left | MemberStatus::Leaving)) => "has left",
        Some((_, MemberStatus::Banned)) => "is banned",
        Some(_) => return None,
    };
    Some(format!("the member {} {why}", shown(id)))
}

/// Whether a peer is proven to hold this number of this node's entries.
fn holds(cx: &Context, peer: LifeId, seq: u64) -> bool {
    let Some(member) = cx.members.get(peer) else { return false };
    let (me, local) = (cx.me(), cx.members.local());
    // A broken member may have told the peer numbers that this node has never issued. Once it has
    // corrected them, they are below its floor.
    let issued = local.log.floor()..=local.log.held().watermark;
    // The proof covers what this node held at that position, so not entries of hosts that still
    // wait for the engine.
    let is_equal = local.position() <= member.peer.contact().proven && local.log.held().has(seq);
    let offset = member.peer.offset(me, me).filter(|offset| issued.contains(offset));
    let held = member.peer.recent().committed.get(me);
    let held = held.filter(|held| issued.contains(&held.watermark));
    is_equal || offset.is_some_and(|offset| offset >= seq) || held.is_some_and(|held| held.has(seq))
}

/// Time that a rumor of this entry needs to all members.
fn spread_time(cx: &Context, seq: u64) -> Duration {
    if !cx.settings.rumors {
        return Duration::ZERO;
    }
    let hops = (cx.members.peer_count().max(1) as f64).log(FANOUT).ceil().max(1.0);
    let before = Held { watermark: seq - 1, above: Vec::new() };
    let bytes = cx.members.local().log.missing_bytes(&before, usize::MAX) as f64;
    let rtt = cx.members.rtt(cx.me()).unwrap_or_default();
    (rtt / 2 + HOP_TIME + Duration::from_secs_f64(bytes / RATE_MIN)).mul_f64(hops)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::store::SetRequest;
    use crate::wire::frame::Frame;
    use crate::wire::packet;

    fn is_query(kind: u8, body: &[u8]) -> bool {
        let frame = Frame::decode(kind, body);
        matches!(frame, Ok(Frame::Statement(statement)) if statement.purpose == Purpose::Query)
    }

    #[test]
    fn members_that_do_not_answer_keep_none_from_being_queried() {
        let mut engine = engine(Settings::default());
        let others: BTreeSet<LifeId> = (2..QUERIES_MAX as u64 + 100).map(LifeId).collect();
        for life in &others {
            engine.merge_for_test(START, *life, record(*life, 1, MemberStatus::Alive));
        }
        let seq = engine.cx.store.set(START, "k", SetRequest::bytes(b"v")).expect("a good key");
        let delivery = (seq, Holders::All);
        engine.add_delivery(START, 1, delivery, Outcome::default()).expect("it is written");
        let mut queried = BTreeSet::new();
        for _ in 0..2 {
            let now = engine.deliveries.next_timeout();
            engine.handle_timeout(now);
            while let Some(sent) = engine.poll_transmit() {
                let (head, frames) = packet::open(&sent.bytes, engine.cluster).expect("a packet");
                if frames.flatten().any(|(kind, body)| is_query(kind, body)) {
                    queried.insert(head.target);
                }
            }
        }
        assert_eq!(queried, others);
    }
}
