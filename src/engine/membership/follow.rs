//! How an observer adopts what its server states about members.
//!
//! An observer takes part in no decision. It believes the member that serves it, and sends no
//! record to anybody. A record of a higher rank counts at once. One of a lower rank may be a late
//! packet, or the observer has a new server on the other side of a partition. It counts if the
//! server states it for a while.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::claim::ClaimSource;
use crate::engine::membership::merge::{self, MergeOutcome};
use crate::engine::membership::{pieces, removal};
use crate::model::{Cause, Claim, LifeId, MemberStatus, claim_rank};
use crate::wire::frame::Record;

/// Time after which a record of a lower rank counts. Longer than any packet is under way.
const DOUBT_TIME: Duration = Duration::from_secs(5);

/// The member that serves this observer; 0 if there is none, or if this node is a member.
pub(in crate::engine) fn server(cx: &Context) -> LifeId {
    cx.members.following.as_ref().map_or(LifeId::NONE, |following| following.server)
}

/// Adopts a record that the server has sent.
pub(in crate::engine) fn follow(cx: &mut Context, record: &Record) -> MergeOutcome {
    let (life, server) = (record.nonce, server(cx));
    let rank = claim_rank(record.incarnation, record.status);
    let known = cx.members.claim(life).map(Claim::rank);
    let is_older = known.is_some_and(|known| rank < known) && !is_revived(cx, record);
    if life == cx.me() || is_older && !has_lasted(cx, life) {
        return MergeOutcome::Stale;
    }
    agree(cx, life);
    if known == Some(rank) {
        return MergeOutcome::Stale;
    }
    if cx.members.contains(life) {
        merge::replace(cx, server, record);
        return MergeOutcome::Applied;
    }
    if record.status.is_present() && pieces::is_clearing(cx, life) {
        return MergeOutcome::Deferred;
    }
    let outcome = merge::merge_new_life(cx, server, record, ClaimSource::Direct);
    if cx.members.contains(life) {
        removal::forget(cx, life);
    }
    outcome
}

/// Whether the server has revived a member after its death; see [`super::revival`].
fn is_revived(cx: &Context, record: &Record) -> bool {
    cx.members.claim(record.nonce).is_some_and(|known| {
        (known.status, record.status) == (MemberStatus::Dead, MemberStatus::Alive)
            && known.incarnation == record.incarnation
            && record.age_ms < cx.now.millis_since(known.since)
    })
}

/// Handles a member that the server does not know. If that lasts, the member counts as dead.
pub(in crate::engine) fn on_absent(cx: &mut Context, life: LifeId) {
    let Some(known) = cx.members.get(life).map(|m| m.claim.to_record(cx.now)) else { return };
    if has_lasted(cx, life) {
        agree(cx, life);
        let (status, cause, accuser) = (MemberStatus::Dead, Cause::None, LifeId::NONE);
        let record = Record { status, cause, accuser, age_ms: 0, ..known };
        merge::replace(cx, server(cx), &record);
    }
}

/// Notes that the server knows as much about a life as this node.
pub(in crate::engine) fn agree(cx: &mut Context, life: LifeId) {
    if let Some(following) = &mut cx.members.following {
        following.doubts.remove(&life);
    }
}

/// Notes that the server knows the same as this node.
pub(in crate::engine) fn agree_on_all(cx: &mut Context) {
    if let Some(following) = &mut cx.members.following {
        following.doubts.clear();
    }
}

/// Whether the server has known less about a life than this node for [`DOUBT_TIME`].
fn has_lasted(cx: &mut Context, life: LifeId) -> bool {
    let now = cx.now;
    let Some(following) = &mut cx.members.following else { return false };
    *following.doubts.entry(life).or_insert(now) + DOUBT_TIME <= now
}
