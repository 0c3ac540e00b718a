//! The `trace` log level: one line for each frame sent or received.
//!
//! A line has the frame's type and size, and never its body, which may hold values and tokens.

use std::net::SocketAddr;

use crate::engine::telemetry::metrics::frame_slot;
use crate::model::LifeId;
use crate::wire::frame::kind;

/// The line for a frame with a body of `size` bytes that is queued for a peer.
pub(in crate::engine) fn sent(peer: (SocketAddr, LifeId), kind: u8, size: usize) -> String {
    line(("sent", "to"), peer, kind, size)
}

/// The line for a frame with a body of `size` bytes that has arrived from a peer.
pub(in crate::engine) fn received(peer: (SocketAddr, LifeId), kind: u8, size: usize) -> String {
    line(("received", "from"), peer, kind, size)
}

/// Includes the peer's nonce, because a TCP message comes from an ephemeral port.
fn line(words: (&str, &str), peer: (SocketAddr, LifeId), kind: u8, size: usize) -> String {
    let ((verb, preposition), (address, LifeId(nonce))) = (words, peer);
    let name = kind::METRICS[frame_slot(kind)].0;
    format!("{verb} frame {name} ({kind}), {size} bytes, {preposition} {address} [{nonce:016x}]")
}
