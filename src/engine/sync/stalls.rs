//! Transfers on streams that do not arrive, although the sender's system reports no failure.
//!
//! Requests the rows that show it, passes them to the [watch](crate::engine::link::paths::watch),
//! and acts on its findings.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::link::paths::watch::Finding;
use crate::model::LifeId;
use crate::wire::frame::{DigestRow, Frame, Purpose};

/// Timeout of a greeting that shows whether any bytes pass. It is a third of the time that a
/// receiver waits for a message, so that the datagrams begin before it turns to another member.
const GREETING_TIMEOUT: Duration = Duration::from_secs(1);

/// Handles a row of a peer. `is_streamed`: it has acknowledged pieces on a stream.
pub(super) fn on_row(cx: &mut Context, peer: LifeId, row: &DigestRow, is_streamed: bool) {
    let Some(member) = cx.members.get(peer) else { return };
    let (recent, paths) = (member.peer.recent(), &mut cx.outbox.paths);
    if is_streamed {
        let is_done = recent.awaited().is_none() && recent.backlog.is_empty();
        return paths.on_stream_acknowledged(cx.now, peer, is_done);
    }
    if paths.watch.is_contrast(cx.now, peer, row) {
        cx.effects.push(Effect::StreamsDropped(peer));
    }
    let Some(piece) = recent.first_streamed(row.nonce) else { return };
    match paths.watch.on_denied(cx.now, peer, (row.nonce, piece)) {
        Some(Finding::Doubtful) => cx.connect(member.claim.target(), GREETING_TIMEOUT),
        Some(Finding::Lost) => {
            paths.on_stream_lost(cx.now, peer);
            cx.effects.push(Effect::PathChanged(peer));
        }
        None => {}
    }
}

/// Notes that a table of members goes to a peer on a stream.
pub(super) fn on_table(cx: &mut Context, to: Target) {
    if cx.outbox.paths.watch.on_table(cx.now, to.nonce) {
        cx.connect(to, GREETING_TIMEOUT);
    }
}

/// Requests a row from each peer whose stream is quiet. The peer itself may have turned to another
/// member.
pub(super) fn query(cx: &mut Context) {
    let awaited = |peer| cx.members.get(peer)?.peer.recent().awaited();
    for (peer, owner) in cx.outbox.paths.watch.prune(cx.now, awaited) {
        if let Some(to) = cx.members.target(peer) {
            cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[owner]));
        }
    }
}

/// Notifies a peer that a message of it is arriving. A proxy hides that from the peer's system.
pub(super) fn report_arriving(cx: &mut Context, sender: LifeId) {
    if let Some(to) = cx.members.target(sender) {
        cx.send(to, &Frame::TransferBegin(LifeId::NONE, 0));
    }
}
