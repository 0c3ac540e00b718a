//! Chooses the lanes whose backlog a full send buffer drops.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::engine::context::Context;
use crate::engine::messaging::sender::Sender;
use crate::model::LifeId;

/// The lanes whose backlog starts with the same chunk.
#[derive(Default)]
struct Group {
    members: Vec<LifeId>,
    /// Number of lanes that hold the chunk, in this group or not.
    holders: usize,
    backlog: usize,
    has_present_member: bool,
}

/// The receivers to drop next, or none if the sender has to wait. They are dropped together,
/// because a chunk is freed only by its last lane. Members within their grace go first, and then
/// the largest backlog.
pub(super) fn choose(cx: &Context, lanes: &[(LifeId, &Sender)]) -> Vec<LifeId> {
    let is_kept = |life: LifeId| cx.store.members.is_in_grace(life);
    let is_stopped = |life: LifeId, lane: &Sender| is_kept(life) || lane.is_stalled(cx, life);
    let slow = lanes.iter().filter(|it| it.1.has_slow_path(cx, it.0) && !is_stopped(it.0, it.1));
    let slow_off_host = slow.clone().filter(|it| cx.members.is_off_host(it.0)).count();
    let slow = slow.count();
    let mut groups: BTreeMap<u64, Group> = BTreeMap::new();
    for &(life, lane) in lanes {
        let Some(oldest) = lane.oldest() else { continue };
        // For example, A broadcasts to B on its own host, and to C and D over its slow uplink. C
        // and D fall behind B, but it is A that has to slow down. B does not use that link.
        let (slow, receivers) = if cx.members.is_off_host(life) {
            (slow_off_host, oldest.receivers_off_host)
        } else {
            (slow, oldest.receivers)
        };
        let is_link_shared = slow > 1 && 2 * slow >= receivers;
        if is_stopped(life, lane) || lane.is_lagging(cx) && !is_link_shared {
            let group = groups.entry(oldest.preceding).or_default();
            group.members.push(life);
            group.holders = Arc::strong_count(oldest);
            group.backlog = group.backlog.max(lane.backlog());
            group.has_present_member |= !is_kept(life);
        }
    }
    let freeing = groups.into_values().filter(|group| group.members.len() == group.holders);
    let chosen = freeing.max_by_key(|group| (!group.has_present_member, group.backlog));
    chosen.map(|group| group.members).unwrap_or_default()
}
