//! Warns when no other member will keep a shared value.
//!
//! Members of releases without shared values store and acknowledge the entry, but drop it with its
//! publisher. A member shows that it keeps shared values by its entry `cluster:shares`. It has none
//! until it is synced, so it is also sent a `READABLE_QUERY`, which those releases do not answer.

use std::time::Duration;

use crate::engine::context::Context;
use crate::error::Status;
use crate::model::keys::key;
use crate::time::Time;
use crate::wire::frame::{Frame, Purpose};

/// Number of query rounds, and the time between them. Together they outlast packet loss and a short
/// pause of the only other member.
const ROUNDS: u32 = 5;
const INTERVAL: Duration = Duration::from_millis(200);

/// Maximum number of members that are queried in one round.
const QUERIES_MAX: usize = 32;

/// A search for one member that keeps shared values.
#[derive(Debug)]
pub(super) struct Search {
    pub next: Time,
    began: Time,
    rounds: u32,
}

fn is_needed(cx: &Context) -> bool {
    let marks = || cx.store.get(cx.now, None, key::SHARES, false);
    cx.members.peer_count() > 0
        && cx.is_staying()
        && marks().iter().all(|mark| mark.entry.head().life.nonce == cx.me())
}

impl Search {
    /// Starts to search, unless a member is known to keep shared values.
    pub(super) fn start(cx: &Context) -> Option<Search> {
        is_needed(cx).then_some(Search { next: cx.now, began: cx.now, rounds: 0 })
    }

    /// Sends the queries that are due, or warns after the last round. Returns whether the search is
    /// over.
    pub(super) fn advance(&mut self, cx: &mut Context) -> bool {
        if cx.now < self.next {
            return false;
        }
        if !is_needed(cx) {
            return true;
        }
        if self.rounds == ROUNDS {
            // Members that do not answer at all say nothing about their release.
            let since = self.began + INTERVAL;
            if cx.members.others().any(|(_, member)| member.peer.contact().heard >= since) {
                warn(cx);
            }
            return true;
        }
        (self.next, self.rounds) = (cx.now + INTERVAL, self.rounds + 1);
        let end = cx.members.local().log.held().watermark;
        for peer in cx.members.pick_peers(&mut cx.rng, QUERIES_MAX, |_| true) {
            let Some(to) = cx.members.target(peer) else { continue };
            cx.send(to, &Frame::ReadableQuery(end));
            cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[cx.me()]));
        }
        false
    }
}

pub(in crate::engine) fn warn(cx: &mut Context) {
    cx.warn("shared", Status::Limit, || {
        "no other member will keep the shared values of this node, because the members that have \
         received them run a release without shared values; they are lost when this node stops. \
         Upgrade at least one more member"
            .to_owned()
    });
}
