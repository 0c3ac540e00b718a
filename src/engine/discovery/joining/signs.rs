//! Signs of a cluster: nodes that have answered this one, or sent it packets under other keys,
//! without becoming members. Nobody bootstraps while such a node may still be running.

use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::recent::Recent;
use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::CONNECT_TIMEOUT;
use crate::engine::link::outbox::Target;
use crate::model::{LifeId, MemberStatus};
use crate::time::Time;

/// Maximum number of nodes that are kept, the latest ones. One is enough to wait.
const SIGNS_MAX: usize = 32;

/// Interval at which a node on this host is checked. An admission takes far less.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug)]
struct Sign {
    /// The sender. Its instance is 0 if the packet could not be read.
    from: Target,
    until: Time,
    /// When to check whether its process has ended.
    check_at: Time,
}

/// The nodes that have shown themselves lately.
#[derive(Debug, Default)]
pub(super) struct Signs(Recent<Sign, SIGNS_MAX>);

impl Signs {
    /// Notes a sign. If its sender stays, it shows itself again within `interval`.
    pub(super) fn add(&mut self, cx: &Context, from: Target, interval: Duration) {
        self.0.retain(|sign| sign.from != from);
        self.0.push(Sign { from, until: cx.now + interval * 2, check_at: cx.now + CHECK_INTERVAL });
        self.forget_members(cx);
    }

    /// Until when the last sign counts.
    pub(super) fn end(&mut self, cx: &Context) -> Time {
        self.forget_members(cx);
        self.0.iter().map(|sign| sign.until).max().unwrap_or_default()
    }

    /// Connects to the senders on this host. In a reload, an old worker may answer a new one and
    /// exit before it admits it. Returns when to call again.
    pub(super) fn check(&mut self, cx: &mut Context) -> Time {
        self.forget_members(cx);
        let (mut next, now) = (Time::NEVER, cx.now);
        for sign in self.0.iter_mut().filter(|sign| sign.until > now) {
            if !is_local(cx, sign.from.address) {
                continue;
            }
            if sign.check_at <= now {
                sign.check_at = now + CHECK_INTERVAL;
                cx.connect(Target { nonce: LifeId::NONE, ..sign.from }, CONNECT_TIMEOUT);
            }
            next = next.min(sign.check_at);
        }
        next
    }

    /// Notes a refused connection. Only on this host does it prove that the process has ended.
    pub(super) fn on_refused(&mut self, cx: &Context, address: SocketAddr) {
        self.0.retain(|sign| sign.from.address != address || !is_local(cx, address));
    }

    /// A member states its own stage, so its sign means nothing. That includes its dropped
    /// packets: with `seal=accept`, a node sends its join requests in plaintext too.
    fn forget_members(&mut self, cx: &Context) {
        self.0.retain(|Sign { from, .. }| {
            let status = cx.members.claim(from.nonce).map(|claim| claim.status);
            let is_known = status.is_some_and(|s| s.is_present() || s == MemberStatus::Left);
            let mut present = cx.members.others().filter(|(_, m)| m.is_present());
            !is_known && !present.any(|(_, m)| m.claim.address == from.address)
        });
    }
}

fn is_local(cx: &Context, address: SocketAddr) -> bool {
    address.ip().is_loopback() || address.ip() == cx.members.local().claim.address.ip()
}
