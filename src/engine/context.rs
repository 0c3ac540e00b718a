//! State that all rooms of the engine share: members, settings, store, outbox, timers, effects.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::SmallRng;

use crate::config::settings::Settings;
use crate::engine::Action;
use crate::engine::address::state::Addresses;
use crate::engine::effects::Effects;
use crate::engine::link::outbox::{Form, Outbox, PreparedFrame, Target};
use crate::engine::link::paths::address_token::AddressTokens;
use crate::engine::link::pushes::Pushes;
use crate::engine::link::sealing::Sealer;
use crate::engine::link::sealing::forms::Forms;
use crate::engine::link::silence::Silence;
use crate::engine::members::Members;
use crate::engine::members::member::Member;
use crate::engine::members::memory::EntryMemory;
use crate::engine::membership::state::Membership;
use crate::engine::pace::Pace;
use crate::engine::pace::budgets::reply::ReplyBudget;
use crate::engine::pace::repeat_guard::{RepeatGuard, RepeatKey};
use crate::engine::pace::timeouts::Wait;
use crate::engine::telemetry::metrics::{Counters, Times};
use crate::engine::telemetry::trace;
use crate::engine::telemetry::warnings::Warnings;
use crate::engine::timers::Timers;
use crate::engine::tuning::Tuning;
use crate::error::Status;
use crate::model::event::Level;
use crate::model::{Cause, Clocks, LifeId, MemberStatus, NodeState};
use crate::store::Store;
use crate::time::Time;
use crate::wire::frame::{DigestRow, Frame, Purpose, Statement, kind};
use crate::wire::packet::HEAD;

/// Part of the library that the engine's log lines name.
pub(super) const TARGET: &str = "engine";

/// Bytes of padding behind a `PROVE`, for the token in a `WRONG_TARGET`. The padding has a head of
/// two bytes.
const PROVE_PADDING: usize = size_of::<u64>() - 2;

/// The shared part of the engine. Rooms get it as an argument.
pub(super) struct Context {
    /// Time of the call that is being handled.
    pub now: Time,
    /// Arrival time of the first byte of the current packet, from which the ages of its entries
    /// count.
    pub began: Time,
    /// The other clocks, as read after the input had arrived. Current only at a candidate.
    pub clocks: Clocks,
    /// Settings in force.
    pub settings: Arc<Settings>,
    /// Thresholds of the mechanisms for large or busy clusters.
    pub tuning: Tuning,
    /// Entries, members and subscriptions as hosts see them.
    pub store: Arc<Store>,
    /// Who is known.
    pub members: Members,
    /// The state of the room `membership`.
    pub membership: Membership,
    /// The state of the room `address`.
    pub addresses: Addresses,
    /// Packets to send.
    pub outbox: Outbox,
    /// Entries that rumors have in flight.
    pub pushes: Pushes,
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
    /// This node was [alone](crate::engine::Nearby::is_alone) at its start, and has neither met a
    /// member since, nor been paused while one could have started.
    pub is_only_member: bool,
    /// See [`Nearby::has_no_predecessor`](crate::engine::Nearby::has_no_predecessor).
    pub has_no_predecessor: bool,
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

    /// Whether this node takes part and has not announced its departure. This is all that modules
    /// below `lifecycle` know of a shutdown. A banned node takes part in the protocol, and rejoins
    /// after a partition too.
    pub(super) fn is_staying(&self) -> bool {
        self.is_active() && self.members.local().claim.status != MemberStatus::Left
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
        let caveat = self.caveat(to, kind);
        let first = caveat.as_ref().map(|(kind, body)| (*kind, body.as_slice()));
        self.send_after(to, first, (kind, body));
    }

    /// Sends an encoded frame in one packet with the frame `first`, which qualifies it.
    pub(super) fn send_after(
        &mut self,
        to: Target,
        first: Option<(u8, &[u8])>,
        frame: (u8, &[u8]),
    ) {
        if let Some(steps) = self.silence.on_sent(self.now, to.address, frame.0) {
            self.sealer.guess_salt(steps);
        }
        let frames: &[_] = if let Some(first) = first { &[first, frame] } else { &[frame] };
        for form in self.forms(to) {
            frames.iter().for_each(|(kind, body)| self.trace_sent(to, *kind, body));
            self.outbox.frames((to, form), frames, &mut self.counters);
        }
    }

    /// Sends a small frame in a datagram of the maximum size for its path.
    pub(super) fn send_padded(&mut self, to: Target, frame: &Frame<'_>) {
        let mut bodies = Vec::from_iter(self.caveat(to, frame.kind()));
        bodies.push((frame.kind(), frame.encode()));
        let used: usize = bodies.iter().map(|(_, body)| Outbox::frame_size(body.len())).sum();
        let padding = Frame::Padding(self.outbox.room_to(to.nonce) - used);
        bodies.push((padding.kind(), padding.encode()));
        let frames: Vec<_> = bodies.iter().map(|(kind, body)| (*kind, body.as_slice())).collect();
        for form in self.forms(to) {
            frames.iter().for_each(|(kind, body)| self.trace_sent(to, *kind, body));
            self.outbox.frames((to, form), &frames, &mut self.counters);
        }
    }

    /// Sends a frame to a member in one form, whatever its record states.
    pub(super) fn send_as(&mut self, to: Target, form: Form, frame: &Frame<'_>) {
        let body = frame.encode();
        self.trace_sent(to, frame.kind(), &body);
        self.outbox.frame((to, form), frame.kind(), &body, &mut self.counters);
    }

    /// The frame that must precede one of this kind in its packet. Rows and digests would prove
    /// deliveries to an owner whose entries the hosts here cannot read.
    fn caveat(&self, to: Target, kind: u8) -> Option<(u8, Vec<u8>)> {
        let is_hidden = |member: &Member| {
            member.log.withholds() || self.members.banned.contains(member.claim.life.id.as_str())
// Only the journals of a member that left before this node knew it are readable.
|| self.members.orphans.contains_key(&to.nonce)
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
            frames.iter().for_each(|(kind, body)| self.trace_sent(to, *kind, body));
            self.outbox.message((to, form), frames, &mut self.counters);
        }
    }

    /// Sends one frame on a stream, without compression.
    pub(super) fn send_uncompressed(&mut self, to: Target, kind: u8, body: &[u8]) {
        self.send_prepared(to, &[PreparedFrame { kind, body, compressed: None }]);
    }

    /// Sends frames as one message on a stream, without further compression.
    pub(super) fn send_prepared(&mut self, to: Target, frames: &[PreparedFrame<'_>]) {
        for form in self.forms(to) {
            frames.iter().for_each(|frame| self.trace_sent(to, frame.kind, frame.body));
            self.outbox.prepared((to, form), frames, &mut self.counters);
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

    /// Sends rows in as many statements as necessary. Sends nothing if there are no rows.
    pub(super) fn send_rows(&mut self, to: Target, purpose: Purpose, rows: Vec<DigestRow>) {
        let send = |cx: &mut Context, rows| {
            cx.send(to, &Frame::Statement(Statement::of_rows(purpose, rows)));
        };
        match rows.len() {
            0 => {}
            // Most acknowledgements have one row. A split would encode it twice.
            1 => send(self, rows),
            _ => self.outbox.split_rows(rows).into_iter().for_each(|rows| send(self, rows)),
        }
    }

    /// Returns whether a life may get a message about itself, and notes it as sent. False if the
    /// same one was sent a moment ago, and may still wait there.
    pub(super) fn may_repeat(&mut self, life: LifeId, key: RepeatKey) -> bool {
        self.may_repeat_about(life, life, key)
    }

    /// The same for a message to a peer about any life.
    pub(super) fn may_repeat_about(&mut self, peer: LifeId, life: LifeId, key: RepeatKey) -> bool {
        let is_stalled = |m: &Member| m.is_present() && m.claim.cause == Cause::Stalled;
        let is_stalled = self.members.get(peer).is_some_and(is_stalled);
        let interval =
            self.timeout(peer, if is_stalled { Wait::RepeatToStalled } else { Wait::Repeat });
        self.repeats.allow(self.now, peer, life, key, interval)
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

    /// Whether this node has heard no member for two probe intervals. A connected member exchanges
    /// a probe in every interval, so this node is cut off, whatever its member list still shows.
    pub(super) fn is_deaf(&self) -> bool {
        let lately = self.now.back(self.settings.probe_interval * 2);
        self.members.others().all(|(_, member)| member.peer.contact().heard < lately)
    }

    /// Time after which no answer of a peer is expected any more.
    pub(super) fn timeout(&self, peer: LifeId, wait: Wait) -> Duration {
        self.pace.timeout(self.now, wait, self.members.rtt(peer), || self.members.usual_rtt(peer))
    }

    /// Whether the packet that is being handled may have waited in the sockets of this node since
    /// before a pause in which others have removed its entries.
    pub(super) fn is_outdated(&self) -> bool {
        self.pace.health.queued_time(self.now) >= self.settings.departed_grace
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

    /// Logs an outgoing frame at the level `trace`.
    pub(super) fn trace_sent(&self, to: Target, kind: u8, body: &[u8]) {
        self.log(Level::Trace, || trace::sent((to.address, to.nonce), kind, body.len()));
    }

    /// Logs an incoming frame at the level `trace`.
    pub(super) fn trace_received(&self, from: Target, kind: u8, body: &[u8]) {
        self.log(Level::Trace, || trace::received((from.address, from.nonce), kind, body.len()));
    }

    /// Writes a log line if the settings allow this level.
    pub(super) fn log(&self, level: Level, text: impl FnOnce() -> String) {
        self.store.log(level, TARGET, text);
    }
}
