//! Applying segments: entries of other members that arrive here.

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::log::limits::Limits;
use crate::engine::log::{Applied, Destination};
use crate::engine::members::member::Member;
use crate::engine::membership::changes;
use crate::engine::membership::pieces;
use crate::engine::pace::repeat_guard::RepeatKey;
use crate::engine::sync::requests::{Requests, request_from_owner};
use crate::error::Status;
use crate::model::LifeId;
use crate::model::event::Level;
use crate::store::entries::entry::ENTRY_OVERHEAD;
use crate::wire::frame::Part;
use crate::wire::segment::Segment;

/// What has become of a segment.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Arrived {
    /// More is held than before.
    pub is_news: bool,
    /// Entries must be fetched again that were refused for lack of memory.
    pub lacks_entries: bool,
}

/// Maximum memory in bytes of all values that have arrived in part: four of the default
/// `max_value_size`. The largest one may exceed it.
const PARTIAL_BYTES_MAX: usize = 64 << 20;

/// Bytes of one value between two counts of that memory. A count scans all members, and each value
/// may exceed the limit by this much.
const COUNTED_BYTES: u64 = (PARTIAL_BYTES_MAX / 1024) as u64;

/// Handles a part of a value that is too large to be read. Its entry is refused at once, because
/// its sender would otherwise repeat it for ever.
///
/// A false part would make an entry disappear here, so only the owner's counts if it can send one.
pub(super) fn refuse(cx: &mut Context, requests: &mut Requests, sender: LifeId, part: &Part<'_>) {
    let owner = part.segment.head.owner;
    let is_reached = |m: &Member| m.is_present() && cx.outbox.routes.reaches(m.claim.address);
    if sender == owner || !cx.members.get(owner).is_some_and(is_reached) {
        // The size may exceed the address space.
        let size = usize::try_from(part.total).unwrap_or(usize::MAX);
        apply(cx, requests, sender, &part.segment, size);
        // The segment lacks the value, whose first bytes name the version of a shared value.
        if let (0, Some(entry)) = (part.offset, part.segment.entries().next())
            && let Some(member) = cx.members.get(owner).filter(|_| owner != cx.me())
        {
            cx.store.note_refused(cx.now, &member.claim.life, entry.key, part.bytes);
        }
    } else if cx.may_repeat(owner, RepeatKey::Numbers) {
        request_from_owner(cx, owner);
    }
}

/// Whether there is room for a part of an owner's value.
pub(super) fn may_collect(cx: &Context, owner: LifeId, part: &Part<'_>) -> bool {
    let Some(log) = cx.members.get(owner).map(|member| &member.log) else { return false };
    let continues =
        log.partial().is_some_and(|(seq, size)| seq == part.seq() && part.offset <= size);
    let end = part.offset + part.bytes.len() as u64;
    if part.offset > 0 && continues && part.offset / COUNTED_BYTES == end / COUNTED_BYTES {
        return true;
    }
    let others = cx.members.other_owners();
    let others = others.filter(|(life, _)| *life != owner);
    let (sum, largest) = others
        .map(|(_, member)| member.log.partial_memory())
        .fold((0, 0), |(sum, largest), memory| (sum + memory, memory.max(largest)));
    // If all values had to wait, none would ever be complete.
    sum < PARTIAL_BYTES_MAX || log.partial_memory() >= largest
}

/// Applies a segment of `sender`. `unread`: see [`Limits::unread`].
pub(super) fn apply(
    cx: &mut Context,
    requests: &mut Requests,
    sender: LifeId,
    segment: &Segment<'_>,
    unread: usize,
) -> Arrived {
    cx.counters.segments_received += 1;
    cx.counters.resets_received += u64::from(segment.head.reset);
    let owner = segment.head.owner;
    if owner == cx.me() {
        return Arrived::default(); // Only this node writes its entries.
    }
    if may_have_expired_in_socket(cx, segment) {
        return Arrived::default();
    }
    let more = segment.bytes().len() + segment.count() * ENTRY_OVERHEAD;
    let max = cx.settings.state_size_max();
    let limits = Limits {
        keys: cx.settings.max_keys_per_member,
        bytes: cx.settings.max_state_size_per_member,
        value: cx.settings.max_value_size,
        memory: cx.memory.limit_of(cx.now, &cx.members, max, (owner, more)),
        unread,
    };
    let Some(member) = cx.members.get_mut(owner) else {
        cx.counters.segments_unknown_owner += 1;
        cx.request_owner(sender, owner);
        return Arrived::default();
    };
    if member.log.is_repairing() && segment.head.reset && sender != owner {
        return Arrived::default(); // Only the owner can repair its entries.
    }
    let highest = segment.head.to.max(segment.head.end).max(segment.head.floor);
    if sender == owner {
        member.log.get_or_alloc().note_stated(highest);
    } else if !member.log.is_plausible(highest) {
        cx.counters.numbers_implausible += 1;
        if cx.may_repeat(owner, RepeatKey::Numbers) {
            request_from_owner(cx, owner);
        }
        return Arrived::default();
    }
    let life = &member.claim.life;
    let (now, began) = (cx.now, cx.began);
    let to = Destination { life, store: &cx.store, limits: &limits, now, began };
    let log = member.log.get_or_alloc();
    let before = log.memory();
    let applied = cx.store.hub.in_one_batch(owner, || log.apply(segment, &to));
    let arrived = Arrived { is_news: applied.advanced, lacks_entries: log.lacks_entries() };
    cx.memory.note(before, log.memory());
    cx.members.refresh_expiry(owner);
    pieces::add(cx, owner);
    requests.on_entries(cx, sender, &segment.head);
    report(cx, owner, applied);
    arrived
}

/// Whether a segment has an entry whose TTL may have run out while this process was paused. TTLs
/// travel as remaining time, so applying it would revive the entry. The comparisons that follow a
/// pause of `suspicion_min` fetch the segment again, with current TTLs.
fn may_have_expired_in_socket(cx: &Context, segment: &Segment<'_>) -> bool {
    let queued = cx.pace.health.queued_time(cx.now);
    let is_at_risk = |ttl_ms: u64| (1..=queued.as_millis()).contains(&u128::from(ttl_ms));
    queued >= cx.settings.suspicion_min
        && segment.entries().any(|entry| entry.ttl_ms.is_some_and(is_at_risk))
}

fn report(cx: &mut Context, owner: LifeId, applied: Applied) {
    cx.counters.entries_applied += applied.new as u64;
    cx.counters.entries_known += applied.known as u64;
    cx.counters.entries_refused += applied.refused.len() as u64;
    if applied.advanced {
        changes::touch(cx, owner, changes::settle_time(cx));
        cx.effects.push(Effect::EntriesArrived(owner));
    } else {
        cx.counters.segments_useless += 1;
    }
    if applied.is_full {
        warn_full(cx, owner);
    }
    for (key, reason) in applied.refused {
        let Some(view) = cx.members.view(owner) else { break };
        let text =
            format!("{key:?} of member {} is not stored on this node: {reason}", view.label());
        cx.store.alerts.raise("refused", &text);
        cx.store.hub.entry_refused(&view, &key, &text);
        if cx.warnings.allow(cx.now, "refused") {
            let count = cx.counters.entries_refused;
            cx.log(Level::Warn, || format!("{text} ({count} refused so far)"));
        }
    }
}

/// Warns that new entries are refused, because those of all members use too much memory.
fn warn_full(cx: &mut Context, owner: LifeId) {
    let Some(member) = cx.members.claim(owner).map(|claim| claim.contact.clone()) else { return };
    let (used, max) = (cx.memory.used(), cx.settings.state_size_max());
    cx.warn("memory", Status::Limit, || {
        format!(
            "new entries of member {} are not stored on this node: other members' entries use \
             {used} bytes of memory, and max_state_size is {max}; raise it, or publish less data",
            member.label()
        )
    });
}

/// Warns that a value of `bytes` does not fit in memory. Anti-entropy sends it again.
pub(super) fn warn_out_of_memory(cx: &mut Context, owner: LifeId, bytes: u64) {
    let Some(member) = cx.members.view(owner) else { return };
    cx.warn("memory", Status::NoResources, || {
        format!(
            "out of memory while receiving a value of {bytes} bytes from member {}; give this \
             process more memory, or publish less data",
            member.label()
        )
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::model::MemberStatus;
    use crate::wire::segment::{SegmentBuilder, WireEntry};

    const STEP: usize = 1 << 20;

    /// Receives the next bytes of a large value. Returns whether it is complete.
    fn receive(cx: &mut Context, owner: LifeId, total: usize) -> bool {
        let mut builder = SegmentBuilder::new(owner, 0, 0, false);
        let (seq, key, type_url, value) = (1, "k", "", &b""[..]);
        let (deleted, age_ms, ttl_ms) = (false, 0, None);
        builder.push(&WireEntry { seq, deleted, key, type_url, value, age_ms, ttl_ms });
        let body = builder.finish(seq);
        let segment = Segment::decode(&body).unwrap();
        let offset = cx.members.get(owner).and_then(|m| m.log.partial()).map_or(0, |p| p.1);
        let part = Part { offset, total: total as u64, segment, bytes: &[1; STEP] };
        let now = cx.now;
        may_collect(cx, owner, &part)
            && cx.members.get_mut(owner).is_some_and(|m| {
                m.log.get_or_alloc().add_part(now, now, &part, true).unwrap().is_some()
            })
    }

    #[test]
    fn large_values_of_many_owners_arrive_in_bounded_memory() {
        let mut engine = engine(Settings::default());
        let mut owners: Vec<LifeId> = (2..7).map(LifeId).collect();
        for owner in &owners {
            engine.merge_for_test(START, LifeId(9), record(*owner, 1, MemberStatus::Alive));
        }
        let cx = &mut engine.cx;
        for _ in 0..1000 {
            owners.retain(|owner| !receive(cx, *owner, 40 * STEP));
            let memory: usize = cx.members.others().map(|(_, m)| m.log.partial_memory()).sum();
            assert!(memory <= 3 * PARTIAL_BYTES_MAX, "{memory} bytes");
        }
        assert!(owners.is_empty(), "{owners:?} wait for ever");
    }
}
