//! Requests for entries: notes which peer must send the entries of which owner.
//!
//! The entries of an owner are requested from one peer at a time. Several peers would all send the
//! same, and two members that both lack them would send requests to each other without end.

use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::pace::timeouts::Wait;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{DigestRow, Purpose};
use crate::wire::segment::SegmentHead;

/// Time that a peer has for each message of a transfer that it has begun. A message has the bytes
/// of a second, and TCP may need two more for lost packets. Each sign of progress extends it,
/// however slow the path is.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);

/// Time without progress after which an owner may send its entries although another peer has begun
/// to. That one may be broken, and only pretend to send them. A shorter time would send a large
/// value twice on a slow path: one of 16 MiB takes this long at 2.2 Mbit/s.
const OWNER_WAITS: Duration = Duration::from_secs(60);

/// Number of requests from which expired ones are removed, and transfers without a request are not
/// noted. It trades memory against scans, and covers each owner of most clusters.
const REQUESTS_MAX: usize = 1024;

/// Maximum number of owners that are requested at a time to send their own entries, because other
/// members have not sent them. Each may answer with 16 KiB of datagrams at once, and all of them
/// must fit the socket.
const OWNERS_ASKED_MAX: usize = 4;

/// An open request for the entries of one owner.
#[derive(Clone, Copy, Debug)]
struct Request {
    peer: LifeId,
    /// Watermark when it was sent. Once it has risen, the next entries may be requested.
    watermark: u64,
    until: Time,
    /// Last number that the peer has announced with `TRANSFER_BEGIN`; 0 if there was none.
    announced: u64,
    /// How far the entries have arrived, and since when.
    progress: (u64, Time),
}

impl Request {
    /// Whether the peer has announced a transfer that is not complete.
    fn is_arriving(&self, cx: &Context, owner: LifeId) -> bool {
        self.announced > 0 && !has_arrived(cx, owner, self.announced)
    }

    /// Time that the peer has to send the next entries.
    fn timeout(&self, cx: &Context, owner: LifeId) -> Duration {
        let has_more = self.is_arriving(cx, owner);
        if has_more { transfer_timeout(cx) } else { cx.timeout(self.peer, Wait::Request) }
    }
}

/// Open requests, by owner.
#[derive(Debug, Default)]
pub(super) struct Requests {
    open: HashMap<LifeId, Request>,
}

impl Requests {
    /// Opens requests to `peer`. Returns the owners without an open request to another peer; the
    /// caller sends their rows.
    ///
    /// If another peer has not sent the entries of an owner, the request goes to the owner. Only
    /// the owner is sure to have them, because other members may have refused them.
    pub(super) fn open(
        &mut self,
        cx: &mut Context,
        peer: LifeId,
        owners: &[LifeId],
    ) -> Vec<LifeId> {
        let until = cx.now + cx.timeout(peer, Wait::Request);
        let (mut requested, mut from_owners) = (Vec::new(), Vec::new());
        for owner in owners {
            let Some(member) = cx.members.get(*owner) else { continue };
            let watermark = member.log.held().watermark;
            let (is_free, was_in_vain) = match self.open.get(owner) {
                Some(r) if !is_open(cx, r) => (true, r.watermark == watermark && r.peer != *owner),
                Some(r) if r.peer == peer => (r.watermark < watermark, false),
                Some(r) => (!is_taken(cx, r, *owner, peer), false),
                None => (true, false),
            };
            if !is_free {
                continue;
            }
            if self.open.len() >= REQUESTS_MAX {
                self.open.retain(|_, r| r.until > cx.now);
            }
            let from_owner = was_in_vain
                && !cx.members.role().follows_server()
                && *owner != peer
                && member.is_present()
                && from_owners.len() < OWNERS_ASKED_MAX;
            let peer = if from_owner { *owner } else { peer };
            let former = self.open.get(owner).filter(|r| r.until > cx.now && r.peer == peer);
            let (announced, until) =
                former.map_or((0, until), |r| (r.announced, r.until.max(until)));
            let progress = self.progress(cx, *owner);
            self.open.insert(*owner, Request { peer, watermark, until, announced, progress });
            if from_owner { from_owners.push(*owner) } else { requested.push(*owner) }
        }
        for owner in from_owners {
            request_from_owner(cx, owner);
        }
        requested
    }

    /// Marks rows whose entries were requested from another peer, so that this peer does not send
    /// them.
    pub(super) fn mark(&self, cx: &Context, peer: LifeId, rows: &mut [DigestRow]) {
        for row in rows {
            row.asked |=
                self.open.get(&row.nonce).is_some_and(|r| is_taken(cx, r, row.nonce, peer));
        }
    }

    /// How far the entries of an owner have arrived, and since when. A request that follows another
    /// one at once is no progress.
    fn progress(&self, cx: &Context, owner: LifeId) -> (u64, Time) {
        let position = position(cx, owner);
        let last = self.open.get(&owner).filter(|r| r.until + TRANSFER_TIMEOUT > cx.now);
        last.map(|r| r.progress).filter(|last| last.0 == position).unwrap_or((position, cx.now))
    }

    /// Handles `TRANSFER_BEGIN`. On a slow path the first entries arrive late. The notice keeps the
    /// request open, so that no other peer sends the same entries. Number 0 takes it back: the
    /// entries come as datagrams, so that their loss is noticed soon.
    pub(super) fn on_transfer_begin(
        &mut self,
        cx: &Context,
        sender: LifeId,
        owner: LifeId,
        to: u64,
    ) {
        if to == 0 {
            if let Some(request) = self.open.get_mut(&owner).filter(|r| r.peer == sender) {
                let time = cx.timeout(sender, Wait::Request);
                (request.announced, request.until) = (0, cx.now + time);
            }
            return;
        }
        if !cx.members.contains(sender) || owner == cx.me() || has_arrived(cx, owner, to) {
            return;
        }
        let Some(watermark) = cx.members.get(owner).map(|m| m.log.held().watermark) else { return };
        let request = self.open.get(&owner).copied().filter(|r| is_open(cx, r));
        if request.is_some_and(|r| r.is_arriving(cx, owner)) {
            // Only arriving entries extend the time. Otherwise a peer that only announces entries
            // would keep the request open without end.
            if let Some(request) = self.open.get_mut(&owner).filter(|r| r.peer == sender) {
                request.announced = request.announced.max(to);
            }
        } else if request.is_some() || self.open.len() < REQUESTS_MAX {
            let (until, progress) = (cx.now + transfer_timeout(cx), self.progress(cx, owner));
            let request = Request { peer: sender, watermark, until, announced: to, progress };
            self.open.insert(owner, request);
        }
    }

    /// Extends a request after entries have arrived: more will follow.
    ///
    /// Entries beyond an unfinished transfer do not count. Suppose that B's transfer of A's entries
    /// is lost, and B keeps relaying A's new writes. They must not stop C from sending the rest.
    pub(super) fn on_entries(&mut self, cx: &Context, sender: LifeId, head: &SegmentHead) {
        let (owner, progress) = (head.owner, self.progress(cx, head.owner));
        let Some(request) = self.open.get_mut(&owner).filter(|r| r.peer == sender) else { return };
        if request.is_arriving(cx, owner) && head.from >= request.announced {
            return;
        }
        request.progress = progress;
        request.until = cx.now + request.timeout(cx, owner);
    }

    /// Handles an announcement of missing entries: closes a request that has been answered. Its
    /// peer may have nothing more, and would keep the announcer from sending until it expires.
    pub(super) fn on_announced(&mut self, cx: &Context, owner: LifeId) {
        let is_answered = |request: &Request| match request.announced {
            0 => cx.members.get(owner).is_some_and(|m| m.log.held().watermark > request.watermark),
            announced => has_arrived(cx, owner, announced),
        };
        if self.open.get(&owner).is_some_and(is_answered) {
            self.open.remove(&owner);
        }
    }

    /// Extends the requests to a peer of which an unfinished message is arriving.
    pub(super) fn on_receiving(&mut self, cx: &Context, sender: LifeId) {
        for request in self.open.values_mut().filter(|r| r.peer == sender && r.announced > 0) {
            request.until = request.until.max(cx.now + transfer_timeout(cx));
        }
    }

    /// The owners whose entries are arriving on a stream.
    pub(super) fn arriving(&self, cx: &Context) -> impl Iterator<Item = LifeId> {
        let is_under_way =
            |&(owner, r): &(&LifeId, &Request)| is_open(cx, r) && r.is_arriving(cx, *owner);
        self.open.iter().filter(is_under_way).map(|(owner, _)| *owner)
    }

    /// Limits all deadlines to the current timeouts.
    pub(super) fn shorten_deadlines(&mut self, cx: &Context) {
        for (owner, request) in &mut self.open {
            request.until = request.until.min(cx.now + request.timeout(cx, *owner));
        }
    }

    /// Closes all requests to a peer.
    pub(super) fn close_peer(&mut self, peer: LifeId) {
        self.open.retain(|_, request| request.peer != peer);
    }
}

fn transfer_timeout(cx: &Context) -> Duration {
    TRANSFER_TIMEOUT + cx.pace.congestion.allowance(cx.now)
}

/// Whether the peer may still send what was requested.
fn is_open(cx: &Context, request: &Request) -> bool {
    request.until > cx.now && cx.members.get(request.peer).is_some_and(|m| m.is_present())
}

/// Whether `peer` must not send the entries of an owner, because another one sends them.
fn is_taken(cx: &Context, request: &Request, owner: LifeId, peer: LifeId) -> bool {
    let is_late = peer == owner && request.progress.1 + OWNER_WAITS <= cx.now;
    request.peer != peer && is_open(cx, request) && !is_late
}

/// How far the entries of an owner have arrived. A value that has arrived in part does not count,
/// because anybody can send false parts.
fn position(cx: &Context, owner: LifeId) -> u64 {
    let Some(log) = cx.members.get(owner).map(|m| &m.log) else { return 0 };
    log.reset_pos().unwrap_or(log.held().watermark)
}

/// Whether the entries of an owner have arrived up to a number.
fn has_arrived(cx: &Context, owner: LifeId, to: u64) -> bool {
    let Some(log) = cx.members.get(owner).map(|m| &m.log) else { return false };
    log.reset_pos().map_or_else(|| log.held().has(to), |pos| pos >= to)
}

/// Requests the missing entries of an owner from the owner itself.
pub(super) fn request_from_owner(cx: &mut Context, owner: LifeId) {
    if let Some(to) = cx.members.target(owner) {
        cx.send_rows(to, Purpose::Inform, cx.members.digest_rows(&[owner]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::sync::apply::apply;
    use crate::engine::testing::{START, engine, record};
    use crate::model::MemberStatus;
    use crate::wire::segment::{Segment, SegmentBuilder};

    #[test]
    fn announcement_closes_only_a_request_that_was_answered() {
        let [owner, peer, other] = [2, 3, 4].map(LifeId);
        // The last number of the transfer (0: datagrams), and of what has arrived.
        for (announced, arrived, is_open) in
            [(0, 0, true), (0, 5, false), (7, 5, true), (5, 5, false)]
        {
            let mut engine = engine(Settings::default());
            for life in [owner, peer, other] {
                engine.merge_for_test(START, LifeId(9), record(life, 1, MemberStatus::Alive));
            }
            let (cx, mut requests) = (&mut engine.cx, Requests::default());
            requests.open(cx, peer, &[owner]);
            requests.on_transfer_begin(cx, peer, owner, announced);
            if arrived > 0 {
                let body = SegmentBuilder::new(owner, 0, 0, false).finish(arrived);
                apply(cx, &mut requests, peer, &Segment::decode(&body).expect("a segment"), 0);
            }
            requests.on_announced(cx, owner);
            let mut rows = cx.members.digest_rows(&[owner]);
            requests.mark(cx, other, &mut rows);
            assert_eq!(rows[0].asked, is_open, "{announced}, {arrived}");
        }
    }

    #[test]
    fn relayed_writes_do_not_extend_a_lost_transfer() {
        let [owner, peer, other] = [2, 3, 4].map(LifeId);
        for (after, is_open) in [(10, true), (1000, false)] {
            let mut engine = engine(Settings::default());
            for life in [owner, peer, other] {
                engine.merge_for_test(START, LifeId(9), record(life, 1, MemberStatus::Alive));
            }
            let (cx, mut requests) = (&mut engine.cx, Requests::default());
            requests.on_transfer_begin(cx, peer, owner, 1000);
            cx.now = START + TRANSFER_TIMEOUT / 2;
            let body = SegmentBuilder::new(owner, 0, after, false).finish(after + 1);
            apply(cx, &mut requests, peer, &Segment::decode(&body).expect("a segment"), 0);
            cx.now = START + TRANSFER_TIMEOUT;
            let mut rows = cx.members.digest_rows(&[owner]);
            requests.mark(cx, other, &mut rows);
            assert_eq!(rows[0].asked, is_open, "{after}");
        }
    }

    #[test]
    fn pretended_transfer_does_not_block_the_owner() {
        let [owner, broken, other] = [2, 3, 4].map(LifeId);
        let mut engine = engine(Settings::default());
        for life in [owner, broken, other] {
            engine.merge_for_test(START, LifeId(9), record(life, 1, MemberStatus::Alive));
        }
        let (cx, mut requests) = (&mut engine.cx, Requests::default());
        let asked = |cx: &Context, requests: &Requests, peer| {
            let mut rows = cx.members.digest_rows(&[owner]);
            requests.mark(cx, peer, &mut rows);
            rows[0].asked
        };
        for second in 0..100 {
            cx.now = START + Duration::from_secs(second);
            requests.on_transfer_begin(cx, broken, owner, 1000);
            requests.on_receiving(cx, broken);
            assert!(asked(cx, &requests, other), "one at a time, second {second}");
            let is_early = cx.now < START + OWNER_WAITS;
            assert_eq!(asked(cx, &requests, owner), is_early, "second {second}");
        }
        assert_eq!(requests.open(cx, owner, &[owner]), [owner]);
        assert!(!asked(cx, &requests, owner) && asked(cx, &requests, other));
    }
}
