//! Delayed requests: entries that a peer holds and this node lacks, while a rumor or a transfer may
//! be bringing them.
//!
//! A rumor, a comparison or an announcement shows the gap. If it is still open after a delay, the
//! entries are requested through [`Requests`], so that only one peer sends them. The gap of an
//! announcement also keeps the range in which this node passes it on once it has the entries.

use std::collections::VecDeque;
use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::engine::context::Context;
use crate::engine::pace::timeouts::Wait;
use crate::engine::sync::requests::Requests;
use crate::engine::timers::Timer;
use crate::model::{Held, LifeId};
use crate::time::Time;
use crate::wire::frame::{Announcement, Purpose};

/// Delay for a gap below the entries of a rumor. Rumors take different trees, and overtake each
/// other by about the time that one needs in a LAN.
const GAP_REQUEST_DELAY: Duration = Duration::from_millis(5);

/// Delay for entries that a comparison finds missing. Their rumor may just have begun, so it gets
/// time for a repeat and a take-over too.
const MISSING_REQUEST_DELAY: Duration = GAP_REQUEST_DELAY.saturating_mul(4);

/// Maximum number of gaps in each queue, because each new one scans them. Later comparisons find
/// the others.
const GAPS_MAX: usize = 256;

/// Maximum number of requests for one gap. With doubling pauses they take 0.6 s in a LAN, which is
/// two default gossip intervals. Then comparisons have taken over.
const TRIES_MAX: u32 = 6;

/// Entries of an owner up to `below` that `peer` holds.
#[derive(Clone, Copy, Debug)]
struct Gap {
    at: Time,
    owner: LifeId,
    below: u64,
    peer: LifeId,
    tries: u32,
    /// The announcement to pass on when the entries have arrived.
    pass_on: Option<Announcement>,
}

impl Gap {
    fn new(at: Time, peer: LifeId, owner: LifeId, below: u64) -> Gap {
        Gap { at, owner, below, peer, tries: 0, pass_on: None }
    }

    /// Whether entries are still missing. An announcement waits only for its own number.
    fn is_open(&self, held: &Held) -> bool {
        if self.pass_on.is_some() { !held.has(self.below) } else { held.watermark < self.below }
    }
}

/// The gaps that wait, the earliest first.
#[derive(Debug, Default)]
pub(super) struct Gaps {
    /// Those that rumors and comparisons have shown.
    queue: VecDeque<Gap>,
    /// Those with a range to pass on. They are apart, because an announcer that has crashed must
    /// not keep this node from requesting entries from others.
    announced: VecDeque<Gap>,
}

impl Gaps {
    /// Whether a gap of this owner waits that is still open.
    fn contains(&self, cx: &Context, owner: LifeId) -> bool {
        let Some(held) = cx.members.get(owner).map(|m| m.log.held()) else { return false };
        self.queue.iter().any(|gap| gap.owner == owner && gap.is_open(held))
    }

    /// Whether announced entries of an owner are missing, and must be requested.
    pub(super) fn is_announced(&self, owner: LifeId, held: &Held) -> bool {
        let mut announced = self.announced.iter().filter_map(|gap| gap.pass_on);
        announced
            .any(|news| news.owner == owner && news.pushed_after.is_none() && !held.has(news.to))
    }

    /// Notes the gap below the entries of a rumor, if there is one.
    pub(super) fn add_below(&mut self, cx: &mut Context, peer: LifeId, owner: LifeId, below: u64) {
        let is_missing = cx.members.get(owner).is_some_and(|m| m.log.held().watermark < below);
        if is_missing && !self.contains(cx, owner) && self.queue.len() < GAPS_MAX {
            self.add(cx, Gap::new(cx.now + GAP_REQUEST_DELAY, peer, owner, below));
        }
    }

    /// Notes announced entries that this node lacks. The answer to the announcement is the first
    /// request for them.
    pub(super) fn add_announced(&mut self, cx: &mut Context, peer: LifeId, news: Announcement) {
        if self.announced.len() < GAPS_MAX {
            let gap = Gap::new(cx.now + cx.timeout(peer, Wait::Answer), peer, news.owner, news.to);
            self.add(cx, Gap { pass_on: Some(news), ..gap });
        }
    }

    /// Removes the announcements of an owner whose entries have arrived.
    pub(super) fn take_announced(&mut self, cx: &mut Context, owner: LifeId) -> Vec<Announcement> {
        let mut arrived = Vec::new();
        if !self.announced.is_empty()
            && let Some(held) = cx.members.get(owner).map(|m| m.log.held())
        {
            self.announced.retain(|gap| {
                let news = gap.pass_on.filter(|_| gap.owner == owner && !gap.is_open(held));
                arrived.extend(news);
                news.is_none()
            });
            self.schedule(cx);
        }
        arrived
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
        if theirs > member.log.held().watermark {
            // This replaces the retries of an earlier request. Its peer may be gone or lack the
            // entries too, and after an outage its backoff can last half a minute.
            self.queue.retain(|gap| gap.owner != owner || gap.tries == 0);
            cx.timers.set(Timer::Gap, self.next_timeout());
        }
        // Under load each comparison finds differences, so the next one can request what is left.
        let is_loaded = cx.pace.expects_batches(cx.now);
        let is_full = self.queue.len() >= GAPS_MAX || is_loaded && self.contains(cx, owner);
        if theirs <= member.log.held().watermark || is_full {
            return is_loaded;
        }
        if !self.queue.iter().any(|gap| gap.owner == owner && gap.peer == peer) {
            // A member of this zone may be fetching the entries, and will pass them on.
            let fetch = cx.members.is_remote(peer).then(|| cx.timeout(peer, Wait::Answer));
            let at = cx.now + fetch.unwrap_or_default().max(MISSING_REQUEST_DELAY);
            self.add(cx, Gap::new(at, peer, owner, theirs));
        }
        true
    }

    fn add(&mut self, cx: &mut Context, mut gap: Gap) {
        gap.at += cx.pace.repair_delay(cx.now);
        let queue = if gap.pass_on.is_some() { &mut self.announced } else { &mut self.queue };
        queue.insert(queue.partition_point(|g| g.at <= gap.at), gap);
        self.schedule(cx);
    }

    /// Limits all delays to the current timeouts.
    pub(super) fn shorten_deadlines(&mut self, cx: &mut Context) {
        for queue in [&mut self.queue, &mut self.announced] {
            for gap in queue.iter_mut() {
                gap.at = gap.at.min(cx.now + cx.timeout(gap.peer, Wait::Request));
            }
            queue.make_contiguous().sort_by_key(|gap| gap.at);
        }
        self.schedule(cx);
    }

    fn schedule(&self, cx: &mut Context) {
        cx.timers.set(Timer::Gap, self.next_timeout());
    }

    /// When the next gap is due.
    pub(super) fn next_timeout(&self) -> Time {
        let first = self.queue.front().into_iter().chain(self.announced.front());
        first.map(|gap| gap.at).min().unwrap_or(Time::NEVER)
    }

    fn take_due(&mut self, now: Time) -> Option<Gap> {
        let is_due = |queue: &&mut VecDeque<Gap>| queue.front().is_some_and(|gap| gap.at <= now);
        [&mut self.announced, &mut self.queue].into_iter().find(is_due)?.pop_front()
    }

    /// Requests the entries of due gaps that are still open. Returns whether rumors have missed
    /// any. Announced ones may only be large.
    pub(super) fn on_timeout(&mut self, cx: &mut Context, requests: &mut Requests) -> bool {
        let mut was_open = false;
        while let Some(gap) = self.take_due(cx.now) {
            was_open |= self.request(cx, requests, gap) && gap.pass_on.is_none();
        }
        self.schedule(cx);
        was_open
    }

    /// Requests the entries of a gap, and plans to repeat the request, because packets get lost.
    fn request(&mut self, cx: &mut Context, requests: &mut Requests, mut gap: Gap) -> bool {
        let is_open = cx.members.get(gap.owner).is_some_and(|m| gap.is_open(m.log.held()));
        let Some(to) = cx.members.target(gap.peer).filter(|_| is_open) else { return false };
        if gap.tries >= TRIES_MAX {
            return false; // The last request has had its time.
        }
        let owners = requests.open(cx, gap.peer, &[gap.owner]);
        let rows = cx.members.digest_rows(&owners);
        cx.counters.gaps_asked += rows.len() as u64;
        cx.send_rows(to, Purpose::Inform, rows);
        gap.tries += 1;
        if gap.tries < TRIES_MAX || gap.pass_on.is_some() {
            gap.at = cx.now + Backoff::new(cx.timeout(gap.peer, Wait::Answer)).nth(gap.tries);
            self.add(cx, gap);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::Engine;
    use crate::engine::sync::apply::apply;
    use crate::engine::testing::{START, engine, record};
    use crate::engine::tuning::Tuning;
    use crate::model::{MemberStatus, RingRange};
    use crate::wire::segment::{Segment, SegmentBuilder};

    const OWNER: LifeId = LifeId(2);
    const PEER: LifeId = LifeId(3);
    const OTHER: LifeId = LifeId(4);
    const NEWS: Announcement = Announcement {
        range: RingRange { from: 1, to: 9 },
        owner: OWNER,
        to: 7,
        pushed_after: None,
    };

    fn announced() -> (Engine, Gaps) {
        let (mut engine, mut gaps) = (engine(Settings::default()), Gaps::default());
        for life in [OWNER, PEER, OTHER] {
            engine.merge_for_test(START, LifeId(9), record(life, 1, MemberStatus::Alive));
        }
        gaps.add_announced(&mut engine.cx, PEER, NEWS);
        (engine, gaps)
    }

    #[test]
    fn announcement_is_passed_on_once_when_its_entries_are_here() {
        let (mut engine, mut gaps) = announced();
        for (from, to, expected) in [(0, 6, vec![]), (6, 7, vec![NEWS]), (7, 8, vec![])] {
            let body = SegmentBuilder::new(OWNER, 0, from, false).finish(to);
            let segment = Segment::decode(&body).expect("a segment");
            apply(&mut engine.cx, &mut Requests::default(), OWNER, &segment, 0);
            assert_eq!(gaps.take_announced(&mut engine.cx, OWNER), expected);
        }
        assert_eq!(gaps.next_timeout(), Time::NEVER);
    }

    #[test]
    fn announcements_of_a_silent_peer_keep_no_gap_from_being_requested() {
        for count in [1, GAPS_MAX] {
            let (mut engine, mut gaps) = announced();
            let cx = &mut engine.cx;
            (1..count).for_each(|_| gaps.add_announced(cx, PEER, NEWS));
            for owner in (10..100).map(LifeId) {
                cx.pace.load.note(START, owner, 1000, Duration::ZERO, &Tuning::default());
            }
            assert!(cx.pace.expects_batches(START));
            let held = Held { watermark: NEWS.to, above: Vec::new() };
            cx.members
                .get_mut(OTHER)
                .expect("a member")
                .peer
                .recent_mut()
                .commit(START, OWNER, &held);
            assert!(gaps.defer(cx, OTHER, OWNER));
            let planned: Vec<_> = gaps.queue.iter().map(|gap| (gap.peer, gap.below)).collect();
            assert_eq!(planned, [(OTHER, NEWS.to)], "beside {count} announcements");
        }
    }

    #[test]
    fn comparison_does_not_wait_for_the_backoff_of_an_earlier_request() {
        let (mut engine, mut gaps) = (announced().0, Gaps::default());
        let cx = &mut engine.cx;
        let retry = Gap::new(START + Duration::from_secs(30), PEER, OWNER, 3);
        gaps.add(cx, Gap { tries: TRIES_MAX - 1, ..retry });
        let held = Held { watermark: 7, above: Vec::new() };
        cx.members.get_mut(PEER).expect("a member").peer.recent_mut().commit(START, OWNER, &held);
        assert!(gaps.defer(cx, PEER, OWNER));
        assert_eq!(gaps.next_timeout(), START + MISSING_REQUEST_DELAY);
    }

    #[test]
    fn announced_entries_are_not_requested_while_another_peer_sends_them() {
        for is_sending in [false, true] {
            let ((mut engine, mut gaps), mut requests) = (announced(), Requests::default());
            let cx = &mut engine.cx;
            if is_sending {
                requests.on_transfer_begin(cx, OTHER, OWNER, NEWS.to);
            }
            cx.now = gaps.next_timeout();
            gaps.on_timeout(cx, &mut requests);
            assert_eq!(cx.counters.gaps_asked, u64::from(!is_sending));
        }
    }
}
