//! Exchanges: two members compare what they know and hold, and each sends the other exactly what it
//! lacks.
//!
//! 1. A request carries only the digest of the fingerprints. Equal digests prove that the peer
//!    holds everything.
//! 2. Otherwise the peer replies with rows of its changes since both were last proven equal. The
//!    requester puts these rows in place of its own in its digest. If the result equals the peer's
//!    digest, nothing else differs.
//! 3. Otherwise the requester sends its own rows, and the peer does the same.
//! 4. If the digests still differ, [`super::ranges`] finds the difference. An observer goes there
//!    in place of step 3.
//!
//! A node that does not know what a peer holds requests a statement. It never sends entries on a
//! guess.

use std::time::Duration;

use crate::collections::hash::{HashMap, HashSet};
use crate::engine::context::Context;
use crate::engine::effects::{Effect, Equality};
use crate::engine::link::outbox::Target;
use crate::engine::members::member::Member;
use crate::engine::members::peer::Request;
use crate::engine::members::role::Relation;
use crate::engine::membership::follow;
use crate::engine::membership::inform;
use crate::engine::pace::timeouts::{REQUEST_MIN, Wait};
use crate::engine::sync::catch_up::Coverage;
use crate::engine::sync::compare::Plan;
use crate::engine::sync::{Sync, ranges, refused};
use crate::engine::timers::Timer;
use crate::model::event::Level;
use crate::model::{JoinStage, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::{DigestRow, Frame, Purpose, Statement};

/// Interval at which a newcomer compares with random peers. Sooner, its requests to the last peer
/// would still be open, and the next one could send nothing.
const BOOTSTRAP_INTERVAL: Duration = REQUEST_MIN;

/// Maximum time for which a newcomer does so. 20 peers find what loss has left out. A newcomer that
/// still differs then is in a busy cluster, where more comparisons only add load.
const BOOTSTRAP_TIME: Duration = BOOTSTRAP_INTERVAL.saturating_mul(20);

/// State of the exchanges of this node.
#[derive(Debug)]
pub(super) struct Exchange {
    next_id: u32,
    /// When the last request was sent.
    requested: Time,
    /// Exchanges have found differences since the last gossip interval.
    has_differed: bool,
    /// Highest position of the change log at which a peer was proven equal.
    agreed: u64,
    /// Head of the change log at the last gossip interval.
    last_head: u64,
    /// Without rumors, the number of further intervals in which the last change is offered.
    rounds_left: u32,
    /// End of bootstrapping.
    bootstrap_until: Time,
    /// The peer from which many records are requested, and until when.
    supplier: (LifeId, Time),
    /// While this node is not synced, the watermarks that peers have stated and it has not reached.
    awaited: HashMap<LifeId, u64>,
}

impl Exchange {
    /// No exchange yet.
    pub(super) fn new(now: Time) -> Exchange {
        Exchange {
            next_id: 1,
            requested: now,
            has_differed: false,
            agreed: 0,
            last_head: 0,
            rounds_left: 0,
            bootstrap_until: now,
            supplier: (LifeId::NONE, now),
            awaited: HashMap::default(),
        }
    }

    /// Counts a round of a node without rumors. Returns whether another one must follow, even if
    /// this one finds no difference.
    ///
    /// If nodes stopped at their first equal peers, A and B could pick each other and both stop,
    /// and C would wait for a probe. When each of n nodes offers a change for 2 log2(n) rounds,
    /// some node is missed with a probability of about 1/n², even with a fanout of 1.
    fn has_rounds_left(&mut self, cx: &Context, head: u64) -> bool {
        if std::mem::replace(&mut self.last_head, head) != head {
            self.rounds_left = 2 * (cx.members.peer_count() + 1).next_power_of_two().ilog2();
        }
        self.rounds_left = self.rounds_left.saturating_sub(1);
        let mut peers = cx.members.others().filter(|(_, member)| member.is_present());
        self.rounds_left > 0 && peers.any(|(_, member)| member.peer.contact().proven < head)
    }

    /// Returns whether a number of records may be requested from a peer, and notes the request.
    /// Many are requested from one peer at a time, because the others would send the same.
    fn may_request(&mut self, cx: &Context, peer: LifeId, records: usize) -> bool {
        if records < cx.tuning.many_records {
            return true;
        }
        if self.supplier.1 <= cx.now {
            self.supplier = (peer, cx.now + cx.timeout(peer, Wait::Answer));
        }
        self.supplier.0 == peer
    }
}

impl Sync {
    /// Compares changes with peers, at the gossip interval.
    pub(crate) fn on_interval(&mut self, cx: &mut Context) {
        cx.last_exchange = cx.now;
        if !cx.is_active() {
            return;
        }
        if self.is_backing_off(cx) {
            return cx.timers.set(Timer::Exchange, cx.now + cx.settings.gossip_interval);
        }
        let head = cx.members.changes.head();
        let has_differed = std::mem::replace(&mut self.exchange.has_differed, false);
        let is_behind = |m: &Member| m.peer.contact().proven < head;
        let is_busy = !cx.pace.may_compare_more(cx.now) || ranges::is_changing(cx);
        if !cx.settings.rumors || has_differed && !is_busy {
            let fanout = cx.settings.gossip_fanout;
            for peer in cx.members.pick_peers(&mut cx.rng, fanout, is_behind) {
                self.request(cx, peer);
            }
            if !cx.settings.rumors && self.exchange.has_rounds_left(cx, head) {
                cx.timers.hasten(Timer::Exchange, cx.now + cx.settings.gossip_interval);
            }
            return;
        }
        // Rumors have sent the changes. One comparison for each pair of members confirms that.
        if self.exchange.agreed >= head || cx.members.peer_count() == 0 {
            return;
        }
        let is_repeat = std::mem::replace(&mut self.exchange.last_head, head) == head;
        let partner = if is_repeat { None } else { cx.members.partner() };
        if let Some(peer) =
            partner.or_else(|| cx.members.pick_peers(&mut cx.rng, 1, is_behind).pop())
        {
            self.request(cx, peer);
        }
        // Compare again if the answer is lost or shows a difference.
        cx.timers.set(Timer::Exchange, cx.now + cx.settings.gossip_interval);
    }

    /// Compares with a peer whose probe response has shown a difference.
    pub(crate) fn on_different(&mut self, cx: &mut Context, peer: LifeId) {
        if !self.is_backing_off(cx) {
            self.request(cx, peer);
        }
    }

    /// Whether the last exchange may still wait in a congested queue. Another one would find the
    /// same difference, and transfer it again.
    fn is_backing_off(&self, cx: &Context) -> bool {
        cx.now < self.exchange.requested + cx.pace.congestion.allowance(cx.now)
    }

    /// Starts to compare with random peers often, after this node has joined or was away.
    pub(crate) fn bootstrap(&mut self, cx: &mut Context) {
        self.exchange.bootstrap_until = cx.now + BOOTSTRAP_TIME;
        cx.timers.set(Timer::Bootstrap, cx.now);
    }

    /// Like [`Sync::bootstrap`], if a first comparison is under way.
    pub(crate) fn bootstrap_later(&mut self, cx: &mut Context) {
        self.bootstrap(cx);
        cx.timers.set(Timer::Bootstrap, cx.now + BOOTSTRAP_INTERVAL);
    }

    /// Compares with a random peer while bootstrapping.
    pub(crate) fn on_bootstrap(&mut self, cx: &mut Context) {
        if cx.is_active() && self.is_bootstrapping(cx) {
            cx.timers.set(Timer::Bootstrap, cx.now + BOOTSTRAP_INTERVAL);
            // A peer that still owes an answer may be paused, and would waste the round.
            let has_answered = |member: &Member| member.peer.contact().request.is_none();
            if !ranges::is_changing(cx)
                && let Some(peer) = cx.members.pick_peers(&mut cx.rng, 1, has_answered).pop()
            {
                self.request(cx, peer);
            }
        }
    }

    /// Notes that entries of `owner` have arrived from `peer`.
    pub(super) fn on_entries(&mut self, cx: &mut Context, peer: LifeId, owner: LifeId) {
        let awaited = &mut self.exchange.awaited;
        let held = cx.members.get(owner).map_or(0, |member| member.log.held().watermark);
        if awaited.get(&owner).is_some_and(|watermark| *watermark <= held) {
            awaited.remove(&owner);
            self.confirm_if_complete(cx, peer);
        }
    }

    /// Compares again as soon as a joining node has all entries that it knows to be missing,
    /// because its application waits for the result.
    fn confirm_if_complete(&mut self, cx: &mut Context, peer: LifeId) {
        let is_complete = self.exchange.awaited.is_empty();
        if is_complete && !cx.store.is_synced() && cx.pace.may_compare_more(cx.now) {
            self.request(cx, peer);
        }
    }

    /// Notes how many entries a statement has of the owners that a joining node lacks.
    fn await_entries(&mut self, cx: &Context, rows: &[DigestRow], lacking: &[LifeId]) {
        if cx.store.is_synced() {
            self.exchange.awaited = HashMap::default();
        } else {
            // The entries of an unknown member follow once its address is validated.
            let is_unknown = |row: &DigestRow| {
                row.status.is_present()
                    && row.held.watermark > 0
                    && cx.members.claim(row.nonce).is_none()
            };
            let rows = rows.iter().filter(|row| lacking.contains(&row.nonce) || is_unknown(row));
            self.exchange.awaited.extend(rows.map(|row| (row.nonce, row.held.watermark)));
        }
    }

    /// Returns to the normal rate of comparisons, because this node has caught up.
    pub(crate) fn end_bootstrap(&mut self, cx: &Context) {
        self.exchange.bootstrap_until = self.exchange.bootstrap_until.min(cx.now);
    }

    fn is_bootstrapping(&self, cx: &Context) -> bool {
        self.exchange.bootstrap_until > cx.now
    }

    /// Requests a comparison. The first request carries the digest alone, because most peers are
    /// equal.
    pub(crate) fn request(&mut self, cx: &mut Context, peer: LifeId) {
        self.request_with(cx, peer, Vec::new());
    }

    /// Lets a joining peer become synced, after this leaving node has flushed everything to it.
    pub(crate) fn confirm_flush(&mut self, cx: &mut Context, peer: LifeId) {
        self.send_request(cx, peer, Vec::new());
    }

    fn request_with(&mut self, cx: &mut Context, peer: LifeId, rows: Vec<DigestRow>) {
        // The digest omits members that have left. A joining peer would find itself equal, and
        // become synced without their entries.
        let has_left = cx.members.local().claim.status == MemberStatus::Left;
        let is_joining = cx.members.claim(peer).is_some_and(|c| c.stage != JoinStage::Synced);
        if !(cx.store.flush.has_entries() || has_left && is_joining) {
            self.send_request(cx, peer, rows);
        }
    }

    fn send_request(&mut self, cx: &mut Context, peer: LifeId, mut rows: Vec<DigestRow>) {
        self.requests.mark(cx, peer, &mut rows);
        let id = self.exchange.next_id;
        self.exchange.requested = cx.now;
        self.exchange.next_id = id.wrapping_add(1).max(1);
        let (digest, position) = (cx.members.digest(), cx.members.changes.head());
        let Some(member) = cx.members.get_mut(peer) else { return };
        let contact = member.peer.contact_mut();
        if contact.request.is_some() {
            contact.unanswered = contact.unanswered.saturating_add(1);
        }
        let oldest = contact.request.as_ref().map_or((id, cx.now), |replaced| replaced.oldest);
        let request =
            Request { id, sent: cx.now, position, digest, with_rows: !rows.is_empty(), oldest };
        contact.request = Some(Box::new(request));
        let to = member.claim.target();
        cx.counters.exchanges_started += 1;
        let purpose = Purpose::Request;
        cx.send(
            to,
            &Frame::Statement(Statement { purpose, id, digest: Some(digest), range: None, rows }),
        );
    }

    /// Handles a statement of a member.
    pub(crate) fn on_statement(
        &mut self,
        cx: &mut Context,
        (sender, relation): (LifeId, Relation),
        mut statement: Statement,
    ) {
        self.offers.on_statement(cx, (sender, relation), &statement);
        let Some(member) = cx.members.get_mut(sender) else { return };
        let to = member.claim.target();
        let is_answer = matches!(statement.purpose, Purpose::Reply | Purpose::Equal);
        let request = member.peer.take_request(|r| is_answer && r.id == statement.id);
        if let Some(request) = &request {
            cx.add_rtt(sender, cx.now.since(request.sent));
        } else if is_answer {
            if let Some(sent) = member.peer.take_replaced(statement.id) {
                cx.add_rtt(sender, cx.now.since(sent));
            }
            // The answer is late. Its digest is outdated, but its rows are still useful.
            statement.purpose = Purpose::Inform;
            statement.digest = None;
        }
        let equal_at = equal_position(cx, &statement, request.as_deref());
        if let Some(request) = &request {
            let (sent, is_equal) = (request.sent, equal_at.is_some());
            cx.effects.push(Effect::Answered { peer: sender, sent, is_equal });
            if is_equal {
                self.holes.on_equal(sender, sent);
            }
        }
        if let Some(position) = equal_at {
            let is_request = statement.purpose == Purpose::Request;
            self.on_equal(cx, (sender, relation), position, is_request);
            if is_request {
                let equal = Statement {
                    id: statement.id,
                    ..Statement::of_rows(Purpose::Equal, Vec::new())
                };
                cx.send(to, &Frame::Statement(equal));
            }
            return;
        }
        let plan = self.compare(cx, (to, relation), &statement);
        self.await_entries(cx, &statement.rows, &plan.request);
        // Rows explain the difference if this node would have the peer's digest with them.
        let is_explained = statement
            .digest
            .is_none_or(|theirs| cx.members.fingerprints_with(&statement.rows).digest() == theirs);
        if statement.purpose == Purpose::Ack {
            return;
        }
        if relation == Relation::Member && !cx.store.is_synced() {
            if self.holes.on_rows(cx, sender, &statement, request.as_ref().map(|r| r.sent)) {
                self.confirm_if_complete(cx, sender);
            }
            self.coverage = Coverage::of(cx, sender, &statement, is_explained);
        }
        let is_comparison = statement.digest.is_some() || statement.range.is_some();
        let is_outdated = cx.members.is_remote(sender)
            || cx.pace.expects_batches(cx.now) && relation != Relation::Observer;
        plan.send.iter().for_each(|owner| refused::notify(cx, sender, *owner));
        if is_comparison && is_outdated && cx.settings.rumors {
            offer(cx, to, &plan.send);
        } else {
            // The peer has probably received a pushed value since it wrote its row.
            let may_wait = is_comparison && relation == Relation::Member;
            let is_pushed = |owner: &LifeId| may_wait && is_spreading(cx, sender, *owner);
            let (pushed, missing): (Vec<_>, _) = plan.send.into_iter().partition(is_pushed);
            offer(cx, to, &pushed);
            self.uploads.send_missing(cx, sender, missing);
        }
        let found = Found {
            lacking: plan.request,
            is_explained,
            is_first_reply: request.is_some_and(|r| !r.with_rows),
        };
        self.answer(cx, (to, relation), statement, found);
    }

    /// Compares a statement, and sends and requests the records that differ.
    fn compare(
        &mut self,
        cx: &mut Context,
        (to, relation): (Target, Relation),
        statement: &Statement,
    ) -> Plan {
        let (sender, mut plan) = (to.nonce, Plan::new(relation));
        for row in &statement.rows {
            plan.compare(cx, sender, row);
        }
        if let Some(range) = statement.range {
            plan.compare_absent(cx, range, &statement.rows);
        }
        for absent in plan.restrict() {
            follow::on_absent(cx, absent);
        }
        if statement.digest.is_some() && relation != Relation::Observer {
            cx.counters.exchanges_different += 1;
            // Entries that a rumor may still bring are no reason to compare with more peers; see
            // `gaps`.
            let records_differ = !plan.send_records.is_empty() || !plan.request_records.is_empty();
            self.exchange.has_differed |= !cx.settings.rumors || records_differ;
            // Exchanges go on at the interval while they find differences.
            let next = (cx.last_exchange + cx.settings.gossip_interval).max(cx.now);
            cx.timers.set(Timer::Exchange, cx.timers.get(Timer::Exchange).min(next));
        }
        if !plan.is_empty() {
            cx.log(Level::Debug, || format!("exchange with {} found differences", to.address));
        }
        plan.send_records.retain(|life| inform::may_send_record(cx, sender, *life));
        inform::send_records(cx, to, &plan.send_records);
        if self.exchange.may_request(cx, sender, plan.request_records.len()) {
            cx.request_records(to, &plan.request_records);
        }
        plan
    }

    /// Answers a statement of `to`.
    fn answer(
        &mut self,
        cx: &mut Context,
        (to, relation): (Target, Relation),
        statement: Statement,
        found: Found,
    ) {
        let (sender, lacking) = (to.nonce, found.lacking);
        let lives = |rows: &[DigestRow]| rows.iter().map(|r| r.nonce).collect::<Vec<_>>();
        match statement.purpose {
            Purpose::Request if statement.rows.is_empty() => {
                let recent = recent_rows(cx, sender, Vec::new());
                self.reply(cx, to, statement.id, recent);
            }
            Purpose::Request => {
                let requested = self.request_entries(cx, sender, lacking);
                self.reply(cx, to, statement.id, cx.members.digest_rows(&requested));
                if !found.is_explained {
                    let is_of_observer = relation == Relation::Observer;
                    self.exchange.has_differed |= !is_of_observer;
                    // No rumor brings the difference to an observer.
                    if is_of_observer || !ranges::is_changing(cx) {
                        ranges::send_buckets(cx, &self.requests, sender);
                    }
                }
            }
            // It has the missing entries and records by now, and compares by itself.
            Purpose::Reply if relation == Relation::Observer => {}
            // The server ignores rows of members that it does not know. Only its own table shows
            // that it lacks them.
            Purpose::Reply if relation == Relation::Server => {
                follow::on_reply(cx, found.is_explained.then_some(&statement.rows));
                let requested = self.request_entries(cx, sender, lacking);
                cx.send_rows(to, Purpose::Inform, cx.members.digest_rows(&requested));
                if !found.is_explained {
                    ranges::request_table(cx, sender);
                }
            }
            Purpose::Reply if !found.is_explained && found.is_first_reply => {
                // The second request: this node's rows of the same lives, and its own recent
                // changes.
                let mut rows = cx.members.digest_rows(&lives(&statement.rows));
                let requested = self.request_entries(cx, sender, lacking.clone());
                for row in rows.iter_mut().filter(|row| lacking.contains(&row.nonce)) {
                    row.asked = !requested.contains(&row.nonce);
                }
                let recent = recent_rows(cx, sender, rows);
                if recent.is_empty() {
                    ranges::send_all(cx, &self.requests, sender);
                } else {
                    self.request_with(cx, sender, recent);
                }
            }
            Purpose::Query => {
                cx.send_rows(to, Purpose::Inform, cx.members.digest_rows(&lives(&statement.rows)));
                // The sender answers with the missing entries. If they do not arrive, they are
                // requested.
                for owner in lacking {
                    self.gaps.defer(cx, sender, owner);
                }
            }
            _ => {
                let requested = self.request_entries(cx, sender, lacking);
                cx.send_rows(to, Purpose::Inform, cx.members.digest_rows(&requested));
            }
        }
    }

    /// Opens requests for the entries of owners. Returns the owners to request from `peer` now.
    /// Entries that a rumor may bring are requested a little later.
    fn request_entries(
        &mut self,
        cx: &mut Context,
        peer: LifeId,
        mut owners: Vec<LifeId>,
    ) -> Vec<LifeId> {
        if cx.settings.rumors && !self.is_bootstrapping(cx) && !cx.members.role().follows_server() {
            owners.retain(|owner| !self.gaps.defer(cx, peer, *owner));
        }
        self.requests.open(cx, peer, &owners)
    }

    fn reply(&mut self, cx: &mut Context, to: Target, id: u32, mut rows: Vec<DigestRow>) {
        self.requests.mark(cx, to.nonce, &mut rows);
        let digest = Some(cx.members.digest());
        for (i, rows) in cx.outbox.split_rows(rows).into_iter().enumerate() {
            // Only the first statement answers the request.
            let statement = match i {
                0 => Statement { purpose: Purpose::Reply, id, digest, range: None, rows },
                _ => Statement::of_rows(Purpose::Inform, rows),
            };
            cx.send(to, &Frame::Statement(statement));
        }
    }

    /// Notes that a peer holds everything that this node held at `position` of the change log.
    /// Equality with a departed peer makes this node synced only if the peer has requested the
    /// comparison (`is_request`); see [`Sync::confirm_flush`].
    pub(crate) fn on_equal(
        &mut self,
        cx: &mut Context,
        (peer, relation): (LifeId, Relation),
        position: u64,
        is_request: bool,
    ) {
        cx.counters.exchanges_equal += 1;
        // An observer proves nothing about the members.
        let is_observer = relation == Relation::Observer;
        if !is_observer {
            self.exchange.agreed = self.exchange.agreed.max(position);
        }
        let is_outdated = cx.is_outdated();
        let local = cx.members.local();
        // After this node has left, the digest no longer covers its own entries.
        let has_left = local.claim.status == MemberStatus::Left;
        let held = (local.position() <= position).then(|| local.log.held().watermark);
        let newer = stated_since(cx, peer, position);
        if let Some(member) = cx.members.get_mut(peer).filter(|_| !has_left) {
            if let Some(held) = held.filter(|_| !is_outdated && !is_observer) {
                member.peer.contact_mut().held_of_local = held;
            }
            if member.peer.contact().proven < position && !is_outdated {
                member.peer.contact_mut().proven = position;
                cx.counters.equal_proofs += 1;
            }
            member.peer.forget_committed(&newer);
        }
        if is_observer {
            return;
        }
        self.end_bootstrap(cx);
        if relation == Relation::Server {
            follow::agree_on_all(cx);
            follow::on_caught_up(cx);
        } else if !cx.store.is_synced() && (is_request || cx.members.ring.contains(peer)) {
            cx.effects.push(Effect::Equal(Equality { peer, position }));
        }
        cx.effects.push(Effect::Stated(peer));
    }

    /// Requests the entries of gaps that no rumor has closed.
    pub(crate) fn on_gap_timeout(&mut self, cx: &mut Context) {
        self.exchange.has_differed |= self.gaps.on_timeout(cx, &mut self.requests);
    }

    /// Handles `BUSY`: compares with the member that the sender proposes.
    pub(crate) fn on_busy(&mut self, cx: &mut Context, sender: LifeId, other: LifeId) {
        self.requests.close_peer(sender);
        let is_known = cx.members.get(other).is_some_and(|m| m.is_present()) && other != cx.me();
        if is_known && cx.members.contains(sender) && self.uploads.may_redirect(cx.now) {
            self.request(cx, other);
        }
    }
}

/// Whether a rumor of an owner may have reached `peer` since it wrote its latest row.
fn is_spreading(cx: &Context, peer: LifeId, owner: LifeId) -> bool {
    let latest = cx.members.get(owner).and_then(|m| m.log.entry(m.log.held().end()));
    let age = latest.map_or(Duration::MAX, |entry| cx.now.since(entry.head().received));
    // A joining peer has missed earlier rumors, and an offer would delay it by one RTT.
    let is_synced = cx.members.claim(peer).is_some_and(|claim| claim.stage == JoinStage::Synced);
    cx.pushes.spreading(cx.now, owner).is_some()
        || cx.settings.rumors && is_synced && cx.members.rtt(peer).is_some_and(|rtt| age <= rtt)
}

/// The owners with a row from `peer` that have changed after `position`. A proof is one RTT old, so
/// these rows may acknowledge later rumors.
fn stated_since(cx: &Context, peer: LifeId, position: u64) -> Vec<LifeId> {
    let mut owners =
        cx.members.get(peer).map_or(Vec::new(), |m| m.peer.recent().committed.owners());
    owners.retain(|owner| cx.members.get(*owner).is_some_and(|m| m.position() > position));
    owners
}

/// States what this node holds of owners, so that a peer requests the entries if it still lacks
/// them. Between zones and under load, rumors have probably brought them meanwhile.
fn offer(cx: &mut Context, to: Target, owners: &[LifeId]) {
    let mut rows = cx.members.digest_rows(owners);
    // These rows will be outdated too, so the peer must not answer them with entries.
    rows.iter_mut().for_each(|row| row.asked = true);
    cx.send_rows(to, Purpose::Inform, rows);
}

/// Result of comparing a statement.
struct Found {
    /// Owners whose entries this node lacks and the sender has.
    lacking: Vec<LifeId>,
    /// The rows explain the whole difference.
    is_explained: bool,
    /// The statement answers the first request of an exchange.
    is_first_reply: bool,
}

/// Position of the change log at which the statement proves its sender equal.
fn equal_position(cx: &Context, statement: &Statement, request: Option<&Request>) -> Option<u64> {
    if statement.digest == Some(cx.members.digest()) {
        return Some(cx.members.changes.head());
    }
    // The peer equals this node as it was at the time of the request. The peer does not know what
    // has arrived here since.
    let is_equal =
        |r: &&Request| statement.purpose == Purpose::Equal || statement.digest == Some(r.digest);
    request.filter(is_equal).map(|r| r.position)
}

/// `first`, and rows of what has changed since `peer` was proven equal, as many as fit a datagram.
fn recent_rows(cx: &Context, peer: LifeId, first: Vec<DigestRow>) -> Vec<DigestRow> {
    let position = cx.members.get(peer).map_or(0, |m| m.peer.contact().proven);
    let known: HashSet<LifeId> = first.iter().map(|r| r.nonce).collect();
    let recent = cx
        .members
        .changed_since(position)
        .filter(|life| !known.contains(life))
        .take(cx.tuning.recent_rows);
    let (room, mut bytes, mut buffer) = (cx.outbox.rows_room(), 0, Vec::new());
    let fits = |row: &DigestRow| {
        buffer.clear();
        row.put(&mut buffer);
        bytes += buffer.len();
        bytes <= room
    };
    first
        .into_iter()
        .chain(recent.filter_map(|life| cx.members.digest_row(life)))
        .take_while(fits)
        .collect()
}
