//! Records in rumors. A payload names only lives, so that each try sends their latest claims.

use crate::engine::context::Context;
use crate::engine::rumor::collector::Collector;
use crate::model::LifeId;
use crate::wire::frame::Record;

/// Approximate size of a record in bytes, with an id of the usual length and some tags.
pub(super) const RECORD_BYTES: usize = 128;

/// The records of the lives that are known.
pub(super) fn of(cx: &Context, lives: &[LifeId]) -> Vec<Record> {
    lives.iter().filter_map(|life| Some(cx.members.claim(*life)?.to_record(cx.now))).collect()
}

/// Size in bytes of the record of a life; 0 if the life is unknown.
fn size(cx: &Context, life: LifeId) -> usize {
    let mut bytes = Vec::with_capacity(RECORD_BYTES);
    if let Some(claim) = cx.members.claim(life) {
        claim.to_record(cx.now).put(&mut bytes);
    }
    bytes.len()
}

/// Splits lives into parts whose records fit `room` bytes.
pub(super) fn split(cx: &Context, lives: &[LifeId], room: usize) -> Vec<Vec<LifeId>> {
    let mut queue = queue();
    lives.iter().for_each(|life| add(cx, &mut queue, *life));
    std::iter::from_fn(|| (!queue.is_empty()).then(|| queue.take(cx.now, room).collect())).collect()
}

/// A queue of lives. It has each one once, because only the latest claim is sent.
pub(super) fn queue() -> Collector<LifeId> {
    Collector::new(1)
}

/// Adds a life to a queue.
pub(super) fn add(cx: &Context, queue: &mut Collector<LifeId>, life: LifeId) {
    queue.add(life, size(cx, life), life);
}
