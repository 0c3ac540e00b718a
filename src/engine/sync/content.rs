//! Comparison by content. Equal fingerprints prove that two members hold the same sequence numbers,
//! but not the same values. Now and then a node compares checksums with a peer. [`repair`] fetches
//! differing entries again from their owner.

use std::time::Duration;

use rand::RngExt;

use crate::collections::recent::Recent;
use crate::engine::context::Context;
use crate::engine::sync::hash_budget::{HASH_RATE, HashBudget, state_size};
use crate::engine::sync::own_content::{self, OwnContent};
use crate::engine::sync::repair::{self, Repairs};
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{ContentQuery, ContentRows, Frame};
use crate::wire::segment::Segment;

/// Size in bytes of the state that is compared at a time. Hashing delays all other work, so it is
/// what a peer hashes for others in a second.
const SLICE_BYTES: usize = HASH_RATE as usize;

/// Interval until an unanswered comparison is repeated. A peer does not answer if its digest
/// differs. Each try hashes a slice, so it trades processor time against the chance to meet a quiet
/// moment: there are 30 tries in the default `content_interval`.
const RETRY_INTERVAL: Duration = Duration::from_secs(20);

/// Maximum number of peers whose reply to an answer is awaited. Each member queries one random peer
/// at a time, so more than a few at once are unlikely.
const ANSWERED_MAX: usize = 16;

/// State of the comparison.
#[derive(Debug)]
pub(super) struct Contents {
    /// First life of the next slice.
    from: LifeId,
    open: Option<Query>,
    /// Peers that were sent a difference. Each may reply once.
    answered: Recent<LifeId, ANSWERED_MAX>,
    repairs: Repairs,
    pub own: OwnContent,
    budget: HashBudget,
}

/// A comparison that this node has requested.
#[derive(Debug)]
struct Query {
    peer: LifeId,
    /// Last life of the slice.
    last: LifeId,
    /// Pause after an answer.
    pause: Duration,
}

impl Contents {
    /// Plans the first comparison. All owners are compared once in `content_interval`.
    pub(super) fn new(cx: &mut Context) -> Contents {
        let mut contents = Contents {
            from: LifeId::NONE,
            open: None,
            answered: Recent::default(),
            repairs: Repairs::default(),
            own: OwnContent::default(),
            budget: HashBudget::new(cx.now),
        };
        contents.reschedule(cx);
        contents
    }

    /// Adopts a new `content_interval`.
    pub(super) fn reschedule(&mut self, cx: &mut Context) {
        let pause = cx.settings.content_interval.mul_f64(cx.rng.random_range(0.5..1.0));
        cx.timers.set(Timer::Content, cx.now + pause);
        self.open = None;
    }

    /// Compares the next slice.
    pub(super) fn on_timeout(&mut self, cx: &mut Context) {
        let pause =
            RETRY_INTERVAL.min(cx.settings.content_interval).mul_f64(cx.rng.random_range(0.5..1.5));
        cx.timers.set(Timer::Content, cx.now + pause);
        if cx.is_active() {
            self.query(cx);
        }
    }

    /// Goes on with the check of this node's own entries.
    pub(super) fn look_at_own(&mut self, cx: &mut Context) {
        self.own.look(cx, &mut self.budget);
    }

    /// Looks for numbers that the sender of a segment of its own entries has issued twice.
    pub(super) fn on_segment_of_owner(&mut self, cx: &mut Context, segment: &Segment<'_>) {
        own_content::report_reuse(cx, &mut self.budget, segment);
    }

    fn query(&mut self, cx: &mut Context) {
        let Some(peer) =
            cx.members.pick_peers(&mut cx.rng, 1, |m| m.peer.contact().proven > 0).pop()
        else {
            cx.timers.set(Timer::Content, cx.now + cx.settings.content_interval);
            return;
        };
        let Some(to) = cx.members.target(peer) else { return };
        let mut owners = owners_in(cx, self.from, LifeId::MAX);
        let all: usize = cx.members.ring.iter().map(|owner| state_size(cx, *owner)).sum();
        let (mut size, mut last) = (0, LifeId::MAX);
        for (i, owner) in owners.iter().enumerate() {
            size += state_size(cx, *owner);
            if size > SLICE_BYTES && i + 1 < owners.len() {
                last = *owner;
                owners.truncate(i + 1);
                break;
            }
        }
        let share = (size as f64 / all.max(1) as f64).min(1.0);
        self.open = Some(Query { peer, last, pause: cx.settings.content_interval.mul_f64(share) });
        let sum = checksum(cx, &owners);
        let query = ContentQuery { digest: cx.members.digest(), range: (self.from, last), sum };
        cx.send(to, &Frame::Content(query));
    }

    /// Handles `CONTENT`: compares the same owners here.
    pub(super) fn on_query(&mut self, cx: &mut Context, sender: LifeId, query: ContentQuery) {
        let Some(to) = cx.members.target(sender) else { return };
        let (lo, hi) = query.range;
        // An owner that queries its own entries sees by the watermark whether sums are comparable.
        if query.digest != cx.members.digest() && query.range != (sender, sender) || lo > hi {
            return; // Only equal members can compare contents. The sender tries again.
        }
        let owners = owners_in(cx, lo, hi);
        if !self.budget.spend(cx, &owners) {
            return;
        }
        if checksum(cx, &owners) == query.sum {
            cx.send(to, &Frame::ContentRows(ContentRows { is_answer: true, rows: Vec::new() }));
        } else {
            repair::send_sums(cx, to, true, &owners);
            self.answered.push(sender);
        }
    }

    /// Handles `CONTENT_ROWS`: finds the owners whose entries differ.
    pub(super) fn on_rows(&mut self, cx: &mut Context, sender: LifeId, content: ContentRows) {
        let Some(to) = cx.members.target(sender) else { return };
        if self.own.on_rows(cx, &mut self.budget, sender, &content) {
            return;
        }
        let is_expected = if content.is_answer {
            self.take_answer(cx, sender)
        } else {
            self.answered.take(|peer| *peer == sender).is_some()
        };
        let mut reply = Vec::new();
        for row in content.rows {
            let (is_mine, is_theirs) = (row.owner == cx.me(), row.owner == sender);
            let is_request = is_mine && !content.is_answer;
            let is_confirmation = is_theirs && self.repairs.is_confirming(sender);
            if !(is_expected || is_request || is_confirmation) {
                continue;
            }
            let Some(log) = cx.members.get(row.owner).map(|m| &m.log) else { continue };
            let is_comparable = log.held().watermark == row.watermark;
            // The request to the owner has paid for comparing one answer.
            let is_paid = is_confirmation && is_comparable;
            if !is_paid && !self.budget.spend(cx, &[row.owner]) {
                break;
            }
            let Some(sum) = log.checksum(row.owner) else { continue };
            let differs = is_comparable && sum != row.sum;
            if is_theirs && is_comparable {
                self.repairs.on_owner_sum(cx, sender, differs);
            } else if differs && !is_mine {
                self.repairs.confirm(cx, row.owner);
            }
            // The peer does not know about the difference yet, and its entries may be the wrong
            // ones. Those of the owner are right.
            let is_needed = is_request || differs && content.is_answer && !is_theirs;
            if is_needed && !reply.contains(&row.owner) {
                reply.push(row.owner);
            }
        }
        if !reply.is_empty() {
            repair::send_sums(cx, to, false, &reply);
        }
    }

    /// Takes the answer of a peer. Returns whether this node has requested it.
    fn take_answer(&mut self, cx: &mut Context, peer: LifeId) -> bool {
        let Some(query) = self.open.take_if(|query| query.peer == peer) else { return false };
        cx.counters.contents_compared += 1;
        let pause = query.pause.mul_f64(cx.rng.random_range(0.9..1.1));
        cx.timers.set(Timer::Content, cx.now + pause);
        self.from = if query.last == LifeId::MAX { LifeId::NONE } else { query.last.next() };
        true
    }

    /// Plans to fetch entries again that were refused for lack of memory.
    pub(super) fn await_memory(&mut self, cx: &mut Context) {
        self.repairs.await_memory(cx);
    }

    /// When the next repair is due.
    pub(super) fn next_repair(&self) -> Time {
        self.repairs.next_timeout()
    }

    /// Goes on with repairs.
    pub(super) fn on_repair_timeout(&mut self, cx: &mut Context) {
        self.repairs.on_timeout(cx, &mut self.budget);
    }
}

/// Present members with nonces in an inclusive range, ascending.
fn owners_in(cx: &Context, lo: LifeId, hi: LifeId) -> Vec<LifeId> {
    let owners = cx.members.ring.iter().copied().filter(|life| (lo..=hi).contains(life));
    let mut owners: Vec<LifeId> = owners.collect();
    owners.sort_unstable();
    owners
}

/// Sum over the entries of owners whose logs can be compared.
fn checksum(cx: &Context, owners: &[LifeId]) -> u128 {
    let sums = owners.iter().filter_map(|owner| cx.members.get(*owner)?.log.checksum(*owner));
    sums.fold(0, u128::wrapping_add)
}
