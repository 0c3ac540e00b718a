//! Chooses the route on which entries travel. Flow control decides only when they leave.

use crate::engine::context::Context;
use crate::engine::rumor::batches;
use crate::engine::rumor::policy::rumor_room;
use crate::engine::rumor::push::{self, Span};
use crate::engine::sync;
use crate::model::LifeId;

/// How entries reach other members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// A rumor in a single datagram.
    Datagram,
    /// A datagram that a collector fills with the entries of many owners.
    Batch,
    /// A rumor in several datagrams, which needs no connection.
    Fragments,
    /// A push over TCP, which has congestion control.
    Stream,
    /// Only the sequence number is sent, and members pull the entries at their own pace.
    Announcement,
}

/// The point at which a route is chosen.
#[derive(Clone, Copy, Debug)]
pub(super) enum Stage {
    /// The owner sends a segment. `may_wait`: its latency does not matter, and other owners are
    /// about to write too.
    Owner { may_wait: bool },
    /// A relay forwards a segment that exceeds a datagram.
    Relay,
    /// A segment that exceeds a datagram is sent to this member, which may need a slower route.
    Hop(LifeId),
}

/// Returns the route for `span`. The first matching rule applies.
pub(super) fn choose(cx: &Context, span: Span, stage: Stage) -> Route {
    let fits_datagram = span.bytes <= rumor_room(cx);
    // A batch saves packets only if it has room for a second segment.
    let is_small = span.bytes <= rumor_room(cx) / 2;
    match stage {
        Stage::Hop(peer) if push::accepts_fragments(cx, peer, span) => Route::Fragments,
        Stage::Hop(peer) if !push::is_keeping_up(cx, peer) => Route::Announcement,
        Stage::Hop(peer) if sync::may_push(cx, peer, (span.owner, span.after), span.bytes) => {
            Route::Stream
        }
        Stage::Hop(_) => Route::Announcement,
        Stage::Owner { may_wait } if is_small && (may_wait || batches::are_on(cx)) => Route::Batch,
        Stage::Owner { .. } if fits_datagram => Route::Datagram,
        // The receivers' sockets bound these. Busy members would take longer to pull them.
        _ if span.bytes <= push::SEGMENT_MAX => Route::Fragments,
        // A narrow tree may overdraw a window that has any room left, because its members would
        // request the same bytes one RTT later.
        _ if !push::has_room(cx) => Route::Announcement,
        _ => Route::Stream,
    }
}
