//! A value that arrives in parts. What has arrived stays if the sender stops, and another one
//! continues from there.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::collections::allocation;
use crate::engine::log::Log;
use crate::error::Result;
use crate::time::Time;
use crate::wire::frame::Part;

/// Time without another part after which an incomplete value is dropped. A transfer can resume
/// after a short partition, and a sender that is gone holds the memory no longer.
const KEPT: Duration = Duration::from_secs(60);

/// Time for which a later value does not replace an earlier one, whose next part may come late.
/// Without it, a large value that changes often would never complete.
const REPLACED_AFTER: Duration = Duration::from_secs(1);

/// Maximum number of bytes to keep that have arrived before others. It equals the largest window of
/// a sender, so no more can be under way.
const AHEAD_MAX: usize = 4 << 20;

/// The beginning of a value.
#[derive(Debug)]
pub(super) struct PartialValue {
    seq: u64,
    total: u64,
    /// Floor of the reset to which the entry belongs.
    reset: Option<u64>,
    bytes: Vec<u8>,
    /// Parts behind a gap, by offset.
    ahead: BTreeMap<u64, Box<[u8]>>,
    /// Arrival of the last part.
    last: Time,
    /// When the entry was written and expires. Each part waits behind others on its way, so the
    /// earliest times of all parts are the best.
    written: Time,
    expires: Time,
}

impl PartialValue {
    /// Memory in bytes.
    fn memory(&self) -> usize {
        self.bytes.capacity() + self.ahead.values().map(|part| part.len()).sum::<usize>()
    }

    fn add(&mut self, offset: u64, part: &[u8]) -> Result<()> {
        let known = self.bytes.len() as u64;
        if offset > known {
            if !self.ahead.contains_key(&offset)
                && self.memory() - self.bytes.capacity() + part.len() <= AHEAD_MAX
            {
                self.ahead.insert(offset, allocation::concat(&[part])?.into());
            }
        } else if let Some(new) = part.get((known - offset) as usize..) {
            allocation::reserve(&mut self.bytes, new.len())?;
            self.bytes.extend_from_slice(new);
        }
        Ok(())
    }

    /// Adds the parts behind a gap that is closed now.
    fn join(&mut self) -> Result<()> {
        while let Some(first) = self.ahead.first_entry()
            && *first.key() <= self.bytes.len() as u64
        {
            let (offset, part) = first.remove_entry();
            self.add(offset, &part)?;
        }
        Ok(())
    }
}

impl Log {
    /// Number of the entry whose value has arrived in part, and the size of that part in bytes.
    pub(crate) fn partial(&self) -> Option<(u64, u64)> {
        let partial = self.partial.as_ref().filter(|partial| self.awaits(partial))?;
        Some((partial.seq, partial.bytes.len() as u64))
    }

    /// Memory in bytes of a value that has arrived in part.
    pub(crate) fn partial_memory(&self) -> usize {
        self.partial.as_ref().map_or(0, |partial| partial.memory())
    }

    /// Whether the value of an entry is needed here.
    pub(crate) fn needs_value(&self, part: &Part<'_>) -> bool {
        self.needs(part.seq(), reset_of(part))
    }

    fn awaits(&self, partial: &PartialValue) -> bool {
        self.needs(partial.seq, partial.reset)
    }

    /// A reset may correct the value of an entry that is held, until it has passed it.
    fn needs(&self, seq: u64, reset: Option<u64>) -> bool {
        match reset {
            Some(floor) if self.is_repairing() || self.held.watermark < floor => {
                self.reset.as_ref().is_none_or(|reset| reset.floor < floor || reset.pos < seq)
            }
            _ => !self.held.has(seq),
        }
    }

    /// Adds a part of a value that began to arrive at `began`. Returns the body of the segment with
    /// the value when it is complete. `is_own`: the owner has sent it. Fails if memory runs out.
    pub(crate) fn add_part(
        &mut self,
        now: Time,
        began: Time,
        part: &Part<'_>,
        is_own: bool,
    ) -> Result<Option<Vec<u8>>> {
        let (seq, total) = (part.seq(), part.total);
        let goes_on = |known: &PartialValue| {
            // A segment that begins below an entry without listing it shows that the owner has
            // replaced that entry.
            let is_earlier = known.seq < seq && known.seq <= part.segment.head.from;
            // One of two members is broken. Only the owner decides.
            let is_contradicted = known.seq == seq && known.total != total && !is_own;
            let is_arriving = self.awaits(known) && known.last + REPLACED_AFTER > now;
            (is_earlier || is_contradicted) && is_arriving
        };
        if self.partial.as_ref().is_some_and(|known| goes_on(known)) {
            return Ok(None);
        }
        let new = || {
            let (bytes, ahead) = Default::default();
            let (written, expires) = (Time::NEVER, Time::NEVER);
            let reset = reset_of(part);
            Box::new(PartialValue { seq, total, reset, bytes, ahead, last: now, written, expires })
        };
        let known = self.partial.take().filter(|known| (known.seq, known.total) == (seq, total));
        let mut partial = known.unwrap_or_else(new);
        partial.last = now;
        // The floor may have risen since the first part.
        partial.reset = partial.reset.max(reset_of(part));
        let (age, ttl) = part.times();
        partial.written = partial.written.min(began.back(Duration::from_millis(age)));
        let expires = ttl.map_or(Time::NEVER, |ttl| began + Duration::from_millis(ttl));
        partial.expires = partial.expires.min(expires);
        let added = partial.add(part.offset, part.bytes).and_then(|()| partial.join());
        if partial.bytes.len() as u64 == total {
            let age = began.millis_since(partial.written);
            let ttl = ttl.map(|_| partial.expires.millis_since(began));
            return part.with_value(&partial.bytes, age, ttl).map(Some);
        }
        self.partial = Some(partial);
        added.map(|()| None)
    }

    /// Drops a value that no longer arrives.
    pub(crate) fn prune_partial(&mut self, now: Time) {
        let is_over = |partial: &PartialValue| partial.last + KEPT <= now || !self.awaits(partial);
        if self.partial.as_ref().is_some_and(|partial| is_over(partial)) {
            self.partial = None;
        }
    }
}

fn reset_of(part: &Part<'_>) -> Option<u64> {
    let head = part.segment.head;
    head.reset.then_some(head.floor)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::engine::log::reset::Reset;
    use crate::model::{Held, LifeId};
    use crate::wire::segment::{Segment, SegmentBuilder, WireEntry};

    const START: Time = Time::from_micros(1 << 50);

    fn segment(from: u64, seq: u64) -> Vec<u8> {
        let mut builder = SegmentBuilder::new(LifeId(7), 0, from, false);
        let (deleted, key, type_url, value) = (false, "k", "", &b""[..]);
        builder.push(&WireEntry { seq, deleted, key, type_url, value, age_ms: 0, ttl_ms: None });
        builder.finish(seq)
    }

    fn add(log: &mut Log, now: Time, seq: u64, offset: usize, value: &[u8], end: usize) -> bool {
        let body = segment(seq - 1, seq);
        let segment = Segment::decode(&body).unwrap();
        let (total, bytes) = (value.len() as u64, &value[offset..end]);
        let part = Part { offset: offset as u64, total, segment, bytes };
        let whole = log.add_part(now, now, &part, true).unwrap();
        whole.is_some_and(|whole| {
            let segment = Segment::decode(&whole).unwrap();
            assert_eq!(segment.entries().next().map(|entry| entry.value), Some(value));
            true
        })
    }

    proptest! {
        #[test]
        fn parts_in_any_order_give_the_value(
            size in 1usize..200,
            cuts in proptest::collection::vec((0usize..200, 1usize..50), 0..30),
        ) {
            let value: Vec<u8> = (0..size).map(|i| i as u8).collect();
            let mut log = Log::default();
            for (offset, length) in cuts.into_iter().filter(|(offset, _)| *offset < size) {
                if add(&mut log, START, 5, offset, &value, (offset + length).min(size)) {
                    return Ok(());
                }
            }
            let known = log.partial().map_or(0, |(_, bytes)| bytes as usize);
            prop_assert!(add(&mut log, START, 5, known, &value, size));
            prop_assert_eq!(log.partial(), None);
        }
    }

    /// A reset may correct what is held. Parts that come late must not begin the value again.
    #[test]
    fn parts_are_needed_until_the_entry_is_held_or_passed() {
        let mut log = Log::default();
        let held_and_reset = |log: &mut Log, watermark, pos: Option<u64>| {
            log.held = Held { watermark, above: Vec::new() };
            log.reset = pos.map(|pos| Box::new(Reset { floor: 9, pos, ..Reset::default() }));
        };
        let cases = [
            // Watermark, position of the reset, needed if no reset, needed in one with floor 9.
            (0, None, true, true),
            (7, None, false, true),
            (7, Some(3), false, true),
            (7, Some(5), false, false),
            (9, None, false, false),
        ];
        for (watermark, pos, plain, in_reset) in cases {
            held_and_reset(&mut log, watermark, pos);
            let needed = (log.needs(5, None), log.needs(5, Some(9)));
            assert_eq!(needed, (plain, in_reset), "{watermark} {pos:?}");
        }
        held_and_reset(&mut log, 7, Some(5));
        assert!(log.needs(5, Some(10)), "a higher floor begins the reset again");
    }

    #[test]
    fn only_the_owner_replaces_a_value_that_arrives() {
        let add = |log: &mut Log, (from, seq), total, is_own| {
            let body = segment(from, seq);
            let segment = Segment::decode(&body).unwrap();
            let part = Part { offset: 0, total, segment, bytes: &[1; 10] };
            assert!(log.add_part(START, START, &part, is_own).unwrap().is_none());
            log.partial.as_ref().map(|partial| (partial.seq, partial.total))
        };
        let mut log = Log::default();
        assert_eq!(add(&mut log, (4, 5), 100, false), Some((5, 100)));
        assert_eq!(add(&mut log, (4, 5), 200, false), Some((5, 100)), "another size is false");
        assert_eq!(add(&mut log, (4, 5), 300, true), Some((5, 300)), "the owner knows the size");
        assert_eq!(add(&mut log, (5, 6), 100, true), Some((5, 300)), "the next part may come late");
        assert_eq!(add(&mut log, (4, 6), 100, true), Some((6, 100)), "5 was replaced");
    }

    #[test]
    fn partial_value_is_dropped_for_another_and_after_a_while() {
        let mut log = Log::default();
        assert!(!add(&mut log, START, 5, 0, &[1; 100], 60));
        assert_eq!(log.partial(), Some((5, 60)));
        log.prune_partial(START + KEPT / 2);
        assert_eq!(log.partial(), Some((5, 60)));
        assert!(!add(&mut log, START, 6, 0, &[1; 100], 10));
        assert_eq!(log.partial(), Some((5, 60)), "the next part may come late");
        assert!(!add(&mut log, START + REPLACED_AFTER, 6, 0, &[1; 100], 10));
        assert_eq!(log.partial(), Some((6, 10)));
        log.prune_partial(START + REPLACED_AFTER + KEPT);
        assert_eq!((log.partial(), log.partial_memory()), (None, 0));
        let large = vec![1; 3 * AHEAD_MAX];
        for offset in (1..2 * AHEAD_MAX).step_by(1 << 20) {
            add(&mut log, START, 7, offset, &large, offset + (1 << 20));
        }
        assert_eq!(log.partial_memory(), AHEAD_MAX, "parts behind a gap are bounded");
    }
}
