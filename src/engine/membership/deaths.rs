//! Passes recent deaths on to new members and observers, so that an operator can ask any member.
//!
//! Anti-entropy covers only present members. If C crashes and its replacement D joins through A,
//! D would never hear of C, and neither would an observer that D serves. So A sends `DEATHS`. D
//! keeps these records outside its member table: they are only history, and must not keep C out if
//! it was merely partitioned.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::log::Known;
use crate::engine::members::departed::DepartedRole;
use crate::engine::membership::{inform, merge, removal};
use crate::model::{Cause, Claim, JoinStage, LifeId, MemberStatus};
use crate::wire::frame::{Record, kind};

/// Maximum number of deaths in a list: a few packets.
const DEATHS_MAX: usize = 32;

/// Sends the recent deaths to a member that this node has just admitted.
pub(in crate::engine) fn send_to_newcomer(cx: &mut Context, life: LifeId) {
    // A synced member is merging from another side, and has a history of its own.
    let newcomer = cx.members.claim(life).filter(|claim| claim.stage != JoinStage::Synced);
    let Some(to) = newcomer.map(Claim::target) else { return };
    let deaths = latest(witnessed(cx).chain(reported(cx)));
    let records = deaths.map(|claim| claim.to_record(cx.now)).collect();
    inform::send_in_packets(cx, to, kind::DEATHS, records);
}

/// Sends a new observer this node's record, followed by the recent deaths.
pub(in crate::engine) fn send_to_observer(cx: &mut Context, to: Target) {
    let deaths = latest(witnessed(cx).chain(reported(cx)));
    let claims = std::iter::once(&*cx.members.local().claim).chain(deaths);
    let records = claims.map(|claim| claim.to_record(cx.now)).collect();
    inform::send_in_packets(cx, to, kind::MEMBERS, records);
}

/// Handles `DEATHS`.
pub(in crate::engine) fn on_deaths(cx: &mut Context, records: &[Record]) {
    let history = &mut cx.membership.earlier_deaths;
    for record in records.iter().take(DEATHS_MAX) {
        if record.status == MemberStatus::Dead && history.iter().all(|c| c.nonce != record.nonce) {
            history.extend(Claim::from_record(record, &cx.store.contacts, cx.now));
        }
    }
    history.sort_by_key(|claim| Reverse(claim.since));
    history.truncate(DEATHS_MAX);
}

/// Turns the deaths of the members with these IDs into departures.
pub(in crate::engine) fn retire(cx: &mut Context, ids: &BTreeSet<&str>) {
    let is_retired =
        |claim: &Claim| claim.status == MemberStatus::Dead && ids.contains(claim.life.id.as_str());
    cx.membership.earlier_deaths.retain(|claim| !is_retired(claim));
    let known = cx.members.others().map(|(_, m)| &*m.claim).chain(cx.members.departed.claims());
    let dead: Vec<Claim> = known.filter(|claim| is_retired(claim)).cloned().collect();
    for mut claim in dead {
        let life = claim.nonce;
        claim.accuse(cx.now, MemberStatus::Left, Cause::None, LifeId::NONE);
        if cx.members.contains(life) {
            // As if it came from the member itself, so that older releases are told too.
            merge::replace_claim(cx, life, claim);
        } else {
            removal::remember(cx, claim, Known::default(), DepartedRole::Reported);
        }
    }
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
