//! The setting `test_cut`: simulates a firewall that drops outgoing packets, for users' tests.
//!
//! Dropping datagrams is not enough. When A gets no answer from B, it opens a TCP connection and
//! pings B's host to find out why. On loopback both would succeed, and B would look like a paused
//! process instead of an unreachable one. So these checks time out, as they do behind a firewall.

use std::net::SocketAddr;

use crate::engine::context::Context;
use crate::engine::timers::Timer;
use crate::engine::{Action, Engine, Reached, Transmit};
use crate::error::Status;
use crate::time::Time;

/// A reachability check that the cut has blocked.
#[derive(Clone, Copy, Debug)]
enum Check {
    Connect(SocketAddr),
    Echo(SocketAddr),
}

/// The blocked checks, each with the time at which it times out.
#[derive(Debug, Default)]
pub(in crate::engine) struct TestCut {
    blocked: Vec<(Time, Check)>,
}

impl Engine {
    /// Returns whether the cut drops this packet, and counts the drop.
    pub(in crate::engine) fn cuts_transmit(&mut self, transmit: &Transmit) -> bool {
        let is_dropped = is_cut(&self.cx, transmit.to);
        self.cx.counters.dropped_test_cut += u64::from(is_dropped);
        is_dropped
    }

    /// Returns whether the cut blocks this action, and schedules its timeout.
    pub(in crate::engine) fn cuts_action(&mut self, action: &Action) -> bool {
        let (check, timeout) = match *action {
            Action::Connect { to, timeout, .. } if is_cut(&self.cx, to) => {
                (Check::Connect(to), timeout)
            }
            Action::Echo { to, timeout } if is_cut(&self.cx, to) => (Check::Echo(to), timeout),
            _ => return false,
        };
        let deadline = self.cx.now + timeout;
        self.test_cut.blocked.push((deadline, check));
        self.cx.timers.hasten(Timer::TestCut, deadline);
        self.cx.counters.dropped_test_cut += 1;
        true
    }

    /// Fails the blocked checks whose timeout has passed.
    pub(in crate::engine) fn on_test_cut_timeout(&mut self) {
        for (deadline, check) in std::mem::take(&mut self.test_cut.blocked) {
            match check {
                _ if deadline > self.cx.now => {
                    self.test_cut.blocked.push((deadline, check));
                    self.cx.timers.hasten(Timer::TestCut, deadline);
                }
                Check::Connect(to) => self.on_connected(to, Reached::Silent),
                Check::Echo(to) => self.on_echo(to, false),
            }
            self.settle();
        }
    }
}

/// Whether `to` is a listed address, or the detour to a member with a listed address.
fn is_cut(cx: &Context, to: SocketAddr) -> bool {
    cx.settings.test_cut.iter().any(|cut| *cut == to || cx.outbox.routes.towards(*cut) == to)
}

/// Repeats the warning, so that a cut that was left in a production configuration is noticed.
pub(in crate::engine) fn remind(cx: &mut Context) {
    if !cx.settings.test_cut.is_empty() && cx.warnings.allow(cx.now, "test_cut") {
        warn(cx);
    }
}

/// Warns of a new cut at once.
pub(in crate::engine) fn on_changed(cx: &mut Context) {
    if !cx.settings.test_cut.is_empty() {
        cx.warnings.allow(cx.now, "test_cut");
        warn(cx);
    }
}

fn warn(cx: &Context) {
    let addresses: Vec<String> = cx.settings.test_cut.iter().map(ToString::to_string).collect();
    let text = format!(
        "test_cut is set: this node drops everything it sends to {}; clear the setting to heal the \
         partition",
        addresses.join(", ")
    );
    cx.warn_now("test_cut", Status::BadSetting, text);
}
