//! Joining: from a seed in the settings to a member of the cluster.
//!
//! 1. A newcomer sends `JOIN` to a few addresses of each seed.
//! 2. The node at that address sends a `CHALLENGE` to the address that the newcomer states.
//! 3. The newcomer repeats its `JOIN` with the token of the challenge, which proves its address. It
//!    is admitted: it receives a record, the rows of all members, and a first request for a
//!    comparison.

use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::recent::Recent;
use crate::engine::Action;
use crate::engine::address::proofs;
use crate::engine::address::unreached::{self, NOTICE, Unreached};
use crate::engine::context::Context;
use crate::engine::discovery::joining::admission::Newcomers;
use crate::engine::discovery::joining::bootstrap::addresses::CONNECT_TIMEOUT;
use crate::engine::discovery::joining::comeback::Comeback;
use crate::engine::discovery::joining::first_request::send_join;
use crate::engine::discovery::joining::seed::{Admission, DEPARTURE_ACK, Seed};
use crate::engine::discovery::joining::seeds::Seeds;
use crate::engine::discovery::observer::request::request;
use crate::engine::effects::{Effect, Proven};
use crate::engine::link::outbox::{Outbox, Target};
use crate::engine::members::claim::ClaimSource;
use crate::engine::membership::local;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::membership::removal::latest_life;
use crate::engine::pace::repeat_guard::RepeatKey;
use crate::error::Status;
use crate::model::{LifeId, MemberStatus, NodeState};
use crate::time::Time;
use crate::wire::frame::{Challenge, Frame, Join, Record};
use crate::wire::packet::{Frames, HEAD};

/// Maximum number of former members through which a node rejoins after a long absence. One that
/// still runs is enough, and each one that does may send its table.
const REJOIN_MAX: usize = 16;

/// Maximum number of admissions that are remembered, the latest ones. A few seeds admit a node at a
/// time, so this only bounds the memory.
const ADMISSIONS_MAX: usize = 32;

/// Time for which an admission is remembered. A seed that has been silent for so long holds this
/// node dead already.
const ADMISSION_KEPT: Duration = Duration::from_secs(60);

/// Maximum number of lives whose confirmation is awaited. It bounds the memory that false records
/// can use. A dropped one is challenged again when its record comes again.
const CONFIRMATIONS_MAX: usize = 1024;

/// Time for which a confirmation is awaited: a round trip to an overloaded member.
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
    /// The seeds of the settings.
    pub seeds: Seeds,
    /// Proven newcomers that are not admitted yet.
    pub newcomers: Newcomers,
    unreached: Unreached,
    comeback: Comeback,
    /// The address that this node advertised when another one could not reach it there.
    refused: Option<SocketAddr>,
    /// Others to which this node has sent a `JOIN`: former members after a long absence, and hints.
    former: Recent<SocketAddr, REJOIN_MAX>,
    /// Seeds whose challenge this node has answered, and whose record it may not have yet.
    admissions: Recent<Admission, ADMISSIONS_MAX>,
    confirmations: Recent<Confirmation, CONFIRMATIONS_MAX>,
}

impl Joining {
    /// Starts with the seeds of the settings. Founds no cluster before `search_end`.
    pub(crate) fn new(cx: &mut Context, search_end: Time) -> Joining {
        Joining {
            seeds: Seeds::new(cx, search_end),
            newcomers: Newcomers::default(),
            unreached: Unreached::default(),
            comeback: Comeback::default(),
            refused: None,
            former: Recent::default(),
            admissions: Recent::default(),
            confirmations: Recent::default(),
        }
    }

    /// Joins again after this node has forgotten all members. The former members serve as seeds.
    pub(crate) fn rejoin(&mut self, cx: &mut Context, mut addresses: Vec<SocketAddr>) {
        if cx.store.state() == NodeState::Joined {
            cx.set_state(
                NodeState::Starting,
                "this node was disconnected for too long, and is rejoining",
            );
        }
        addresses.truncate(REJOIN_MAX);
        addresses.iter().for_each(|address| send_join(cx, *address));
        self.former = addresses.into_iter().rev().collect();
    }

    /// Sends a `JOIN` to an address that is no seed's, and at which a node has answered.
    pub(crate) fn join_at(&mut self, cx: &mut Context, address: SocketAddr) {
        self.former.retain(|former| *former != address);
        self.former.push(address);
        send_join(cx, address);
    }

    /// Handles `JOIN`: challenges an unproven newcomer, admits a proven one.
    pub(crate) fn on_join(&mut self, cx: &mut Context, from: Target, join: Join) {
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
        self.comeback.on_join(cx, &join.record);
        if let Some(source) = self.take_confirmation(cx.now, sender) {
            // Another member has admitted this life. It only confirms its record.
            let (record, proof, senders) = (join.record, ClaimSource::Own, Vec::new());
            cx.effects.push(Effect::Proven(Box::new(Proven { record, proof, source, senders })));
            return;
        }
        self.newcomers.add(cx, join.record);
    }

    /// Challenges a life to confirm `record`, which `sender` has sent: it answers with a `JOIN`.
    ///
    /// A challenge is larger than the record, so it rarely fits the reply budget of a stranger's
    /// packet. The address of a departed instance is therefore validated first. Its record then
    /// returns here with a proven `source`.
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
        let (is_from_member, is_member) = (cx.members.contains(sender), cx.members.contains(life));
        if !is_from_member && !is_member && !source.is_proven() && !proofs::is_proven(cx, record) {
            return proofs::add(cx, sender, record, source);
        }
        if !cx.may_repeat(life, RepeatKey::Challenge) {
            return;
        }
        let to = Target { address, nonce: life };
        // The answer must not be larger than the challenge.
        let mut answer = Vec::new();
        record.put(&mut answer);
        let padding = answer.len() + RECORD_GROWTH;
        let challenge = Challenge { token: cx.address_token(to), generation: 0, padding };
        let frame = Frame::Challenge(challenge);
        if is_from_member || !is_member {
            cx.send(to, &frame);
        } else if !cx.answer(to, &frame) {
            return;
        }
        let until = cx.now + CONFIRMATION_TIMEOUT;
        self.confirmations.push(Confirmation { life, source, until });
    }

    /// Whether this node has sent a `JOIN` to an address.
    fn has_sent_join(&self, to: SocketAddr) -> bool {
        self.seeds.at(to).next().is_some()
            || self.former.contains(&to)
            || self.comeback.has_contacted(to)
    }

    /// Whether a `JOIN` comes from a seed, or from an instance that this node has challenged.
    pub(crate) fn expects_join(&self, from: SocketAddr, life: LifeId) -> bool {
        self.has_sent_join(from) || self.confirmations.iter().any(|c| c.life == life)
    }

    /// Takes the challenge of a life that is confirming its record. Returns how the record arrived.
    fn take_confirmation(&mut self, now: Time, life: LifeId) -> Option<ClaimSource> {
        self.confirmations.retain(|c| c.until > now);
        self.confirmations.take(|c| c.life == life).map(|c| c.source)
    }

    /// Handles the notice of a node that receives packets of this one, but cannot reach it.
    fn on_notice(&mut self, cx: &mut Context, from: Target) {
        let Target { address: from, nonce: life } = from;
        let is_known = self.has_sent_join(from) || cx.members.contains(life);
        let is_late = |s: &Seed| s.answered.is_some_and(|at| at + CONNECT_TIMEOUT > cx.now);
        if !is_known || self.seeds.at(from).any(is_late) {
            return;
        }
        let text = unreached::notice(cx, from);
        for seed in self.seeds.at_mut(from) {
            // Another process has the address, even if this node advertises it.
            seed.own_addresses.remove(&from);
            seed.notice = Some(text.clone());
        }
        if cx.store.state() == NodeState::Alone && !self.seeds.are_self() {
            cx.set_state(NodeState::Starting, "a seed is running, but cannot reach this node");
        }
        self.seeds.on_answer(cx, Target { address: from, nonce: life });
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
        self.admissions = self.unknown_admissions(cx).into_iter().collect();
        self.admissions.retain(|a| a.to.nonce != admission.to.nonce);
        self.admissions.push(admission);
    }

    /// Handles `CHALLENGE`: returns its token. `from`: the seed, and where the packet came from.
    /// `is_addressed`: the packet names this life, so its sender has seen a packet of it.
    pub(crate) fn on_challenge(
        &mut self,
        cx: &mut Context,
        from: Target,
        challenge: Challenge,
        is_addressed: bool,
    ) {
        if challenge == NOTICE {
            return self.on_notice(cx, from);
        }
        // Anybody can send a challenge. It matters only where this node has sent a `JOIN`.
        let is_expected = if self.has_sent_join(from.address) {
            self.seeds.on_challenge(cx, from);
            true
        } else {
            is_addressed && self.seeds.on_challenge_from_elsewhere(cx, from)
        };
        if is_expected && matches!(cx.store.state(), NodeState::Starting | NodeState::Alone) {
            local::raise_generation(cx, challenge.generation);
        }
        let admission = Admission { to: from, token: challenge.token, at: cx.now };
        let frames = answer(cx, admission);
        if !cx.is_staying() || !self.may_answer(cx, from.address, &frames) {
            return;
        }
        // A joining node may learn of a seed from another one before its challenge arrives.
        let needs_turn = self.seeds.at(from.address).next().is_some()
            && !(cx.members.contains(from.nonce) && cx.store.is_synced())
            && cx.members.role().joins();
        if needs_turn && !self.seeds.turns.admits(cx, admission) {
            return;
        }
        frames.iter().for_each(|frame| cx.send(Target { nonce: LifeId::NONE, ..from }, frame));
        // A stranger cannot have admitted this node, and would never acknowledge its departure.
        if is_expected {
            self.note_admission(cx, admission);
        }
    }

    /// A challenge may come from a forged address, so the answer is no larger than the challenge.
    /// Only a seed that this node has contacted may get a larger one.
    fn may_answer(&mut self, cx: &mut Context, to: SocketAddr, frames: &[Frame<'_>]) -> bool {
        let size: usize = frames.iter().map(|f| Outbox::frame_size(f.encode().len())).sum();
        if cx.reply.spend(HEAD + size) {
            return true;
        }
        cx.counters.answers_withheld += 1;
        let seed = self.seeds.at_mut(to).find(|seed| seed.expected_challenges > 0);
        seed.map(|seed| seed.expected_challenges -= 1).is_some()
    }

    /// Answers the challenges that have waited for their turn, and tries the seeds that are due.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        for admission in self.seeds.turns.take_due(cx) {
            if cx.is_staying() {
                // The life of the seed selects the key under which it has answered.
                answer(cx, admission).iter().for_each(|frame| cx.send(admission.to, frame));
                self.note_admission(cx, Admission { at: cx.now, ..admission });
            }
        }
        self.seeds.on_timeout(cx);
    }

    /// Answers a datagram for another life with `wrong_target`. Its sender may lead this node back
    /// into the cluster of that life.
    pub(crate) fn on_misdirected(
        &mut self,
        cx: &mut Context,
        (from, former): (Target, LifeId),
        frames: Frames<'_>,
        wrong_target: Frame<'_>,
    ) {
        let prove = self.comeback.on_packet(cx, &self.seeds, (from, former), frames);
        let answer: Vec<Frame<'_>> = std::iter::once(wrong_target).chain(prove).collect();
        if !cx.answer_all(from, &answer) && answer.len() > 1 {
            cx.answer(from, &answer[0]);
        }
    }

    /// Looks at a packet from a node that is not a member, before its frames are handled.
    pub(crate) fn on_stranger_packet(&mut self, from: LifeId, frames: Frames<'_>) {
        self.comeback.on_answer(from, frames);
    }

    /// Handles `PROOF`.
    pub(crate) fn on_proof(&mut self, cx: &mut Context, life: LifeId, token: u64) {
        self.comeback.on_proof(cx, &self.seeds, life, token);
    }
}

/// The answer to a challenge. The seed proves its address first, so that this node accepts its
/// record at once.
fn answer(cx: &Context, challenge: Admission) -> [Frame<'static>; 2] {
    [Frame::Prove(cx.address_token(challenge.to)), request(cx, challenge.token)]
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

/// Notes that a newcomer has left before it knew this node, announces it, and acknowledges.
fn acknowledge_departure(cx: &mut Context, record: Record) {
    let (life, to) = (record.nonce, Target { address: record.address, nonce: record.nonce });
    if merge::merge(cx, life, record, ClaimSource::Own) == MergeOutcome::Applied {
        // The newcomer knows nobody else whom it could notify.
        cx.effects.push(Effect::Announce(life));
    }
    cx.answer(to, &Frame::Challenge(DEPARTURE_ACK));
}
