//! Plans the comparison and the notices to observers that follow a change.

use std::time::Duration;

use rand::RngExt;

use crate::engine::context::Context;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::time::Time;

/// Delay between a change and the notice of it to observers, so that a burst shares one notice.
const NOTICE_DELAY: Duration = Duration::from_millis(5);

/// Further delay for each observer. So a member sends about 1,000 notices a second at most, however
/// many observers it serves.
const NOTICE_SPREAD: Duration = Duration::from_millis(1);

/// Notes a change of a member's claim or entries, so that the next gossip interval compares it.
/// `settle`: time that a rumor may need to bring the change to all members.
pub(in crate::engine) fn touch(cx: &mut Context, life: LifeId, settle: Duration) {
    cx.members.note_change(life);
    let observers = cx.members.observers.len() as u32;
    if observers > 0 && cx.timers.get(Timer::Notice) == Time::NEVER {
        cx.timers.set(Timer::Notice, cx.now + NOTICE_DELAY + NOTICE_SPREAD * observers);
    }
    let interval = cx.last_exchange + cx.settings.gossip_interval;
    let earliest = interval.max(cx.now + settle);
    if cx.timers.get(Timer::Exchange) <= earliest {
        return;
    }
    // A rumor reaches all members at about the same time. Without the random part both members
    // of each pair would send a request.
    let spread = if cx.settings.rumors { settle.mul_f64(cx.rng.random()) } else { Duration::ZERO };
    cx.timers.set(Timer::Exchange, interval.max(cx.now + settle + spread));
}

/// Time that a change waits for a comparison, because a rumor may be carrying it.
pub(in crate::engine) fn settle_time(cx: &Context) -> Duration {
    cx.settings.gossip_settle.min(cx.settings.gossip_interval)
}
