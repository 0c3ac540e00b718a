//! Passes recent deaths on to new members and observers, so that an operator can ask any member.
//!
//! Anti-entropy covers only present members. If C crashes and its replacement D joins through A,
//! D would never hear of C, and neither would an observer that D serves. So A sends `DEATHS`. D
//! keeps these records outside its member table: they are only history, and must not keep C out if
//! it was merely partitioned.
//!
//! An operator may arrive hours late, so the history reaches back for `departed_record`. An
//! observer also gets the writers of shared values that have left, so that it can name them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::log::Known;
use crate::engine::members::departed::DepartedRole;
use crate::engine::membership::{inform, merge, removal};
use crate::model::{Cause, Claim, JoinStage, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::{Record, kind};

/// Maximum number of deaths in a list: a few packets.
pub(in crate::engine) const DEATHS_MAX: usize = 32;

/// Sends the recent deaths to a member that this node has just admitted.
pub(in crate::engine) fn send_to_newcomer(cx: &mut Context, life: LifeId) {
    // A synced member is merging from another side, and has a history of its own.
    let newcomer = cx.members.claim(life).filter(|claim| claim.stage != JoinStage::Synced);
    let Some(to) = newcomer.map(Claim::target) else { return };
    let deaths = latest(witnessed(cx).chain(reported(cx)).chain(unreplaced(cx)));
    let records = deaths.map(|claim| claim.to_record(cx.now)).collect();
    inform::send_in_packets(cx, to, kind::DEATHS, records);
}

/// Repeats the deaths within `message_grace` in front of each answer to a joining member, so that
/// it knows of them when it becomes synced, even if packets are lost.
pub(in crate::engine) fn remind_newcomer(cx: &mut Context, life: LifeId) {
    let grace = cx.settings.message_grace;
    let newcomer = cx.members.claim(life).filter(|claim| claim.stage != JoinStage::Synced);
    let Some(to) = newcomer.filter(|_| !grace.is_zero()).map(Claim::target) else { return };
    let deaths = witnessed(cx).chain(reported(cx));
    let deaths = latest(deaths.filter(|claim| is_in_grace(claim, cx.now, grace)));
    let records = deaths.map(|claim| claim.to_record(cx.now)).collect();
    inform::send_in_packets(cx, to, kind::DEATHS, records);
}

fn is_in_grace(claim: &Claim, now: Time, grace: Duration) -> bool {
    claim.is_cut_off() && now < claim.since + grace
}

/// The latest claim about a node, even if only `DEATHS` has mentioned it.
pub(in crate::engine) fn claim(cx: &Context, life: LifeId) -> Option<&Claim> {
    let earlier = || cx.membership.earlier_deaths.iter().find(|claim| claim.nonce == life);
    cx.members.claim(life).or_else(earlier)
}

/// Sends a new observer this node's record, followed by the recent deaths and the history.
pub(in crate::engine) fn send_to_observer(cx: &mut Context, to: Target) {
    let deaths = latest(witnessed(cx).chain(reported(cx)));
    let claims = std::iter::once(&*cx.members.local().claim).chain(deaths);
    let records = claims.map(|claim| claim.to_record(cx.now)).collect();
    inform::send_in_packets(cx, to, kind::MEMBERS, records);
    let writers = cx.store.shared_writers();
    let known = cx.members.others().map(|(_, m)| &*m.claim).chain(cx.members.departed.claims());
    let left = known.filter(|c| c.status == MemberStatus::Left && writers.contains(&c.nonce));
    let history = latest(unreplaced(cx).into_iter()).chain(latest(left));
    let records = history.map(|claim| claim.to_record(cx.now)).collect();
    inform::send_in_packets(cx, to, kind::DEATHS, records);
}

/// Sends the observers the record of a member that has left. They request only the records of
/// present members, so they could not name a writer that came and went between two notifications.
pub(in crate::engine) fn report_leave(cx: &mut Context, life: LifeId) {
    let Some(claim) = cx.members.claim(life).filter(|c| c.status == MemberStatus::Left) else {
        return;
    };
    report_to_observers(cx, &claim.clone());
}

fn report_to_observers(cx: &mut Context, claim: &Claim) {
    let observers: Vec<Target> = cx.members.observers.values().map(|o| o.claim.target()).collect();
    for to in observers {
        inform::send_in_packets(cx, to, kind::DEATHS, vec![claim.to_record(cx.now)]);
    }
}

/// Handles `DEATHS`.
pub(in crate::engine) fn on_deaths(cx: &mut Context, records: &[Record]) {
    for record in records.iter().take(2 * DEATHS_MAX) {
        if record.status == MemberStatus::Left && cx.members.role().follows_server() {
            // Unlike a member's own leave, a retirement keeps the incarnation of the death.
            retire_matching(cx, |dead| {
                dead.nonce == record.nonce && dead.incarnation == record.incarnation
            });
        }
        let history = match record.status {
            MemberStatus::Dead => &mut cx.membership.earlier_deaths,
            MemberStatus::Left => &mut cx.membership.earlier_writers,
            _ => continue,
        };
        history.retain(|old| old.nonce != record.nonce || old.incarnation >= record.incarnation);
        if history.iter().all(|claim| claim.nonce != record.nonce) {
            history.extend(Claim::from_record(record, &cx.store.contacts, cx.now));
            cx.effects.push(Effect::DeathLearned(record.nonce));
            // A mass crash must not displace a member that this node keeps messages for.
            let (now, grace) = (cx.now, cx.settings.message_grace);
            history.sort_by_key(|claim| Reverse((is_in_grace(claim, now, grace), claim.since)));
            let older = history.split_off(history.len().min(DEATHS_MAX));
            // `reported_leave` needs a leave for as long as the member is listed as present.
            history.extend(older.into_iter().filter(|claim| {
                claim.status == MemberStatus::Left
                    && cx.members.get(claim.nonce).is_some_and(|m| m.is_present())
            }));
        }
    }
}

/// The record with which a server has reported to this observer that a member has left. It is not
/// applied on arrival, because it would overtake the member's last entries.
pub(super) fn reported_leave(cx: &Context, life: LifeId) -> Option<Record> {
    let claim = cx.membership.earlier_writers.iter().find(|claim| claim.nonce == life)?;
    // A retired member that was only partitioned returns with a higher incarnation.
    (claim.incarnation >= cx.members.claim(life)?.incarnation).then(|| claim.to_record(cx.now))
}

/// Turns the deaths of the members with these IDs into departures.
pub(in crate::engine) fn retire(cx: &mut Context, ids: &BTreeSet<&str>) {
    retire_matching(cx, |dead| ids.contains(dead.life.id.as_str()));
}

/// Turns deaths into departures, and reports them to the observers, which may miss the request.
///
/// Example: the CLI joins, retires C and leaves, all before a dashboard has fetched its entries.
fn retire_matching(cx: &mut Context, matches: impl Fn(&Claim) -> bool) {
    let is_retired = |claim: &Claim| claim.status == MemberStatus::Dead && matches(claim);
    let mut unlisted = Vec::new();
    for claim in cx.membership.earlier_deaths.iter_mut().filter(|claim| is_retired(claim)) {
        claim.accuse(cx.now, MemberStatus::Left, Cause::None, LifeId::NONE);
        unlisted.push(claim.clone());
    }
    let known = cx.members.others().map(|(_, m)| &*m.claim).chain(cx.members.departed.claims());
    let dead: Vec<Claim> = known.filter(|claim| is_retired(claim)).cloned().collect();
    for mut claim in dead {
        let life = claim.nonce;
        claim.accuse(cx.now, MemberStatus::Left, Cause::None, LifeId::NONE);
        if cx.members.contains(life) {
            // As if it came from the member itself, so that it spreads like any departure.
            merge::replace_claim(cx, life, claim);
        } else {
            unlisted.push(claim.clone());
            removal::remember(cx, claim, Known::default(), DepartedRole::Reported);
        }
    }
    // Replaced instances would crowd other departures out of the observers' history.
    unlisted.retain(|claim| removal::later_life(cx, claim).is_none());
    unlisted.iter().for_each(|claim| report_to_observers(cx, claim));
}

/// The departures that this node knows only from `DEATHS`.
pub(in crate::engine) fn history(cx: &Context) -> impl Iterator<Item = &Claim> {
    let all = cx.membership.earlier_deaths.iter().chain(&cx.membership.earlier_writers);
    all.filter(|claim| {
        cx.members.claim(claim.nonce).is_none()
            && cx.now.since(claim.since) < cx.settings.record_time()
    })
}

/// Deaths older than `departed_grace`, unless a later member has had the same ID or address.
pub(super) fn unreplaced(cx: &Context) -> Vec<&Claim> {
    let dead = cx.members.departed.claims().chain(history(cx)).filter(|claim| {
        claim.status == MemberStatus::Dead
            && cx.now.since(claim.since) >= cx.settings.departed_grace
            && removal::later_life(cx, claim).is_none()
    });
    let mut by_address = BTreeMap::new();
    for claim in dead {
        let last = by_address.entry(claim.address).or_insert(claim);
        if last.since < claim.since {
            *last = claim;
        }
    }
    if by_address.is_empty() {
        return Vec::new();
    }
    for claim in cx.members.iter().map(|(_, m)| &*m.claim).chain(cx.members.departed.claims()) {
        let is_earlier = |dead: &&Claim| claim.status.is_present() || dead.since < claim.since;
        if by_address.get(&claim.address).is_some_and(is_earlier) {
            by_address.remove(&claim.address);
        }
    }
    by_address.into_values().collect()
}

/// The dead members in the member table.
fn witnessed(cx: &Context) -> impl Iterator<Item = &Claim> {
    cx.members.dead.iter().filter_map(|life| Some(&*cx.members.get(*life)?.claim))
}

/// Recent deaths of nodes that were never members here, unless their ID has rejoined since.
fn reported(cx: &Context) -> impl Iterator<Item = &Claim> {
    let earlier = cx.membership.earlier_deaths.iter();
    let earlier = earlier.filter(|claim| cx.members.claim(claim.nonce).is_none());
    cx.members.departed.claims().chain(earlier).filter(|claim| {
        let id = claim.life.id.as_str();
        claim.status == MemberStatus::Dead
            && cx.now.since(claim.since) < cx.settings.departed_grace
            && removal::latest_life(cx, id).or(cx.members.departed.latest(id)).is_none()
    })
}

fn latest<'a>(claims: impl Iterator<Item = &'a Claim>) -> impl Iterator<Item = &'a Claim> {
    let mut claims: Vec<&Claim> = claims.collect();
    claims.sort_by_key(|claim| (Reverse(claim.since), claim.nonce));
    claims.into_iter().take(DEATHS_MAX)
}
