//! Refutes wrong claims about this node with a higher incarnation, as in SWIM.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::membership::changes;
use crate::engine::pace::repeat_guard::RepeatKey;
use crate::model::MemberStatus;

/// Maximum difference between two claims about a life that needs no confirmation by the life
/// itself. Incarnations rise by one at a time. A broken member can make others believe higher ones,
/// and the life must always have a higher one left to refute with.
pub(crate) const INCARNATION_STEP_MAX: u64 = 1 << 20;

/// Minimum interval at which this node refutes claims with an incarnation that it has never had.
/// With [`INCARNATION_STEP_MAX`], its own one needs 27 years to the highest of all.
const FALSE_INCARNATION_INTERVAL: Duration = Duration::from_millis(100);

/// Whether a claim about this node has an incarnation that no member can have believed at once.
pub(crate) fn is_beyond_refuting(cx: &Context, incarnation: u64) -> bool {
    incarnation > cx.members.local().claim.incarnation.saturating_add(INCARNATION_STEP_MAX)
}

/// Refutes a claim about this node, if it is wrong.
pub(crate) fn refute(cx: &mut Context, incarnation: u64, status: MemberStatus) {
    let (me, now) = (cx.me(), cx.now);
    let local = &cx.members.local().claim;
    let is_wrong = status != local.status || incarnation > local.incarnation;
    let is_never_had = incarnation > local.incarnation;
    // Also for an outdated claim: a paused node refutes the suspicion before it reads of its death.
    if status == MemberStatus::Dead && local.status.is_present() {
        cx.effects.push(Effect::DeclaredDead(incarnation.min(local.incarnation)));
    }
    if is_wrong
        && incarnation >= local.incarnation
        && !is_beyond_refuting(cx, incarnation)
        && local.status.is_present()
        && (!is_never_had
            || cx.repeats.allow(now, me, me, RepeatKey::Refuted, FALSE_INCARNATION_INTERVAL))
    {
        cx.members.edit_claim(me, |claim| claim.incarnation = incarnation + 1);
        cx.counters.refutations += 1;
        // A suspected node has answered too slowly.
        cx.adjust_health(1);
        changes::touch(cx, cx.me(), Duration::ZERO);
        cx.effects.push(Effect::Announce(cx.me()));
        cx.effects.push(Effect::MayBeRestored);
    }
}
