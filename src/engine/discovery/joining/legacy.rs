//! Which members of older releases count as synced, although they do not state their stage.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::discovery::joining::join::Joining;
use crate::engine::members::member::{ESTABLISHED_AFTER, Member};
use crate::model::keys::key;
use crate::model::{JoinStage, MemberStatus};
use crate::time::Time;

/// Older members that start within this time of each other count as one cohort. A join takes less,
/// so a member that is older than the cohort has had time to receive the state.
const COHORT: Duration = Duration::from_secs(1);

/// Whether this member has the cluster's state. `cutoff`: see [`legacy_cutoff`].
pub(super) fn counts_as_synced(cx: &Context, member: &Member, cutoff: Time) -> bool {
    member.claim.stage == JoinStage::Synced
        && (states_stage(cx, member) || member.claim.since <= cutoff)
}

/// Whether a member is known to run a release that states its stage: those publish their version.
fn states_stage(cx: &Context, member: &Member) -> bool {
    cx.store.entry(key::VERSION, member.claim.nonce).is_some()
}

/// Members of older releases do not state their stage. One counts as synced if it had started by
/// the time that this returns.
pub(super) fn legacy_cutoff(cx: &Context, joining: &Joining) -> Time {
    let established = cx.now.back(ESTABLISHED_AFTER);
    // The oldest member counts even if it misses answers, because many joining nodes keep it busy.
    // A banned member must not keep younger members from counting, because they outrank it.
    let others = cx.members.others().filter(|(life, _)| !cx.store.members.is_banned(*life));
    let alive = others
        .map(|(_, m)| m)
        .filter(|m| m.claim.status == MemberStatus::Alive && m.claim.stage == JoinStage::Synced);
    let Some(oldest) = alive.min_by_key(|m| m.claim.since) else {
        // The last source may be a member that is leaving, and flushes its state to this node.
        return if joining.may_find_more(cx) { established } else { Time::NEVER };
    };
    let cohort = oldest.claim.since + COHORT;
    // While the oldest member is in touch, younger ones may still be receiving its state too.
    let is_in_touch = oldest.peer.contact().heard > established;
    match (joining.may_find_more(cx), is_in_touch) {
        (true, true) => established.min(cohort),
        (true, false) => established,
        (false, true) => cohort,
        (false, false) => established.max(cohort),
    }
}
