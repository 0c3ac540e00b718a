//! Retries the seeds ahead of schedule when this node may have lost its cluster.

use std::time::Duration;

use super::Seeds;
use crate::engine::context::Context;
use crate::engine::discovery::joining::pauses::{JITTER, lost_seed_pause};
use crate::engine::discovery::joining::seed::Seed;

impl Seeds {
    /// Tries all seeds at once after an absence of this node.
    pub(crate) fn retry_all(&mut self, cx: &mut Context) {
        for seed in &mut self.list {
            (seed.next, seed.is_periodic) = (cx.now, false);
            seed.backoff = Duration::ZERO;
            seed.look_up.hasten(cx.now);
        }
        self.bootstrap.restart();
        self.schedule(cx);
    }

    /// Looks up and tries each seed after `pause` at the latest.
    pub(crate) fn retry_within(&mut self, cx: &mut Context, pause: Duration) {
        for seed in &mut self.list {
            seed.next = seed.next.min(cx.now + pause);
            seed.look_up.hasten(cx.now + pause);
        }
        self.schedule(cx);
    }

    /// Tries the seeds often while none of them is a member any more. A seed that restarts has no
    /// other way to find its cluster, and runs without the cluster's state until it is found.
    pub(crate) fn hurry_if_all_gone(&mut self, cx: &mut Context) {
        let is_gone = |seed: &&mut Seed| seed.answered.is_some() && !seed.is_self();
        if !cx.members.role().joins()
            || !self.list.iter_mut().any(|seed| is_gone(&seed))
            || self.have_led_to_member(cx)
        {
            return;
        }
        let pause = lost_seed_pause(cx);
        for seed in self.list.iter_mut().filter(is_gone) {
            seed.next = seed.next.min(cx.now + pause);
            seed.look_up.hasten(cx.now + pause);
        }
        self.schedule(cx);
    }

    /// Shortens the long pauses of a member, if it has lost all others.
    pub(crate) fn hurry_if_lonely(&mut self, cx: &mut Context) {
        if cx.members.has_company() {
            return;
        }
        let pause = cx.settings.join_retry_max.mul_f64(1.0 + JITTER);
        for seed in &mut self.list {
            seed.look_up.hasten(cx.now + pause / 2);
            if !seed.is_self() {
                seed.next = seed.next.min(cx.now + pause);
            }
        }
        self.schedule(cx);
    }
}
