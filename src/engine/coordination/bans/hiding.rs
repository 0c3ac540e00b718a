//! What hosts see when a ban starts or ends: events, hidden entries, and the state of this node.

use std::sync::Arc;

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::coordination::bans::Bans;
use crate::engine::effects::Effect;
use crate::engine::membership::removal::latest_life;
use crate::engine::membership::{local, update};
use crate::error::Status;
use crate::model::event::{Level, kind};
use crate::model::keys::key;
use crate::model::{Ban, LifeId, NodeState};
use crate::store::entries::entry::Entry;

/// Entries of a banned member that hosts could see when the ban took effect. When the ban is
/// lifted, hosts get events for the changes since then.
#[derive(Clone, Debug, Default)]
pub(super) struct Hidden {
    pub seen: Arc<[Entry]>,
}

impl Bans {
    /// Applies the bans that have started or ended, in one step for hosts. Their order is unknown,
    /// so the members in between may never have been present together.
    pub(super) fn apply_all(
        &mut self,
        cx: &mut Context,
        ids: &[String],
        before: &HashMap<String, Hidden>,
    ) {
        let lives: Vec<LifeId> = ids.iter().filter_map(|id| latest_life(cx, id)).collect();
        if lives.is_empty() {
            return;
        }
        if lives.contains(&cx.me()) {
            let is_banned = self.in_force.contains_key(cx.members.local().claim.life.id.as_str());
            if is_banned && is_bannable(cx.store.state()) {
                cx.store.refuse_writes(Some(Status::Banned));
            }
            local::drain_all(cx);
        }
        cx.store.clone().hub.in_one_step(|| {
            update::show_together(cx, &[], &lives);
            ids.iter().for_each(|id| self.apply(cx, id, before.get(id)));
        });
    }

    /// Applies a ban that has started, or has ended if `before` is given: the entries that hosts
    /// saw.
    fn apply(&mut self, cx: &mut Context, id: &str, before: Option<&Hidden>) {
        let Some(life) = latest_life(cx, id) else { return };
        let is_banned = before.is_none();
        debug_assert_eq!(is_banned, self.in_force.contains_key(id), "only a change is applied");
        if is_banned {
            let shown = cx.members.get(life).into_iter().flat_map(|m| m.log.shown());
            let seen: Arc<[Entry]> =
                shown.filter(|entry| entry.is_visible(cx.now)).cloned().collect();
            if let Some(hidden) = self.in_force.get_mut(id) {
                hidden.seen = seen;
            }
        }
        cx.counters.members_banned += u64::from(is_banned);
        let level = if is_banned { cx.warnings.level_of_loss(cx.now) } else { Level::Info };
        cx.log(level, || {
            let label = cx.members.claim(life).map(|claim| claim.label());
            let member = label.as_deref().unwrap_or(id);
            format!("member {member} is {}", if is_banned { "banned" } else { "no longer banned" })
        });
        if let Some(view) = cx.members.view(life) {
            // A banned member is not present, though it keeps its place on the ring.
            cx.effects.push(Effect::RingChanged);
            cx.effects.push(Effect::BanChanged(life));
            let event = if is_banned { kind::MEMBER_BANNED } else { kind::MEMBER_UNBANNED };
            cx.store.member_changed(event, &view);
        }
        if let Some(Hidden { seen }) = before {
            report_changes(cx, life, seen);
        }
        if life == cx.me() {
            let why = if is_banned { self.why_banned(cx, id) } else { String::new() };
            update_state(cx, is_banned, &why);
        }
    }

    /// Why this node is banned, for its host.
    fn why_banned(&self, cx: &Context, id: &str) -> String {
        match self.list(cx).into_iter().find(|ban| ban.member == id && ban.by != key::HEARTBEAT) {
            Some(Ban { by, reason, left, .. }) => {
                let time = left.map_or(String::new(), |left| format!(" for {left:.0?}"));
                let colon = if reason.is_empty() { "" } else { ": " };
                format!("member {by:?} has banned this node{time}{colon}{reason}")
            }
            None => {
                "its heartbeat did not reach another member within heartbeat_expiration; the next \
                     heartbeat to arrive ends the ban"
                    .to_owned()
            }
        }
    }
}

fn is_bannable(state: NodeState) -> bool {
    matches!(state, NodeState::Starting | NodeState::Joined | NodeState::Alone)
}

fn update_state(cx: &mut Context, is_banned: bool, why: &str) {
    let state = cx.store.state();
    if is_banned && is_bannable(state) {
        cx.set_state(NodeState::Banned, why);
    } else if !is_banned && state == NodeState::Banned {
        cx.store.refuse_writes(None);
        cx.store.set_state(NodeState::Joined, "the ban of this node was lifted");
    }
}

/// Reports to hosts how the entries of a member differ from what they saw before its ban.
fn report_changes(cx: &Context, life: LifeId, seen: &[Entry]) {
    let Some(member) = cx.members.get(life) else { return };
    let of_life = seen.iter().filter(|entry| entry.head().life.nonce == life);
    let mut seen: HashMap<&str, &Entry> = of_life.map(|entry| (entry.key(), entry)).collect();
    let mut unchanged = Vec::new();
    for entry in member.log.shown() {
        let before = seen.remove(entry.key());
        if entry.is_visible(cx.now) {
            if before.is_some_and(|before| before.is_same_write(entry)) {
                unchanged.push(entry);
            } else {
                cx.store.notify_changed(entry, cx.now);
            }
        } else if before.is_some() {
            cx.store.notify_gone(entry, cx.now);
        }
    }
    // The remaining entries were deleted, and their tombstones are collected already.
    let mut gone: Vec<&Entry> = seen.into_values().collect();
    gone.sort_by_key(|entry| entry.seq());
    gone.into_iter().for_each(|entry| cx.store.notify_gone(entry, cx.now));
    cx.store.hub.unbanned(life, unchanged.into_iter(), cx.now);
}
