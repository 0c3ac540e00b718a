//! What the network reports to the detector: connections, closed ports, and failed transfers.

use std::net::SocketAddr;

use crate::engine::context::Context;
use crate::engine::detector::Detector;
use crate::engine::detector::path::{self, Lost};
use crate::engine::detector::reason::ProbeReason;
use crate::engine::effects::Effect;
use crate::engine::{Reached, SendFailure};
use crate::model::LifeId;

impl Detector {
    /// Notes the result of a TCP connection.
    pub(crate) fn on_connected(&mut self, cx: &mut Context, to: SocketAddr, reached: Reached) {
        if self.proxies.control() == Some(to) {
            match (reached, present_at(cx, to)) {
                (Reached::Accepted | Reached::Proxy, _) => {}
                (Reached::Other, Some(life)) => self.on_control_closed(cx, life),
                _ => self.end_control(cx, false),
            }
        }
        match reached {
            Reached::Accepted | Reached::Proxy => self.closed_ports.on_accepted(to),
            Reached::Silent => self.closed_ports.on_silent(to),
            Reached::Refused | Reached::Other => {}
        }
        self.judge(cx, to, reached);
        let lacking = cx.outbox.paths.without_streams().find(|life| is_at(cx, *life, to));
        match (reached, lacking) {
            (Reached::Other, _) => self.on_greeting_failed(cx, to, "they are closed immediately"),
            (Reached::Refused, Some(life)) => {
                self.check_path(cx, life, Lost::Connection("connection refused"))
            }
            (Reached::Silent, Some(life)) => {
                self.check_path(cx, life, Lost::Connection("no answer"))
            }
            _ => {}
        }
    }

    /// Handles the network's report that an address is unreachable. `is_closed`: its host says that
    /// no process has the port.
    pub(crate) fn on_unreachable(&mut self, cx: &mut Context, to: SocketAddr, is_closed: bool) {
        self.probes.on_unreachable(cx, to);
        if is_closed {
            self.closed_ports.on_report(cx.now, to);
        }
    }

    /// Handles a connection that was accepted, and whose greeting got no answer.
    pub(crate) fn on_greeting_unanswered(&mut self, cx: &mut Context, to: SocketAddr) {
        if self.closed_ports.has_only_tcp(cx.now, to) {
            cx.counters.connects_other += 1;
            self.judge(cx, to, Reached::Other);
        }
        self.on_greeting_failed(cx, to, "they get no response");
    }

    /// Handles the answer of the expected life to a greeting: bytes pass in both directions.
    pub(crate) fn on_greeting_answered(&mut self, cx: &mut Context, to: SocketAddr) {
        if self.proxies.control() == Some(to) {
            self.end_control(cx, true);
        }
        let Some(life) = greeted_at(cx, to) else { return };
        if cx.outbox.paths.lacks_streams(life) {
            cx.effects.push(Effect::PathChanged(life));
        }
        cx.outbox.paths.on_greeted(life);
    }

    /// Handles a greeting without the right answer, if it was to show whether streams pass.
    fn on_greeting_failed(&mut self, cx: &mut Context, to: SocketAddr, symptom: &'static str) {
        let Some(life) = greeted_at(cx, to) else { return };
        if cx.outbox.paths.lacks_streams(life) {
            self.check_path(cx, life, Lost::Greeting(symptom));
        } else if !cx.members.role_of(life).answers_probes() {
            path::on_stream_lost(cx, life);
        } else {
            self.check_path(cx, life, Lost::Stream(SendFailure::Broken, symptom.into()));
        }
    }

    /// Handles the answer of a member to which something was lost.
    pub(super) fn on_path_answered(&mut self, cx: &mut Context, life: LifeId, lost: &Lost) {
        match (lost, cx.members.target(life)) {
            (Lost::Control, _) => self.on_control_failed(cx),
            (Lost::Greeting(_), Some(to)) => self.proxies.note(cx.now, to.address),
            _ => {}
        }
        if let Some(next) = path::on_answered(cx, life, lost) {
            self.check_path(cx, life, next);
        }
    }

    /// Warns the host that datagrams have brought a peer what streams have not.
    pub(crate) fn on_streams_dropped(cx: &mut Context, life: LifeId) {
        path::warn_of_proxy(cx, life, "the data does not arrive");
    }

    /// Notes that a message of a member is arriving. Only a process on its host can send it.
    pub(crate) fn on_receiving(&mut self, cx: &mut Context, sender: LifeId, from: SocketAddr) {
        let now = cx.now;
        if let Some(member) =
            cx.members.get_mut(sender).filter(|m| m.claim.address.ip() == from.ip())
        {
            member.peer.recent_mut().sending = now;
        }
    }

    /// Handles a failed stream. A probe shows whether the member is gone or only TCP is blocked.
    pub(crate) fn on_stream_failed(
        &mut self,
        cx: &mut Context,
        to: SocketAddr,
        why: SendFailure,
        error: &str,
    ) {
        let observer = || cx.members.observers.keys().copied().find(|life| is_at(cx, *life, to));
        let Some(life) = present_at(cx, to).or_else(observer) else { return };
        if why == SendFailure::NotRead {
            // A stopped member reads nothing either.
            if cx.outbox.paths.watch.is_denied(cx.now, life) {
                path::on_stream_lost(cx, life);
            }
        } else if !cx.members.role_of(life).answers_probes() {
            // It ends without notice, so a failure is worth no warning.
            if why != SendFailure::QueueFull {
                cx.outbox.paths.on_stream_failed(cx.now, life);
                cx.effects.push(Effect::PathChanged(life));
            }
        } else if !path::on_own_failure(cx, life, why, error) {
            self.check_path(cx, life, Lost::Stream(why, error.into()));
        }
    }

    /// Handles the loss of several large datagrams. A small probe shows whether the size is the
    /// cause.
    pub(crate) fn on_datagrams_lost(&mut self, cx: &mut Context, life: LifeId) {
        if cx.members.role_of(life).answers_probes() {
            self.check_path(cx, life, Lost::Datagrams);
        } else {
            path::narrow_without_probe(cx, life);
        }
    }

    /// Handles a member that has not acknowledged messages for a while. A probe with relays shows
    /// whether only this node is cut off from it.
    pub(crate) fn on_messages_stalled(&mut self, cx: &mut Context, life: LifeId) {
        let is_alive = cx.members.claim(life).is_some_and(|claim| !claim.status.is_accused());
        if is_alive && self.probes.indirect.is_relayed(life) {
            path::warn_no_direct_path(cx, life);
        } else {
            self.probes.start_sweep(cx, life);
        }
    }

    pub(super) fn check_path(&mut self, cx: &mut Context, life: LifeId, lost: Lost) {
        if cx.members.role_of(life).answers_probes()
            && !self.probes.any(life, |r| matches!(r, ProbeReason::Path(_)))
        {
            self.probes.start(cx, life, ProbeReason::Path(lost));
        }
    }
}

/// The present member at an address.
fn present_at(cx: &Context, address: SocketAddr) -> Option<LifeId> {
    let is_there = |life: &&LifeId| {
        **life != cx.me() && cx.members.get(**life).is_some_and(|m| m.claim.address == address)
    };
    cx.members.ring.iter().find(is_there).copied()
}

/// Whether a peer is present at an address.
fn is_at(cx: &Context, life: LifeId, address: SocketAddr) -> bool {
    cx.members.get(life).is_some_and(|m| m.is_present() && m.claim.address == address)
}

/// The peer at an address whose streams fail or are in doubt.
fn greeted_at(cx: &Context, address: SocketAddr) -> Option<LifeId> {
    let paths = &cx.outbox.paths;
    paths.without_streams().chain(paths.watch.greeted()).find(|life| is_at(cx, *life, address))
}
