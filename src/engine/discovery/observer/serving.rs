//! Serving observers: nodes that read the state of the cluster, and are no members.
//!
//! An observer is a peer of sync at one member. It compares with that member as members do, and the
//! comparison renews its lease. The member sends it a notice of each change, and then the entries
//! that it lacks. No other member knows of it, so it costs the cluster nothing when it comes or
//! goes.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::discovery::joining::join::send_challenge;
use crate::engine::link::outbox::Target;
use crate::engine::members::change_log;
use crate::engine::members::member::Member;
use crate::engine::membership::{deaths, inform};
use crate::engine::sync::Sync;
use crate::model::{Claim, LifeId, MemberStatus};
use crate::wire::frame::{DigestRow, Frame, Observe, Purpose, Record};

/// Time without a packet after which an observer is forgotten. It sends one each second, so a few
/// in a row may be lost.
const LEASE: Duration = Duration::from_secs(5);

/// Maximum number of rows in the notice of a change. The next comparison finds the others.
const NOTICE_ROWS_MAX: usize = change_log::KEPT;

/// Handles `OBSERVE`: challenges an unproven observer, serves a proven one or sends it on.
pub(crate) fn on_observe(cx: &mut Context, sync: &mut Sync, from: Target, request: Observe) {
    let life = from.nonce;
    let is_known = cx.members.observers.contains_key(&life);
    let is_member = cx.members.contains(life) && !is_known;
    if request.record.nonce != life || is_member || !cx.is_staying() {
        return;
    }
    if request.record.status == MemberStatus::Left {
        if cx.members.observers.get(&life).is_some_and(|o| o.claim.address == from.address) {
            cx.members.observers.swap_remove(&life);
        }
        return;
    }
    if !cx.is_proof(from, request.token) {
        if cx.reply.may_answer_stranger() {
            send_challenge(cx, from, 0);
        }
        return;
    }
    let claim = claim_of(cx, from, request.record);
    let served = cx.members.observers.len();
    let has_room = served < cx.settings.max_observers;
    if let Some(observer) = cx.members.observers.get_mut(&life)
        && observer.claim.address == from.address
    {
        // Its record has changed, or its last answer was lost. The comparison finds the rows that
        // it lacks.
        if let Some(claim) = claim.filter(|claim| claim.incarnation > observer.claim.incarnation) {
            observer.claim = claim.into();
        }
        observer.peer.contact_mut().heard = cx.now;
        inform::send_records(cx, from, &[cx.me()]);
        return sync.request(cx, life);
    }
    if !is_known && (!has_room || !request.is_handed_on && served >= cx.tuning.observers_served) {
        let is_alive = |m: &Member| m.claim.status == MemberStatus::Alive;
        match cx.members.pick_peers(&mut cx.rng, 1, is_alive).first() {
            Some(other) => return inform::send_records(cx, from, &[*other]),
            None if !has_room => return cx.send(from, &Frame::Members(Vec::new())),
            None => {}
        }
    }
    if let Some(claim) = claim {
        serve(cx, sync, from, claim);
    }
}

/// The claim about an observer. Its packets come from `from`, whatever it advertises: it may be
/// behind address translation.
fn claim_of(cx: &Context, from: Target, record: Record) -> Option<Claim> {
    let record = Record { address: from.address, status: MemberStatus::Alive, ..record };
    Claim::from_record(&record, &cx.store.contacts, cx.now)
}

/// Serves an observer from now on: sends it what it needs for a first comparison.
fn serve(cx: &mut Context, sync: &mut Sync, from: Target, claim: Claim) {
    let mut observer = Member::new(claim.into());
    observer.peer.contact_mut().notified = cx.members.changes.head();
    observer.peer.contact_mut().heard = cx.now;
    cx.members.observers.insert(observer.claim.nonce, observer);
    cx.counters.observers_accepted += 1;
    deaths::send_to_observer(cx, from);
    // Measures the round trip, for the time in which it acknowledges entries.
    sync.request(cx, from.nonce);
    sync.send_all_rows(cx, from.nonce);
}

/// Notifies the observers of what has changed since their last notice.
pub(crate) fn on_notice_timeout(cx: &mut Context) {
    let head = cx.members.changes.head();
    let mut behind: Vec<(u64, Target)> = Vec::new();
    for observer in cx.members.observers.values_mut().filter(|o| o.peer.contact().notified < head) {
        behind.push((
            std::mem::replace(&mut observer.peer.contact_mut().notified, head),
            observer.claim.target(),
        ));
    }
    // Most observers got the last notice at the same time, and need the same rows.
    behind.sort_by_key(|(position, to)| (*position, to.nonce));
    let mut notice: (u64, Vec<DigestRow>) = (head, Vec::new());
    for (position, to) in behind {
        if notice.0 != position {
            let changed = cx.members.changed_since(position).take(NOTICE_ROWS_MAX);
            let changed: Vec<LifeId> = changed.collect();
            notice = (position, cx.members.digest_rows(&changed));
        }
        cx.send_rows(to, Purpose::Inform, notice.1.clone());
    }
}

/// Forgets observers that are gone.
pub(crate) fn prune(cx: &mut Context) {
    let now = cx.now;
    let is_gone = |observer: &&Member| observer.peer.contact().heard + LEASE <= now;
    let gone = cx.members.observers.values().filter(is_gone).map(|o| o.claim.nonce);
    for life in gone.collect::<Vec<_>>() {
        cx.members.observers.swap_remove(&life);
    }
}

/// Notifies all observers that this member is leaving, so that they find another one.
pub(crate) fn dismiss(cx: &mut Context) {
    let observers = std::mem::take(&mut cx.members.observers);
    for to in observers.values().map(|observer| observer.claim.target()) {
        inform::send_records(cx, to, &[cx.me()]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::members::claim::ClaimSource;
    use crate::engine::membership::merge::{MergeOutcome, merge};
    use crate::engine::testing::{START, engine, record};

    #[test]
    fn observer_with_number_of_member_does_not_hide_it() {
        let (life, other) = (LifeId(2), LifeId(3));
        let mut engine = engine(Settings::default());
        engine.merge_for_test(START, other, record(other, 1, MemberStatus::Alive));
        let from = Target { address: ([127, 0, 0, 9], 9).into(), nonce: life };
        let token = engine.cx.address_token(from);
        let observer = Record { address: from.address, ..record(life, 1, MemberStatus::Alive) };
        let request = Observe { token, is_handed_on: true, record: observer.clone() };
        on_observe(&mut engine.cx, &mut engine.sync, from, request);
        let cx = &mut engine.cx;
        assert!(cx.members.observers.contains_key(&life));
        assert_eq!(merge(cx, other, observer, ClaimSource::Direct), MergeOutcome::Stale);
        let member = record(life, 1, MemberStatus::Alive);
        assert_eq!(merge(cx, other, member.clone(), ClaimSource::Peer), MergeOutcome::Deferred);
        assert!(cx.addresses.unproven.contains(life), "it is asked at its address");
        assert_eq!(merge(cx, life, member, ClaimSource::Direct), MergeOutcome::Applied);
        assert!(
            !cx.members.observers.contains_key(&life) && cx.store.members.by_id("m2").is_some()
        );
    }
}
