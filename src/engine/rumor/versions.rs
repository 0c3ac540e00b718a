//! Batches the version entries of members that start together.
//!
//! Each member writes its version once, so single rumors would cost two packets for each pair of
//! members. No application waits for these entries, so a collector can take time to fill a batch.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::member::ESTABLISHED_AFTER;
use crate::model::keys::key;
use crate::wire::segment::Segment;

/// Members count as new for twice the longest time for which they delay their version.
const NEW_FOR: Duration = ESTABLISHED_AFTER.saturating_mul(2);

/// Whether an encoded segment contains only its owner's version.
pub(super) fn is_version(segment: &[u8]) -> bool {
    Segment::decode(segment).is_ok_and(|segment| {
        segment.count() == 1 && segment.entries().all(|entry| entry.key == key::VERSION)
    })
}

/// Whether a segment of this node is a version that should wait for the versions of other members.
pub(super) fn may_wait(cx: &Context, segment: &[u8]) -> bool {
    let is_new = |since| cx.now.since(since) < NEW_FOR;
    let new_peers = || cx.members.others().filter(|(_, peer)| is_new(peer.claim.since)).count();
    is_new(cx.members.local().claim.since)
        && cx.is_staying()
        && is_version(segment)
        && new_peers() >= cx.tuning.grouped_stage_peers
}
