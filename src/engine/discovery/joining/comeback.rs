//! Brings a process back into its cluster that has restarted at its address without a useful seed.
//!
//! Members go on sending a dead member its accusation. The process that has the address now takes
//! such a member as a seed:
//!
//! 1. It adds a `PROVE` to its `WRONG_TARGET`, because the packet may be forged, and a `JOIN` is
//!    larger than the packet.
//! 2. When the token returns, it sends a `JOIN`.
//!
//! Packets of another cluster, or under another key, never get here. Nobody accuses a member that
//! has left, so that one stays out.

use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::recent::Recent;
use crate::engine::context::Context;
use crate::engine::discovery::joining::first_request::send_join;
use crate::engine::discovery::joining::seeds::Seeds;
use crate::engine::link::outbox::Target;
use crate::error::Status;
use crate::model::event::Level;
use crate::model::{LifeId, NodeState};
use crate::time::Time;
use crate::wire::frame::{Frame, Record, kind};
use crate::wire::packet::Frames;

/// Maximum number of members whose proof is awaited, the latest ones. One proof is enough to join.
const CALLERS_MAX: usize = 8;

/// Minimum interval between two requests. Many members may notify a dead one at the same time.
const INTERVAL: Duration = Duration::from_millis(500);

/// Members that look for a former process at this node's address.
#[derive(Debug, Default)]
pub(in crate::engine::discovery) struct Comeback {
    callers: Recent<Target, CALLERS_MAX>,
    /// The last one that has got a `JOIN`, and when.
    contacted: Option<(SocketAddr, Time)>,
    /// The other side: processes at a former member's address that are about to join here.
    successors: Recent<LifeId, CALLERS_MAX>,
}

impl Comeback {
    /// Handles a packet for the life `former`. Returns the `PROVE` for its sender, if this node
    /// should join there.
    pub(in crate::engine::discovery) fn on_packet(
        &mut self,
        cx: &Context,
        seeds: &Seeds,
        (from, former): (Target, LifeId),
        frames: Frames<'_>,
    ) -> Option<Frame<'static>> {
        if !is_wanted(cx, seeds, from.nonce) || !accuses(frames, former) {
            return None;
        }
        self.callers.retain(|caller| *caller != from);
        self.callers.push(from);
        Some(Frame::Prove(cx.address_token(from)))
    }

    /// Handles `PROOF`: joins through a caller whose address is proven.
    pub(in crate::engine::discovery) fn on_proof(
        &mut self,
        cx: &mut Context,
        seeds: &Seeds,
        life: LifeId,
        token: u64,
    ) {
        let is_proven = |caller: &Target| caller.nonce == life && cx.is_proof(*caller, token);
        let Some(Target { address, .. }) = self.callers.take(is_proven) else {
            return;
        };
        let is_due = self.contacted.is_none_or(|(_, at)| at + INTERVAL <= cx.now);
        if is_due && is_wanted(cx, seeds, life) {
            cx.log(Level::Info, || {
                format!(
                    "{address} is looking for a former member at this address; joining its cluster"
                )
            });
            self.contacted = Some((address, cx.now));
            send_join(cx, address);
            warn_if_anonymous(cx, || {
                format!("joining the cluster of {address}, which lost a member at this address")
            });
        }
    }

    /// Notes the sender of a packet if it is the answer of step 1.
    pub(in crate::engine::discovery) fn on_answer(&mut self, from: LifeId, frames: Frames<'_>) {
        let kinds = frames.map_while(Result::ok).map(|(kind, _)| kind);
        if kinds.take(2).eq([kind::WRONG_TARGET, kind::PROVE]) {
            self.successors.retain(|life| *life != from);
            self.successors.push(from);
        }
    }

    /// Handles a proven `JOIN`. Warns if only a former member's address has led its sender here.
    pub(in crate::engine::discovery) fn on_join(&mut self, cx: &mut Context, record: &Record) {
        if self.successors.take(|life| *life == record.nonce).is_some() {
            warn_if_anonymous(cx, || {
                let Record { id, address, .. } = record;
                format!(
                    "{id:?} is joining because it started at {address}, a lost member's address"
                )
            });
        }
    }

    /// Whether the last `JOIN` went to this address.
    pub(in crate::engine::discovery) fn has_contacted(&self, address: SocketAddr) -> bool {
        self.contacted.is_some_and(|(contacted, _)| contacted == address)
    }
}

/// Without a cluster name or keys, a restarted member looks like an unrelated application.
fn warn_if_anonymous(cx: &mut Context, event: impl FnOnce() -> String) {
    if cx.settings.is_anonymous() {
        cx.warn("default_cluster", Status::BadSetting, || {
            format!(
                "{}. With the default cluster name and no required encryption, this can merge \
                 unrelated applications; give each application its own cluster name",
                event()
            )
        });
    }
}

/// Whether this node should join the cluster of `caller`. Addresses are used again, also by other
/// clusters that have the same name by mistake. So seeds decide, as long as they may work, and
/// always if the name says nothing.
fn is_wanted(cx: &Context, seeds: &Seeds, caller: LifeId) -> bool {
    let is_free = match cx.store.state() {
        NodeState::Alone => true,
        NodeState::Starting => seeds.have_failed(),
        // Newcomers may have found this node before its former cluster has.
        NodeState::Joined => seeds.are_self(),
        _ => false,
    };
    is_free
        && (seeds.are_self() || !cx.settings.is_anonymous())
        && cx.members.role().joins()
        && cx.members.claim(caller).is_none()
}

/// Whether a packet states that a life is suspect or dead.
fn accuses(frames: Frames<'_>, life: LifeId) -> bool {
    let members = frames.map_while(Result::ok).find(|(kind, _)| *kind == kind::MEMBERS);
    match members.map(|(kind, body)| Frame::decode(kind, body)) {
        Some(Ok(Frame::Members(records))) => {
            records.iter().any(|record| record.nonce == life && record.status.is_accused())
        }
        _ => false,
    }
}

/// Handles `WRONG_TARGET` for a life. If its id is banned, the rest of the packet gets no answer,
/// so that the process does not come back under another id.
pub(crate) fn keep_banned_out(cx: &mut Context, former: LifeId) {
    let id = cx.members.claim(former).map(|claim| claim.life.id.as_str());
    if id.is_some_and(|id| cx.members.banned.contains(id)) {
        cx.reply.spend(cx.reply.room());
    }
}
