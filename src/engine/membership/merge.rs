//! Merging of claims: which of two claims about a life wins, and which ones are verified first.
//!
//! The higher rank wins; see [`crate::model::claim_rank`]. Some claims are deferred until a probe
//! has answered: an old accusation, and the accusation of a member that is in trouble itself. A new
//! life and a new address wait in [`proofs`]. Lives of one id are ordered by generation, and a
//! later one ends the former.

use std::time::Duration;

use crate::engine::address::proofs;
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::log::Known;
use crate::engine::members::claim::ClaimSource;
use crate::engine::members::departed::DepartedRole;
use crate::engine::members::member::Member;
use crate::engine::members::role::Relation;
use crate::engine::membership::changes;
use crate::engine::membership::inform;
use crate::engine::membership::refute::{INCARNATION_STEP_MAX, is_beyond_refuting, refute};
use crate::engine::membership::{newcomer, pieces, removal, update};
use crate::error::Status;
use crate::model::event::{Level, kind};
use crate::model::{Cause, Claim, Contact, JoinStage, LifeId, MemberStatus, claim_rank};
use crate::wire::frame::{Frame, Record};

/// Age from which the death of a member that is alive here is verified. It is two default probe
/// intervals. Its neighbors would have noticed by then, so the claim comes from behind a partition.
pub(crate) const OLD_CLAIM: Duration = Duration::from_secs(2);

/// A suspected accuser cannot declare a member dead that has sent a packet within this time. It
/// spans ten default probe intervals. A longer time would delay true deaths that only it reports.
const HEARD_RECENTLY_MAX: Duration = Duration::from_secs(10);

/// The incarnation of a member that has joined and become synced, and has refuted nothing.
const SYNCED_INCARNATION: u64 = 2;

/// Outcome of merging a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MergeOutcome {
    /// The record was newer, and is accepted.
    Applied,
    /// The record was known or older.
    Stale,
    /// The record is verified first, or its life returns before its old entries are removed. It is
    /// not acknowledged, because the sender would answer this node's older row with the same
    /// record.
    Deferred,
}

/// Merges a record that `sender` has sent.
pub(crate) fn merge(
    cx: &mut Context,
    sender: LifeId,
    record: Record,
    source: ClaimSource,
) -> MergeOutcome {
    let life = record.nonce;
    if life == cx.me() {
        return merge_own(cx, sender, &record);
    }
    if let Some(observer) = cx.members.observers.get(&life) {
        // An observer is no member, even if others claim it. But it may have taken the number of a
        // member, which answers elsewhere.
        if observer.claim.address == record.address || !record.status.is_present() {
            return MergeOutcome::Stale;
        }
        if !source.is_proven() {
            proofs::add(cx, sender, &record, source);
            return MergeOutcome::Deferred;
        }
        cx.members.observers.swap_remove(&life);
    }
    let distance = distance(cx, &record);
    let has_other_id = has_other_id(cx, &record);
    if source == ClaimSource::Own && has_other_id {
        removal::discard(cx, life);
    } else if source == ClaimSource::Vouched
        && (has_other_id || distance == Distance::Above || must_confirm_return(cx, &record))
    {
        // A broken member can vouch too, and the life could never correct what it has made up.
        cx.counters.claims_implausible += 1;
        return MergeOutcome::Deferred;
    } else if !matches!(source, ClaimSource::Own | ClaimSource::Vouched)
        && (has_other_id || is_doubtful(cx, sender, &record, distance))
    {
        cx.effects.push(Effect::NeedsConfirmation(Box::new(record), sender, source));
        return MergeOutcome::Deferred;
    }
    let is_correction = distance == Distance::Below && source == ClaimSource::Own;
    if cx.members.contains(life) {
        if is_correction {
            replace(cx, sender, &record);
            return MergeOutcome::Applied;
        }
        return merge_known(cx, sender, record, source);
    }
    let rank = claim_rank(record.incarnation, record.status);
    if let Some(known) = cx.members.departed.get(life).map(|d| d.claim.rank())
        && rank <= known
        && !is_correction
    {
        if rank < known {
            answer_with(cx, sender, life, &record, source);
        }
        return MergeOutcome::Stale;
    }
    if record.status.is_present() && pieces::is_clearing(cx, life) {
        return MergeOutcome::Deferred;
    }
    let outcome = merge_new_life(cx, sender, &record, source);
    if cx.members.contains(life) {
        removal::forget(cx, life);
    }
    outcome
}

/// Whether a record names another id than the known one of this life. An id never changes, so one
/// of them is false. A record that is older anyway needs no confirmation.
fn has_other_id(cx: &Context, record: &Record) -> bool {
    let is_news = |claim: &Claim| claim_rank(record.incarnation, record.status) > claim.rank();
    record.status == MemberStatus::Alive
        && cx.members.get(record.nonce).is_some_and(|member| {
            member.claim.life.id.as_str() != record.id && is_news(&member.claim)
        })
}

/// Whether a record raises the generation of a departed instance that this node can challenge.
/// Vouchers do not count then: the record may be a stranger's, and they confirm only its address.
fn must_confirm_return(cx: &Context, record: &Record) -> bool {
    let is_raised = |claim: &Claim| record.generation > claim.life.generation;
    !cx.members.contains(record.nonce)
        && cx.members.claim(record.nonce).is_some_and(is_raised)
        && cx.outbox.routes.reaches(record.address)
}

/// How the incarnation of a record compares with the known one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Distance {
    /// Refutations explain the difference.
    Near,
    /// Far above.
    Above,
    /// Far below. The known claim is probably false: a broken member can make this node believe one
    /// that the life itself cannot outrank.
    Below,
}

fn distance(cx: &Context, record: &Record) -> Distance {
    let known = cx.members.claim(record.nonce).map(|claim| claim.incarnation);
    match known {
        Some(known) if record.incarnation > known.saturating_add(INCARNATION_STEP_MAX) => {
            Distance::Above
        }
        Some(known) if known > record.incarnation.saturating_add(INCARNATION_STEP_MAX) => {
            Distance::Below
        }
        _ => Distance::Near,
    }
}

/// Whether only the life itself can confirm a record about it.
fn is_doubtful(cx: &mut Context, sender: LifeId, record: &Record, distance: Distance) -> bool {
    let is_false = match distance {
        Distance::Near => false,
        Distance::Above => true,
        Distance::Below => sender == record.nonce,
    };
    cx.counters.claims_implausible += u64::from(is_false);
    let is_renewed = |claim: &Claim| record.generation > claim.life.generation;
    is_false
        || record.status == MemberStatus::Alive
            && cx.members.claim(record.nonce).is_some_and(is_renewed)
}

/// Handles a claim of another member about this node.
fn merge_own(cx: &mut Context, sender: LifeId, record: &Record) -> MergeOutcome {
    let is_elsewhere = record.address != cx.members.local().claim.address;
    if is_elsewhere {
        cx.effects.push(Effect::SeenAt(record.address));
    }
    if !is_beyond_refuting(cx, record.incarnation) {
        // A process restored from a VM snapshot may reach an incarnation that it had already used
        // at another address. It must outrank that record as it would a suspicion.
        let status = if is_elsewhere { MemberStatus::Suspect } else { record.status };
        refute(cx, record.incarnation, status);
        return MergeOutcome::Stale;
    }
    cx.counters.claims_implausible += 1;
    // If the sender believes it, the record of this node makes it ask for a confirmation.
    if let Some(to) = cx.members.target(sender)
        && inform::may_send_record(cx, sender, cx.me())
    {
        inform::send_records(cx, to, &[cx.me()]);
    }
    MergeOutcome::Deferred
}

fn merge_known(
    cx: &mut Context,
    sender: LifeId,
    record: Record,
    source: ClaimSource,
) -> MergeOutcome {
    let life = record.nonce;
    let Some(claim) = cx.members.get(life).map(|m| &m.claim) else { return MergeOutcome::Stale };
    let (rank, known, address, cause) =
        (claim_rank(record.incarnation, record.status), claim.rank(), claim.address, claim.cause);
    if rank > known {
        if awaits_later_life(cx, &record) || should_verify(cx, &record) {
            return MergeOutcome::Deferred;
        }
        // Neither a third party nor a delayed packet can redirect this node.
        let has_moved = record.address != address && states_address(record.status);
        if has_moved && !source.is_proven() {
            proofs::add(cx, sender, &record, source);
            return MergeOutcome::Deferred;
        }
        replace(cx, sender, &record);
        return MergeOutcome::Applied;
    }
    if sender == life && record.address != address {
        answer_elsewhere(cx, &record, source);
    } else if rank < known {
        answer_with(cx, sender, life, &record, source);
    } else if record.status == MemberStatus::Suspect && record.cause > cause {
        raise_cause(cx, life, record.cause);
        return MergeOutcome::Applied;
    }
    MergeOutcome::Stale
}

/// Whether a record ends a replaced life whose successor waits for its proof. The member would be
/// missing until then.
fn awaits_later_life(cx: &Context, record: &Record) -> bool {
    (record.status, record.cause) == (MemberStatus::Dead, Cause::Replaced)
        && cx.addresses.unproven.has_later_life(&record.id, record.generation)
}

/// Whether a record with this status changes a member's address. An accusation comes from others,
/// and a member that has left does not answer a proof any more.
fn states_address(status: MemberStatus) -> bool {
    !status.is_accused() && status != MemberStatus::Left
}

/// Notes a stronger reason for a suspicion.
pub(crate) fn raise_cause(cx: &mut Context, life: LifeId, cause: Cause) {
    cx.members.edit_claim(life, |claim| claim.cause = claim.cause.max(cause));
    cx.effects.push(Effect::StatusChanged(life));
}

/// Whether an accusation needs a probe before it is accepted, or is ignored.
fn should_verify(cx: &mut Context, record: &Record) -> bool {
    let Some(member) = cx.members.get(record.nonce).filter(|_| record.status.is_accused()) else {
        return false;
    };
    // The accusation is older than the revival, and its sender is about to revive this member too.
    if member.claim.is_revived
        && cx.now.since(member.claim.since) < OLD_CLAIM.min(Duration::from_millis(record.age_ms))
    {
        return true;
    }
    let queued = cx.pace.health.queued_time(cx.now);
    match member.claim.status {
        MemberStatus::Alive | MemberStatus::Leaving => {}
        // The member may have refuted long ago, and its refutation waits in a socket behind this
        // record.
        MemberStatus::Suspect if record.status == MemberStatus::Dead && queued > OLD_CLAIM => {}
        _ => return false,
    }
    let accuser = cx.members.get(record.accuser).filter(|_| record.accuser != cx.me());
    let is_troubled = accuser.is_some_and(|a| a.claim.status != MemberStatus::Alive);
    let is_heard = cx.now.since(member.peer.contact().heard) < HEARD_RECENTLY_MAX;
    if is_troubled && (record.status == MemberStatus::Suspect || is_heard) {
        cx.counters.claims_doubted += 1;
        return true;
    }
    // A stopped process may stay suspect for long before it is declared dead.
    let is_stalled = record.status == MemberStatus::Suspect && record.cause == Cause::Stalled;
    let age_max = if is_stalled { cx.settings.suspicion_stalled } else { OLD_CLAIM };
    let age = Duration::from_millis(record.age_ms).saturating_add(queued);
    // An accuser that was suspect itself shortly before may have been cut off from all members.
    let was_away = accuser
        .filter(|a| a.claim.incarnation > SYNCED_INCARNATION || !cx.pace.trusts_newcomers(cx.now))
        .is_some_and(|a| a.claim.since + OLD_CLAIM > cx.now.back(age));
    let is_doubtful = age > age_max || is_troubled || was_away;
    if is_doubtful {
        cx.counters.claims_doubted += 1;
        cx.effects.push(Effect::NeedsProof(Box::new(record.clone())));
    }
    is_doubtful
}

/// Merges the record of a life that is not here: a newcomer, a later life of a known id, or a stale
/// one.
pub(crate) fn merge_new_life(
    cx: &mut Context,
    sender: LifeId,
    record: &Record,
    source: ClaimSource,
) -> MergeOutcome {
    let Some(mut claim) = Claim::from_record(record, &cx.store.contacts, cx.now) else {
        return MergeOutcome::Stale;
    };
    let returned = cx.members.departed.get(record.nonce).map(|d| d.known.clone());
    if returned.is_some() {
        claim.since = cx.now;
    }
    let known = removal::latest_life(cx, &record.id);
    if let Some(later) = removal::later_life(cx, &claim) {
        // The sender does not know the later life, or is the former life and still runs.
        answer_with(cx, sender, later, record, source);
        return MergeOutcome::Stale;
    }
    if claim.status.is_present() && !source.is_proven() && !proofs::is_proven(cx, record) {
        proofs::add(cx, sender, record, source);
        return MergeOutcome::Deferred;
    }
    if known == Some(cx.me()) {
        if claim.status.is_present() {
            newcomer::displace(cx, &claim);
        } else {
            // No process competes for the id. This node only has to exceed the generation.
            cx.effects.push(Effect::GenerationSeen(claim.life.generation));
            removal::remember(cx, claim, Known::default(), DepartedRole::Reported);
        }
        return MergeOutcome::Stale;
    }
    if !claim.status.is_present() {
        if let Some(old) = cx.members.departed.get(record.nonce).map(|d| d.claim.clone()) {
            on_death_refuted(cx, sender, &old, record.status);
        }
        let (life, former) = (claim.nonce, known.and_then(|former| cx.members.get(former)));
        // If this node cannot reach the former life to check, it trusts the sender.
        let routes = &cx.outbox.routes;
        let may_run = |m: &&Member| m.is_present() && routes.reaches(m.claim.address);
        let runs = former.filter(may_run).map(|former| former.claim.target());
        if let Some(former) = known.filter(|_| runs.is_none()) {
            removal::end_former_life(cx, former);
        }
        removal::remember(cx, claim, Known::default(), DepartedRole::Reported);
        cx.effects.push(Effect::DepartureReported(life));
        // Anybody can make up a life that has ended, so it does not end the present one. That one
        // raises its generation when it knows of the other. If it has ended, the members that saw
        // its successor have removed it from their rings, so nobody else would probe it.
        if let Some(to) = runs {
            cx.effects.push(Effect::NeedsProbe(to.nonce));
            if inform::may_send_record(cx, to.nonce, life) {
                inform::send_records(cx, to, &[life]);
            }
        }
        return MergeOutcome::Stale;
    }
    // A full observer still adds its server, which alone can report that members are gone.
    let is_server = cx.members.relation(claim.nonce) == Relation::Server;
    if known.is_none() && !removal::make_room(cx) && !is_server {
        cx.counters.members_refused += 1;
        let max = cx.settings.max_members;
        cx.warn("max_members", Status::Limit, || {
            format!(
                "cannot add member {}: the cluster already has {max} members (max_members)",
                record.id
            )
        });
        return MergeOutcome::Stale;
    }
    newcomer::add(cx, claim, known, returned);
    MergeOutcome::Applied
}

/// Replaces the claim about a member by a record of a higher rank.
pub(crate) fn replace(cx: &mut Context, sender: LifeId, record: &Record) {
    let Some(old) = cx.members.get(record.nonce).map(|m| &m.claim) else { return };
    if record.has_contact(old) {
        return replace_claim(cx, sender, Claim::with_contact(record, old.contact.clone(), cx.now));
    }
    // A record may only raise the generation; id and nonce never change.
    let is_own = record.status == MemberStatus::Alive;
    let as_known = Record {
        id: old.life.id.as_str().to_owned(),
        generation: if is_own { record.generation } else { 0 }.max(old.life.generation),
        address: if states_address(record.status) { record.address } else { old.address },
        ..record.clone()
    };
    if let Some(claim) = Claim::from_record(&as_known, &cx.store.contacts, cx.now) {
        replace_claim(cx, sender, claim);
    }
}

/// Replaces the claim about a member, and reports the change.
pub(super) fn replace_claim(cx: &mut Context, sender: LifeId, mut claim: Claim) {
    let (life, status) = (claim.nonce, claim.status);
    let Some(member) = cx.members.get_mut(life) else { return };
    let old = member.claim.clone();
    if claim.status == old.status {
        claim.since = old.since;
    } else if claim.status == MemberStatus::Alive {
        // The record's age is the member's uptime, not the time since its return.
        claim.since = cx.now;
    } else if claim.is_cut_off() {
        // Suppose that A acknowledges a write of B, and then learns that C declared B dead earlier.
        // B relies on A to keep the write for a whole grace period after their last contact.
        claim.since = claim.since.max(member.peer.contact().heard);
    }
    // A newcomer may raise its generation after some members have admitted it. Its entries stay,
    // under the new generation.
    if claim.life.generation > old.life.generation
        && let Some(log) = member.log.get_mut()
    {
        log.raise_generation(&claim.life, &cx.store);
    }
    let event = event_of(&old, &claim);
    let has_other_stage = claim.stage != old.stage;
    if !status.is_present() {
        member.peer = Default::default();
    }
    cx.members.set_claim(claim);
    pieces::add(cx, life);
    match event {
        Some(event) => {
            let level = if event == kind::MEMBER_DEAD { cx.note_loss() } else { Level::Info };
            log_claim(cx, life, level);
            update::report(cx, life, event);
        }
        None if has_other_stage => update::report_stage(cx, life),
        None => {
            changes::touch(cx, life, changes::settle_time(cx));
            cx.effects.push(Effect::StatusChanged(life));
        }
    }
    on_death_refuted(cx, sender, &old, status);
}

/// Follows a claim of `sender` about a member that was held dead. If that member has left, its
/// accuser announces it to the others, and so does each member that it has notified.
fn on_death_refuted(cx: &mut Context, sender: LifeId, old: &Claim, status: MemberStatus) {
    let life = old.life.nonce;
    if old.status != MemberStatus::Dead {
        return;
    }
    if status.is_present() {
        cx.effects.push(Effect::Returned);
    } else if status == MemberStatus::Left
        && (old.accuser == cx.me() || sender == life)
        && old.cause != Cause::Replaced
    {
        cx.effects.push(Effect::Announce(life));
    }
}

/// The event for hosts when one claim replaces another; `None` if only the incarnation or the
/// stage differs.
fn event_of(old: &Claim, new: &Claim) -> Option<u32> {
    use MemberStatus::*;
    Some(match (old.status, new.status) {
        (Suspect | Dead | Banned | Left, Alive) => kind::MEMBER_ALIVE,
        (a, b) if a == b => {
            let is_same = old.contact == new.contact
                || *old.contact == Contact { stage: old.stage, ..Contact::clone(&new.contact) };
            return (!is_same).then_some(kind::MEMBER_UPDATED);
        }
        (_, Suspect) => kind::MEMBER_SUSPECTED,
        (_, Dead) => kind::MEMBER_DEAD,
        (_, Left) => kind::MEMBER_LEFT,
        (_, Banned) => kind::MEMBER_BANNED,
        _ => kind::MEMBER_UPDATED,
    })
}

fn log_claim(cx: &Context, life: LifeId, level: Level) {
    cx.log(level, || {
        let Some(claim) = cx.members.get(life).map(|m| &m.claim) else {
            return String::new();
        };
        let (member, status) = (claim.label(), claim.status.word());
        if claim.status == MemberStatus::Left {
            return format!("member {member} has left");
        }
        if !claim.status.is_accused() {
            return format!("member {member} is {status}");
        }
        let by = cx.members.claim(claim.accuser).map(|by| by.label());
        let by = by.as_deref().unwrap_or("an unknown member");
        let (cause, age) = (claim.cause.text(), cx.now.millis_since(claim.since));
        format!("member {member} is {status}, reported by {by} {age} ms ago: {cause}")
    });
}

/// Answers a member whose own record has another address than the known one, and does not outrank
/// it. The process was restored from a snapshot there, or is a copy.
fn answer_elsewhere(cx: &mut Context, record: &Record, source: ClaimSource) {
    let to = Target { address: record.address, nonce: record.nonce };
    if matches!(source, ClaimSource::Direct | ClaimSource::Own) {
        inform::send_records(cx, to, &[to.nonce]);
    } else if let Some(claim) = cx.members.claim(to.nonce) {
        cx.answer(to, &Frame::Members(vec![bare_record(cx, claim)]));
    }
}

/// A record without its optional fields. An answer to an unproven address must not be larger than
/// the packet that it answers, and the receiver needs only the rank of its own ID.
fn bare_record(cx: &Context, claim: &Claim) -> Record {
    let (tags, name, sealing) = Default::default();
    Record { tags, name, sealing, stage: JoinStage::Synced, ..claim.to_record(cx.now) }
}

/// Answers the sender of an outdated record with what is known about `life`.
fn answer_with(
    cx: &mut Context,
    sender: LifeId,
    life: LifeId,
    record: &Record,
    source: ClaimSource,
) {
    if !cx.members.role().informs() {
        return;
    }
    let is_own = sender == record.nonce;
    let stated = Target { address: record.address, nonce: sender };
    let proven = matches!(source, ClaimSource::Direct | ClaimSource::Own).then_some(stated);
    let known = cx.members.target(sender);
    let former = cx.members.departed.get(sender).filter(|d| d.is_proven);
    let former = former.map(|d| d.claim.target());
    let former = former.filter(|to| is_own && to.address == record.address);
    if let Some(to) = proven.or(known).or(former) {
        if inform::may_send_record(cx, sender, life) {
            inform::send_records(cx, to, &[life]);
        }
    } else if is_own && let Some(claim) = cx.members.claim(life) {
        let answer = bare_record(cx, claim);
        if inform::may_send_record(cx, sender, life) {
            cx.answer(stated, &Frame::Members(vec![answer]));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::model::Family;

    /// Members that have never heard of a life believe any id that a broken member gives it.
    #[test]
    fn member_corrects_false_id_of_its_life() {
        let (life, other) = (LifeId(2), LifeId(3));
        let mut engine = engine(Settings::default());
        let alive = |incarnation| record(life, incarnation, MemberStatus::Alive);
        let false_record = Record { id: "false".to_owned(), ..alive(7) };
        engine.merge_for_test(START, other, false_record.clone());
        let cx = &mut engine.cx;
        let known = |cx: &Context| cx.members.claim(life).map(|c| c.life.id.as_str().to_owned());
        assert_eq!(known(cx).as_deref(), Some("false"));
        assert_eq!(merge(cx, life, alive(8), ClaimSource::Peer), MergeOutcome::Deferred);
        assert_eq!(merge(cx, life, alive(8), ClaimSource::Own), MergeOutcome::Applied);
        assert_eq!(known(cx).as_deref(), Some("m2"));
        let listed = |id| cx.store.members.by_id(id).is_some();
        assert!(listed("m2") && !listed("false"));
        let again = Record { incarnation: 9, ..false_record };
        assert_eq!(merge(cx, other, again, ClaimSource::Peer), MergeOutcome::Deferred);
        assert_eq!(known(cx).as_deref(), Some("m2"));
    }

    /// Otherwise a running process never learns of an unsynced twin that has vanished, and a node
    /// that knows the twin never admits it.
    #[test]
    fn bare_record_of_a_joining_member_is_as_small_as_that_of_a_synced_one() {
        let life = LifeId(2);
        let synced = Record { stage: JoinStage::Synced, ..record(life, 1, MemberStatus::Alive) };
        let mut engine = engine(Settings::default());
        engine.merge_for_test(START, life, Record { stage: JoinStage::Joining, ..synced.clone() });
        let bare = bare_record(&engine.cx, engine.cx.members.claim(life).unwrap());
        let size = |record| Frame::Members(vec![record]).encode().len();
        assert_eq!(size(bare), size(synced));
    }

    /// A broken member can vouch for a record that it has made up itself.
    #[test]
    fn vouchers_cannot_raise_incarnation_beyond_refuting() {
        let (life, other) = (LifeId(2), LifeId(3));
        let mut engine = engine(Settings::default());
        let alive = |incarnation| record(life, incarnation, MemberStatus::Alive);
        engine.merge_for_test(START, other, alive(1));
        let cx = &mut engine.cx;
        let false_record = alive(2 + INCARNATION_STEP_MAX);
        assert_eq!(merge(cx, other, false_record, ClaimSource::Vouched), MergeOutcome::Deferred);
        assert_eq!(merge(cx, other, alive(2), ClaimSource::Vouched), MergeOutcome::Applied);
    }

    #[test]
    fn vouchers_cannot_raise_generation_of_reachable_departed_instance() {
        let (life, other) = (LifeId(2), LifeId(3));
        let mut engine = engine(Settings::default());
        engine.merge_for_test(START, other, record(life, 1, MemberStatus::Dead));
        let cx = &mut engine.cx;
        let raised = Record { generation: 2, ..record(life, 2, MemberStatus::Alive) };
        assert_eq!(merge(cx, other, raised.clone(), ClaimSource::Vouched), MergeOutcome::Deferred);
        assert_eq!(merge(cx, life, raised, ClaimSource::Own), MergeOutcome::Applied);
    }

    #[test]
    fn old_death_is_ignored_only_for_a_revived_member() {
        let (revived, joined, other) = (LifeId(2), LifeId(3), LifeId(4));
        let mut engine = engine(Settings::default());
        for life in [revived, joined] {
            engine.merge_for_test(START, other, record(life, 1, MemberStatus::Alive));
        }
        let cx = &mut engine.cx;
        cx.members.edit_claim(revived, |claim| claim.is_revived = true);
        let death = |life| Record { age_ms: 1000, ..record(life, 1, MemberStatus::Dead) };
        assert_eq!(merge(cx, other, death(revived), ClaimSource::Peer), MergeOutcome::Deferred);
        assert_eq!(merge(cx, other, death(joined), ClaimSource::Peer), MergeOutcome::Applied);
        cx.now += OLD_CLAIM;
        assert_eq!(merge(cx, other, death(revived), ClaimSource::Peer), MergeOutcome::Applied);
    }

    /// A former life can object to its end, but only if this node can reach it.
    #[test]
    fn later_life_that_has_left_ends_former_one_without_a_way() {
        let (former, later, other) = (LifeId(2), LifeId(4), LifeId(3));
        for (family, stays) in [(Family::Dual, true), (Family::V4, false)] {
            let mut engine = engine(Settings::default());
            engine.set_family(family);
            let address = ([0xfd00, 0, 0, 0, 0, 0, 0, 2], 4000).into();
            let known = Record { address, ..record(former, 1, MemberStatus::Alive) };
            engine.merge_for_test(START, other, known);
            let (id, generation) = ("m2".to_owned(), 2);
            let left = Record { id, generation, ..record(later, 1, MemberStatus::Left) };
            engine.merge_for_test(START, other, left);
            assert_eq!(engine.cx.members.contains(former), stays, "{family:?}");
        }
    }
}
