//! Records of lives that have not answered at their address yet.
//!
//! Anybody can put any address into a record. So the record of an unknown life waits here, and so
//! does the new address of a member. The life receives a small `PROVE` there, and nothing else. Its
//! `PROOF` makes the record count. Until then the record is passed on to nobody, so a false one
//! stays where it was sent.
//!
//! Some members cannot reach each other, for example because of their IP versions. If no proof
//! comes, this node requests the record from random members. They know it only if the life has
//! answered one of them. Their answers must return a token, so that nobody can answer in their
//! names.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::address::state::{Answered, Candidate, Informants, Place, Waiting};
use crate::engine::address::unreached;
use crate::engine::context::Context;
use crate::engine::effects::{Effect, Proven};
use crate::engine::link::outbox::Target;
use crate::engine::members::claim::ClaimSource;
use crate::engine::members::member::Member;
use crate::engine::pace::timeouts::{REQUEST_MIN, Wait};
use crate::engine::timers::Timer;
use crate::model::{Cause, Claim, LifeId, MemberStatus, claim_rank};
use crate::time::Time;
use crate::wire::frame::{Accusation, Frame, Record};

/// Interval at which the waiting records are looked through.
const INTERVAL: Duration = Duration::from_millis(20);

/// Maximum number of waiting records, and maximum number up to which strangers can add one.
const WAITING_MAX: usize = 4096;
const WAITING_MAX_STRANGERS: usize = 256;

/// Maximum number of tags of all candidates, because each tag has allocations of its own.
const CANDIDATE_TAGS_MAX: usize = 1 << 17;

/// Time for which candidates gather before their first round.
const GATHER_TIME: Duration = Duration::from_millis(2);

/// Number of members that must know a life that does not answer this node. See [`is_vouched`].
const VOUCHERS: usize = 2;

/// Time for which a member counts as reached after a packet from it. Neighbors on the ring send one
/// every second.
const HEARD_WITHIN: Duration = Duration::from_secs(30);

/// Number of times that members are asked for a record.
const ROUNDS_MAX: u32 = 3;

/// Maximum number of records that are requested together. The answer should fit a datagram.
const REQUESTED_MAX: usize = 8;

/// Maximum number of addresses that are compared with a proof from yet another one.
const PLACES_MAX: usize = 8;

/// Maximum number of members to acknowledge when a record counts.
const SENDERS_MAX: usize = 4;

/// Whether the life of a record was reached at its address. If this node lacks the IP version of
/// that address, an answer from another one counts.
pub(crate) fn is_proven(cx: &Context, record: &Record) -> bool {
    let departed = cx.members.departed.get(record.nonce);
    let answered = cx.unproven.answered(cx.now, record.nonce);
    departed.is_some_and(|d| d.is_proven && d.claim.address == record.address)
        || answered.is_some_and(|answered| {
            answered.address == record.address || !cx.outbox.routes.family.reaches(record.address)
        })
}

/// Keeps a record that `sender` has sent until its address is proven.
pub(crate) fn add(cx: &mut Context, sender: LifeId, record: &Record, source: ClaimSource) {
    if !add_candidate(cx, sender, record, source) {
        add_single(cx, sender, record, source);
    }
}

/// Keeps one of many records for [`super::vouching`]. Returns false if it needs a proof of its own.
fn add_candidate(cx: &mut Context, sender: LifeId, record: &Record, source: ClaimSource) -> bool {
    let witness = match source {
        ClaimSource::Peer => LifeId::NONE,
        // Near the origin of a group no second member knows its lives.
        ClaimSource::Group(witness) if witness != LifeId::NONE => witness,
        _ => return false,
    };
    let (life, unproven) = (record.nonce, &cx.unproven);
    let singles_max =
        cx.tuning.proven_members.saturating_sub(cx.members.len()).max(cx.tuning.proofs_at_once);
    let is_one_of_many = witness != LifeId::NONE
        || cx.now.since(unproven.candidates_since) < REQUEST_MIN
        || unproven.waiting.len() + unproven.candidates.len() >= singles_max;
    if !is_one_of_many
        || record.status != MemberStatus::Alive
        || sender == life
        || unproven.contains(life)
        || unproven.candidates.len() >= cx.settings.max_members
        || !cx.members.contains(sender)
        || !cx.outbox.routes.family.reaches(record.address)
    {
        return false;
    }
    let Some(claim) = Claim::from_record(record, &cx.store.contacts, cx.now) else { return false };
    let due = cx.now + cx.timeout(sender, Wait::Request);
    let unproven = &mut cx.unproven;
    if let Some(known) = unproven.candidates.get(&life) {
        // A false record must not displace the true one.
        return known.claim.contact == claim.contact && known.claim.rank() >= claim.rank();
    }
    if unproven.candidates.is_empty() {
        (unproven.candidates_since, unproven.candidate_tags) = (cx.now, 0);
    }
    if unproven.candidate_tags + record.tags.len() > CANDIDATE_TAGS_MAX {
        return false;
    }
    unproven.candidate_tags += record.tags.len();
    unproven
        .candidates
        .insert(life, Candidate { claim, voucher: LifeId::NONE, sender, due, rounds: 0 });
    unproven.arrived.entry(Informants { sender, witness }).or_default().push(life);
    cx.timers.set(Timer::Vouching, cx.timers.get(Timer::Vouching).min(cx.now + GATHER_TIME));
    true
}

/// Keeps a record until its life has answered, and requests that answer.
pub(super) fn add_single(cx: &mut Context, sender: LifeId, record: &Record, source: ClaimSource) {
    let (now, at) = (cx.now, Target { address: record.address, nonce: record.nonce });
    let (place, is_member) = ((record.nonce, record.address), cx.members.contains(sender));
    let can_answer = cx.outbox.routes.family.reaches(record.address);
    let timeout = if can_answer { cx.timeout(record.nonce, Wait::Request) } else { Duration::ZERO };
    let unproven = &mut cx.unproven;
    if !unproven.waiting.contains_key(&place) {
        let max = if is_member { WAITING_MAX } else { WAITING_MAX_STRANGERS };
        if unproven.waiting.len() >= max {
            cx.counters.records_unproven += 1;
            return;
        }
        let waiting = Waiting {
            record: Box::new(record.clone()),
            since: now,
            is_own: false,
            source,
            senders: Vec::new(),
            vouchers: Vec::new(),
            rounds: 0,
            due: now + timeout,
        };
        unproven.waiting.insert(place, waiting);
        schedule(cx);
        if can_answer {
            request_proof(cx, at, is_member);
        }
    }
    let Some(waiting) = cx.unproven.waiting.get_mut(&place) else { return };
    let rank = |record: &Record| claim_rank(record.incarnation, record.status);
    if rank(record) > rank(&waiting.record) {
        (*waiting.record, waiting.since) = (record.clone(), now);
    }
    if let ClaimSource::Tree(_) = source {
        waiting.source = source;
    }
    waiting.is_own |= sender == record.nonce;
    if is_member && sender == record.nonce && !can_answer && cx.reply.is_proven() {
        // The life has moved, and answers at an address that this node can reach. Nothing is ever
        // sent to the new one from here.
        keep_route(cx, place);
        return accept(cx, place, ClaimSource::Vouched);
    }
    if !is_member || sender == record.nonce {
        return;
    }
    if !waiting.senders.contains(&sender) && waiting.senders.len() < SENDERS_MAX {
        waiting.senders.push(sender);
    }
    if cx.reply.is_proven() && !waiting.vouchers.contains(&sender) {
        waiting.vouchers.push(sender);
        if is_vouched(cx, place) {
            accept(cx, place, ClaimSource::Vouched);
        }
    }
}

/// Sends a `PROVE`. That to a stranger is no larger than its packet.
fn request_proof(cx: &mut Context, to: Target, is_member: bool) {
    let frame = Frame::Prove(cx.address_token(to));
    if is_member {
        cx.send(to, &frame);
    } else {
        cx.answer(to, &frame);
    }
}

/// Whether enough members have answered with a record. Those count that have the IP version of its
/// address, as far as this node receives packets from them: members behind one address translation
/// may reach only those outside. If this node lacks that version, it cannot send there anyway, and
/// believes any member if it reaches none of these.
fn is_vouched(cx: &Context, place: Place) -> bool {
    let (life, address) = place;
    let Some(waiting) = cx.unproven.waiting.get(&place) else { return false };
    let can_know = |peer: &&LifeId| {
        let is_heard = |m: &&Member| m.peer.contact().heard + HEARD_WITHIN > cx.now;
        let member = cx.members.get(**peer).filter(|_| **peer != cx.me() && **peer != life);
        let member = member.filter(is_heard);
        member
            .map(|m| m.claim.address)
            .is_some_and(|at| at.is_ipv4() == address.is_ipv4() && cx.outbox.routes.reaches(at))
    };
    let needed = cx.members.ring.iter().filter(can_know).take(VOUCHERS).count();
    if cx.outbox.routes.family.reaches(address) {
        needed > 0 && waiting.vouchers.iter().filter(can_know).count() >= needed
    } else {
        waiting.vouchers.len() >= needed.max(1)
    }
}

/// Handles `PROOF`: a life receives packets at an address.
pub(crate) fn on_proof(cx: &mut Context, from: Target, token: u64) {
    let (now, life) = (cx.now, from.nonce);
    // A host with several addresses may answer from another one than it was asked at.
    let is_proven = |address: &SocketAddr| cx.is_proof(Target { address: *address, ..from }, token);
    let stated = cx.unproven.addresses(life).take(PLACES_MAX);
    let proven = std::iter::once(from.address).chain(stated).find(is_proven);
    let known = cx.members.target(life).map(|to| cx.outbox.routes.towards(to.address));
    if known.as_ref().is_some_and(is_proven) {
        cx.reply.note_proof();
    }
    if let Some(address) = proven {
        accept(cx, (life, address), ClaimSource::Direct);
    }
    if !cx.is_proof(from, token) {
        return;
    }
    cx.reply.note_proof();
    let members = cx.members.len();
    if let Some(member) = cx.members.get_mut(life) {
        cx.outbox.routes.learn(member.claim.address, from.address, members);
        let recent = member.peer.recent_mut();
        (recent.source, recent.source_proven) = (Some(from.address), now);
        return;
    }
    cx.unproven.note_answer(now, from);
}

/// Lets a record count, once the effects are settled.
fn accept(cx: &mut Context, place: Place, proof: ClaimSource) {
    let Some(mut waiting) = cx.unproven.waiting.remove(&place) else { return };
    cx.unproven.note_move(place.0);
    let waited = cx.now.millis_since(waiting.since);
    waiting.record.age_ms = waiting.record.age_ms.saturating_add(waited);
    let Waiting { record, source, senders, .. } = waiting;
    cx.effects.push(Effect::Proven(Box::new(Proven { record: *record, proof, source, senders })));
}

/// Notes where to send packets to a new member that has answered before, if its address is of an IP
/// version that this node lacks.
pub(crate) fn learn_route(cx: &mut Context, life: LifeId, advertised: SocketAddr) {
    if let Some(answered) = cx.unproven.answered(cx.now, life) {
        cx.outbox.routes.learn(advertised, answered.address, cx.members.len());
    }
}

/// Lets packets to a member that has moved go to where they went before.
fn keep_route(cx: &mut Context, (life, advertised): Place) {
    if let Some(former) = cx.members.target(life) {
        let source = cx.outbox.routes.towards(former.address);
        cx.outbox.routes.learn(advertised, source, cx.members.len());
    }
}

fn schedule(cx: &mut Context) {
    if cx.unproven.waiting.is_empty() {
        cx.timers.stop(Timer::Unproven);
    } else if cx.timers.get(Timer::Unproven) == Time::NEVER {
        cx.timers.set(Timer::Unproven, cx.now + INTERVAL);
    }
}

/// Asks other members about lives that do not answer, and drops the records that nobody confirms.
pub(crate) fn on_timeout(cx: &mut Context) {
    let (now, timeout) = (cx.now, cx.timeout(cx.me(), Wait::Request));
    let (mut late, mut senders, mut unreached) = (Vec::new(), Vec::new(), Vec::new());
    let (before, mut dropped) = (cx.unproven.waiting.len(), Vec::new());
    cx.unproven.waiting.retain(|(life, _), waiting| {
        let is_late = waiting.due <= now;
        if is_late && waiting.rounds < ROUNDS_MAX {
            (waiting.rounds, waiting.due) = (waiting.rounds + 1, now + timeout);
            late.push(*life);
            senders.extend(waiting.senders.first());
            return true;
        }
        if is_late && waiting.is_own {
            unreached.push(waiting.record.clone());
        }
        if is_late && let Some(sender) = waiting.senders.first() {
            dropped.push((*sender, waiting.record.clone()));
        }
        !is_late
    });
    dropped.iter().for_each(|(sender, record)| notify_sender(cx, *sender, record));
    for record in unreached {
        match cx.members.contains(record.nonce) {
            true => notify_failed_move(cx, &record),
            false => notify_unreached(cx, record.nonce, record.address, &record.id),
        }
    }
    cx.counters.records_unproven += (before - cx.unproven.waiting.len()) as u64;
    late.dedup();
    senders.sort_unstable();
    senders.dedup();
    for (i, lives) in late.chunks(REQUESTED_MAX).enumerate() {
        // A member that has sent the record knows it, unless it is a false one.
        request_from_members(cx, lives, senders.get(i % senders.len().max(1)).copied());
    }
    schedule(cx);
}

/// Notifies the sender of a record that its life has not answered, if the sender may lack the IP
/// version to find that out. All members that could probe the life may be gone.
fn notify_sender(cx: &mut Context, sender: LifeId, record: &Record) {
    if let Some(to) = cx.members.target(sender)
        && to.address.is_ipv4() != record.address.is_ipv4()
        && cx.outbox.routes.family.reaches(record.address)
    {
        let (target, incarnation) = (record.nonce, record.incarnation);
        cx.send(to, &Frame::SuspectVote(Accusation { target, incarnation, cause: Cause::Silent }));
    }
}

/// Notifies a life that has answered for a while, but never at the address that it states.
fn notify_unreached(cx: &mut Context, life: LifeId, advertised: SocketAddr, id: &str) {
    let answered = cx.unproven.answered(cx.now, life);
    if let Some(Answered { address, first, .. }) = answered
        && address != advertised
        && first + unreached::UNREACHED_AFTER <= cx.now
    {
        unreached::report(cx, id, Target { address, nonce: life }, advertised);
    }
}

/// Notifies a member that has stated a new address for a while, but never answers there. It stays a
/// member at the former one, so no probe fails, and nothing else would show the fault.
fn notify_failed_move(cx: &mut Context, record: &Record) {
    let (life, advertised) = (record.nonce, record.address);
    let rank = claim_rank(record.incarnation, record.status);
    let is_news = cx.members.claim(life).is_some_and(|claim| claim.rank() < rank);
    let Some(to) = cx.members.target(life).filter(|to| to.address != advertised) else { return };
    if !is_news || !cx.outbox.routes.family.reaches(advertised) {
        return;
    }
    let failed = cx.unproven.note_failed_move(cx.now, (life, advertised));
    if failed.tries >= unreached::MOVE_TRIES && failed.first + unreached::UNREACHED_AFTER <= cx.now
    {
        unreached::report(cx, &record.id, to, advertised);
    }
}

/// Requests records from a member that has sent them and from random ones, together with a token
/// that shows who answers.
fn request_from_members(cx: &mut Context, lives: &[LifeId], sender: Option<LifeId>) {
    let routes = &cx.outbox.routes;
    let is_fit =
        |m: &Member| m.claim.status == MemberStatus::Alive && routes.reaches(m.claim.address);
    let mut peers = cx.members.pick_peers(&mut cx.rng, VOUCHERS, is_fit);
    peers.extend(sender.filter(|sender| !peers.contains(sender)));
    for peer in peers {
        let Some(to) = cx.members.target(peer) else { continue };
        cx.prove(to);
        cx.request_records(to, lives);
    }
}

/// Checks that the timer runs while records wait.
pub(crate) fn check_invariants(cx: &Context) -> Result<(), String> {
    let (unproven, runs) = (&cx.unproven, |timer| cx.timers.get(timer) != Time::NEVER);
    if (unproven.waiting.is_empty() || runs(Timer::Unproven))
        && (unproven.candidates.is_empty() || runs(Timer::Vouching))
    {
        return Ok(());
    }
    Err("unproven records wait without a timer".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::Engine;
    use crate::engine::testing::{START, engine, record};
    use crate::wire::frame::kind;
    use crate::wire::packet::{self, Head};

    const VOUCHER: LifeId = LifeId(2);
    const NEWCOMER: LifeId = LifeId(3);

    /// An engine with one other member, which sends from another address than it advertises.
    fn engine_and_source() -> (Engine, SocketAddr) {
        let mut engine = engine(Settings::default());
        engine.merge_for_test(START, VOUCHER, record(VOUCHER, 1, MemberStatus::Alive));
        (engine, ([10, 9, 9, 9], 9).into())
    }

    fn packet(engine: &Engine, frames: &[Frame<'_>]) -> Vec<u8> {
        let head = Head { cluster: engine.cluster, sender: VOUCHER, target: engine.cx.me() };
        let mut bytes = packet::begin(head);
        frames.iter().for_each(|f| packet::put_frame(&mut bytes, f.kind(), &f.encode()));
        packet::finish(&mut bytes);
        bytes
    }

    #[test]
    fn member_vouches_from_another_address_than_its_own() {
        let (mut engine, from) = engine_and_source();
        let members = || Frame::Members(vec![record(NEWCOMER, 1, MemberStatus::Alive)]);
        let sent = packet(&engine, &[members()]);
        engine.handle_datagram(START, from, &sent);
        for step in 1..50 {
            let now = START + Duration::from_millis(10) * step;
            engine.handle_timeout(now);
            while let Some(sent) = engine.poll_transmit() {
                let (head, frames) = packet::open(&sent.bytes, engine.cluster).expect("a packet");
                let mut answer = Vec::new();
                for (kind, body) in frames.map(|frame| frame.expect("a frame")) {
                    match Frame::decode(kind, body).expect("a known frame") {
                        Frame::Prove(token) => answer.push(Frame::Proof(token)),
                        Frame::MembersRequest(lives) if lives == [NEWCOMER] => {
                            answer.push(members())
                        }
                        _ => {}
                    }
                }
                if head.target == VOUCHER && answer.len() == 2 {
                    let answer = packet(&engine, &answer);
                    engine.handle_datagram(now, from, &answer);
                }
            }
        }
        assert!(engine.cx.members.contains(NEWCOMER));
    }

    #[test]
    fn token_and_records_arrive_together_at_another_address() {
        let (mut engine, from) = engine_and_source();
        let request = [Frame::Prove(7), Frame::MembersRequest(vec![engine.cx.me()])];
        let request = packet(&engine, &request);
        engine.handle_datagram(START, from, &request);
        let own = engine.cx.members.target(VOUCHER).expect("a member").address;
        let cluster = engine.cluster;
        let is_whole = std::iter::from_fn(|| engine.poll_transmit()).any(|sent| {
            let (_, frames) = packet::open(&sent.bytes, cluster).expect("a packet");
            let kinds: Vec<u8> = frames.map(|frame| frame.expect("a frame").0).collect();
            sent.to == own && kinds.starts_with(&[kind::PROOF, kind::MEMBERS])
        });
        assert!(is_whole);
    }
}
