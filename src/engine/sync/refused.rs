//! Versions that a peer has refused, so that it cannot pass them on.
//!
//! A member gets them from their owner or from another peer. If it reaches only peers that have
//! refused them, it would show the former values for ever. So these peers name the keys, and the
//! member drops the former values when the new ones do not arrive. It goes on to request them.

use std::time::Duration;

use rand::RngExt;

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{Frame, Refused};

/// Time in which the entries may arrive from elsewhere: ten default gossip intervals.
const ARRIVAL_TIME: Duration = Duration::from_secs(3);

/// Owners of which a peer has refused entries that this node lacks: the watermark here, and since
/// when it has not risen.
#[derive(Debug, Default)]
pub(super) struct Refusals(HashMap<LifeId, (u64, Time)>);

impl Refusals {
    /// Handles `REFUSED`.
    pub(super) fn on_refused(&mut self, cx: &mut Context, refused: &Refused) {
        let (owner, now) = (refused.owner, cx.now);
        let lacks = |cx: &Context, owner: LifeId, watermark: u64| {
            cx.members.get(owner).is_some_and(|m| m.log.held().watermark == watermark)
        };
        self.0.retain(|owner, (watermark, _)| lacks(cx, *owner, *watermark));
        let is_other = owner != cx.me();
        let Some(member) = cx.members.get_mut(owner).filter(|_| is_other) else { return };
        let Some(log) = member.log.get_mut() else { return };
        let (_, since) = *self.0.entry(owner).or_insert((log.held().watermark, now));
        if since + ARRIVAL_TIME > now {
            return;
        }
        let before = log.memory();
        for (seq, key) in &refused.versions {
            log.drop_before((key, *seq), owner, &cx.store, now);
        }
        cx.memory.note(before, log.memory());
        cx.members.refresh_expiry(owner);
    }
}

/// Names the versions of an owner's keys that a member lacks and this node has refused, as many as
/// fit a datagram. An observer gets them as deletes instead.
pub(super) fn notify(cx: &mut Context, peer: LifeId, owner: LifeId) {
    let (Some(partner), Some(member)) = (cx.members.get(peer), cx.members.get(owner)) else {
        return;
    };
    if member.log.refused().next().is_none() || !cx.members.role_of(peer).keeps_refusals() {
        return;
    }
    let Some(theirs) = partner.peer.recent().committed.get(owner) else { return };
    let mut lacking: Vec<_> = member.log.refused().filter(|(seq, _)| !theirs.has(*seq)).collect();
    if lacking.is_empty() {
        return;
    }
    // So that each one has its turn if they are many.
    let first = cx.rng.random_range(0..lacking.len());
    lacking.rotate_left(first);
    let (to, room, mut bytes) = (partner.claim.target(), cx.outbox.rows_room(), 0);
    let fits = |(_, key): &(u64, &str)| {
        bytes += Refused::VERSION_HEAD + key.len();
        bytes <= room
    };
    let versions = lacking.into_iter().take_while(fits).map(|(seq, key)| (seq, key.to_owned()));
    let refused = Refused { owner, versions: versions.collect() };
    cx.send(to, &Frame::Refused(refused));
}
