//! The transitions between the states of the lifecycle.

use crate::engine::Engine;
use crate::engine::discovery::observer::{observing, serving};
use crate::engine::lifecycle::departure::{self, Departure, Verdict};
use crate::engine::lifecycle::drain::Drain;
use crate::engine::lifecycle::flush::Flush;
use crate::engine::lifecycle::handoff::Handoff;
use crate::engine::lifecycle::state::Lifecycle;
use crate::engine::lifecycle::withdrawal::{self, Withdrawal};
use crate::engine::membership::{expiry, local};
use crate::engine::messaging::Sending;
use crate::engine::timers::Timer;
use crate::error::Status;
use crate::model::event::Level;

/// What causes a transition. The first three come from the application.
#[derive(Debug)]
pub(crate) enum Trigger {
    /// The application leaves, or its process exits.
    Leave,
    /// The same for an observer, which has no departure to announce.
    StopObserving,
    /// The application closes the node. If it has not left first, peers will see a crash.
    Close,
    /// Peers send no new work.
    Withdrawn,
    /// The accepted work is finished.
    Drained,
    /// `leave_timeout` has passed since the start of the withdrawal.
    DrainTimedOut,
    /// The running callbacks have returned, or their time has passed.
    Finished,
    /// Enough members have acknowledged the departure, or the time for that has passed.
    Announced(Verdict),
    /// The last entries and messages are safe, or were given up.
    Flushed,
}

impl Trigger {
    /// The reason in the log.
    fn reason(&self) -> &str {
        match self {
            Trigger::Leave | Trigger::StopObserving => "leave was called",
            Trigger::Close => "the node was closed without leaving",
            Trigger::Withdrawn => "no member sends it new work",
            Trigger::Drained => "all accepted work is finished",
            Trigger::DrainTimedOut => "leave_timeout has passed",
            Trigger::Finished => "no callback is awaited",
            Trigger::Announced(verdict) => &verdict.reason,
            Trigger::Flushed => "the flush has ended",
        }
    }
}

// These functions run on the application's thread, whose stack may have only 16 KiB. The large ones
// are not inlined, so that their frames do not add up.
impl Engine {
    /// Moves to the next state, and does what entering it requires.
    pub(in crate::engine) fn transition(&mut self, trigger: Trigger) {
        use Lifecycle::{Announcing, Draining, Finishing, Flushing, Running, Withdrawing};
        use Trigger::{
            Announced, Close, DrainTimedOut, Drained, Finished, Flushed, Leave, StopObserving,
            Withdrawn,
        };

        let state = std::mem::take(&mut self.lifecycle);
        let (former, reason) = (state.name(), trigger.reason().to_owned());
        self.lifecycle = match (state, trigger) {
            (Running, StopObserving) => self.stop_observing(),
            (Running, Leave) if self.cx.is_active() => self.start_withdrawing(),
            (Running, Close) => Flushing { flush: Flush::at_close(&self.cx), verdict: None },
            (Withdrawing { drain, .. }, Withdrawn | DrainTimedOut) => self.start_draining(drain),
            (Draining(drain), Drained) => {
                self.cx.store.await_running_callbacks();
                Drain::finish(&self.cx);
                self.end_drain(drain)
            }
            (Draining(drain), DrainTimedOut) => {
                self.cx.store.await_running_callbacks();
                drain.give_up(&self.cx);
                self.end_drain(drain)
            }
            (Finishing(drain), Finished) => self.start_announcing(drain.after_callbacks(&self.cx)),
            (Announcing { flush, .. }, Announced(verdict)) => {
                debug_assert!(!self.cx.is_staying(), "a verdict follows the announcement");
                Flushing { flush, verdict: Some(verdict) }
            }
            (Flushing { verdict, .. }, Flushed) => self.finish_leaving(verdict),
            (state, trigger) => {
                // The application may repeat its calls, or leave after the node has failed.
                let is_call = matches!(trigger, Leave | StopObserving | Close);
                debug_assert!(is_call, "{trigger:?} cannot happen while {former}");
                self.lifecycle = state;
                return;
            }
        };
        let next = self.lifecycle.name();
        self.cx.log(Level::Debug, || format!("lifecycle: {former} -> {next}: {reason}"));
        self.settle();
        self.messaging.send_now(&self.cx, self.lifecycle.sending());
    }

    /// Sends the messages that are due, and takes every step of a shutdown that is possible now.
    /// Ends each engine call.
    #[inline(never)]
    pub(in crate::engine) fn advance_lifecycle(&mut self) {
        self.messaging.advance(&mut self.cx, self.lifecycle.sending());
        if self.lifecycle.is_running() {
            return;
        }
        loop {
            let trigger = self.poll_state();
            self.settle();
            let Some(trigger) = trigger else { break };
            self.transition(trigger);
            self.messaging.advance(&mut self.cx, self.lifecycle.sending());
        }
        self.cx.timers.set(Timer::Leave, self.lifecycle.due().min(self.leases.retirement_due()));
    }

    /// Does the work of the current state. Returns the trigger that ends it, once it is done.
    #[inline(never)]
    fn poll_state(&mut self) -> Option<Trigger> {
        self.republish_if_needed();
        let has_retired = self.leases.advance_retirements(&mut self.cx);
        let (cx, messaging) = (&mut self.cx, &mut self.messaging);
        match &mut self.lifecycle {
            Lifecycle::Running | Lifecycle::Left => None,
            Lifecycle::Withdrawing { withdrawal, drain } => {
                let is_withdrawn = withdrawal.advance(cx, messaging);
                let timeout = drain.has_timed_out(cx.now).then_some(Trigger::DrainTimedOut);
                is_withdrawn.then_some(Trigger::Withdrawn).or(timeout)
            }
            Lifecycle::Draining(drain) => {
                let timeout = drain.has_timed_out(cx.now).then_some(Trigger::DrainTimedOut);
                let is_drained = Drain::is_finished(cx, messaging) && has_retired;
                is_drained.then_some(Trigger::Drained).or(timeout)
            }
            Lifecycle::Finishing(drain) => {
                drain.have_callbacks_finished(cx, messaging).then_some(Trigger::Finished)
            }
            Lifecycle::Announcing { departure, flush } => {
                let verdict = departure.advance(cx);
                if verdict.is_none() {
                    flush.advance(cx, messaging, &mut self.sync, true);
                }
                verdict.map(Trigger::Announced)
            }
            Lifecycle::Flushing { flush, .. } => {
                flush.advance(cx, messaging, &mut self.sync, false);
                flush.has_ended().then_some(Trigger::Flushed)
            }
        }
    }

    fn republish_if_needed(&mut self) {
        let cx = &mut self.cx;
        if let Some(handoff) = self.lifecycle.handoff()
            && handoff.must_republish(cx)
        {
            self.bans.republish_all(cx);
            self.carrier.republish_all(cx);
            handoff.on_republished(cx);
        }
    }

    fn stop_observing(&mut self) -> Lifecycle {
        debug_assert!(!self.cx.members.role().is_listed(), "a member announces its departure");
        observing::sign_off(&mut self.cx);
        self.cx.store.refuse_writes(Some(Status::Left));
        self.cx.set_left(true, "an observer does not wait for acknowledgements");
        Lifecycle::Left
    }

    #[inline(never)]
    fn start_withdrawing(&mut self) -> Lifecycle {
        debug_assert!(self.cx.is_staying(), "a node withdraws before it announces its departure");
        // Leadership ends with the call, and does not wait for the drain.
        self.leases.on_leave(&mut self.cx);
        let drain = Drain::start(&self.cx);
        let withdrawal = match withdrawal::tags_without_keys(&self.cx) {
            Some(tags) => Withdrawal::of_keys(&mut self.cx, &self.messaging, &tags),
            None => Withdrawal::of_topics(&self.cx),
        };
        Lifecycle::Withdrawing { withdrawal, drain }
    }

    fn start_draining(&mut self, drain: Drain) -> Lifecycle {
        debug_assert!(self.cx.store.is_leaving(), "a drain follows the withdrawal");
        self.cx.store.limit_sends_to_handlers();
        Lifecycle::Draining(drain)
    }

    fn end_drain(&mut self, drain: Drain) -> Lifecycle {
        if drain.waits_for_callbacks(&self.cx) {
            return Lifecycle::Finishing(drain);
        }
        self.start_announcing(drain)
    }

    #[inline(never)]
    fn start_announcing(&mut self, drain: Drain) -> Lifecycle {
        self.leases.abandon_retirements();
        let messages_until = drain.messages_until();
        if !self.cx.is_active() {
            // A later process has taken this node's ID during the drain.
            return Lifecycle::Flushing { flush: Flush::new(None, messages_until), verdict: None };
        }
        debug_assert!(self.cx.is_staying(), "a departure is announced once");
        // Replies and refusals must precede the departure, which ends all requests to this node.
        self.messaging.advance(&mut self.cx, Sending::Urgent);
        expiry::expire(&mut self.cx);
        self.remembering.write(&mut self.cx);
        self.bans.on_leave(&mut self.cx);
        self.carrier.on_leave(&mut self.cx);
        self.rumors.on_leave(&mut self.cx);
        departure::publish(&mut self.cx);
        local::drain_written(&mut self.cx);
        self.settle();
        let seeds = self.joining.unknown_admissions(&self.cx);
        let departure = Box::new(Departure::start(&mut self.cx, seeds, &self.messaging));
        self.messaging.notify_receivers(&mut self.cx);
        serving::dismiss(&mut self.cx);
        self.settle();
        // The process may end after this call, so the rumor waits for no further claims.
        self.rumors.flush_claims(&mut self.cx);
        let flush = Flush::new(Handoff::start(&mut self.cx), messages_until);
        Lifecycle::Announcing { departure, flush }
    }

    fn finish_leaving(&mut self, verdict: Option<Verdict>) -> Lifecycle {
        let cx = &mut self.cx;
        debug_assert!(!cx.store.flush.is_running(), "a node stops after its flush");
        if let Some(verdict) = verdict {
            match cx.store.flush.failure() {
                Some(reason) => cx.set_left(false, reason),
                None => cx.set_left(verdict.is_acknowledged, &verdict.reason),
            }
            cx.timers.stop(Timer::Exchange);
        }
        Lifecycle::Left
    }
}
