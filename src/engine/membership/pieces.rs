//! Large logs that are changed in pieces, one for each wake-up; see [`crate::engine::log`].

use crate::engine::context::Context;
use crate::engine::log::Known;
use crate::engine::members::member::Member;
use crate::engine::membership::state::Backlog;
use crate::engine::timers::Timer;
use crate::model::{LifeId, MemberStatus};
use crate::time::Time;

/// Plans the next pieces of a member's log, if there are any.
pub(crate) fn add(cx: &mut Context, life: LifeId) {
    if cx.members.get(life).is_some_and(|member| member.log.has_pieces()) {
        cx.membership.backlog.changed.insert(life);
        cx.timers.set(Timer::Backlog, cx.now);
    }
}

/// Removes the entries of a removed member from the store. Returns what was known of them.
pub(crate) fn clear(cx: &mut Context, member: &mut Member) -> Known {
    let mut known = member.log.known();
    if member.claim.status == MemberStatus::Left {
        known = Known::up_to(known.highest); // It never returns, so this saves memory.
    }
    if let Some(mut log) = member.log.take()
        && !log.clear(&cx.store)
    {
        cx.membership.backlog.removed.insert(member.claim.nonce, log);
        cx.timers.set(Timer::Backlog, cx.now);
    }
    known
}

/// Whether entries of a removed life are left. If it returned now, readers would see them again.
pub(crate) fn is_clearing(cx: &Context, life: LifeId) -> bool {
    cx.membership.backlog.removed.contains_key(&life)
}

/// Makes one piece.
pub(crate) fn on_timeout(cx: &mut Context) {
    let backlog = &mut cx.membership.backlog;
    if let Some(life) = backlog.changed.pop_first() {
        if let Some(log) = cx.members.get_mut(life).and_then(|member| member.log.get_mut()) {
            log.next_piece(&cx.store, cx.now);
        }
        add(cx, life);
    } else if let Some((life, mut log)) = backlog.removed.pop_first()
        && !log.clear(&cx.store)
    {
        backlog.removed.insert(life, log);
    }
    let backlog = &cx.membership.backlog;
    if !backlog.changed.is_empty() || !backlog.removed.is_empty() {
        cx.timers.set(Timer::Backlog, cx.now);
    }
}

/// Checks that a timer is set while pieces are left.
pub(crate) fn check_invariants(cx: &Context) -> Result<(), String> {
    let Backlog { changed, removed } = &cx.membership.backlog;
    let is_idle = changed.is_empty() && removed.is_empty();
    if !is_idle && cx.timers.get(Timer::Backlog) == Time::NEVER {
        return Err("logs have pieces left, and no timer is set".to_owned());
    }
    Ok(())
}
