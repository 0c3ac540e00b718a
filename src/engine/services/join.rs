//! Joining: from a seed in the settings to a member of the cluster.
//!
//! 1. A newcomer sends `JOIN` to every address of its seeds.
//! 2. The node at that address sends a `CHALLENGE` to the address that the newcomer states.
//! 3. The newcomer repeats its `JOIN` with the token of the challenge, which proves its address. It
//!    is admitted: it receives a record, the rows of all members, and a first request for a
//!    comparison.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use rand::Rng;

use crate::collections::hash::HashSet;
use crate::engine::context::Context;
use crate::engine::effects::{Effect, Proven};
use crate::engine::members::claim::ClaimSource;
use crate::engine::members::following::Following;
use crate::engine::membership::follow::server;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::membership::proofs;
use crate::engine::membership::removal::latest_life;
use crate::engine::membership::unreached::{self, NOTICE, Unreached};
use crate::engine::outbox::{Outbox, Target};
use crate::engine::services::admission::Newcomers;
use crate::engine::services::seed::{Admission, DEPARTURE_ACK, Seed};
use crate::engine::sync::Sync;
use crate::engine::timers::Timer;
use crate::engine::{Action, Reached, local};
use crate::error::Status;
use crate::model::event::Level;
use crate::model::{LifeId, MemberStatus, NodeState};
use crate::time::Time;
use crate::wire::frame::{Challenge, Frame, Join, Observe, Record};

/// Number of tries without an answer after which the host is warned.
const SILENT_TRIES: u32 = 5;

/// Maximum number of seeds in one warning.
const REPORTED_MAX: usize = 4;

/// Timeout of a TCP connection to a silent seed.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Number of tries until the name of a seed is resolved again.
const RESOLVE_TRIES: u32 = 8;

/// Growth of the pause between tries.
const BACKOFF_FACTOR: f64 = 1.6;

/// Maximum number of former members through which a node rejoins after a long absence.
const REJOIN_MAX: usize = 16;

/// Maximum number of seeds in an error message.
const RESULTS_MAX: usize = 3;

/// Maximum number of admissions that are remembered, the latest ones, and for how long. A seed that
/// was not heard of since then holds this node dead already.
const ADMISSIONS_MAX: usize = 32;
const ADMISSION_KEPT: Duration = Duration::from_secs(60);

/// Maximum number of lives whose confirmation is awaited, and for how long.
const CONFIRMATIONS_MAX: usize = 1024;
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Bytes that the answer to a challenge may have besides the known record: it has two tokens, and
/// the record may have grown.
const RECORD_GROWTH: usize = 48;

/// A life that this node has challenged, because only the life itself can confirm its record.
#[derive(Debug)]
struct Confirmation {
    life: LifeId,
    /// How the record has arrived here.
    source: ClaimSource,
    until: Time,
}

/// Seeds and newcomers.
#[derive(Debug)]
pub(crate) struct Joining {
    seeds: Vec<Seed>,
    /// Proven newcomers that are not admitted yet.
    pub newcomers: Newcomers,
    unreached: Unreached,
    /// The address that this node advertised when another one could not reach it there.
    refused: Option<SocketAddr>,
    /// Former members to which this node has sent a `JOIN` after a long absence.
    former: Vec<SocketAddr>,
    /// Seeds whose challenge this node has answered, and whose record it may not have yet.
    admissions: Vec<Admission>,
    confirmations: VecDeque<Confirmation>,
}

impl Joining {
    /// Starts with the seeds of the settings.
    pub(crate) fn new(cx: &mut Context) -> Joining {
        let mut joining = Joining {
            seeds: Vec::new(),
            newcomers: Newcomers::default(),
            unreached: Unreached::default(),
            refused: None,
            former: Vec::new(),
            admissions: Vec::new(),
            confirmations: VecDeque::new(),
        };
        joining.on_settings(cx);
        joining
    }

    /// Adopts the seeds of the settings. Known seeds keep their state.
    pub(crate) fn on_settings(&mut self, cx: &mut Context) {
        let mut old = std::mem::take(&mut self.seeds);
        for name in &cx.settings.seeds {
            self.seeds.push(match old.iter().position(|s| s.name == *name) {
                Some(i) => old.swap_remove(i),
                None => Seed::new(name, cx.now, cx.settings.join_retry),
            });
        }
        self.on_timeout(cx);
        self.check_alone(cx);
    }

    /// Lines for people, one for each seed.
    pub(crate) fn describe(&self, now: Time) -> Vec<String> {
        self.seeds.iter().map(|seed| seed.describe(now)).collect()
    }

    /// What each seed has answered, in words, for an error message. Silent seeds come first.
    pub(crate) fn results(&self, now: Time) -> Vec<String> {
        let mut seeds: Vec<&Seed> = self.seeds.iter().collect();
        seeds.sort_by_key(|seed| seed.answered.is_some() || seed.is_self());
        let more = seeds.len().saturating_sub(RESULTS_MAX);
        let mut results: Vec<String> =
            seeds.iter().take(RESULTS_MAX).map(|seed| seed.summary(now)).collect();
        if more > 0 {
            results.push(format!("and {more} more seeds"));
        }
        results
    }

    fn schedule(&self, cx: &mut Context) {
        let next = self.seeds.iter().map(Seed::next_timeout).min();
        cx.timers.set(Timer::Seeds, next.unwrap_or(Time::NEVER));
    }

    /// Resolves and tries the seeds whose time has come.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        let has_joined = cx.store.state() != NodeState::Starting;
        for i in 0..self.seeds.len() {
            let jitter = cx.rng.random_range(0.7..1.3);
            if self.seeds[i].next_timeout() > cx.now {
                continue;
            }
            self.plan_next(cx, i, has_joined, jitter);
            self.check_alone(cx);
            let seed = &mut self.seeds[i];
            // Seeds that are tried rarely are resolved each time.
            let is_rare = seed.answered.is_some() || seed.is_self();
            if seed.addresses.is_empty()
                || seed.tries % RESOLVE_TRIES == RESOLVE_TRIES - 1
                || is_rare
            {
                seed.is_resolving = true;
                cx.actions.push_back(Action::Resolve(seed.name.clone()));
            } else {
                self.send_join_to(cx, i);
            }
        }
        self.schedule(cx);
    }

    /// Sets the time of a seed's next try, and warns if it is silent.
    fn plan_next(&mut self, cx: &mut Context, i: usize, has_joined: bool, jitter: f64) {
        let own = cx.members.local().claim.address;
        let seed = &mut self.seeds[i];
        if seed.is_silent() && seed.tries >= SILENT_TRIES && seed.notice.is_none() {
            // Behind address translation, what this node sends to itself may not come back.
            seed.add_own_address(own);
        }
        let is_silent = seed.is_silent();
        if is_silent && seed.error.is_none() {
            seed.error = Some(seed.silence());
        }
        let pause = if has_joined && seed.answered.is_some() || seed.is_self() {
            cx.settings.seed_interval
        } else {
            let pause = seed.backoff;
            seed.backoff = pause.mul_f64(BACKOFF_FACTOR).min(cx.settings.join_retry_max);
            pause
        };
        let pause = pause.mul_f64(jitter);
        seed.next = cx.now + pause;
        // A node that has joined needs no other seed. But a wrong name is worth one warning.
        let is_fault = match has_joined {
            true => seed.is_unresolved() && !seed.is_reported,
            false => seed.is_unresolved() || is_silent,
        };
        if !is_fault {
            return;
        }
        // Connect over TCP before the warning, so that the warning can name the reason.
        if seed.tries + 2 >= SILENT_TRIES
            && let Some(&to) = seed.addresses.first()
        {
            cx.connect(Target { address: to, nonce: LifeId::NONE }, CONNECT_TIMEOUT);
        }
        if seed.tries >= SILENT_TRIES && seed.notice.is_none() {
            self.warn_of_silent(cx, pause);
        }
    }

    /// Warns the host of all seeds that do not answer. `pause`: time until the next try.
    fn warn_of_silent(&mut self, cx: &mut Context, pause: Duration) {
        let is_fault = |s: &&mut Seed| {
            s.tries + 2 >= SILENT_TRIES && (s.is_unresolved() || s.is_silent()) && !s.is_self()
        };
        let mut silent: Vec<&mut Seed> = self.seeds.iter_mut().filter(is_fault).collect();
        let reasons = silent.iter().take(REPORTED_MAX).map(|s| s.fault());
        let more = silent.len().saturating_sub(REPORTED_MAX);
        let is_reported = cx.warn("seeds", Status::Timeout, || {
            let reasons = reasons.collect::<Vec<_>>().join("; ");
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            format!("{reasons}{more}; next in {:.1} s", pause.as_secs_f64())
        });
        silent.iter_mut().for_each(|s| s.is_reported |= is_reported);
    }

    /// Handles the result of resolving a seed's name.
    pub(crate) fn on_resolved(
        &mut self,
        cx: &mut Context,
        name: &str,
        result: Result<Vec<SocketAddr>, String>,
    ) {
        let Some(i) = self.seeds.iter().position(|s| s.name == name && s.is_resolving) else {
            return;
        };
        let seed = &mut self.seeds[i];
        seed.is_resolving = false;
        // Resolving may take longer than the pause. A timer in the past would look like a pause of
        // this process.
        seed.next = seed.next.max(cx.now + cx.settings.join_retry);
        match result {
            Ok(addresses) if !addresses.is_empty() => {
                seed.addresses = addresses;
                seed.is_reported = false;
                self.send_join_to(cx, i);
            }
            Ok(_) => {
                seed.tries += 1;
                seed.error = Some("the name has no address".to_owned());
            }
            Err(error) => {
                seed.tries += 1;
                if seed.error.as_ref() != Some(&error) {
                    cx.log(Level::Info, || format!("seed {name}: {error}"));
                }
                seed.error = Some(error);
            }
        }
        self.check_alone(cx);
        self.schedule(cx);
    }

    fn send_join_to(&mut self, cx: &mut Context, i: usize) {
        let others = cx.members.others().filter(|(_, m)| m.is_present());
        let addresses: HashSet<SocketAddr> = self.seeds[i].addresses.iter().copied().collect();
        let present: HashSet<SocketAddr> =
            others.map(|(_, m)| m.claim.address).filter(|at| addresses.contains(at)).collect();
        let (is_served, observes) = (server(cx) != LifeId::NONE, cx.members.observes());
        let own = cx.members.local().claim.address;
        let seed = &mut self.seeds[i];
        seed.tries += 1;
        if is_served || !observes && seed.addresses.iter().any(|a| present.contains(a)) {
            seed.answered = Some(cx.now);
        }
        // An address from which a packet came back may still belong to another node, because the
        // packet could have been sent back by anybody on the path.
        let is_own = |address: &SocketAddr| *address == own && seed.own_addresses.contains(address);
        // An observer contacts members too, until one of them serves it.
        let is_open = |address: &&SocketAddr| {
            let is_known = if observes { is_served } else { present.contains(*address) };
            !is_known && !is_own(address)
        };
        let to: Vec<SocketAddr> = seed.addresses.iter().filter(is_open).copied().collect();
        seed.expected_challenges = to.len();
        to.into_iter().for_each(|address| send_join(cx, address));
    }

    /// Notes that an address belongs to this node, because its own packet came back from there.
    pub(crate) fn on_own_packet(&mut self, cx: &mut Context, from: SocketAddr) {
        for seed in &mut self.seeds {
            seed.add_own_address(from);
        }
        self.check_alone(cx);
    }

    /// Notes the result of a TCP connection to an address.
    pub(crate) fn on_connected(&mut self, to: SocketAddr, reached: Reached) {
        for seed in self
            .seeds
            .iter_mut()
            .filter(|s| s.answered.is_none() && s.addresses.first() == Some(&to))
        {
            seed.connection = Some(reached);
            seed.error = Some(seed.silence());
        }
    }

    /// Notes that sending to an address failed.
    pub(crate) fn on_send_failed(&mut self, to: SocketAddr, error: &str) {
        for seed in self.seeds.iter_mut().filter(|s| s.addresses.contains(&to)) {
            seed.error = Some(error.to_owned());
        }
    }

    /// Sets the state to alone if the node has no seed except itself.
    fn check_alone(&self, cx: &mut Context) {
        if cx.store.state() == NodeState::Starting && self.seeds.iter().all(Seed::is_self) {
            cx.set_state(NodeState::Alone, "there is no seed but this node itself");
            cx.store.set_synced();
        }
    }

    /// Tries all seeds at once after an absence of this node.
    pub(crate) fn retry_all(&mut self, cx: &mut Context) {
        for seed in &mut self.seeds {
            seed.next = cx.now;
            seed.backoff = cx.settings.join_retry;
        }
        self.schedule(cx);
    }

    /// Tries each seed after `pause` at the latest.
    pub(crate) fn retry_within(&mut self, cx: &mut Context, pause: Duration) {
        for seed in &mut self.seeds {
            seed.next = seed.next.min(cx.now + pause);
        }
        self.schedule(cx);
    }

    /// Joins again after this node has forgotten all members. The former members serve as seeds.
    pub(crate) fn rejoin(&mut self, cx: &mut Context, mut addresses: Vec<SocketAddr>) {
        if cx.store.state() == NodeState::Joined {
            cx.set_state(NodeState::Starting, "this node was away for very long, and joins anew");
        }
        addresses.truncate(REJOIN_MAX);
        addresses.iter().for_each(|address| send_join(cx, *address));
        self.former = addresses;
    }

    /// Handles `JOIN`: challenges an unproven newcomer, admits a proven one.
    pub(crate) fn on_join(&mut self, cx: &mut Context, sync: &mut Sync, from: Target, join: Join) {
        let sender = from.nonce;
        cx.counters.joins_received += 1;
        let has_left = join.record.status == MemberStatus::Left;
        if join.record.nonce != sender || cx.store.state() == NodeState::Leaving && !has_left {
            return;
        }
        let other = latest_life(cx, &join.record.id).filter(|life| *life != sender);
        let generation =
            other.and_then(|life| cx.members.get(life)).map_or(0, |m| m.claim.life.generation);
        let is_newcomer = !cx.members.contains(sender);
        // The token goes to the address that the newcomer states, because all members will send
        // there.
        let address = join.record.address;
        let newcomer = Target { address, nonce: sender };
        if !cx.is_proof(newcomer, join.token) {
            if cx.reply.may_answer_stranger() {
                if join.token == 0 && is_newcomer {
                    self.unreached.on_challenged(cx, from, &join.record);
                }
                send_challenge(cx, newcomer, generation);
            }
            return;
        }
        self.unreached.on_answered(sender);
        if has_left {
            return acknowledge_departure(cx, join.record);
        }
        cx.counters.joins_accepted += 1;
        if let Some(source) = self.take_confirmation(cx.now, sender) {
            // Another member has admitted this life. It only confirms its record.
            let (record, proof, senders) = (join.record, ClaimSource::Own, Vec::new());
            cx.effects.push(Effect::Proven(Box::new(Proven { record, proof, source, senders })));
            return;
        }
        self.newcomers.add(cx, sync, join.record);
    }

    /// Challenges a life to confirm `record`, which `sender` has sent: it answers with a `JOIN`.
    pub(crate) fn challenge(
        &mut self,
        cx: &mut Context,
        record: &Record,
        sender: LifeId,
        source: ClaimSource,
    ) {
        let life = record.nonce;
        let address = cx.members.target(life).map_or(record.address, |to| to.address);
        if !cx.outbox.routes.reaches(address) {
            // It cannot answer here. Other members vouch for the record.
            return proofs::add(cx, sender, record, source);
        }
        if !cx.may_challenge(life) {
            return;
        }
        let to = Target { address, nonce: life };
        // The answer must not be larger than the challenge.
        let mut answer = Vec::new();
        record.put(&mut answer);
        let padding = answer.len() + RECORD_GROWTH;
        let challenge = Challenge { token: cx.address_token(to), generation: 0, padding };
        let frame = Frame::Challenge(challenge);
        if cx.members.contains(sender) {
            cx.send(to, &frame);
        } else if !cx.answer(to, &frame) {
            return;
        }
        if self.confirmations.len() >= CONFIRMATIONS_MAX {
            self.confirmations.pop_front();
        }
        let until = cx.now + CONFIRMATION_TIMEOUT;
        self.confirmations.push_back(Confirmation { life, source, until });
    }

    /// Whether this node has sent a `JOIN` to an address.
    fn has_sent_join(&self, to: SocketAddr) -> bool {
        self.seeds.iter().any(|seed| seed.addresses.contains(&to)) || self.former.contains(&to)
    }

    /// Takes the challenge of a life that is confirming its record. Returns how the record arrived.
    fn take_confirmation(&mut self, now: Time, life: LifeId) -> Option<ClaimSource> {
        self.confirmations.retain(|c| c.until > now);
        let at = self.confirmations.iter().position(|c| c.life == life)?;
        self.confirmations.remove(at).map(|c| c.source)
    }

    /// Handles the notice of a node that receives packets of this one, but cannot reach it.
    fn on_notice(&mut self, cx: &mut Context, from: Target) {
        let Target { address: from, nonce: life } = from;
        let mut seeds = self.seeds.iter().filter(|s| s.addresses.contains(&from)).peekable();
        let is_known = seeds.peek().is_some() || cx.members.contains(life);
        let is_late = |s: &Seed| s.answered.is_some_and(|at| at + CONNECT_TIMEOUT > cx.now);
        if !is_known || seeds.any(is_late) {
            return;
        }
        let text = unreached::notice(cx, from);
        for seed in self.seeds.iter_mut().filter(|s| s.addresses.contains(&from)) {
            // Another process has the address, even if this node advertises it.
            seed.own_addresses.retain(|address| *address != from);
            seed.notice = Some(text.clone());
            seed.error = Some(text.clone());
        }
        if cx.store.state() == NodeState::Alone && !self.seeds.iter().all(Seed::is_self) {
            cx.set_state(NodeState::Starting, "a seed is there, but cannot reach this node");
        }
        // This node may advertise another address after the first notice. If it does not, its host
        // must act.
        let own = cx.members.local().claim.address;
        cx.actions.push_back(Action::Unreached(from));
        if self.refused.replace(own) == Some(own) {
            cx.warn("advertise", Status::Advertise, || text);
        }
    }

    /// Seeds that may have admitted this node, but are unknown to it.
    pub(crate) fn unknown_admissions(&self, cx: &Context) -> Vec<Admission> {
        let is_open = |a: &&Admission| {
            cx.members.claim(a.to.nonce).is_none() && a.at + ADMISSION_KEPT > cx.now
        };
        self.admissions.iter().filter(is_open).copied().collect()
    }

    /// Notes that this node has answered the challenge of a seed.
    fn note_admission(&mut self, cx: &Context, admission: Admission) {
        self.admissions = self.unknown_admissions(cx);
        self.admissions.retain(|a| a.to.nonce != admission.to.nonce);
        if self.admissions.len() >= ADMISSIONS_MAX {
            self.admissions.remove(0);
        }
        self.admissions.push(admission);
    }

    /// Handles `CHALLENGE`: returns its token. `from`: the seed, and where the packet came from.
    pub(crate) fn on_challenge(&mut self, cx: &mut Context, from: Target, challenge: Challenge) {
        if challenge == NOTICE {
            return self.on_notice(cx, from);
        }
        let Target { address: from, nonce: life } = from;
        for seed in self.seeds.iter_mut().filter(|s| s.addresses.contains(&from)) {
            seed.answered = Some(cx.now);
            (seed.error, seed.notice) = (None, None);
            // Another process has the address.
            seed.own_addresses.retain(|address| *address != from);
        }
        // Anybody can send a challenge. It matters only where this node has sent a `JOIN`.
        let is_expected = self.has_sent_join(from);
        if is_expected && matches!(cx.store.state(), NodeState::Starting | NodeState::Alone) {
            local::raise_generation(cx, challenge.generation);
        }
        if !cx.is_staying() {
            return;
        }
        // The seed returns the token first, so that its record counts at once.
        let token = cx.address_token(Target { address: from, nonce: life });
        let frames = [Frame::Prove(token), request(cx, challenge.token)];
        let to = Target { address: from, nonce: LifeId::NONE };
        // A challenge may come from a forged address, so the answer is no larger than the
        // challenge. Only a seed that this node has contacted may get a larger one.
        if !cx.answer_all(to, &frames) {
            let is_expected =
                |s: &&mut Seed| s.expected_challenges > 0 && s.addresses.contains(&from);
            let Some(seed) = self.seeds.iter_mut().find(is_expected) else { return };
            seed.expected_challenges -= 1;
            frames.iter().for_each(|frame| cx.send(to, frame));
        }
        // A stranger cannot have admitted this node, and would never acknowledge its departure.
        if is_expected {
            let to = Target { address: from, nonce: life };
            self.note_admission(cx, Admission { to, token: challenge.token, at: cx.now });
        }
    }
}

/// What this node sends to be let in: `JOIN`, or `OBSERVE` from an observer.
fn request(cx: &Context, token: u64) -> Frame<'static> {
    let record = cx.members.local().claim.to_record(cx.now);
    match &cx.members.following {
        None => Frame::Join(Join { token, record }),
        Some(Following { is_handed_on, .. }) => {
            Frame::Observe(Observe { token, is_handed_on: *is_handed_on, record })
        }
    }
}

/// Sends a token to an address that is not proven yet. The challenge is as large as the request,
/// because its size limits the next one.
pub(crate) fn send_challenge(cx: &mut Context, to: Target, generation: u64) {
    let token = cx.address_token(to);
    let frame = Frame::Challenge(Challenge { token, generation, padding: 0 });
    let room = cx.reply.room().saturating_sub(Outbox::size(0) + 1);
    let padding = room.saturating_sub(frame.encode().len());
    cx.answer(to, &Frame::Challenge(Challenge { token, generation, padding }));
}

/// Sends a first `JOIN` or `OBSERVE` to an address.
pub(crate) fn send_join(cx: &mut Context, address: SocketAddr) {
    if cx.is_staying() {
        let to = Target { address, nonce: LifeId::NONE };
        cx.send(to, &request(cx, 0));
        // The challenge will be as large as this packet. The answer to it has a `PROVE` too.
        cx.pad(to);
        cx.send(to, &Frame::Padding(size_of::<u64>()));
    }
}

/// Notes that a newcomer has left before it knew this node, announces it, and acknowledges.
fn acknowledge_departure(cx: &mut Context, record: Record) {
    let (life, to) = (record.nonce, Target { address: record.address, nonce: record.nonce });
    if merge::merge(cx, life, record, ClaimSource::Own) == MergeOutcome::Applied {
        // The newcomer knows nobody else whom it could notify.
        cx.effects.push(Effect::Announce(life));
    }
    cx.answer(to, &Frame::Challenge(DEPARTURE_ACK));
}
