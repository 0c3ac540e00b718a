//! The first packet to a seed or a hint, and the port from which it is sent.

use std::net::SocketAddr;

use crate::engine::context::Context;
use crate::engine::discovery::joining::echo;
use crate::engine::discovery::joining::seed::Seed;
use crate::engine::discovery::observer::request::request;
use crate::engine::link::outbox::Target;
use crate::model::LifeId;
use crate::wire::frame::kind;

/// Token of a request from another port. No seed has issued it, so the answer is a challenge. With
/// 0 the seed would report the port as a sign of a wrong advertised address.
const OTHER_PORT_TOKEN: u64 = 1;

/// Whether the running try of a seed sends from this node's port, and whether from another one. A
/// load balancer passes all packets from one port to the same place: to this node itself, to a
/// member that has ended, or to one of several clusters.
pub(super) fn ports(cx: &Context, seed: &Seed) -> (bool, bool) {
    // An observer is served at the port from which it sends.
    if !seed.may_balance() || !cx.members.role().joins() || seed.notice.is_some() {
        return (true, false);
    }
    if cx.members.has_company() {
        // In turns, so that an absent seed costs no more packets. Not to a plain member, which
        // would look for this node at the closed port if it has moved.
        let is_other =
            seed.tries.is_multiple_of(2) && (seed.has_balanced || seed.answered.is_none());
        return (!is_other, is_other);
    }
    let is_answering = seed.answered.is_some_and(|at| at + cx.settings.join_retry_max > cx.now);
    (true, !is_answering && (seed.tries > 2 || !seed.balancers.is_empty()))
}

/// Sends a first `JOIN` or `OBSERVE` to an address.
pub(crate) fn send_join(cx: &mut Context, address: SocketAddr) {
    send_request(cx, address, 0);
}

/// Sends a first `JOIN` from a new port. The challenge comes to the advertised address.
pub(super) fn send_join_from_other_port(cx: &mut Context, address: SocketAddr) {
    let before = cx.outbox.complete(&mut cx.counters);
    send_request(cx, address, OTHER_PORT_TOKEN);
    cx.outbox.use_other_port(before, &mut cx.counters);
}

fn send_request(cx: &mut Context, address: SocketAddr, token: u64) {
    if cx.is_staying() {
        let to = Target { address, nonce: LifeId::NONE };
        cx.send(to, &request(cx, token));
        cx.send_encoded(to, kind::PADDING, &echo::mark(cx, address));
    }
}
