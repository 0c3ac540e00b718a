//! Finds a second process that runs this node's life, as when a snapshot of a virtual machine is
//! resumed twice. One of the two ends.
//!
//! Members cannot tell the two apart, so the processes settle it themselves:
//!
//! 1. A node in doubt sends a query to its own life, at an address where the other may be.
//! 2. A process that has not sent this query answers that the life is taken. If it has run for a
//!    shorter time, it is the copy, and queries in return.
//! 3. A node that gets the answer to its open query ends, and notifies the other.
//!
//! A node that answers closes its own query, so both never end. An answer counts only for the token
//! of an open query, so a recorded one ends nobody.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::membership::{newcomer, refute};
use crate::model::event::Level;
use crate::model::{LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::{CopyStep, Frame};

/// Time for which a query waits for its answer. Long enough to repeat it, so that one lost packet
/// hides no copy.
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);

/// Minimum interval between queries at this node's own address. A host with several addresses has a
/// reason for them all the time.
const OWN_INTERVAL: Duration = Duration::from_secs(5);

/// Difference up to which two processes count as having run equally long. More than a query takes.
const RUN_MARGIN: Duration = Duration::from_secs(1);

/// The search for another process with this node's life.
#[derive(Debug)]
pub(crate) struct Copies {
    /// Start of this node, moved on by its pauses. A copy has not run while it was a snapshot.
    started: Time,
    /// Token of the last query, and until when that is open.
    token: u64,
    until: Time,
    /// The address that this node has left a moment ago, and until when it is queried.
    former: Option<(SocketAddr, Time)>,
    /// Whether the own address is to be queried, and the earliest time for it.
    doubts_own: bool,
    own_after: Time,
    /// Token of the last query that this node has answered, until its sender has ended.
    answered: Option<u64>,
}

impl Copies {
    /// No doubt yet.
    pub(crate) fn new(now: Time) -> Copies {
        Copies {
            started: now,
            token: 0,
            until: now,
            former: None,
            doubts_own: false,
            own_after: now,
            answered: None,
        }
    }

    /// Follows a pause. This process may be a snapshot that was taken while a query was open.
    pub(crate) fn on_pause(&mut self, now: Time, pause: Duration) {
        (self.started, self.until) = ((self.started + pause).min(now), now);
    }

    /// Follows a change of this node's address. The original may still run at the former one.
    pub(crate) fn on_moved(&mut self, cx: &mut Context, former: SocketAddr) {
        if cx.members.len() > 1 {
            self.former = Some((former, cx.now + QUERY_TIMEOUT));
            self.send_query(cx, former);
        }
    }

    /// Follows a record that has this life at another address. The record may be forged, so the
    /// query is an answer to its packet.
    pub(crate) fn on_seen_at(&mut self, cx: &mut Context, address: SocketAddr) {
        if cx.is_staying() {
            let query = self.query(cx);
            cx.answer(Target { address, nonce: cx.me() }, &query);
        }
    }

    /// Follows a member's request for this node's record. It sends one if packets come from another
    /// address than the advertised one, where the original may run.
    pub(crate) fn on_record_requested(&mut self) {
        self.doubts_own = true;
    }

    /// Sends the queries that are due. Call it about once a second.
    pub(crate) fn look(&mut self, cx: &mut Context) {
        self.former = self.former.filter(|(_, until)| *until > cx.now);
        if let Some((former, _)) = self.former {
            self.send_query(cx, former);
        }
        // The answers to a copy go to the original if the settings of both name its address.
        let is_unanswered = cx.silence.is_long() && !cx.settings.advertise.is_empty();
        if (self.doubts_own || is_unanswered) && self.own_after <= cx.now {
            (self.doubts_own, self.own_after) = (false, cx.now + OWN_INTERVAL);
            self.send_query(cx, cx.members.local().claim.address);
        }
    }

    fn send_query(&mut self, cx: &mut Context, address: SocketAddr) {
        if cx.is_staying() && cx.outbox.routes.reaches(address) {
            let query = self.query(cx);
            cx.send(Target { address, nonce: cx.me() }, &query);
        }
    }

    /// The open query, or a new one.
    fn query(&mut self, cx: &Context) -> Frame<'static> {
        let address = cx.members.local().claim.address;
        if self.until <= cx.now {
            // Copies draw the same random numbers. They differ in what has happened to them since.
            let history = cx.now.as_micros() ^ cx.counters.datagram_bytes_received.rotate_left(32);
            self.token = cx.address_token(Target { address, nonce: LifeId(history) });
            self.until = cx.now + QUERY_TIMEOUT;
        }
        let run_ms = cx.now.millis_since(self.started);
        Frame::Copy(CopyStep::Query { token: self.token, run_ms, address })
    }

    /// Handles `COPY` in a packet of this node's own life.
    pub(crate) fn on_step(&mut self, cx: &mut Context, from: SocketAddr, step: CopyStep) {
        if !cx.is_staying() {
            return;
        }
        let back = Target { address: from, nonce: cx.me() };
        let own = &cx.members.local().claim;
        match step {
            CopyStep::Query { token, .. } if token == self.token => {}
            CopyStep::Query { token, run_ms, address } => {
                let has_run_less =
                    cx.now.since(self.started) + RUN_MARGIN < Duration::from_millis(run_ms);
                // If both advertise one address, the members reach the one that is there.
                let answer = if has_run_less && address != own.address {
                    self.query(cx)
                } else {
                    (self.until, self.answered) = (cx.now, Some(token));
                    Frame::Copy(CopyStep::Taken(token))
                };
                cx.answer(back, &answer);
            }
            CopyStep::Taken(token) if token == self.token && self.until > cx.now => {
                cx.send(back, &Frame::Copy(CopyStep::Ended(token, own.incarnation)));
                let text = format!(
                    "this process is a clone of the one at {from}, for example because a VM \
                     snapshot was resumed twice, and only one of them can be member {:?}; close \
                     this node and open a new one, with a different id or none",
                    cx.members.local().claim.life.id
                );
                newcomer::give_up_id(cx, &text);
            }
            CopyStep::Ended(token, incarnation) if self.answered == Some(token) => {
                self.answered = None;
                take_back(cx, from, incarnation);
            }
            CopyStep::Taken(_) | CopyStep::Ended(..) => {}
        }
    }
}

/// Undoes what members have believed of a copy that has ended: its address, and its entries.
fn take_back(cx: &mut Context, copy: SocketAddr, incarnation: u64) {
    refute::refute(cx, incarnation, MemberStatus::Alive);
    cx.sealer.end_salt();
    cx.effects.push(Effect::MayBeRestored);
    if cx.warnings.allow(cx.now, "copy") {
        cx.log(Level::Warn, || {
            format!("a clone of this process was running at {copy}, and has stopped")
        });
    }
}
