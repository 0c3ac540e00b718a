//! The states of a node's lifecycle, and the packets that each state waits for.

use std::net::SocketAddr;

use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::lifecycle::departure::{Departure, Verdict};
use crate::engine::lifecycle::drain::Drain;
use crate::engine::lifecycle::flush::Flush;
use crate::engine::lifecycle::handoff::Handoff;
use crate::engine::lifecycle::withdrawal::Withdrawal;
use crate::engine::messaging::{Messaging, Sending};
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{DigestRow, Readable};

/// Where a node is in its lifecycle. It only moves down this list.
#[derive(Debug, Default)]
pub(crate) enum Lifecycle {
    /// The application has not asked the node to stop.
    #[default]
    Running,
    /// The node gives up its keys and then its topics, so that peers send it no new work. It still
    /// serves what arrives, and the application can use the whole API.
    Withdrawing { withdrawal: Withdrawal, drain: Drain },
    /// The node finishes what it has accepted. New messages can be sent only while a handler is
    /// busy, so that an endless sender cannot prolong the drain.
    Draining(Drain),
    /// The node lets the callbacks return that were running at the end of the drain.
    Finishing(Drain),
    /// The node has left the member list, and waits for acknowledgements. The flush has already
    /// started, so that a process that exits loses no time.
    Announcing { departure: Box<Departure>, flush: Flush },
    /// The node waits until its last entries and messages are safe. There is no verdict if it stops
    /// without leaving.
    Flushing { flush: Flush, verdict: Option<Verdict> },
    /// The node has stopped.
    Left,
}

impl Lifecycle {
    /// The state's name in the log.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Lifecycle::Running => "running",
            Lifecycle::Withdrawing { .. } => "withdrawing",
            Lifecycle::Draining(_) => "draining",
            Lifecycle::Finishing(_) => "finishing",
            Lifecycle::Announcing { .. } => "announcing",
            Lifecycle::Flushing { .. } => "flushing",
            Lifecycle::Left => "left",
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        matches!(self, Lifecycle::Running)
    }

    /// When the state must be checked again, even if no packet arrives.
    pub(super) fn due(&self) -> Time {
        match self {
            Lifecycle::Running | Lifecycle::Left => Time::NEVER,
            Lifecycle::Withdrawing { withdrawal, drain } => withdrawal.due().min(drain.due()),
            Lifecycle::Draining(drain) => drain.due(),
            Lifecycle::Finishing(drain) => drain.callbacks_due(),
            Lifecycle::Announcing { departure, flush } => departure.due().min(flush.due()),
            Lifecycle::Flushing { flush, .. } => flush.due(),
        }
    }

    /// Stops waiting for the application's work.
    pub(crate) fn cut_drain_short(&mut self, now: Time) {
        if let Lifecycle::Withdrawing { drain, .. }
        | Lifecycle::Draining(drain)
        | Lifecycle::Finishing(drain) = self
        {
            drain.cut_short(now);
        }
    }

    /// How messages are sent in this state.
    pub(crate) fn sending(&self) -> Sending {
        match self {
            Lifecycle::Running => Sending::Normal,
            Lifecycle::Withdrawing { .. } | Lifecycle::Draining(_) | Lifecycle::Finishing(_) => {
                Sending::Urgent
            }
            Lifecycle::Announcing { flush, .. } | Lifecycle::Flushing { flush, .. } => {
                flush.sending()
            }
            Lifecycle::Left => Sending::Ended,
        }
    }

    /// What the node is waiting for, in words.
    pub(crate) fn describe(&self, cx: &Context, messaging: &Messaging) -> String {
        match self {
            Lifecycle::Running => "it has not started to leave".to_owned(),
            Lifecycle::Withdrawing { .. } => {
                "the other members have yet to confirm that it takes no new work".to_owned()
            }
            Lifecycle::Draining(_) => Drain::describe(cx, messaging),
            Lifecycle::Finishing(_) => "one of its callbacks has not returned".to_owned(),
            Lifecycle::Announcing { departure, .. } => departure.describe(cx),
            Lifecycle::Flushing { flush, .. } => flush.describe(cx, messaging),
            Lifecycle::Left => "it has just left".to_owned(),
        }
    }

    /// The departure, while it waits for acknowledgements.
    pub(crate) fn departure(&mut self) -> Option<&mut Departure> {
        match self {
            Lifecycle::Announcing { departure, .. } => Some(departure),
            _ => None,
        }
    }

    pub(super) fn handoff(&mut self) -> Option<&mut Handoff> {
        match self {
            Lifecycle::Announcing { flush, .. } | Lifecycle::Flushing { flush, .. } => {
                flush.handoff()
            }
            _ => None,
        }
    }

    /// Handles the rows of a statement.
    pub(crate) fn on_rows(&mut self, cx: &mut Context, sender: LifeId, rows: &[DigestRow]) {
        if let Lifecycle::Withdrawing { withdrawal, .. } = self {
            withdrawal.on_rows(cx, sender, rows);
        } else if let Some(handoff) = self.handoff() {
            handoff.on_rows(cx, sender, rows);
        }
    }

    /// Handles `READABLE`.
    pub(crate) fn on_readable(&mut self, sender: LifeId, readable: &Readable) {
        if let Some(handoff) = self.handoff() {
            handoff.on_readable(sender, readable);
        }
    }

    /// Notes the result of a TCP connection.
    pub(crate) fn on_connected(&mut self, now: Time, to: SocketAddr, reached: Reached) {
        if let Some(departure) = self.departure() {
            departure.on_connected(now, to, reached);
        }
        if let Some(handoff) = self.handoff() {
            handoff.on_connected(now, to, reached);
        }
    }

    /// Notes that a peer has answered on a TCP connection.
    pub(crate) fn on_greeting_answered(&mut self, to: SocketAddr) {
        if let Some(departure) = self.departure() {
            departure.on_greeting_answered(to);
        }
        if let Some(handoff) = self.handoff() {
            handoff.on_greeting_answered(to);
        }
    }
}
