//! Why entries do not reach a member: it may be gone, or its path carries less than usual.
//!
//! A small probe shows the difference. If the member answers, this node sends it what the path
//! carries, and names the cause to its host.
//!
//! Random packet loss stalls transfers too, so the MTU is blamed only after an experiment: a small
//! probe is answered, all copies of a full-size probe are lost, and a small probe is answered
//! again. The last step rules out a pause or an outage during the second.

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::paths::smaller;
use crate::engine::{Path, SendFailure};
use crate::error::Status;
use crate::model::LifeId;

/// What was sent to a member and did not arrive.
#[derive(Clone, Debug)]
pub(super) enum Lost {
    /// Messages on a stream, with the failure in words.
    Stream(SendFailure, Box<str>),
    /// A connection after such a failure, with the result in words.
    Connection(&'static str),
    /// A greeting after such a failure, with the symptom in words.
    Greeting(&'static str),
    /// The greeting of a [control](super::proxies).
    Control,
    /// Datagrams above the next smaller size.
    Datagrams,
    /// Large packets, although a small probe was answered. This probe is padded to the full size.
    LargePackets(Path),
    /// That padded probe.
    PaddedProbe(Path),
}

/// Handles the answer of a member to which something was lost: its path is the cause. Returns the
/// next probe, if the fault is not identified yet.
pub(super) fn on_answered(cx: &mut Context, life: LifeId, lost: &Lost) -> Option<Lost> {
    let limit = cx.outbox.limit_to(life);
    let can_narrow = smaller(limit) < limit;
    match lost {
        Lost::Stream(SendFailure::NoProgress, _) if can_narrow => {
            return Some(Lost::LargePackets(Path::Stream));
        }
        Lost::Datagrams if can_narrow => return Some(Lost::LargePackets(Path::Datagram)),
        Lost::Datagrams | Lost::LargePackets(Path::Datagram) => {}
        Lost::LargePackets(Path::Stream) => on_stream_stalled(cx, life),
        Lost::PaddedProbe(path) => narrow(cx, life, *path),
        Lost::Stream(SendFailure::Broken, error) => {
            if !cx.outbox.paths.on_stream_failed(cx.now, life) {
                warn_of_proxy(cx, life, error);
            }
        }
        Lost::Greeting(symptom) => warn_of_proxy(cx, life, symptom),
        Lost::Control => warn_of_proxy(cx, life, "they are closed immediately"),
        Lost::Stream(_, error) => lose_streams(cx, life, error),
        Lost::Connection(result) => warn_no_stream(cx, life, result),
    }
    if !matches!(lost, Lost::Greeting(_) | Lost::Control | Lost::Connection(_)) {
        cx.effects.push(Effect::PathChanged(life));
    }
    None
}

/// Makes the packets to a member smaller.
fn narrow(cx: &mut Context, life: LifeId, path: Path) {
    let limit = smaller(cx.outbox.limit_to(life));
    cx.outbox.paths.narrow(cx.now, life, limit);
    let name = name(cx, life);
    let symptom = match path {
        Path::Datagram => "does not acknowledge larger ones",
        Path::Stream => "accepts neither larger ones nor data over TCP",
    };
    cx.warn("mtu", Status::Timeout, || {
        format!(
            "{name} responds to small packets but {symptom}: the path MTU is probably smaller than \
             max_packet assumes, and ICMP is blocked. Packets to it are now limited to {limit} \
             bytes; set max_packet={limit} on all members, or correct the MTU"
        )
    });
}

/// Makes the packets to an observer smaller. It answers no probes, so random loss cannot be ruled
/// out, and there is no warning. A needless reduction only costs more packets for a while.
pub(super) fn narrow_without_probe(cx: &mut Context, life: LifeId) {
    let limit = smaller(cx.outbox.limit_to(life));
    if limit < cx.outbox.limit_to(life) {
        cx.outbox.paths.narrow(cx.now, life, limit);
        cx.effects.push(Effect::PathChanged(life));
    }
}

/// Handles a stalled stream on a path that carries full-size datagrams. Only a repetition warns.
fn on_stream_stalled(cx: &mut Context, life: LifeId) {
    if !cx.outbox.paths.on_stream_failed(cx.now, life) {
        let name = name(cx, life);
        cx.warn("stream", Status::Timeout, || {
            format!(
                "TCP transfers to {name} stall, although it responds to full-size UDP packets: \
                 check the network for packet loss, or for a firewall that drops TCP data. Bulk \
                 transfers fall back to UDP for a while, which is slow"
            )
        });
    }
}

/// Warns that messages are waiting for a member that only relays reach.
pub(super) fn warn_no_direct_path(cx: &mut Context, life: LifeId) {
    let name = name(cx, life);
    cx.warn("no_direct_path", Status::Timeout, || {
        format!(
            "{name} does not acknowledge messages: other members can reach it, but this node \
             cannot, and messages and requests are not relayed. Allow UDP and TCP in both \
             directions between the two"
        )
    });
}

/// Notes that streams to a member fail. The first time, packets may have been lost by chance: a
/// connection is tried before the host is warned.
fn lose_streams(cx: &mut Context, life: LifeId, error: &str) {
    if !cx.outbox.paths.on_stream_failed(cx.now, life) {
        warn_no_stream(cx, life, error);
    }
}

/// Sends a peer datagrams, because its streams take bytes that do not arrive.
pub(super) fn on_stream_lost(cx: &mut Context, life: LifeId) {
    cx.outbox.paths.on_stream_lost(cx.now, life);
    cx.effects.push(Effect::PathChanged(life));
}

/// Warns the host that connections to a peer are accepted, and carry nothing.
pub(super) fn warn_of_proxy(cx: &mut Context, life: LifeId, symptom: &str) {
    let Some(to) = cx.members.target(life) else { return };
    let (name, port) = (name(cx, life), to.address.port());
    cx.warn("proxy", Status::Timeout, || {
        format!(
            "{name} responds over UDP, and TCP connections to it are accepted but fail \
             ({symptom}): a proxy, such as a service mesh sidecar, is probably intercepting them. \
             Bulk transfers fall back to small packets, which is slow. Exclude port {port} from \
             the proxy, or configure it to pass plain TCP"
        )
    });
}

fn warn_no_stream(cx: &mut Context, life: LifeId, error: &str) {
    let name = name(cx, life);
    cx.warn("stream", Status::Timeout, || {
        format!(
            "{name} responds over UDP but is unreachable over TCP ({error}): check whether a \
             firewall blocks TCP. Bulk transfers fall back to small packets, which is slow"
        )
    });
}

/// Handles a failure to send that is neither the fault of the member nor of the path. Returns false
/// if it may be.
pub(super) fn on_own_failure(
    cx: &mut Context,
    life: LifeId,
    why: SendFailure,
    error: &str,
) -> bool {
    let name = name(cx, life);
    match why {
        SendFailure::NoResources => {
            cx.outbox.paths.on_stream_failed(cx.now, life);
            cx.effects.push(Effect::PathChanged(life));
            cx.warn("resources", Status::NoResources, || {
                format!(
                    "this process cannot open a TCP connection to {name}: {error}. Until it has \
                     free file descriptors and memory, bulk transfers fall back to small packets, \
                     which is slow"
                )
            });
            true
        }
        SendFailure::QueueFull => {
            cx.warn("queue", Status::Timeout, || {
                format!("the network is too slow for what this node sends to {name}: {error}")
            });
            true
        }
        _ => false,
    }
}

fn name(cx: &Context, life: LifeId) -> String {
    let Some(claim) = cx.members.claim(life) else { return String::new() };
    let role = cx.members.role_of(life).word();
    format!("{role} {} at {}", claim.label(), claim.address)
}
