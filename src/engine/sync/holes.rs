//! Keeps a joining node from becoming synced between the two halves of an overwrite.
//!
//! A transfer skips the sequence numbers of overwritten entries. For example, A overwrites its
//! entry 5 with the large entry 9. C joins, and receives the numbers up to 8 from A, without 5. B
//! has not received 9 either, so C and B have equal digests, but only B has a value for the key.
//! C must therefore also reach the last number that its supplier A held.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::context::Context;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{Purpose, Statement};
use crate::wire::segment::Segment;

/// Maximum wait for a supplier's row, because the link to it may have failed. Other members have
/// the supplier's entries long before.
const ROW_TIMEOUT: Duration = Duration::from_secs(5);

/// Skipped numbers in the entries of one member.
#[derive(Debug)]
struct Hole {
    supplier: LifeId,
    received: Time,
    /// The end of the segment. A row below it was sent earlier, and the segment has overtaken it.
    end: u64,
    is_queried: bool,
    /// The last number that the supplier has stated since then.
    goal: Option<u64>,
}

impl Hole {
    fn is_filled(&self, cx: &Context, owner: LifeId) -> bool {
        let held = cx.members.get(owner).map(|member| member.log.held().watermark);
        self.goal.is_some() && self.goal <= held
    }

    fn is_awaited(&self, cx: &Context, owner: LifeId) -> bool {
        [owner, self.supplier].iter().all(|life| cx.members.ring.contains(*life))
            && (self.goal.is_some() || cx.now < self.received + ROW_TIMEOUT)
            && !self.is_filled(cx, owner)
    }
}

/// The holes of an unsynced node, by the member that wrote the entries.
#[derive(Debug, Default)]
pub(crate) struct Holes(BTreeMap<LifeId, Hole>);

impl Holes {
    /// Notes a transferred segment that has been applied. Once a hole is filled, each key of that
    /// member has a value, and later holes only delay updates.
    pub(crate) fn on_segment(&mut self, cx: &Context, supplier: LifeId, segment: &Segment<'_>) {
        let head = &segment.head;
        let is_queried = self.0.get(&head.owner).is_some_and(|hole| hole.is_queried);
        if !cx.store.is_synced()
            && (segment.entries().count() as u64) < head.to - head.from
            && !self.0.get(&head.owner).is_some_and(|hole| hole.is_filled(cx, head.owner))
        {
            self.0.insert(
                head.owner,
                Hole { supplier, received: cx.now, end: head.to, is_queried, goal: None },
            );
        }
    }

    /// Notes what a member states that it holds. Only answers count, because a statement that the
    /// supplier has sent on its own may be older than the overwrite. `requested`: when this node
    /// sent the request that the statement answers.
    ///
    /// Returns whether this is the answer to a query, and has filled the last hole.
    pub(super) fn on_rows(
        &mut self,
        cx: &Context,
        sender: LifeId,
        statement: &Statement,
        requested: Option<Time>,
    ) -> bool {
        let may_answer_query = statement.purpose == Purpose::Inform && statement.range.is_none();
        let mut is_answered = false;
        for row in &statement.rows {
            if let Some(hole) = self.0.get_mut(&row.nonce).filter(|hole| hole.supplier == sender)
                && hole.end <= row.held.end()
                && (requested >= Some(hole.received) || hole.is_queried && may_answer_query)
            {
                is_answered |= may_answer_query && hole.goal.is_none();
                hole.goal = Some(hole.goal.unwrap_or(u64::MAX).min(row.held.end()));
            }
        }
        is_answered && !self.0.iter().any(|(owner, hole)| hole.is_awaited(cx, *owner))
    }

    /// Notes that this node holds everything that a peer has held after the time `requested`.
    pub(super) fn on_equal(&mut self, peer: LifeId, requested: Time) {
        let supplied =
            self.0.values_mut().filter(|hole| hole.supplier == peer && hole.received <= requested);
        supplied.for_each(|hole| hole.goal = Some(0));
    }

    /// Returns whether no hole is left, and otherwise queries the suppliers.
    pub(crate) fn settle(&mut self, cx: &mut Context) -> bool {
        let mut open: BTreeMap<LifeId, Vec<LifeId>> = BTreeMap::new();
        for (owner, hole) in self.0.iter_mut().filter(|(owner, hole)| hole.is_awaited(cx, **owner))
        {
            hole.is_queried = true;
            open.entry(hole.supplier).or_default().push(*owner);
        }
        for (supplier, owners) in &open {
            if let Some(to) = cx.members.target(*supplier) {
                cx.send_rows(to, Purpose::Query, cx.members.digest_rows(owners));
            }
        }
        if open.is_empty() {
            self.0.clear();
        }
        open.is_empty()
    }
}
