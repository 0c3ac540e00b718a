//! Delayed requests: entries that a peer holds and this node lacks, while a rumor may be bringing
//! them.

use std::collections::VecDeque;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::pace::timeouts::Wait;
use crate::engine::sync::requests::Requests;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::Purpose;

/// Delay for a gap below the entries of a rumor. Often another rumor closes it.
const GAP_REQUEST_DELAY: Duration = Duration::from_millis(5);

/// Delay for entries that a comparison finds missing.
const MISSING_REQUEST_DELAY: Duration = Duration::from_millis(20);

/// Maximum number of gaps that wait.
const GAPS_MAX: usize = 256;

/// Maximum number of requests for one gap.
const TRIES_MAX: u32 = 6;

/// Entries of an owner up to `below` that `peer` holds.
#[derive(Clone, Copy, Debug)]
struct Gap {
    at: Time,
    owner: LifeId,
    below: u64,
    peer: LifeId,
    tries: u32,
}

/// Gaps by time.
#[derive(Debug, Default)]
pub(super) struct Gaps(VecDeque<Gap>);

impl Gaps {
    /// Whether a gap of this owner waits that is still open.
    fn contains(&self, cx: &Context, owner: LifeId) -> bool {
        let watermark = cx.members.get(owner).map_or(0, |m| m.log.held().watermark);
        self.0.iter().any(|gap| gap.owner == owner && gap.below > watermark)
    }

    /// Notes the gap below the entries of a rumor, if there is one.
    pub(super) fn add_below(&mut self, cx: &mut Context, peer: LifeId, owner: LifeId, below: u64) {
        let is_missing = cx.members.get(owner).is_some_and(|m| m.log.held().watermark < below);
        if is_missing && !self.contains(cx, owner) && self.0.len() < GAPS_MAX {
            self.add(cx, Gap { at: cx.now + GAP_REQUEST_DELAY, owner, below, peer, tries: 0 });
        }
    }

    /// Notes that `peer` holds more of an owner than this node. Returns whether the entries will be
    /// requested later, if no rumor brings them first.
    pub(super) fn defer(&mut self, cx: &mut Context, peer: LifeId, owner: LifeId) -> bool {
        let Some(member) = cx.members.get(owner) else { return false };
        let theirs = cx
            .members
            .get(peer)
            .and_then(|p| p.peer.recent().committed.watermark(owner))
            .unwrap_or(0);
        // Under load each comparison finds differences, so the next one can request what is left.
        let is_loaded = cx.pace.expects_batches(cx.now);
        if is_loaded && theirs > member.log.held().watermark {
            // The peer of an earlier request may be gone, or lack the entries too.
            self.0.retain(|gap| gap.owner != owner || gap.tries == 0);
            cx.timers.set(Timer::Gap, self.next_timeout());
        }
        let is_full = self.0.len() >= GAPS_MAX || is_loaded && self.contains(cx, owner);
        if theirs <= member.log.held().watermark || is_full {
            return is_loaded;
        }
        if !self.0.iter().any(|gap| gap.owner == owner && gap.peer == peer) {
            // A member of this zone may be fetching the entries, and will pass them on.
            let fetch = cx.members.is_remote(peer).then(|| cx.timeout(peer, Wait::Answer));
            let at = cx.now + fetch.unwrap_or_default().max(MISSING_REQUEST_DELAY);
            self.add(cx, Gap { at, owner, below: theirs, peer, tries: 0 });
        }
        true
    }

    fn add(&mut self, cx: &mut Context, mut gap: Gap) {
        gap.at += cx.pace.repair_delay(cx.now);
        let place = self.0.partition_point(|g| g.at <= gap.at);
        self.0.insert(place, gap);
        self.schedule(cx);
    }

    fn schedule(&self, cx: &mut Context) {
        cx.timers.set(Timer::Gap, self.next_timeout());
    }

    /// When the next gap is due.
    pub(super) fn next_timeout(&self) -> Time {
        self.0.front().map_or(Time::NEVER, |gap| gap.at)
    }

    /// Requests the entries of due gaps that are still open. Returns whether there were any.
    pub(super) fn on_timeout(&mut self, cx: &mut Context, requests: &mut Requests) -> bool {
        let mut was_open = false;
        while let Some(gap) = self.0.front().copied().filter(|gap| gap.at <= cx.now) {
            self.0.pop_front();
            was_open |= self.request(cx, requests, gap);
        }
        self.schedule(cx);
        was_open
    }

    /// Requests the entries of a gap, and plans to repeat the request, because packets get lost.
    fn request(&mut self, cx: &mut Context, requests: &mut Requests, mut gap: Gap) -> bool {
        let is_open = cx.members.get(gap.owner).is_some_and(|m| m.log.held().watermark < gap.below);
        let Some(to) = cx.members.target(gap.peer).filter(|_| is_open) else { return false };
        let owners = requests.open(cx, gap.peer, &[gap.owner]);
        let rows = cx.members.digest_rows(&owners);
        cx.counters.gaps_asked += rows.len() as u64;
        cx.send_rows(to, Purpose::Inform, rows);
        gap.tries += 1;
        if gap.tries < TRIES_MAX {
            gap.at = cx.now + cx.timeout(gap.peer, Wait::Answer) * (1 << gap.tries);
            self.add(cx, gap);
        }
        true
    }
}
