//! What connections, echoes and closed ports show about a silent member.
//!
//! Behind a [proxy](super::proxies), and with `tcp_probes=off`, an ICMP echo takes the place of the
//! connection: a host that answers it counts as one that accepts. Without an answer the cause stays
//! unknown, because many networks drop echoes and many processes may not send them.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::detector::Detector;
use crate::engine::detector::path::Lost;
use crate::engine::detector::reason::ProbeReason;
use crate::engine::link::outbox::Target;
use crate::engine::members::member::Member;
use crate::engine::{Action, Reached};
use crate::error::Status;
use crate::model::{Cause, Contact, LifeId, MemberStatus};

/// Finds out why a member does not answer, by the means that the settings allow.
pub(super) fn inquire(cx: &mut Context, to: Target, timeout: Duration) {
    if cx.settings.tcp_probes { cx.connect(to, timeout) } else { request_echo(cx, to.address) }
}

fn request_echo(cx: &mut Context, to: SocketAddr) {
    let (to, timeout) = (cx.outbox.routes.towards(to), cx.settings.probe_timeout);
    cx.actions.push_back(Action::Echo { to, timeout });
}

impl Detector {
    /// Whether a proxy is on the way to an address, or the settings say that there may be one.
    pub(crate) fn is_behind_proxy(&self, cx: &Context, to: SocketAddr) -> bool {
        !cx.settings.tcp_probes || self.proxies.hides(cx.now, to)
    }

    /// Handles the result of a connection for the members at its address that do not answer.
    pub(super) fn judge(&mut self, cx: &mut Context, to: SocketAddr, reached: Reached) {
        if reached == Reached::Proxy {
            if !self.is_behind_proxy(cx, to) {
                self.suspicions.on_proxy(cx, to);
            }
            self.proxies.note(cx.now, to);
        }
        if !cx.settings.tcp_probes || !self.is_in_doubt(cx, to) {
            return;
        }
        let is_hidden = self.proxies.hides(cx.now, to);
        match reached {
            Reached::Other if self.closed_ports.has(cx.now, to) => self.weigh(cx, to, reached),
            Reached::Other if !is_hidden => self.control(cx, to),
            Reached::Accepted | Reached::Proxy | Reached::Other if is_hidden => {
                self.weigh(cx, to, Reached::Proxy);
                request_echo(cx, to);
            }
            _ => self.weigh(cx, to, reached),
        }
    }

    /// Handles the end of the wait for an echo.
    pub(crate) fn on_echo(&mut self, cx: &mut Context, to: SocketAddr, is_answered: bool) {
        if !is_answered {
            self.suspicions.on_connected(cx, to, Reached::Silent);
        } else if !self.closed_ports.has(cx.now, to) {
            self.weigh(cx, to, Reached::Accepted);
        }
    }

    /// Whether a member at this address has missed a probe.
    fn is_in_doubt(&self, cx: &Context, to: SocketAddr) -> bool {
        self.probes.is_overdue(cx, to) || self.suspicions.is_accused_at(cx, to)
    }

    /// Lets a result count for the probes and suspicions of the members at an address.
    fn weigh(&mut self, cx: &mut Context, to: SocketAddr, reached: Reached) {
        let cause = match reached {
            Reached::Accepted => Cause::Stalled,
            Reached::Refused => Cause::Refused,
            Reached::Silent | Reached::Proxy => Cause::None,
            Reached::Other => Cause::Replaced,
        };
        for life in self.suspicions.accused_below(cause) {
            if cx.members.get(life).is_some_and(|m| m.claim.address == to) {
                self.raise_cause(cx, life, cause);
            }
        }
        if reached != Reached::Proxy {
            self.suspicions.on_connected(cx, to, reached);
        }
        self.probes.on_connected(cx, to, reached);
    }

    /// Greets a member that is alive before the closed connection to `closed` counts.
    fn control(&mut self, cx: &mut Context, closed: SocketAddr) {
        if let Some(control) = self.proxies.control() {
            return self.proxies.wait(cx.now, closed, control);
        }
        let is_fit = |m: &Member| {
            m.claim.status == MemberStatus::Alive
                && m.claim.address != closed
                && cx.outbox.routes.reaches(m.claim.address)
        };
        let pick = || {
            let heard = cx.members.pick_heard(&mut cx.rng, cx.now, is_fit);
            heard.or_else(|| cx.members.pick_peers(&mut cx.rng, 1, is_fit).pop())
        };
        let life = self.proxies.needs_control(cx.now).then(pick).flatten();
        let Some(to) = life.and_then(|life| cx.members.target(life)) else {
            return self.weigh(cx, closed, Reached::Other);
        };
        self.proxies.wait(cx.now, closed, to.address);
        cx.connect(to, cx.settings.probe_timeout);
    }

    /// Handles the closed connection of a control. A probe shows whether that member is gone too.
    pub(super) fn on_control_closed(&mut self, cx: &mut Context, life: LifeId) {
        self.probes.start(cx, life, ProbeReason::Path(Lost::Control));
    }

    /// Handles the answer of a member to which the connection of a control was closed.
    pub(super) fn on_control_failed(&mut self, cx: &mut Context) {
        self.proxies.note_for_all(cx.now);
        for to in self.proxies.end_control(cx.now, false) {
            self.suspicions.on_proxy(cx, to);
            self.judge(cx, to, Reached::Proxy);
        }
    }

    /// Ends a control that has found no proxy.
    pub(super) fn end_control(&mut self, cx: &mut Context, is_answered: bool) {
        for to in self.proxies.end_control(cx.now, is_answered) {
            self.weigh(cx, to, Reached::Other);
        }
    }

    /// Forgets old proxies, and ends a control without a result.
    pub(crate) fn prune(&mut self, cx: &mut Context) {
        if self.proxies.prune(cx.now) {
            self.end_control(cx, false);
        }
    }

    /// Warns the host about a suspect, if the cause may need a remedy.
    pub(super) fn warn_of_suspect(&self, cx: &mut Context, suspect: &Contact, cause: Cause) {
        let to = suspect.address;
        let name = format!("member {} at {to}", suspect.label());
        let is_hidden = self.is_behind_proxy(cx, to);
        if cause == Cause::Stalled {
            let sign =
                if is_hidden { "is on a host that responds" } else { "accepts TCP connections" };
            cx.warn("stalled", Status::Timeout, || {
                format!(
                    "{name} {sign} but does not respond over UDP: its process is paused or starved \
                     of CPU, or UDP is blocked"
                )
            });
        } else if cause == Cause::None && is_hidden && cx.settings.tcp_probes {
            cx.warn("proxy", Status::Timeout, || {
                format!(
                    "a proxy, such as a service mesh sidecar, accepts TCP connections for {name}, \
                     so they cannot show whether it is only paused. Unless its host answers a \
                     ping, it is declared dead as quickly as a failed host. Exclude port {} from \
                     the proxy, or set tcp_probes=off to accept this",
                    to.port()
                )
            });
        }
    }
}
