//! How an observer adopts what its server states about members.
//!
//! An observer takes part in no decision. It believes the member that serves it, and sends no
//! record to anybody. It accepts a record of a higher rank at once. One of a lower rank may be a
//! late packet, or come from a new server on the other side of a partition. It is accepted if the
//! server states it for a while. The same holds for a table that lacks a member.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::claim::ClaimSource;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::membership::{deaths, pieces, removal};
use crate::model::{Cause, Claim, JoinStage, LifeId, MemberStatus, claim_rank};
use crate::wire::frame::{DigestRow, Record};

/// Time after which a record of a lower rank is accepted. Longer than any packet is under way.
const DOUBT_TIME: Duration = Duration::from_secs(5);

/// Time after which a member that the server does not list is dead. Shorter than [`DOUBT_TIME`],
/// because the next record of the member takes such a death back.
const ABSENT_TIME: Duration = Duration::from_secs(1);

/// The member that serves this observer; 0 if there is none, or if this node is a member.
pub(in crate::engine) fn server(cx: &Context) -> LifeId {
    cx.members.server
}

/// Whether this observer was sent from one member to another, or has lost its server.
pub(in crate::engine) fn is_handed_on(cx: &Context) -> bool {
    cx.membership.following.is_handed_on
}

/// Notes that this observer turns to another member, which then serves it if it has room.
pub(in crate::engine) fn hand_on(cx: &mut Context) {
    cx.membership.following.is_handed_on = true;
}

/// Sets the server; 0 for none. This node is not synced until it has caught up with the new one.
pub(in crate::engine) fn set_server(cx: &mut Context, server: LifeId) {
    if cx.members.server == server {
        return;
    }
    let following = &mut cx.membership.following;
    (cx.members.server, following.goal) = (server, None);
    following.doubts.clear();
    cx.store.set_unsynced();
}

/// Adopts a record that the server has sent.
pub(in crate::engine) fn follow(cx: &mut Context, record: &Record) -> MergeOutcome {
    let (life, server) = (record.nonce, server(cx));
    let rank = claim_rank(record.incarnation, record.status);
    let known = cx.members.claim(life);
    // The server may not know yet that a member has left, but that is final.
    let is_settled = |known: &Claim| {
        known.rank() == rank || known.status == MemberStatus::Left && known.rank() > rank
    };
    if life == cx.me() || known.is_some_and(is_settled) {
        agree(cx, life);
        return MergeOutcome::Stale;
    }
    let is_older = known.is_some_and(|known| rank < known.rank() && !is_back(cx, known, record));
    // The server itself runs, whatever other servers have stated.
    let is_running = life == server && !cx.members.get(life).is_some_and(|m| m.is_present());
    let is_doubtful = (is_older || later_life(cx, record).is_some()) && !is_running;
    if is_doubtful && !has_lasted(cx, life, DOUBT_TIME) {
        return MergeOutcome::Stale;
    }
    agree(cx, life);
    if cx.members.contains(life) {
        merge::replace(cx, server, record);
        return MergeOutcome::Applied;
    }
    if record.status.is_present() && pieces::is_clearing(cx, life) {
        return MergeOutcome::Deferred;
    }
    while let Some(later) = later_life(cx, record) {
        removal::discard(cx, later);
        removal::forget(cx, later);
    }
    let outcome = merge::merge_new_life(cx, server, record, ClaimSource::Direct);
    if cx.members.contains(life) {
        removal::forget(cx, life);
    }
    outcome
}

/// A life that keeps the present one of a record out. If all members are replaced, nobody raises a
/// generation above those that only this node remembers.
fn later_life(cx: &Context, record: &Record) -> Option<LifeId> {
    if !record.status.is_present() || cx.members.contains(record.nonce) {
        return None;
    }
    removal::later_life(cx, &Claim::from_record(record, &cx.store.contacts, cx.now)?)
}

/// Whether a dead member is back without a refutation: the server has revived it (see
/// [`super::revival`]), or its death was only [`on_absent`].
fn is_back(cx: &Context, known: &Claim, record: &Record) -> bool {
    let is_revived = record.status == MemberStatus::Alive
        && known.incarnation == record.incarnation
        && record.age_ms < cx.now.millis_since(known.since);
    known.status == MemberStatus::Dead && (is_revived || known.accuser == LifeId::NONE)
}

/// Handles a member that the server does not list. If that lasts, the member is marked dead,
/// unless a server has reported that it left.
///
/// Example: C leaves, and the server leaves 1 ms later, before this node has requested C's record.
/// The restarted cluster has never heard of C, but C did not crash.
pub(in crate::engine) fn on_absent(cx: &mut Context, life: LifeId) {
    let Some(known) = cx.members.get(life).map(|m| m.claim.to_record(cx.now)) else { return };
    if has_lasted(cx, life, ABSENT_TIME) {
        agree(cx, life);
        let (status, cause, accuser) = (MemberStatus::Dead, Cause::None, LifeId::NONE);
        let dead = Record { status, cause, accuser, age_ms: 0, ..known };
        let record = deaths::reported_leave(cx, life).unwrap_or(dead);
        merge::replace(cx, server(cx), &record);
    }
}

/// The lives in doubt, ascending. Their records show whether the server still knows less, or knows
/// why a member is absent.
pub(in crate::engine) fn doubted(cx: &mut Context) -> Vec<LifeId> {
    let (now, following) = (cx.now, &mut cx.membership.following);
    // The server does not answer for a life that it has forgotten.
    following.doubts.retain(|_, since| *since + DOUBT_TIME * 2 > now);
    let mut lives: Vec<LifeId> = following.doubts.keys().copied().collect();
    lives.sort_unstable();
    lives
}

/// Notes that the server knows as much about a life as this node.
pub(in crate::engine) fn agree(cx: &mut Context, life: LifeId) {
    if cx.members.role().follows_server() {
        cx.membership.following.doubts.remove(&life);
    }
}

/// Notes that the server has the same digest as this node. That does not cover suspicions.
pub(in crate::engine) fn agree_on_all(cx: &mut Context) {
    for life in doubted(cx) {
        if cx.members.claim(life).is_none_or(|claim| claim.status != MemberStatus::Suspect) {
            agree(cx, life);
        }
    }
}

/// Handles a reply of the server whose digest differs. `whole`: its rows, if they explain all of
/// the difference.
///
/// While members write all the time, the digests are never equal. So this node is synced as well
/// when it has everything that the server had at an earlier reply.
pub(in crate::engine) fn on_reply(cx: &mut Context, whole: Option<&[DigestRow]>) {
    let goal = cx.membership.following.goal.take();
    if goal.as_ref().is_some_and(|rows| rows.iter().all(|row| has_reached(cx, row))) {
        on_caught_up(cx);
    }
    if !cx.store.is_synced() {
        cx.membership.following.goal = goal.or_else(|| whole.map(<[DigestRow]>::to_vec));
    }
}

/// Notes that this node has all that its server has. That is the cluster's state only if the server
/// is synced itself.
pub(in crate::engine) fn on_caught_up(cx: &mut Context) {
    if cx.members.claim(server(cx)).is_some_and(|claim| claim.stage == JoinStage::Synced) {
        cx.store.set_synced();
    }
}

/// Whether this node knows and holds what a row states, or something newer.
fn has_reached(cx: &Context, row: &DigestRow) -> bool {
    let rank = claim_rank(row.incarnation, row.status);
    match cx.members.get(row.nonce).filter(|member| member.is_present()) {
        Some(m) if row.status.is_present() => {
            m.claim.rank() >= rank && m.log.held().covers(&row.held)
        }
        // Unless it has come back since.
        Some(m) => m.claim.rank() > rank && !is_doubted(cx, row.nonce),
        None if row.status.is_present() => {
            cx.members.claim(row.nonce).is_some_and(|claim| claim.rank() > rank)
                && !is_doubted(cx, row.nonce)
        }
        None => true,
    }
}

fn is_doubted(cx: &Context, life: LifeId) -> bool {
    cx.membership.following.doubts.contains_key(&life)
}

/// Whether the server has known less about a life than this node for `time`.
fn has_lasted(cx: &mut Context, life: LifeId, time: Duration) -> bool {
    *cx.membership.following.doubts.entry(life).or_insert(cx.now) + time <= cx.now
}
