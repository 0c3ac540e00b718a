//! Orphaned journals: those of lives that departed before this node knew them.
//!
//! This node fetches the entries of such a life and passes them on, and its hosts read the
//! journals. The life does not become a member, because its address is not proven, and because
//! hosts expect no entries of a member that has never joined.

use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::engine::membership::{pieces, removal};
use crate::model::{Claim, LifeId};
use crate::wire::frame::Record;

/// Whether members send the entries of a life. For a departed one that ends after half of its grace
/// period, so that it ends everywhere before they are removed.
pub(crate) fn is_shared(cx: &Context, claim: &Claim) -> bool {
    claim.status.is_present() || claim.since + cx.settings.departed_grace / 2 > cx.now
}

/// Handles a record in `ORPHANS`. Returns whether the entries of its life are kept here.
pub(crate) fn adopt(cx: &mut Context, record: &Record) -> bool {
    let life = record.nonce;
    if cx.members.get(life).is_some() {
        return cx.members.role_of(life).is_listed();
    }
    let former = removal::latest_life(cx, &record.id);
    // A former member's journal was removed here on purpose. But the member may have been removed
    // because its address was reused, before its first message could arrive.
    let is_known = cx.members.was_member(life) && cx.store.hub.journals().has_dropped(life)
        || pieces::is_clearing(cx, life)
        || former.is_some_and(|life| cx.members.ring.contains(life))
        || cx.members.local().claim.life.id.as_str() == record.id;
    if is_known || record.status.is_present() || cx.members.banned.contains(&record.id) {
        return false;
    }
    let Some(claim) = Claim::from_record(record, &cx.store.contacts, cx.now) else { return false };
    let other = cx.store.members.orphans.by_id(&record.id);
    let is_former = removal::later_life(cx, &claim).is_some()
        || other.is_some_and(|other| other.life.rank() > claim.life.rank());
    if is_former || !is_shared(cx, &claim) || cx.members.orphans.len() >= cx.settings.max_members {
        return false;
    }
    // For example, a job with a fixed ID has run again while this node was cut off.
    former.into_iter().for_each(|former| removal::end_former_life(cx, former));
    give_way(cx, &claim);
    let member = Member::new(claim.into());
    cx.store.members.orphans.insert(member.claim.clone());
    cx.members.orphans.insert(life, member);
    true
}

/// Removes the orphaned journals of a life that is about to be added, and of its id.
pub(super) fn give_way(cx: &mut Context, claim: &Claim) {
    if cx.members.orphans.is_empty() {
        return;
    }
    // All at once, because the entries arrive again. Only then hosts get their events.
    if let Some(log) = cx.members.orphans.get_mut(&claim.nonce).and_then(|m| m.log.get_mut()) {
        while !log.clear(&cx.store) {}
    }
    remove(cx, claim.nonce);
    if let Some(former) = cx.store.members.orphans.by_id(claim.life.id.as_str()) {
        remove(cx, former.nonce);
    }
}

/// Removes the journals of owners that are banned, or whose grace period is over.
pub(crate) fn prune(cx: &mut Context) {
    let is_over = |claim: &Claim| {
        claim.since + cx.settings.departed_grace <= cx.now
            || cx.members.banned.contains(claim.life.id.as_str())
    };
    let over = cx.members.orphans.iter().filter(|(_, member)| is_over(&member.claim));
    for life in over.map(|(life, _)| *life).collect::<Vec<_>>() {
        remove(cx, life);
    }
}

fn remove(cx: &mut Context, life: LifeId) {
    if let Some(mut member) = cx.members.orphans.swap_remove(&life) {
        pieces::clear(cx, &mut member);
        cx.store.members.orphans.remove(life);
    }
}
