//! Keeps broadcasts for the members that were already unreachable when this node joined.
//!
//! Example: B is cut off, and the job C joins through A. C learns of B's death, but not of B's
//! topics. It therefore queues every broadcast for B, for as long as A would. If B returns, it
//! discards the messages on topics to which it does not listen.

use std::collections::BTreeMap;

use crate::engine::context::Context;
use crate::engine::membership::deaths;
use crate::engine::membership::merge::OLD_CLAIM;
use crate::engine::messaging::lanes::Lanes;
use crate::engine::messaging::reunions::listens;
use crate::error::Status;
use crate::model::{LifeId, PUBLISHER_TAG};
use crate::time::Time;

#[derive(Debug)]
struct Member {
    /// When it entered the member table. Its topics arrive a little later.
    met_at: Option<Time>,
    has_warned: bool,
}

#[derive(Debug, Default)]
pub(super) struct Unmet {
    members: BTreeMap<LifeId, Member>,
}

/// The end of the grace of a dead member that may still listen.
fn grace_end(cx: &Context, life: LifeId) -> Option<Time> {
    let claim = deaths::claim(cx, life).filter(|claim| claim.is_cut_off())?;
    let is_replaced = cx
        .members
        .ring
        .iter()
        .filter_map(|other| cx.members.claim(*other))
        .any(|present| present.address == claim.address || present.life.id == claim.life.id);
    let is_ignored = claim.tags.contains_key(PUBLISHER_TAG)
        || cx.members.banned.contains(claim.life.id.as_str());
    (!is_replaced && !is_ignored).then(|| claim.since + cx.settings.message_grace)
}

impl Unmet {
    /// Handles the report that a member has departed.
    pub(super) fn on_departure(&mut self, cx: &Context, life: LifeId) {
        if !cx.settings.message_grace.is_zero()
            && self.members.len() < deaths::DEATHS_MAX
            && !cx.members.was_member(life)
            && !self.members.contains_key(&life)
            && grace_end(cx, life).is_some_and(|end| cx.now < end)
        {
            self.members.insert(life, Member { met_at: None, has_warned: false });
            cx.store.members.set_unmet(life, true);
        }
    }

    pub(super) fn on_added(&mut self, now: Time, life: LifeId) {
        self.members.entry(life).and_modify(|member| member.met_at = Some(now));
    }

    /// Warns at the first message that waits for such a member.
    pub(super) fn on_kept(&mut self, cx: &Context, life: LifeId) {
        if let Some(member) = self.members.get_mut(&life).filter(|member| !member.has_warned)
            && let Some(claim) = deaths::claim(cx, life)
        {
            member.has_warned = true;
            let text = format!(
                "member {} was already unreachable when this node joined; it misses this node's \
                 messages unless it returns within message_grace, and before this node stops",
                claim.label()
            );
            cx.warn_now("stalled_receiver", Status::Timeout, text);
        }
    }

    /// Releases the members that have returned or exited, or whose grace has ended. A topic that
    /// arrives even later gets a gap, as after any reunion.
    pub(super) fn review(&mut self, cx: &Context, lanes: &mut Lanes) {
        self.members.retain(|life, member| {
            let end = member.met_at.map(|at| at + OLD_CLAIM).or_else(|| grace_end(cx, *life));
            if end.is_some_and(|end| cx.now < end) {
                return true;
            }
            cx.store.members.set_unmet(*life, false);
            if member.met_at.is_none() || !listens(cx, *life) {
                lanes.withdraw(cx, *life, end.is_some() && member.met_at.is_none());
            }
            false
        });
    }
}
