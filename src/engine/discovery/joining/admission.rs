//! Admits newcomers whose address is proven: at once, or during a surge a few at a time.
//!
//! If thousands were admitted together, no member would know the others, and all would compare
//! their tables again and again. With a pace, each newcomer meets members that know each other.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::members::claim::ClaimSource;
use crate::engine::membership::inform;
use crate::engine::membership::{merge, removal};
use crate::engine::timers::Timer;
use crate::model::{LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::Record;

/// Interval between two admissions during a surge: a few round trips of a LAN, so that a newcomer
/// meets members that know each other. It grows if this node lacks processor time.
const INTERVAL: Duration = Duration::from_millis(2);

/// Newcomers that wait for their turn.
#[derive(Debug, Default)]
pub(crate) struct Newcomers {
    /// Records by their turn, each with its last arrival.
    waiting: BTreeMap<u64, (Record, Time)>,
    /// The next turn. It goes round, so that each newcomer gets one.
    next: u64,
}

impl Newcomers {
    /// Admits the sender of a proven `JOIN`, now or later.
    pub(in crate::engine::discovery) fn add(&mut self, cx: &mut Context, record: Record) {
        let is_busy = cx.pace.queues_newcomers(cx.now) || !self.waiting.is_empty();
        if !is_busy || !is_new(cx, &record) {
            return admit(cx, record);
        }
        // A newcomer repeats its `JOIN`, so one without room comes again.
        if self.waiting.len() < cx.settings.max_members {
            self.waiting.insert(turn(cx, record.nonce), (record, cx.now));
        }
        if cx.timers.get(Timer::Admission) == Time::NEVER {
            self.schedule(cx);
        }
    }

    /// Admits the next newcomer that no other seed has admitted, and that has not left.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        while let Some((mut record, at)) = self.pop() {
            // A newcomer that does not repeat its `JOIN` may have crashed.
            let is_fresh = cx.now.since(at) < cx.settings.join_retry_max * 2;
            if is_fresh && cx.is_staying() && is_new(cx, &record) {
                record.age_ms = record.age_ms.saturating_add(cx.now.millis_since(at));
                admit(cx, record);
                break;
            }
        }
        self.schedule(cx);
    }

    fn pop(&mut self) -> Option<(Record, Time)> {
        let turn = *self.waiting.range(self.next..).chain(&self.waiting).next()?.0;
        self.next = turn.wrapping_add(1);
        self.waiting.remove(&turn)
    }

    fn schedule(&self, cx: &mut Context) {
        if !self.waiting.is_empty() {
            cx.timers.set(Timer::Admission, cx.now + INTERVAL + cx.pace.health.lag() / 4);
        }
    }
}

/// Whether a record adds a member. Lives of one id must not wait, because the challenge orders
/// them.
fn is_new(cx: &Context, record: &Record) -> bool {
    record.status.is_present()
        && cx.members.claim(record.nonce).is_none()
        && removal::latest_life(cx, &record.id).is_none()
}

/// Place in the queue. Each seed has another order, so that they admit different newcomers.
fn turn(cx: &Context, life: LifeId) -> u64 {
    life.0.wrapping_mul(cx.me().0 | 1)
}

/// Merges the record of a joining member, and sends it the data for its first comparison.
fn admit(cx: &mut Context, record: Record) {
    let (life, address) = (record.nonce, record.address);
    let is_newcomer = !cx.members.contains(life);
    if record.status.is_present() {
        // A former life that was admitted elsewhere could not raise its generation. It gets the
        // record of the later one, and stops writing unless that process is gone.
        merge::merge(cx, life, record, ClaimSource::Own);
    }
    if cx.members.claim(life).is_some_and(|c| c.status == MemberStatus::Dead) {
        // The newcomer returns from behind a partition. It refutes, and is admitted with its
        // next packet.
        inform::notify_accused(cx, life, Some(address));
    }
    if !cx.members.get(life).is_some_and(|m| m.is_present()) {
        return;
    }
    let Some(to) = cx.members.target(life) else { return };
    if is_newcomer {
        // Announce the newcomer, because a round trip has proven its address.
        cx.effects.push(Effect::Announce(life));
    }
    inform::send_records(cx, to, &[cx.me()]);
    // The comparison must include what this join causes. For example, a restarted member replaces
    // its former instance, and this node reports a pending handoff of that instance's values.
    cx.effects.push(Effect::Admitted { life, is_newcomer });
}
