//! Periodic work that needs no exact time. It shares the timer `Housekeeping`, so that an idle node
//! wakes rarely.

use crate::engine::Engine;
use crate::engine::discovery::observer::serving;
use crate::engine::input::housekeeping;
use crate::engine::input::rejected;
use crate::engine::input::seal_following;
use crate::engine::input::test_cut;
use crate::engine::membership::key_proofs;
use crate::engine::report::version;
use crate::engine::timers::Timer;
use crate::model::event::Level;

impl Engine {
    /// Does all chores, and plans the next time.
    pub(in crate::engine) fn keep_house(&mut self) {
        self.cx.timers.set(Timer::Housekeeping, self.cx.now + housekeeping::INTERVAL);
        self.prune_members();
        self.cx.store.age_arrivals();
        self.cx.store.review_drain_targets(self.cx.now);
        self.cx.store.report_offers(self.cx.now, |_| true);
        self.check_self();
        self.repeat_requests();
        self.review_seal();
        if !self.observes() {
            self.do_chores_of_member();
        }
        self.warn();
        self.hurry_seeds();
        self.prune_rooms();
    }

    /// Removes the peers whose time is over, so that the other chores skip them.
    fn prune_members(&mut self) {
        let cx = &mut self.cx;
        housekeeping::prune(cx, &mut self.pruned);
        serving::prune(cx);
    }

    /// Forgets the old state of the rooms.
    fn prune_rooms(&mut self) {
        let cx = &mut self.cx;
        self.detector.prune(cx);
        self.bans.prune(cx);
        self.sync.prune(cx);
        self.rumors.prune(cx.now);
        cx.pushes.prune(cx.now, &mut cx.pace.controller.uplink);
        let members = &cx.members;
        let is_known = |life| members.contains(life) || members.departed.get(life).is_some();
        cx.sealer.arrivals.prune(members.len() + members.departed.len(), is_known);
    }

    /// Looks for signs that this process was restored from a snapshot, or copied.
    fn check_self(&mut self) {
        self.own_numbers.correct(&mut self.cx);
        self.sync.look_at_own_content(&mut self.cx);
        self.copies.look(&mut self.cx);
    }

    /// Tries again what has failed, or got no answer.
    fn repeat_requests(&mut self) {
        housekeeping::retry_streams(&mut self.cx);
        key_proofs::look(&mut self.cx);
        self.latest.repeat(&mut self.cx, &mut self.sync);
    }

    fn do_chores_of_member(&mut self) {
        self.review_hosts(false);
        self.review_drain();
        let cx = &mut self.cx;
        seal_following::publish(cx);
        if let Some(own) = self.version.take_if(|_| version::is_due(cx)) {
            version::publish(cx, own);
        }
        housekeeping::share_wake_up(cx, self.detector.next_ring_probe());
        self.sync.offer_journals(cx);
        let expired = self.heartbeat.check_others(cx);
        self.bans.ban_expired(cx, &expired);
        self.messaging.keep_house(cx);
        self.detector.sample_congestion(cx);
        for life in self.messaging.stalled_receivers(cx) {
            self.detector.on_messages_stalled(cx, life);
        }
        self.isolation.look(cx);
        self.leases.on_timeout(cx);
        cx.store.review_seats(cx.now, cx.clocks.steady);
        cx.store.review_services(cx.now);
        self.path_faults.look(cx, &mut self.detector);
        self.alerts.update(cx);
    }

    /// Sends the warnings that have waited.
    fn warn(&mut self) {
        let cx = &mut self.cx;
        self.foreign_key.look(cx);
        rejected::warn_of_unused_keys(cx);
        test_cut::remind(cx);
        if let Some(summary) = cx.warnings.take_summary() {
            cx.log(Level::Warn, || summary);
        }
    }

    /// Tries the seeds sooner if this node has lost many members, or all.
    fn hurry_seeds(&mut self) {
        let cx = &mut self.cx;
        if let Some(pause) = self.isolation.seed_pause(cx) {
            self.joining.seeds.retry_within(cx, pause);
        }
        self.joining.seeds.hurry_if_lonely(cx);
        self.joining.seeds.hurry_if_all_gone(cx);
    }
}
