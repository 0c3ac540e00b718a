//! The end of members: grace periods, later lives of an id, and room for newcomers.
//!
//! The state of a departed member stays for `departed_grace`, so that hosts can still read it. Then
//! the member is removed, and only its claim is remembered for `departed_record`.

use std::net::SocketAddr;

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::log::Known;
use crate::engine::members::departed::DepartedRole;
use crate::engine::members::member::Member;
use crate::engine::membership::{last_append, pieces, update};
use crate::error::{Error, Result, Status, shown};
use crate::model::event::kind;
use crate::model::{Cause, Claim, LifeId, MemberStatus};
use crate::time::Time;

/// Number of departed lives that are remembered besides two for each member at the peak. It lets a
/// small cluster remember many restarts with random ids, for some hundred kB.
const DEPARTED_SPARE: usize = 1024;

/// The latest life of an id whose state is here.
pub(crate) fn latest_life(cx: &Context, id: &str) -> Option<LifeId> {
    cx.store.members.find(id).map(|(life, _)| life)
}

/// A life of the claim's id that is later than the claim, if one is known.
pub(crate) fn later_life(cx: &Context, claim: &Claim) -> Option<LifeId> {
    let id = claim.life.id.as_str();
    let is_later =
        |life: &LifeId| cx.members.claim(*life).is_some_and(|c| c.life.rank() > claim.life.rank());
    latest_life(cx, id).filter(is_later).or_else(|| cx.members.departed.latest(id).filter(is_later))
}

/// Ends a life because a later one of its id has joined. Returns whether its state was here. Hosts
/// see `later` in its place in the same step, so that the member is never missing.
pub(crate) fn supersede(cx: &mut Context, life: LifeId, later: Option<LifeId>) -> bool {
    let Some(mut member) = take(cx, life) else { return false };
    // Without `later`, a whole instance has come and gone unseen.
    if later.is_none() || !last_append::is_held(&member) {
        cx.store.hub.journals().note_incomplete(&member.claim.life, cx.now);
    }
    update::show_together(cx, &[life], later.as_slice());
    forget_at_peers(cx, &[life]);
    let known = pieces::clear(cx, &mut member);
    let successor = later.and_then(|later| cx.members.claim(later));
    if !member.claim.has_exited() && successor.is_none_or(|it| it.address != member.claim.address) {
        cx.effects.push(Effect::Displaced(life));
    }
    // Dead, because left is final. If this life is the later one after all, it can still refute.
    let mut claim = Claim::clone(&member.claim);
    claim.accuse(cx.now, MemberStatus::Dead, Cause::Replaced, cx.me());
    remember(cx, claim, known, DepartedRole::Former);
    true
}

/// Ends a life because a later one of its id has joined and departed unseen. Other members reject
/// the former life too.
pub(crate) fn end_former_life(cx: &mut Context, life: LifeId) {
    let view = cx.members.get(life).map(|m| m.claim.view(None, false));
    if supersede(cx, life, None)
        && let Some(mut view) = view
    {
        // It stays the latest life that hosts have seen, so a newcomer must exceed its generation.
        if let Some(claim) = cx.members.claim(life).cloned() {
            remember(cx, claim, Known::default(), DepartedRole::Member);
        }
        view.status = MemberStatus::Dead;
        cx.store.member_changed(kind::MEMBER_REMOVED, &view);
    }
}

/// Removes a member that stands in the way of the right one: its id was false, or the server of
/// this observer has another life of the id. Nothing remembers it as departed.
pub(crate) fn discard(cx: &mut Context, life: LifeId) {
    let view = cx.members.get(life).map(|m| m.claim.view(None, false));
    let Some(mut member) = remove(cx, life) else { return };
    forget_at_peers(cx, &[life]);
    pieces::clear(cx, &mut member);
    if let Some(mut view) = view {
        view.status = MemberStatus::Dead;
        cx.store.member_changed(kind::MEMBER_REMOVED, &view);
    }
}

/// Removes a member from the table, the store and every index. Its entries stay with the returned
/// value.
fn remove(cx: &mut Context, life: LifeId) -> Option<Member> {
    take(cx, life).inspect(|_| cx.store.remove_member(life, cx.now))
}

/// Like [`remove`], but the caller changes the store.
fn take(cx: &mut Context, life: LifeId) -> Option<Member> {
    let member = cx.members.remove(life)?;
    update::refresh(cx, life);
    cx.effects.push(Effect::StatusChanged(life));
    cx.effects.push(Effect::Removed(member.claim.life.id.clone()));
    Some(member)
}

/// Removes what peers were known to hold of the entries of removed members. `gone` is ascending.
fn forget_at_peers(cx: &mut Context, gone: &[LifeId]) {
    let stays = |life: &LifeId| gone.binary_search(life).is_err();
    for member in cx.members.iter_mut() {
        let Some(recent) = member.peer.recent_if_any() else { continue };
        recent.committed.retain(|life| stays(&life));
        recent.in_flight.retain(|life, _| stays(life));
        recent.oversized.retain(stays);
        recent.brake.retain(stays);
        recent.resets.retain(|life, _| stays(life));
        recent.parts.retain(|life, _| stays(life));
    }
}

/// Remembers a departed life. `known`: what was known of its entries.
pub(crate) fn remember(cx: &mut Context, claim: Claim, known: Known, role: DepartedRole) {
    let life = claim.nonce;
    let is_proven = role != DepartedRole::Reported;
    let role = if later_life(cx, &claim).is_some() { DepartedRole::Former } else { role };
    cx.members.departed.insert(cx.members.keep(claim), known, role, is_proven);
    cx.members.refresh_dead(life);
    // The small side of a partition must remember all of the large one.
    let max = 2 * cx.members.len_max + DEPARTED_SPARE;
    while let Some((evicted, is_spare)) = cx.members.departed.evict(max) {
        cx.members.refresh_dead(evicted.claim.nonce);
        if !is_spare {
            warn_evicted(cx, &evicted.claim, max);
        }
    }
}

/// Warns if a departed member is forgotten in less than half of its time.
fn warn_evicted(cx: &mut Context, claim: &Claim, max: usize) {
    let (age, time) = (cx.now.since(claim.since), cx.settings.record_time());
    if age >= time / 2 {
        return;
    }
    let id = claim.life.id.clone();
    cx.warn("departed", Status::Limit, || {
        format!(
            "member {id:?}, which departed {} s ago, was forgotten before departed_record ({} s), \
             because at most {max} departures are remembered. A member returning from a longer \
             partition may revive it. Give processes that restart often a fixed `id`",
            age.as_secs(),
            time.as_secs()
        )
    });
}

/// Forgets a departed life.
pub(crate) fn forget(cx: &mut Context, life: LifeId) {
    if cx.members.departed.remove(life).is_some() {
        cx.members.refresh_dead(life);
    }
}

/// Removes members whose grace period is over, and forgets lives that departed long ago.
pub(crate) fn prune(cx: &mut Context) {
    let (now, grace, record) = (cx.now, cx.settings.departed_grace, cx.settings.record_time());
    if cx.members.first_departure + grace <= now {
        end_grace(cx, |m| m.claim.since + grace <= now);
        let gone = cx.members.others().filter(|(_, m)| !m.is_present());
        cx.members.first_departure = gone.map(|(_, m)| m.claim.since).min().unwrap_or(Time::NEVER);
    }
    cx.members.prune_vacated();
    for life in cx.members.departed.take_due(now, record) {
        cx.members.refresh_dead(life);
    }
}

/// Makes room for one more member, if necessary by removing the oldest departed member. Returns
/// false if `max_members` are present.
pub(crate) fn make_room(cx: &mut Context) -> bool {
    let max = cx.settings.max_members;
    if cx.members.len() < max {
        return true;
    }
    if cx.members.peer_count() + 1 >= max {
        return false;
    }
    let gone = cx.members.others().filter(|(_, m)| !m.is_present());
    let Some((_, first)) = gone.map(|(life, m)| (m.claim.since, life)).min() else { return false };
    end_grace(cx, |m| m.claim.nonce == first);
    true
}

/// Removes a departed member for the host. Does nothing if its state is not here.
pub(crate) fn end_grace_of(cx: &mut Context, id: &str) -> Result<()> {
    let Some(life) = latest_life(cx, id) else { return Ok(()) };
    if cx.members.get(life).is_some_and(|m| m.is_present()) {
        let text = format!("member {} is not dead and has not left; ban it to hide it", shown(id));
        return Err(Error::new(Status::InvalidArgument, text));
    }
    end_grace(cx, |m| m.claim.nonce == life);
    Ok(())
}

/// Removes the departed members that satisfy `ends`.
pub(crate) fn end_grace(cx: &mut Context, ends: impl Fn(&Member) -> bool) {
    if cx.members.len() == cx.members.ring.len() {
        return; // Nobody has departed, which is the usual case.
    }
    let gone = cx.members.others().filter(|(_, m)| !m.is_present() && ends(m));
    let mut gone: Vec<LifeId> = gone.map(|(life, _)| life).collect();
    if gone.is_empty() {
        return;
    }
    gone.sort_unstable();
    forget_at_peers(cx, &gone);
    for life in gone {
        let Some(mut member) = remove(cx, life) else { continue };
        let known = pieces::clear(cx, &mut member);
        let view = member.claim.view(None, false);
        remember(cx, Claim::clone(&member.claim), known, DepartedRole::Member);
        cx.store.member_changed(kind::MEMBER_REMOVED, &view);
    }
}

/// Removes and forgets all members but this node. Returns the addresses of the members that were
/// present.
///
/// Call it after an absence longer than departed members are remembered. Other members may have
/// forgotten lives that this node still knows, and it must not bring them back.
pub(crate) fn forget_everybody(cx: &mut Context) -> Vec<SocketAddr> {
    let mut others: Vec<LifeId> = cx.members.others().map(|(life, _)| life).collect();
    others.sort_unstable();
    forget_at_peers(cx, &others);
    if cx.members.peer_count() > 0 {
        // Otherwise this node would agree with itself, and be the only holder that it waits for.
        cx.store.set_unsynced();
    }
    update::show_together(cx, &others, &[]);
    let mut addresses = Vec::new();
    for life in others {
        let Some(view) = cx.members.view(life) else { continue };
        let Some(mut member) = take(cx, life) else { continue };
        pieces::clear(cx, &mut member);
        if view.status.is_present() {
            addresses.push(view.address);
        }
        cx.store.member_changed(kind::MEMBER_REMOVED, &view);
    }
    cx.members.departed.clear();
    cx.members.dead = cx.members.dead.without_members();
    addresses
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::wire::frame::Record;

    #[test]
    fn departed_twice_is_remembered_once() {
        let mut engine =
            engine(Settings { departed_grace: Duration::from_secs(1), ..Settings::default() });
        let mut now = START;
        for round in 1..20 {
            engine.merge_for_test(now, LifeId(3), record(LifeId(2), round, MemberStatus::Alive));
            assert_eq!(engine.cx.members.departed.len(), 0);
            engine.declare_dead_for_test(now, LifeId(2), Cause::Silent);
            assert!(
                engine.next_timeout() <= now + Duration::from_secs(1),
                "it is contacted again soon"
            );
            now += Duration::from_secs(2);
            engine.cx.now = now;
            prune(&mut engine.cx);
            assert_eq!(engine.cx.members.departed.len(), 1);
            engine.cx.members.check_invariants().unwrap();
        }
        engine.cx.now = now + Duration::from_secs(100_000);
        prune(&mut engine.cx);
        assert_eq!(engine.cx.members.departed.len(), 0);
    }

    #[test]
    fn grace_period_of_a_reported_death_begins_after_the_last_contact() {
        let (grace, life) = (Duration::from_secs(1), LifeId(2));
        let mut engine = engine(Settings { departed_grace: grace, ..Settings::default() });
        engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
        let heard = START + grace * 10;
        engine.cx.members.get_mut(life).expect("it is a member").peer.contact_mut().heard = heard;
        let death = record(life, 1, MemberStatus::Dead);
        let death = Record { age_ms: 1500, cause: Cause::Silent, ..death };
        engine.merge_for_test(heard, LifeId(3), death);
        for (now, is_kept) in [(heard + grace / 2, true), (heard + grace, false)] {
            engine.cx.now = now;
            prune(&mut engine.cx);
            assert_eq!(engine.cx.members.contains(life), is_kept);
        }
    }

    #[test]
    fn evict_prefers_former_and_reported_lives() {
        let mut engine = engine(Settings::default());
        let cx = &mut engine.cx;
        let claim = |cx: &Context, life: u64, id: u64| {
            let record = record(LifeId(life), 1, MemberStatus::Dead);
            let record = Record { id: format!("m{id}"), generation: life, ..record };
            Claim::from_record(&record, &cx.store.contacts, cx.now).expect("a valid id")
        };
        let lives = [
            (2, 2, DepartedRole::Member),
            (3, 3, DepartedRole::Member),
            (4, 3, DepartedRole::Member), // a later life of m3
            (5, 5, DepartedRole::Reported),
            (6, 6, DepartedRole::Member),
        ];
        for (life, id, role) in lives {
            cx.now += Duration::from_secs(1);
            let claim = claim(cx, life, id);
            remember(cx, claim, Known::default(), role);
        }
        let mut evict = |max| cx.members.departed.evict(max).map(|(d, _)| d.claim.nonce.0);
        let evicted: Vec<u64> = (0..5).rev().filter_map(&mut evict).collect();
        assert_eq!(evicted, [3, 5, 2, 4, 6]);
        cx.members.departed.check_invariants().unwrap();
    }

    #[test]
    fn life_ended_by_a_report_outranks_lower_generations() {
        let mut engine = engine(Settings::default());
        let life = |nonce, generation, status| Record {
            id: "m".to_owned(),
            generation,
            ..record(LifeId(nonce), 1, status)
        };
        engine.merge_for_test(START, LifeId(9), life(2, 20, MemberStatus::Alive));
        engine.declare_dead_for_test(START, LifeId(2), Cause::Refused);
        engine.merge_for_test(START, LifeId(9), life(3, 30, MemberStatus::Dead));
        engine.merge_for_test(START, LifeId(4), life(4, 10, MemberStatus::Alive));
        assert_eq!(engine.cx.members.len(), 1);
    }

    #[test]
    fn node_that_loses_all_members_remembers_them() {
        let mut engine = engine(Settings::default());
        let lives = (2..2000).map(LifeId);
        for life in lives.clone() {
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
        }
        lives.for_each(|life| engine.declare_dead_for_test(START, life, Cause::Silent));
        end_grace(&mut engine.cx, |_| true);
        assert_eq!((engine.cx.members.len(), engine.cx.members.departed.len()), (1, 1998));
    }

    #[test]
    fn early_eviction_gives_warning() {
        let mut engine = engine(Settings::default());
        let cx = &mut engine.cx;
        for life in 2..DEPARTED_SPARE as u64 + 10 {
            let record = record(LifeId(life), 1, MemberStatus::Dead);
            let claim = Claim::from_record(&record, &cx.store.contacts, cx.now).unwrap();
            assert!(!cx.warnings.has_sent("departed") || life > DEPARTED_SPARE as u64);
            remember(cx, claim, Known::default(), DepartedRole::Member);
        }
        assert!(cx.warnings.has_sent("departed"));
        assert_eq!(cx.members.departed.len(), DEPARTED_SPARE + 2);
    }

    #[test]
    fn max_members_counts_present_members_only() {
        let mut engine = engine(Settings { max_members: 4, ..Settings::default() });
        let mut alive = |life| {
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
            engine.cx.members.contains(life)
        };
        assert!((2..5).map(LifeId).all(&mut alive));
        assert!(!alive(LifeId(5)), "there are four");
        engine.declare_dead_for_test(START, LifeId(3), Cause::Silent);
        let mut alive = |life| {
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
            engine.cx.members.contains(life)
        };
        assert!(alive(LifeId(5)), "one is gone, though its state is kept");
        assert!(!alive(LifeId(6)));
        assert!(
            !engine.cx.members.contains(LifeId(3))
                && engine.cx.members.departed.get(LifeId(3)).is_some()
        );
    }
}
