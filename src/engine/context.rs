//! State that all rooms of the engine share: members, settings, store, outbox, timers, effects.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rand::Rng;
use rand::rngs::SmallRng;

use crate::config::settings::Settings;
use crate::engine::Action;
use crate::engine::effects::Effects;
use crate::engine::link::outbox::{Form, Outbox, Target};
use crate::engine::link::paths::address_token::AddressTokens;
use crate::engine::link::sealing::Sealer;
use crate::engine::link::sealing::forms::Forms;
use crate::engine::link::silence::Silence;
use crate::engine::members::Members;
use crate::engine::members::member::Member;
use crate::engine::members::memory::EntryMemory;
use crate::engine::members::repeat_guard::{RepeatGuard, RepeatKey};
use crate::engine::pace::Pace;
use crate::engine::pace::budgets::reply::ReplyBudget;
use crate::engine::pace::timeouts::Wait;
use crate::engine::telemetry::metrics::{Counters, Times};
use crate::engine::telemetry::warnings::Warnings;
use crate::engine::timers::{Timer, Timers};
use crate::engine::tuning::Tuning;
use crate::error::Status;
use crate::model::event::Level;
use crate::model::{Cause, LifeId, NodeState};
use crate::store::Store;
use crate::time::Time;
use crate::wire::frame::{DigestRow, Frame, Purpose, Statement, kind};
use crate::wire::packet::HEAD;

/// Part of the library that the engine's log lines name.
pub(super) const TARGET: &str = "engine";

/// Bytes of padding behind a record when the sender expects a record in return. The answer may be
/// larger, because ages and numbers grow and an accusation adds an accuser.
const RECORD_PADDING: usize = 24;

/// Bytes of padding behind a `PROVE`, for the token in a `WRONG_TARGET`. The padding has a head of
/// two bytes.
const PROVE_PADDING: usize = size_of::<u64>() - 2;

/// Delay between a change and the notice of it to observers, and more of it for each of them. So a
/// member sends about 1,000 notices a second at most, however many observers it serves.
const NOTICE_DELAY: Duration = Duration::from_millis(5);
const NOTICE_SPREAD: Duration = Duration::from_millis(1);

/// Bytes of a statement besides its rows, at most.
const STATEMENT_HEAD: usize = 64;

/// The shared part of the engine. Rooms get it as an argument.
pub(super) struct Context {
    /// Time of the call that is being handled.
    pub now: Time,
    /// Arrival time of the first byte of the current packet, from which the ages of its entries
    /// count.
    pub began: Time,
    /// Settings in force.
    pub settings: Arc<Settings>,
    /// Thresholds of the mechanisms for large or busy clusters.
    pub tuning: Tuning,
    /// Entries, members and subscriptions as hosts see them.
    pub store: Arc<Store>,
    /// Who is known.
    pub members: Members,
    /// Packets to send.
    pub outbox: Outbox,
    /// Seals and opens packets.
    pub sealer: Sealer,
    /// Whether anybody answers this node.
    pub silence: Silence,
    /// Work for the runtime.
    pub actions: VecDeque<Action>,
    /// Counters.
    pub counters: Counters,
    /// Measured times.
    pub times: Times,
    /// All randomness of the engine.
    pub rng: SmallRng,
    /// Highest generation of another life of this node's id that this node exceeds.
    pub generation_max: u64,
    /// Tokens that prove addresses.
    pub tokens: AddressTokens,
    /// Next time of each timer.
    pub timers: Timers,
    /// Changes that concern other rooms. The engine settles them before packets leave.
    pub effects: Effects,
    /// Health, modes and timeouts.
    pub pace: Pace,
    /// Bytes that answers to an unproven sender may still have.
    pub reply: ReplyBudget,
    /// Memory of the entries of all members.
    pub memory: EntryMemory,
    /// Recently sent records.
    pub repeats: RepeatGuard,
    /// Time of the last comparison at the gossip interval.
    pub last_exchange: Time,
    /// Limits the rate of warnings.
    pub warnings: Warnings,
}

impl Context {
    /// This node's life.
    pub(super) fn me(&self) -> LifeId {
        self.members.me
    }

    /// A token that proves an address: only a process that receives packets at `to` can return it.
    pub(super) fn address_token(&self, to: Target) -> u64 {
        self.tokens.issue(self.now, to)
    }

    /// Whether this token proves that a life receives packets at an address.
    pub(super) fn is_proof(&self, from: Target, token: u64) -> bool {
        self.tokens.is_valid(self.now, from, token)
    }

    /// Asks a life for a proof of its address. If another process has the address, it names this
    /// packet in its `WRONG_TARGET`.
    pub(super) fn prove(&mut self, to: Target) {
        let address = self.outbox.routes.towards(to.address);
        self.send(to, &Frame::Prove(self.address_token(Target { address, ..to })));
        self.send(to, &Frame::Padding(PROVE_PADDING));
    }

    /// Whether this node takes part: it has not left, and no later process has its id.
    pub(super) fn is_active(&self) -> bool {
        use NodeState::*;
        matches!(self.store.state(), Starting | Joined | Alone | Leaving | Banned)
    }

    /// Whether this node takes part and is not leaving. A banned node takes part in the protocol,
    /// and rejoins after a partition too.
    pub(super) fn is_staying(&self) -> bool {
        self.is_active() && self.store.state() != NodeState::Leaving
    }

    /// Sets the state of this node, and logs the change.
    pub(super) fn set_state(&self, state: NodeState, why: &str) {
        if self.store.state() != state {
            self.store.set_state(state, why);
            self.log(Level::Info, || format!("state: {}: {why}", state.word()));
        }
    }

    /// Notes that this node has left, and whether enough members acknowledged it. Logs the change.
    pub(super) fn set_left(&self, acknowledged: bool, why: &str) {
        self.store.set_left(acknowledged, why);
        self.log(Level::Info, || format!("state: {}: {why}", NodeState::Left.word()));
    }

    /// Sends a frame to a member, or to an address that is proven.
    pub(super) fn send(&mut self, to: Target, frame: &Frame<'_>) {
        self.send_encoded(to, frame.kind(), &frame.encode());
    }

    /// Sends a frame that is encoded already.
    pub(super) fn send_encoded(&mut self, to: Target, kind: u8, body: &[u8]) {
        if let Some(steps) = self.silence.on_sent(self.now, to.address, kind) {
            self.sealer.guess_salt(steps);
        }
        let caveat = self.caveat(to, kind);
        for form in self.forms(to) {
            match &caveat {
                Some((first, flags)) => self.outbox.frames(
                    (to, form),
                    &[(*first, flags), (kind, body)],
                    &mut self.counters,
                ),
                None => self.outbox.frame((to, form), kind, body, &mut self.counters),
            }
        }
    }

    /// Sends a frame to a member in one form, whatever its record states.
    pub(super) fn send_as(&mut self, to: Target, form: Form, frame: &Frame<'_>) {
        self.outbox.frame((to, form), frame.kind(), &frame.encode(), &mut self.counters);
    }

    /// The frame that must precede one of this kind in its packet. Rows and digests would prove
    /// deliveries to an owner whose entries the hosts here cannot read.
    fn caveat(&self, to: Target, kind: u8) -> Option<(u8, Vec<u8>)> {
        let is_hidden = |member: &Member| {
            member.log.withholds() || self.members.banned.contains(member.claim.life.id.as_str())
        };
        let is_needed = matches!(kind, kind::STATEMENT | kind::PING | kind::ACK)
            && self.members.get(to.nonce).is_some_and(is_hidden)
            && self.members.role().informs();
        is_needed.then(|| (kind::WITHHOLDING, Frame::Withholding.encode()))
    }

    /// Sends frames as one message on a stream.
    pub(super) fn send_message(&mut self, to: Target, frames: &[(u8, Vec<u8>)]) {
        let caveat = frames.iter().find_map(|(kind, _)| self.caveat(to, *kind));
        let with_caveat = caveat.map(|caveat| [&[caveat], frames].concat());
        let frames = with_caveat.as_deref().unwrap_or(frames);
        for form in self.forms(to) {
            self.outbox.message((to, form), frames, &mut self.counters);
        }
    }

    /// The forms in which to send to `to`.
    fn forms(&self, to: Target) -> Forms {
        // A copy of this node may have other keys by now.
        let shows_keys =
            self.sealer.has_choice() && to.nonce != self.me() && !self.seals_unreported(to.nonce);
        self.sealer.forms(to, shows_keys.then(|| self.members.claim(to.nonce)).flatten())
    }

    /// Whether the packets of a peer show that it seals, while its record may be outdated.
    pub(super) fn seals_unreported(&self, peer: LifeId) -> bool {
        !self.members.role_of(peer).reports_changes() && self.sealer.arrivals.contains(peer)
    }

    /// Sends a frame to an address that the sender of the current packet has not proven. Sends
    /// nothing and returns false if all answers together would exceed the size of that packet, so
    /// that nobody can make this node flood a third party.
    pub(super) fn answer(&mut self, to: Target, frame: &Frame<'_>) -> bool {
        self.answer_all(to, std::slice::from_ref(frame))
    }

    /// Like [`Context::answer`], with several frames in one packet.
    pub(super) fn answer_all(&mut self, to: Target, frames: &[Frame<'_>]) -> bool {
        let bodies: Vec<Vec<u8>> = frames.iter().map(Frame::encode).collect();
        let size: usize = bodies.iter().map(|body| Outbox::frame_size(body.len())).sum();
        let is_allowed = self.reply.spend(HEAD + size);
        if !is_allowed {
            self.counters.answers_withheld += 1;
            return false;
        }
        for (frame, body) in frames.iter().zip(&bodies) {
            self.send_encoded(to, frame.kind(), body);
        }
        true
    }

    /// Finds out by a TCP connection why a life does not answer.
    pub(super) fn connect(&mut self, to: Target, timeout: Duration) {
        // A member closes the connection if it cannot read the greeting.
        let form = self.forms(to).next().unwrap_or(Form::Plain);
        let greeting = self.outbox.greeting(to, form);
        self.actions.push_back(Action::Connect { to: to.address, timeout, greeting });
    }

    /// Makes a packet larger, so that the record in its answer fits the reply budget of the
    /// receiver.
    pub(super) fn pad(&mut self, to: Target) {
        self.send(to, &Frame::Padding(RECORD_PADDING));
    }

    /// Sends the records of all lives in `lives` that are known. Those of observers stay here, and
    /// an observer sends none.
    pub(super) fn send_records(&mut self, to: Target, lives: &[LifeId]) {
        if !self.members.role().informs() {
            return;
        }
        let mut body = Vec::new();
        for life in &self.with_successors(lives) {
            let claim =
                self.members.claim(*life).filter(|_| self.members.role_of(*life).is_listed());
            let Some(claim) = claim else { continue };
            let start = body.len();
            claim.to_record(self.now).put(&mut body);
            if body.len() > self.outbox.room() && start > 0 {
                let last = body.split_off(start);
                self.send_encoded(to, kind::MEMBERS, &body);
                body = last;
            }
        }
        if !body.is_empty() {
            self.send_encoded(to, kind::MEMBERS, &body);
        }
    }

    /// Puts the present life of an id before each one that it has replaced. The receiver would
    /// otherwise take the member for dead until it learns of the restart.
    fn with_successors(&self, lives: &[LifeId]) -> Vec<LifeId> {
        let successor = |life: LifeId| {
            let claim = &self.members.departed.get(life)?.claim;
            let (later, _) = self.store.members.find(claim.life.id.as_str())?;
            let is_present = self.members.get(later)?.is_present();
            (claim.cause == Cause::Replaced && is_present).then_some(later)
        };
        lives.iter().flat_map(|life| successor(*life).into_iter().chain([*life])).collect()
    }

    /// Requests the records of lives.
    pub(super) fn request_records(&mut self, to: Target, lives: &[LifeId]) {
        for lives in lives.chunks((self.outbox.room() / size_of::<LifeId>()).max(1)) {
            self.send(to, &Frame::MembersRequest(lives.to_vec()));
        }
    }

    /// Requests the record of an owner whose entries arrived before its record. Does nothing if the
    /// owner is known to have departed.
    pub(super) fn request_owner(&mut self, peer: LifeId, owner: LifeId) {
        if let Some(to) = self.members.target(peer)
            && self.members.departed.get(owner).is_none()
        {
            self.send(to, &Frame::MembersRequest(vec![owner]));
        }
    }

    /// Sends a member its own accusation, and requests its record: a member that is alive refutes.
    pub(super) fn notify_accused(&mut self, life: LifeId, address: Option<SocketAddr>) {
        if !self.members.role().informs() {
            return;
        }
        let Some(claim) = self.members.claim(life) else { return };
        let (mut to, record) = (claim.target(), claim.to_record(self.now));
        to.address = address.unwrap_or(to.address);
        self.send(to, &Frame::Members(vec![record]));
        self.send(to, &Frame::MembersRequest(vec![life]));
    }

    /// Sends rows in as many statements as necessary. Sends nothing if there are no rows.
    pub(super) fn send_rows(&mut self, to: Target, purpose: Purpose, rows: Vec<DigestRow>) {
        let send = |cx: &mut Context, rows| {
            cx.send(to, &Frame::Statement(Statement::of_rows(purpose, rows)));
        };
        match rows.len() {
            0 => {}
            // Most acknowledgements have one row. A split would encode it twice.
            1 => send(self, rows),
            _ => self.split_rows(rows).into_iter().for_each(|rows| send(self, rows)),
        }
    }

    /// Bytes that the rows of one statement may have to fit a datagram.
    pub(super) fn rows_room(&self) -> usize {
        self.outbox.room().saturating_sub(STATEMENT_HEAD)
    }

    /// Splits rows into parts that fit a datagram each. Returns at least one part.
    pub(super) fn split_rows(&self, rows: Vec<DigestRow>) -> Vec<Vec<DigestRow>> {
        let room = self.rows_room();
        let mut parts = Vec::new();
        let (mut part, mut bytes, mut buffer) = (Vec::new(), 0, Vec::new());
        for row in rows {
            buffer.clear();
            row.put(&mut buffer);
            if bytes + buffer.len() > room && bytes > 0 {
                parts.push(std::mem::take(&mut part));
                bytes = 0;
            }
            bytes += buffer.len();
            part.push(row);
        }
        parts.push(part);
        parts
    }

    /// Returns whether the record of `life` may be sent to `peer`, and notes it as sent. False if
    /// the same record was sent a moment ago.
    pub(super) fn may_send_record(&mut self, peer: LifeId, life: LifeId) -> bool {
        let interval = self.repeat_interval(peer);
        let Some(claim) = self.members.claim(life) else { return false };
        let key = RepeatKey::Sent(
            claim.life.generation,
            claim.incarnation,
            claim.status as u8,
            claim.cause as u8,
        );
        self.repeats.allow(self.now, peer, life, key, interval)
    }

    /// Returns whether the record that `row` announces may be requested from `peer`, and notes it
    /// as requested. False if it was requested a moment ago.
    pub(super) fn may_request_record(&mut self, peer: LifeId, row: &DigestRow) -> bool {
        let interval = self.repeat_interval(peer);
        let key = RepeatKey::Requested(row.incarnation, row.status as u8);
        self.repeats.allow(self.now, peer, row.nonce, key, interval)
    }

    /// Returns whether a life may be asked for a proof of its address, and notes the request. False
    /// if it was asked a moment ago.
    pub(super) fn may_prove(&mut self, life: LifeId) -> bool {
        self.may_repeat(life, RepeatKey::Proof)
    }

    /// Returns whether a life may be challenged, as [`Context::may_prove`] does.
    pub(super) fn may_challenge(&mut self, life: LifeId) -> bool {
        self.may_repeat(life, RepeatKey::Challenge)
    }

    /// Returns whether an owner may be asked for its entries because of something that only counts
    /// if the owner states it, as [`Context::may_prove`] does.
    pub(super) fn may_request_numbers(&mut self, owner: LifeId) -> bool {
        self.may_repeat(owner, RepeatKey::Numbers)
    }

    /// Returns whether a life may get its latest salt, as [`Context::may_prove`] does.
    pub(super) fn may_state_salt(&mut self, life: LifeId) -> bool {
        self.may_repeat(life, RepeatKey::Salt)
    }

    /// Minimum interval between two equal messages to a peer. The first one may still wait there.
    fn repeat_interval(&self, peer: LifeId) -> Duration {
        let is_stalled = self
            .members
            .get(peer)
            .is_some_and(|m| m.is_present() && m.claim.cause == Cause::Stalled);
        self.timeout(peer, if is_stalled { Wait::RepeatToStalled } else { Wait::Repeat })
    }

    fn may_repeat(&mut self, life: LifeId, key: RepeatKey) -> bool {
        let interval = self.repeat_interval(life);
        self.repeats.allow(self.now, life, life, key, interval)
    }

    /// Adds a measured round trip to a member, unless this process was paused during it.
    pub(super) fn add_rtt(&mut self, life: LifeId, rtt: Duration) {
        if rtt > self.now.since(self.pace.health.woke()) {
            return;
        }
        self.times.rtt.add(rtt);
        if let Some(us) = self.members.add_rtt(life, rtt) {
            self.store.members.set_rtt(life, us);
        }
    }

    /// Time after which no answer of a peer is expected any more.
    pub(super) fn timeout(&self, peer: LifeId, wait: Wait) -> Duration {
        self.pace.timeout(self.now, wait, self.members.rtt(peer), || self.members.usual_rtt(peer))
    }

    /// Notes a change of a member's claim or entries, so that the next gossip interval compares it.
    /// `settle`: time that a rumor may need to bring the change to all members.
    pub(super) fn touch(&mut self, life: LifeId, settle: Duration) {
        self.members.note_change(life);
        let observers = self.members.observers.len() as u32;
        if observers > 0 && self.timers.get(Timer::Notice) == Time::NEVER {
            self.timers.set(Timer::Notice, self.now + NOTICE_DELAY + NOTICE_SPREAD * observers);
        }
        let interval = self.last_exchange + self.settings.gossip_interval;
        let earliest = interval.max(self.now + settle);
        if self.timers.get(Timer::Exchange) <= earliest {
            return;
        }
        // A rumor reaches all members at about the same time. Without the random part both members
        // of each pair would send a request.
        let spread =
            if self.settings.rumors { settle.mul_f64(self.rng.random()) } else { Duration::ZERO };
        self.timers.set(Timer::Exchange, interval.max(self.now + settle + spread));
    }

    /// Whether the packet that is being handled may have waited in the sockets of this node since
    /// before a pause in which others have removed its entries.
    pub(super) fn is_outdated(&self) -> bool {
        self.pace.health.queued_time(self.now) >= self.settings.departed_grace
    }

    /// Time that a change waits for a comparison, because a rumor may be carrying it.
    pub(super) fn settle_time(&self) -> Duration {
        self.settings.gossip_settle.min(self.settings.gossip_interval)
    }

    /// Notes that a rumor of an owner has caused work.
    pub(super) fn note_load(&mut self, owner: LifeId) {
        self.pace.load.note(
            self.now,
            owner,
            self.members.peer_count(),
            self.pace.health.lag(),
            &self.tuning,
        );
    }

    /// Notes that this node has more entries to send than rumors can carry.
    pub(super) fn note_flood(&mut self) {
        if self.is_staying() {
            self.pace.flood.begin(self.now, self.store.written_bytes());
            self.timers.set(Timer::Cut, self.pace.flood.next_cut().unwrap_or(Time::NEVER));
        }
    }

    /// Notes a number of new claims.
    pub(super) fn note_claims(&mut self, claims: usize) {
        self.pace.surge.note_claims(self.now, claims, self.members.len(), &self.tuning);
    }

    /// Changes Lifeguard's local health by `points`; more is worse.
    pub(super) fn adjust_health(&mut self, points: i64) {
        if self.settings.lifeguard {
            self.pace.health.adjust(points, self.settings.health_max);
        }
    }

    /// Reports a problem to the host, at most every 30 s for each `cause`. Returns whether it did.
    /// `cause` is a heading in docs/troubleshooting.md.
    pub(super) fn warn(
        &mut self,
        cause: &'static str,
        status: Status,
        text: impl FnOnce() -> String,
    ) -> bool {
        let is_due = self.warnings.allow(self.now, cause);
        if is_due {
            self.warn_now(cause, status, text());
        }
        is_due
    }

    /// Reports a problem to the host. The caller limits the rate.
    pub(super) fn warn_now(&self, cause: &str, status: Status, text: String) {
        self.store.warn(cause, Level::Warn, status, TARGET, &text);
    }

    /// Counts a member that has ended without leaving. Returns the level of the line about it.
    pub(super) fn note_loss(&mut self) -> Level {
        self.counters.members_lost += 1;
        self.warnings.level_of_loss(self.now)
    }

    /// Writes a log line if the settings allow this level.
    pub(super) fn log(&self, level: Level, text: impl FnOnce() -> String) {
        self.store.log(level, TARGET, text);
    }
}
