//! Follows a changed claim: updates the indexes, and reports the change to hosts, peers and the
//! other rooms.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::members::claim::shared_tags;
use crate::engine::membership::changes;
use crate::model::event::kind;
use crate::model::{Claim, JoinStage, LifeId, WEIGHT_TAG, with_tag};
use crate::store::members::MemberView;

/// Adds this node to the table and to the store.
pub(crate) fn insert_local(cx: &mut Context, claim: Claim) {
    let life = claim.nonce;
    cx.members.insert(claim);
    if !cx.members.role_of(life).is_listed() {
        return; // it knows itself, but is no member
    }
    show(cx, life);
    refresh(cx, life);
    changes::touch(cx, life, changes::settle_time(cx));
}

/// Puts a member into the table that hosts read. Returns what they see.
pub(crate) fn show(cx: &Context, life: LifeId) -> Option<MemberView> {
    let view = cx.members.view(life).filter(|_| cx.members.contains(life))?;
    cx.store.put_member(&view, &cx.members.get(life)?.claim, cx.now);
    Some(view)
}

/// Removes lives from the table that hosts read, and shows others, in one step.
pub(crate) fn show_together(cx: &Context, removed: &[LifeId], shown: &[LifeId]) {
    let row = |life: &LifeId| Some((cx.members.view(*life)?, cx.members.get(*life)?.claim.clone()));
    cx.store.change_members(removed, &shown.iter().filter_map(row).collect::<Vec<_>>(), cx.now);
}

/// Updates the indexes after a change of a claim.
pub(crate) fn refresh(cx: &mut Context, life: LifeId) {
    if cx.members.refresh(life) {
        cx.effects.push(Effect::RingChanged);
    }
}

/// Follows a change of nothing but a member's stage. Owners change, but there is no member event.
pub(crate) fn report_stage(cx: &mut Context, life: LifeId) {
    show(cx, life);
    cx.store.member_stage_changed();
    changes::touch(cx, life, changes::settle_time(cx));
    cx.effects.push(Effect::StatusChanged(life));
}

/// Makes this member synced. Its stage changes first, so that an application which has waited for
/// the sync finds the node among the owners.
pub(crate) fn become_synced(cx: &mut Context) {
    if !cx.store.settle_damage(cx.now) {
        return;
    }
    // A node that starts alone may still meet a cluster that has run all the time.
    if let Some(since) = cx.store.settle_outdated(cx.now)
        && cx.members.synced_peers() == 0
    {
        cx.effects.push(Effect::StartedOutdated(since));
    }
    apply_drains(cx);
    set_own_stage(cx, JoinStage::Synced);
    cx.store.set_synced();
    cx.effects.push(Effect::Synced);
}

/// Applies the drains just before the sync takes effect. A drained member's weight of 0 goes into
/// the record that announces its stage, so that no node ever sees it as an owner.
fn apply_drains(cx: &mut Context) {
    cx.store.review_drain_targets(cx.now);
    if cx.members.local().claim.stage != JoinStage::Synced
        && cx.is_staying()
        && cx.store.anticipate_drain(cx.now)
        && let Some(tags) = with_tag(&cx.members.local().claim.tags, WEIGHT_TAG, "0")
    {
        cx.members.edit_claim(cx.me(), |claim| claim.contact_mut().tags = shared_tags(&tags));
    }
}

/// Changes the stage in this member's record, and announces it.
pub(crate) fn set_own_stage(cx: &mut Context, stage: JoinStage) {
    if cx.members.local().claim.stage == stage || !cx.is_staying() {
        return;
    }
    // A node without seeds is synced before anybody can have its record.
    let is_known = cx.settings.has_seeds() || cx.counters.datagrams_sent > 0;
    cx.members.edit_claim(cx.me(), |claim| {
        claim.contact_mut().stage = stage;
        claim.incarnation += u64::from(is_known);
    });
    report_stage(cx, cx.me());
    if is_known {
        cx.effects.push(Effect::AnnounceStage);
    }
}

/// Reports a changed claim to hosts, peers and the other rooms. `event`: one of [`kind`].
pub(crate) fn report(cx: &mut Context, life: LifeId, event: u32) {
    if !cx.members.role_of(life).is_listed() {
        return;
    }
    let Some(view) = show(cx, life) else { return };
    refresh(cx, life);
    // Rumors bring verdicts of failure detection to all members at about the same time. The
    // comparison waits for that.
    let is_verdict = event & (kind::MEMBER_SUSPECTED | kind::MEMBER_ALIVE | kind::MEMBER_DEAD) != 0;
    changes::touch(cx, life, if is_verdict { changes::settle_time(cx) } else { Duration::ZERO });
    cx.store.member_changed(event, &view);
    cx.effects.push(Effect::StatusChanged(life));
}
