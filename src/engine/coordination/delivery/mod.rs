//! Deliveries: hosts wait until other members hold an entry of this node.
//!
//! The committed offsets prove it, by the rules of [`proof`]. Acknowledgements and comparisons
//! bring them, but after a rumor only from the few members that this node has sent it to. The
//! others are queried once the rumor should have reached them. Nothing is queried while no host
//! waits.
//!
//! Uses the frames `STATEMENT` with the purpose `QUERY`, `WITHHOLDING`, `READABLE_QUERY` and
//! `READABLE`, and the timer `Delivery`.

mod majority;
pub(in crate::engine) mod proof;
mod standstill;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::engine::context::Context;
use crate::engine::coordination::confirmation::{self, Confirmation, names};
use crate::engine::members::member::Member;
use crate::engine::pace::controller::TREE_FANOUT;
use crate::engine::timers::Timer;
use crate::error::{Error, Result, Status, shown};
use crate::model::{Holders, LifeId, MemberStatus, NodeState};
use crate::store::entries::entry::Entry;
use crate::store::entries::journals;
use crate::time::Time;
use crate::wire::frame::{Frame, Purpose, Readable};
use majority::Hosts;
use proof::{Need, Verdict};
use standstill::Standstill;

/// Time in which a rumor passes a member, besides the way to it. A member that is queried too
/// early gets the entry twice.
const HOP_TIME: Duration = Duration::from_micros(250);

/// Bytes that a member passes on in a second at least. Large values are queried later.
const RATE_MIN: f64 = 50e6;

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
    /// Members whose limits refuse it.
    refusing: HashSet<LifeId>,
    /// Number of members that must hold it, this node included, by the last review.
    needed: usize,
    /// For a replaced entry: a watermark that would have proven it a moment ago.
    goal: Option<u64>,
    queries: Confirmation,
    outcome: Outcome,
}

/// All deliveries that hosts wait for.
#[derive(Debug, Default)]
pub(crate) struct Deliveries {
    open: Vec<Delivery>,
    standstill: Option<Standstill>,
}

impl Holders {
    /// Whether a majority of the hosts must hold the entry too.
    pub(crate) fn counts_hosts(&self) -> bool {
        matches!(self, Holders::All | Holders::Majority)
    }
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
        let seq = written(cx, seq)?;
        let need = Need::of(cx, seq);
        let holds = |life: &LifeId| {
            proof::held_by(cx, *life).is_some_and(|held| need.judge(&held) == Verdict::Held)
        };
        let mut delivery = Delivery {
            id,
            seq,
            holders,
            proven: cx.members.others().map(|(life, _)| life).filter(holds).collect(),
            refusing: HashSet::default(),
            needed: 0,
            goal: None,
            queries: Confirmation::new(&confirmation::WRITE, cx.now + spread_time(cx, seq)),
            outcome,
        };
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

    /// Whether a wait needs a majority of the hosts.
    pub(crate) fn counts_hosts(&self) -> bool {
        self.open.iter().any(|delivery| delivery.holders.counts_hosts())
    }

    /// The lowest sequence number that a host waits for.
    pub(crate) fn lowest_awaited(&self) -> Option<u64> {
        self.open.iter().map(|delivery| delivery.seq).min()
    }

    /// Notes that a peer has stated what it holds of this node.
    pub(crate) fn on_stated(&mut self, cx: &mut Context, peer: LifeId) {
        let Some(held) = proof::held_by(cx, peer) else { return };
        // The peer may have removed the entries of this node.
        for delivery in self.open.iter_mut().filter(|delivery| !held.has(delivery.seq)) {
            delivery.proven.remove(&peer);
        }
        self.on_evidence(cx, (peer, held.watermark), |_, need, _| need.judge(&held));
    }

    /// Handles `WITHHOLDING`: the numbers of a peer prove nothing.
    pub(crate) fn on_withholding(&mut self, cx: &mut Context, peer: LifeId) {
        let Some(member) = cx.members.get_mut(peer) else { return };
        // A member that refuses a newer version drops the older one.
        if !std::mem::replace(&mut member.peer.contact_mut().withholds, true) {
            self.open.iter_mut().for_each(|delivery| _ = delivery.proven.remove(&peer));
        }
    }

    /// Handles `READABLE`.
    pub(crate) fn on_readable(&mut self, cx: &mut Context, peer: LifeId, readable: &Readable) {
        let me = cx.me();
        let Some(member) = cx.members.get_mut(peer) else { return };
        if readable.is_whole && std::mem::take(&mut member.peer.contact_mut().withholds) {
            // The answer may be late. Only what the peer states from now on counts.
            member.peer.forget_local(me);
        }
        if proof::is_issued(cx, readable.range.1) && !cx.is_outdated() {
            let judge = |cx: &Context, need: Need, seq| need.judge_readable(cx, seq, readable);
            self.on_evidence(cx, (peer, readable.range.1), judge);
        }
    }

    /// Applies a statement of a peer with this watermark to all deliveries.
    fn on_evidence(
        &mut self,
        cx: &mut Context,
        (peer, watermark): (LifeId, u64),
        judge: impl Fn(&Context, Need, u64) -> Verdict,
    ) {
        self.open.retain_mut(|delivery| {
            let verdict = judge(cx, Need::of(cx, delivery.seq), delivery.seq);
            // Nothing is needed until this node is synced, which the statement may have caused.
            !((delivery.note(peer, verdict) || delivery.needed == 0) && delivery.review(cx))
        });
        if let Some(standstill) = &mut self.standstill {
            if standstill.note(cx, peer, watermark) {
                self.end_standstill(cx);
            }
        } else if let Some(at) = self.open.iter_mut().position(|d| d.is_outrun(cx, peer, watermark))
        {
            let delivery = &mut self.open[at];
            let answers = |life: &LifeId| cx.members.get(*life).is_some_and(Member::is_responsive);
            let awaited = delivery.missing(cx).into_iter().filter(answers).chain([peer]).collect();
            delivery.queries.reschedule(cx.now + spread_time(cx, delivery.seq));
            self.standstill = Some(Standstill::begin(cx, delivery.id, awaited));
        }
        self.schedule(cx);
    }

    /// Lets the writes of hosts go on. Members must get further before they wait again.
    fn end_standstill(&mut self, cx: &mut Context) {
        self.standstill = None;
        cx.pace.flood.hold(false);
        self.open.iter_mut().for_each(|delivery| delivery.goal = None);
        cx.store.wake_engine();
    }

    /// Follows a change of the members.
    pub(crate) fn on_members_changed(&mut self, cx: &mut Context) {
        if !self.open.is_empty() {
            self.open.retain_mut(|delivery| !delivery.review(cx));
            self.schedule(cx);
        }
    }

    /// Forgets all proofs, because the members may have removed the entries of this node.
    pub(crate) fn forget_proofs(&mut self, cx: &mut Context) {
        let me = cx.me();
        cx.members.iter_mut().for_each(|member| member.peer.forget_local(me));
        self.open.iter_mut().for_each(|delivery| delivery.proven.clear());
    }

    /// Queries the members that are not proven to hold the entries.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        // Also notices named members that were removed.
        self.open.retain_mut(|delivery| !delivery.review(cx));
        if self.standstill.as_ref().is_some_and(|standstill| standstill.until <= cx.now) {
            self.end_standstill(cx);
        }
        // One query serves all deliveries that are due.
        let mut targets = BTreeMap::new();
        let mut numbers = BTreeSet::new();
        let now = cx.now;
        for delivery in self.open.iter_mut().filter(|delivery| delivery.queries.due() <= now) {
            let missing: BTreeSet<LifeId> = delivery.missing(cx).into_iter().collect();
            delivery.queries.retain(|life| missing.contains(&life));
            delivery.queries.add_members(cx, missing);
            targets.extend(delivery.queries.poll(cx).into_iter().map(|to| (to.nonce, to)));
            numbers.insert(delivery.seq);
        }
        for (peer, to) in targets {
            cx.counters.deliveries_queried += 1;
            cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[cx.me()]));
            if cx.members.get(peer).is_some_and(|member| member.peer.contact().withholds) {
                numbers.iter().for_each(|seq| cx.send(to, &Frame::ReadableQuery(seq - 1)));
            }
        }
        self.schedule(cx);
    }

    /// Names the members that are not proven to hold the entry; `None` if the delivery has ended.
    pub(crate) fn explain(&self, cx: &Context, id: u64) -> Option<String> {
        let delivery = self.open.iter().find(|delivery| delivery.id == id)?;
        if !cx.store.is_synced() && !matches!(delivery.holders, Holders::Members(_)) {
            return Some("this node is not synced yet, so it does not know the members".to_owned());
        }
        let missing = delivery.missing(cx);
        let hosts = delivery.hosts(cx).filter(|hosts| !hosts.has_majority());
        let holding = match &delivery.holders {
            Holders::Members(ids) => ids.len() - missing.len(),
            _ => 1 + counting(cx).filter(|life| delivery.proven.contains(life)).count(),
        };
        let present = holding + missing.len();
        let needed = delivery.needed_of(present);
        if present < needed {
            return Some(format!("{present} of {needed} members are present"));
        }
        if let Some(hosts) = hosts.filter(|_| holding >= needed) {
            return Some(hosts.explain(cx));
        }
        let labels = names(cx, missing);
        Some(format!("{holding} of {needed} members hold the entry; not confirmed by: {labels}"))
    }

    /// Checks the timer. For the simulator.
    pub(crate) fn check_invariants(&self, cx: &Context) -> std::result::Result<(), String> {
        cx.timers.expect(Timer::Delivery, self.next_timeout())
    }

    fn next_timeout(&self) -> Time {
        let end = self.standstill.as_ref().map(|standstill| standstill.until);
        let rounds = self.open.iter().map(|delivery| delivery.queries.due());
        rounds.chain(end).min().unwrap_or(Time::NEVER)
    }

    fn schedule(&mut self, cx: &mut Context) {
        let is_open = |id| self.open.iter().any(|delivery| delivery.id == id);
        if self.standstill.as_ref().is_some_and(|standstill| !is_open(standstill.delivery)) {
            self.end_standstill(cx);
        }
        cx.effects.wants_stated = !self.open.is_empty();
        cx.timers.set(Timer::Delivery, self.next_timeout());
    }
}

impl Delivery {
    /// Notes the verdict about a peer. Returns whether it may end the delivery, because counting
    /// the members takes long in a large cluster.
    fn note(&mut self, peer: LifeId, verdict: Verdict) -> bool {
        match verdict {
            Verdict::Held => {
                self.refusing.remove(&peer);
                self.proven.insert(peer) && self.proven.len() + 1 >= self.needed
            }
            Verdict::Refused => {
                self.proven.remove(&peer);
                self.refusing.insert(peer)
            }
            Verdict::Open => false,
        }
    }

    /// Whether a peer with this watermark has no proof only because the log has changed again.
    fn is_outrun(&mut self, cx: &Context, peer: LifeId, watermark: u64) -> bool {
        let (need, end) = (Need::of(cx, self.seq), cx.members.local().log.held().watermark);
        if self.seq > end || matches!(need, Need::Entry(_) | Need::Appended(_)) {
            return false;
        }
        watermark >= *self.goal.get_or_insert(end)
            && need != Need::All(watermark)
            && !self.proven.contains(&peer)
            && self.missing(cx).contains(&peer)
    }

    /// Number of members that must hold the entry if this many count.
    fn needed_of(&self, present: usize) -> usize {
        match &self.holders {
            Holders::All | Holders::Present => present,
            Holders::Majority => present / 2 + 1,
            Holders::Count(count) => *count,
            Holders::Members(ids) => ids.len(),
        }
    }

    /// The hosts of which a majority must hold the entry too, if the holders ask for that.
    fn hosts(&self, cx: &Context) -> Option<Hosts> {
        let count = || Hosts::count(cx, counting(cx), |life| self.proven.contains(&life));
        self.holders.counts_hosts().then(count)
    }

    /// The end of a delivery that has too few holders without the members that refuse it.
    /// `present`: number of members that count.
    fn refusal(&self, cx: &Context, present: usize) -> Option<(Status, String)> {
        if self.refusing.is_empty() || present < self.needed {
            return None;
        }
        let mut refusing = self.missing(cx);
        refusing.retain(|life| self.refusing.contains(life));
        let text = format!(
            "the entry, or a later entry that replaced it, exceeds the limits of {}; raise those \
             limits, or wait for fewer members",
            names(cx, refusing.iter().copied())
        );
        (present - refusing.len() < self.needed).then_some((Status::Limit, text))
    }

    /// Ends the delivery if enough members hold the entry, or never will. Returns whether it has
    /// ended.
    fn review(&mut self, cx: &Context) -> bool {
        self.proven.retain(|life| proof::still_counts(cx, *life));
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
            let text = format!("this node is no longer part of the cluster: {why}");
            return Some(Some((status, text)));
        }
        if let Holders::Members(ids) = &self.holders {
            self.needed = ids.len();
            let gone = ids.iter().find_map(|id| gone(cx, id));
            return match gone {
                Some(text) => Some(Some((Status::NotFound, text))),
                None if self.missing(cx).is_empty() => Some(None),
                None => self.refusal(cx, ids.len()).map(Some),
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
        self.needed = self.needed_of(present);
        if holding < self.needed {
            return self.refusal(cx, present).map(Some);
        }
        self.hosts(cx).is_none_or(|hosts| hosts.has_majority()).then_some(None)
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
    Some(format!("member {} {why}", shown(id)))
}

/// The sequence number of a write of this node, from that number or from its position in a journal.
fn written(cx: &Context, number: u64) -> Result<u64> {
    let last = cx.store.last_seq();
    let is_position = journals::is_of(cx.me(), number);
    let seq = if is_position { journals::seq_after(cx.me(), number, last) } else { number };
    if (1..=last).contains(&seq) {
        return Ok(seq);
    }
    let message = format!(
        "this node has not written sequence number or position {number}; its last sequence number \
         is {last}"
    );
    Err(Error::new(Status::InvalidArgument, message))
}

/// Time that a rumor of this entry needs to all members.
fn spread_time(cx: &Context, seq: u64) -> Duration {
    if !cx.settings.rumors {
        return Duration::ZERO;
    }
    let hops = (cx.members.peer_count().max(1) as f64).log(TREE_FANOUT as f64).ceil().max(1.0);
    let bytes = cx.members.local().log.entry(seq).map_or(0, Entry::size) as f64;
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
        let others: BTreeSet<LifeId> =
            (2..confirmation::WRITE.queries_max as u64 + 100).map(LifeId).collect();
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
