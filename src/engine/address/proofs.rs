//! Decides when the address in a record is proven.
//!
//! Anybody can put any address into a record. So the record of an unknown life waits in
//! [`super::unproven`], and so does the new address of a member. It is accepted in one of two ways:
//!
//! - The life returns the token of a small `PROVE`. Nothing else is sent to its address.
//! - Two members vouch for it, which [`super::vouching`] requests. They know the record only if its
//!   address was proven to them. Their answers return a token, so that nobody else can send them.
//!
//! Until then the record is passed on to nobody, so a false one stays where it was sent.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::address::unproven::{Informants, Pending, Place, Stage};
use crate::engine::context::Context;
use crate::engine::effects::{Effect, Proven};
use crate::engine::link::outbox::Target;
use crate::engine::members::claim::ClaimSource;
use crate::engine::members::member::Member;
use crate::engine::pace::timeouts::{REQUEST_MIN, Wait};
use crate::engine::timers::Timer;
use crate::model::{Claim, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::{Frame, Record};

/// Interval of the search for missing proofs. It is below half of [`REQUEST_MIN`], the least that a
/// proof is awaited, so it adds little delay. A timer for each record would prevent joint requests.
pub(super) const SEARCH_INTERVAL: Duration = Duration::from_millis(20);

/// Time for which candidates gather before their first query. The datagrams of one table or group
/// arrive within it in a LAN, and then share their queries.
const GATHER_TIME: Duration = Duration::from_millis(2);

/// Maximum number of records that wait for a `PROOF`. It bounds the memory and the packets that a
/// broken member can cause. Sync brings a dropped record again.
const PROVING_MAX: usize = 4096;

/// Number of such records up to which strangers can add one. They get a small share, so that forged
/// packets cannot keep out the records that members send.
const PROVING_MAX_STRANGERS: usize = PROVING_MAX / 16;

/// Number of members that must vouch for a record: two, so that one broken member is not enough.
pub(super) const VOUCHERS: usize = 2;

/// Time after its last packet for which a member is expected to vouch. It spans many probes, so
/// that lost packets do not lower the number of vouchers that a record needs.
const HEARD_WITHIN: Duration = Duration::from_secs(30);

/// Maximum number of a life's addresses against which a `PROOF` is checked. A true life states one
/// or two, and each check costs a keyed hash.
const PLACES_MAX: usize = 8;

/// Maximum number of senders that get an acknowledgement when their record is accepted. A rumor and
/// its repeats come from few members. Any other one only sends the record again.
const SENDERS_MAX: usize = 4;

/// Whether the life of a record was reached at its address. If this node lacks the IP version of
/// that address, an answer from another address is enough.
pub(crate) fn is_proven(cx: &Context, record: &Record) -> bool {
    let departed = cx.members.departed.get(record.nonce);
    let answer = cx.addresses.answer(cx.now, record.nonce);
    departed.is_some_and(|d| d.is_proven && d.claim.address == record.address)
        || answer.is_some_and(|answer| {
            answer.address == record.address || !cx.outbox.routes.family.reaches(record.address)
        })
}

/// Keeps a record that `sender` has sent until its address is proven.
pub(crate) fn add(cx: &mut Context, sender: LifeId, record: &Record, source: ClaimSource) {
    let Some(claim) = Claim::from_record(record, &cx.store.contacts, cx.now) else { return };
    if !add_candidate(cx, sender, &claim, source) {
        add_single(cx, sender, claim, source);
    }
}

/// Keeps one of many records as a candidate. Returns false if it needs a `PROVE` of its own.
fn add_candidate(cx: &mut Context, sender: LifeId, claim: &Claim, source: ClaimSource) -> bool {
    let witness = match source {
        ClaimSource::Peer => LifeId::NONE,
        // A group without a witness is near its origin, where no second member knows its lives.
        ClaimSource::Group(witness) if witness != LifeId::NONE => witness,
        _ => return false,
    };
    let (life, unproven) = (claim.nonce, &cx.addresses.unproven);
    let singles_max =
        cx.tuning.proven_members.saturating_sub(cx.members.len()).max(cx.tuning.proofs_at_once);
    let is_one_of_many = witness != LifeId::NONE
        || unproven.candidates_age(cx.now) < REQUEST_MIN
        || unproven.len() >= singles_max;
    if !is_one_of_many
        || claim.status != MemberStatus::Alive
        || sender == life
        || unproven.count(Stage::Candidate) >= cx.settings.max_members
        || !cx.members.contains(sender)
        || !cx.outbox.routes.family.reaches(claim.address)
    {
        return false;
    }
    if unproven.contains(life) {
        // Queries name one record of a life. Another one may be the true one, and gets a `PROVE`.
        let known = unproven.get((life, claim.address)).filter(|known| known.is_candidate());
        return known
            .is_some_and(|k| k.claim.contact == claim.contact && k.claim.rank() >= claim.rank());
    }
    let due = cx.now + cx.timeout(sender, Wait::Request);
    let informants = Informants { sender, witness };
    let is_added = cx.addresses.unproven.add_candidate(cx.now, claim, informants, due);
    if is_added {
        cx.timers.hasten(Timer::Unproven, cx.now + GATHER_TIME);
    }
    is_added
}

/// Keeps a record until its life has answered, and requests that answer.
fn add_single(cx: &mut Context, sender: LifeId, claim: Claim, source: ClaimSource) {
    let (place, is_member) = ((claim.nonce, claim.address), cx.members.contains(sender));
    let is_first = cx.addresses.unproven.get(place).is_none_or(Pending::is_candidate);
    if is_first && !request_proof(cx, &claim, is_member) {
        return;
    }
    let Some(pending) = cx.addresses.unproven.get_mut(place) else { return };
    // A false candidate must not be accepted in place of a true record with the same rank.
    if claim.rank() > pending.claim.rank() || is_first && claim.rank() == pending.claim.rank() {
        pending.claim = claim;
    }
    if let ClaimSource::Tree(_) = source {
        pending.source = source;
    }
    if sender == place.0 {
        pending.is_own = true;
        if is_member && !cx.outbox.routes.family.reaches(place.1) && cx.reply.is_proven() {
            // The life has moved, and answers at an address that this node can reach. Nothing is
            // ever sent to the new one from here.
            keep_route(cx, place);
            accept(cx, place, ClaimSource::Vouched);
        }
    } else if is_member {
        if !pending.senders.contains(&sender) && pending.senders.len() < SENDERS_MAX {
            pending.senders.push(sender);
        }
        if cx.reply.is_proven() && add_voucher(cx, place, sender) {
            accept(cx, place, ClaimSource::Vouched);
        }
    }
}

/// Sends a `PROVE` to the address of a claim, and lets its record wait for the answer. Returns
/// false if too many wait. The `PROVE` that a stranger causes is no larger than its packet.
pub(super) fn request_proof(cx: &mut Context, claim: &Claim, is_from_member: bool) -> bool {
    let max = if is_from_member { PROVING_MAX } else { PROVING_MAX_STRANGERS };
    if cx.addresses.unproven.count(Stage::Proving) >= max {
        cx.counters.records_unproven += 1;
        return false;
    }
    let (to, mut due) = (claim.target(), cx.now);
    if cx.outbox.routes.family.reaches(to.address) {
        due += cx.timeout(to.nonce, Wait::Request);
        let frame = Frame::Prove(cx.address_token(to));
        if is_from_member {
            cx.send(to, &frame);
        } else {
            cx.answer(to, &frame);
        }
    }
    cx.addresses.unproven.start_proving(cx.now, claim, due);
    cx.timers.hasten(Timer::Unproven, cx.now + SEARCH_INTERVAL);
    true
}

/// Notes that a member vouches for a record. Returns whether enough members have done so.
pub(super) fn add_voucher(cx: &mut Context, place: Place, voucher: LifeId) -> bool {
    let Some(pending) = cx.addresses.unproven.get_mut(place) else { return false };
    if !pending.vouchers.contains(&voucher) {
        pending.vouchers.push(voucher);
    }
    if pending.is_candidate() {
        // The exceptions below are not needed yet: the life can still answer for itself.
        return pending.vouchers.len() >= VOUCHERS;
    }
    cx.addresses.unproven.get(place).is_some_and(|p| are_enough(cx, place, &p.vouchers))
}

/// Whether these vouchers are enough for a life that does not answer this node.
///
/// A voucher must have the IP version of the address. If this node receives packets from only one
/// such member, that one suffices: members behind a NAT may reach only a member outside. If this
/// node lacks the version, it never sends to the address, so any member can vouch.
fn are_enough(cx: &Context, (life, address): Place, vouchers: &[LifeId]) -> bool {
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
        needed > 0 && vouchers.iter().filter(can_know).count() >= needed
    } else {
        vouchers.len() >= needed.max(1)
    }
}

/// Handles `PROOF`: a life receives packets at an address.
pub(crate) fn on_proof(cx: &mut Context, from: Target, token: u64) {
    let (now, life) = (cx.now, from.nonce);
    // A host with several addresses may answer from another one than the `PROVE` was sent to.
    let is_proven = |address: &SocketAddr| cx.is_proof(Target { address: *address, ..from }, token);
    let stated = cx.addresses.unproven.of_life(life).map(|p| p.claim.address).take(PLACES_MAX);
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
    cx.addresses.note_answer(now, from);
}

/// Removes a record from the table. It is merged when the effects are settled.
pub(super) fn accept(cx: &mut Context, place: Place, proof: ClaimSource) {
    let Some(pending) = cx.addresses.unproven.remove(place) else { return };
    cx.addresses.note_move(place.0);
    // The senders of candidates wait for nothing, and a packet for each record would be too many.
    let senders = if pending.is_candidate() { Vec::new() } else { pending.senders };
    let Pending { claim, source, .. } = pending;
    let record = claim.to_record(cx.now);
    cx.effects.push(Effect::Proven(Box::new(Proven { record, proof, source, senders })));
    if let Some(since) = pending.contacted.filter(|_| proof == ClaimSource::Vouched) {
        cx.effects.push(Effect::Unanswered(place.0, since));
    }
}

/// Handles a new member. If this node lacks the IP version that it advertises, packets go to the
/// address from which it has answered.
pub(crate) fn on_added(cx: &mut Context, life: LifeId, advertised: SocketAddr) {
    if let Some(answer) = cx.addresses.answer(cx.now, life) {
        cx.outbox.routes.learn(advertised, answer.address, cx.members.len());
    }
    cx.addresses.forget_answer(life);
}

/// Lets packets to a member that has moved go to where they went before.
fn keep_route(cx: &mut Context, (life, advertised): Place) {
    if let Some(former) = cx.members.target(life) {
        let source = cx.outbox.routes.towards(former.address);
        cx.outbox.routes.learn(advertised, source, cx.members.len());
    }
}

/// Checks the table, and that the timer runs while records wait.
pub(crate) fn check_invariants(cx: &Context) -> Result<(), String> {
    if !cx.addresses.unproven.is_empty() && cx.timers.get(Timer::Unproven) == Time::NEVER {
        return Err("unproven records wait without a timer".to_owned());
    }
    cx.addresses.unproven.check_invariants()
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
    const SECOND: LifeId = LifeId(4);
    const THIRD: LifeId = LifeId(5);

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

    /// An engine with three other members, and a candidate that the first one has sent.
    fn engine_with_candidate() -> (Engine, Record) {
        let mut engine = engine(Settings::default());
        for life in [VOUCHER, SECOND, THIRD] {
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
        }
        let candidate = record(NEWCOMER, 2, MemberStatus::Alive);
        add(&mut engine.cx, VOUCHER, &candidate, ClaimSource::Group(SECOND));
        assert!(engine.cx.addresses.unproven.is_in(NEWCOMER, Stage::Candidate));
        (engine, candidate)
    }

    #[test]
    fn candidate_needs_two_different_vouchers() {
        let (mut engine, candidate) = engine_with_candidate();
        let place = (NEWCOMER, candidate.address);
        let enough = [VOUCHER, VOUCHER, SECOND].map(|by| add_voucher(&mut engine.cx, place, by));
        assert_eq!(enough, [false, false, true]);
    }

    #[test]
    fn false_address_does_not_displace_candidate_or_share_its_vouchers() {
        let (mut engine, candidate) = engine_with_candidate();
        let (cx, elsewhere) = (&mut engine.cx, SocketAddr::from(([10, 9, 9, 9], 9)));
        add_voucher(cx, (NEWCOMER, candidate.address), VOUCHER);
        let forged = Record { address: elsewhere, incarnation: 9, ..candidate.clone() };
        add(cx, THIRD, &forged, ClaimSource::Group(SECOND));
        let state = |address| {
            let pending = cx.addresses.unproven.get((NEWCOMER, address)).expect("it waits");
            (pending.is_candidate(), pending.vouchers.len())
        };
        assert_eq!([state(candidate.address), state(elsewhere)], [(true, 1), (false, 0)]);
    }

    #[test]
    fn other_record_at_same_address_ends_candidacy_and_wins_unless_older() {
        for (incarnation, id) in [(1, "m3"), (2, "other"), (3, "other")] {
            let (mut engine, candidate) = engine_with_candidate();
            let other = Record { id: "other".to_owned(), incarnation, ..candidate };
            add(&mut engine.cx, THIRD, &other, ClaimSource::Group(SECOND));
            let waiting: Vec<_> = engine.cx.addresses.unproven.of_life(NEWCOMER).collect();
            assert!(waiting.len() == 1 && !waiting[0].is_candidate());
            assert_eq!(waiting[0].claim.life.id.as_str(), id);
            check_invariants(&engine.cx).unwrap();
        }
    }
}
