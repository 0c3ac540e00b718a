//! Feeds the meters of [`crate::engine::pace`], which choose the way of later rumors.

use crate::engine::context::Context;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::time::Time;

/// Notes that a rumor of an owner has caused work.
pub(super) fn note_load(cx: &mut Context, owner: LifeId) {
    if cx.pace.controller.uplink.is_queueing(cx.now) {
        cx.pace.load.note_strain(cx.now);
    }
    cx.pace.load.note(cx.now, owner, cx.members.peer_count(), cx.pace.health.lag(), &cx.tuning);
}

/// Notes that this node has more entries to send than rumors can carry.
pub(super) fn note_flood(cx: &mut Context) {
    if cx.is_staying() {
        cx.pace.flood.begin(cx.now, cx.store.written_bytes());
        cx.timers.set(Timer::Cut, cx.pace.flood.next_cut().unwrap_or(Time::NEVER));
    }
}

/// Notes a number of new claims.
pub(super) fn note_claims(cx: &mut Context, claims: usize) {
    cx.pace.surge.note_claims(cx.now, claims, cx.members.len(), &cx.tuning);
}
