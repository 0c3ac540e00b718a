//! Reading a log for other members: segments, their size, and checksums.

use std::ops::Bound::{Excluded, Included};

use xxhash_rust::xxh3::Xxh3;

use crate::engine::log::Log;
use crate::engine::log::item::Item;
use crate::model::{Held, LifeId};
use crate::store::entries::entry::Entry;
use crate::time::Time;
use crate::wire::frame::{Frame, PART_HEAD, Part, kind};
use crate::wire::segment::{SegmentBuilder, WireEntry};

/// State of the member that receives a segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Receiver<'a> {
    /// Numbers that the member holds.
    pub held: &'a Held,
    /// Last number of its reset, if one is under way.
    pub reset: Option<u64>,
    /// Last number that is under way to the member.
    pub after: u64,
    /// Number of an entry whose value the member has in part, or that is under way in part, and the
    /// size of that part.
    pub part: (u64, u64),
    /// Values that exceed the room are sent in parts.
    pub cuts: bool,
    /// Stubs are sent as deletes. An observer has no other source and passes nothing on, so it
    /// would keep the former values, and never be synced.
    pub is_observer: bool,
}

/// What is sent to a member next.
#[derive(Debug)]
pub(crate) struct Piece {
    /// Kind of the frame.
    pub kind: u8,
    /// Body of the frame.
    pub body: Vec<u8>,
    /// Its first and its last number.
    pub first: u64,
    pub to: u64,
    /// End of the part in the value of the entry `to`; 0 if the piece has whole entries.
    pub part_end: u64,
    /// The piece completes the number `to`.
    pub is_whole: bool,
    /// Floor of the reset to which the piece belongs; 0 if there is none.
    pub reset_floor: u64,
    /// Body of the `LOG_END` that must arrive with the piece, if any.
    pub log_end: Option<Vec<u8>>,
}

/// Maximum size in bytes of a `LOG_END`, with its frame header.
const LOG_END_MAX: usize = 2 + 8 + 10;

impl Log {
    /// Checksum of the entries that are not deleted. `None` while logs cannot be compared: some
    /// entries were refused, a reset is under way or needed, or entries above a gap have replaced
    /// others that the peer still has.
    pub(crate) fn checksum(&self, owner: LifeId) -> Option<u128> {
        let last = self.items.last_key().unwrap_or(0);
        if last.max(self.floor) > self.held.watermark {
            return None;
        }
        let is_in_doubt = self.reset.is_some() || !self.doubts.seqs.is_empty();
        if is_in_doubt || !self.stubs.is_empty() || self.serve_after > 0 {
            return None;
        }
        let mut sum = 0u128;
        for item in self.items.values() {
            let Item::Entry(entry) = item else { return None };
            if !entry.head().deleted {
                sum = sum.wrapping_add(hash(owner, entry));
            }
        }
        Some(sum)
    }

    /// Whether this log can serve the reset of a member that knows this floor.
    pub(crate) fn can_reset(&self, floor: u64) -> bool {
        self.floor >= floor && self.held.watermark >= self.floor
    }

    /// Encodes the next segment for a member. Returns its body and its last number; `None` if the
    /// member lacks nothing that this log has. The body has about `room` bytes, or one larger
    /// entry.
    pub(crate) fn segment_for(
        &self,
        owner: LifeId,
        receiver: Receiver<'_>,
        room: usize,
        now: Time,
    ) -> Option<(Vec<u8>, u64)> {
        let piece = self.piece_for(owner, Receiver { cuts: false, ..receiver }, room, now)?;
        Some((piece.body, piece.to))
    }

    /// Encodes the next entries for a member; `None` if it lacks nothing that this log has. The
    /// body has about `room` bytes, or one larger entry if the receiver takes no parts.
    pub(crate) fn piece_for(
        &self,
        owner: LifeId,
        receiver: Receiver<'_>,
        room: usize,
        now: Time,
    ) -> Option<Piece> {
        let Receiver { held: theirs, reset, after, part, .. } = receiver;
        let is_reset =
            (theirs.watermark < self.floor || reset.is_some()) && self.held.watermark >= self.floor;
        let reset_floor = if is_reset { self.floor } else { 0 };
        let mut after = after.max(self.serve_after);
        loop {
            let (from, to) = if is_reset {
                // Entries that the member holds above its watermark do not help, because it may
                // have missed deletes.
                let from = reset.unwrap_or(0).max(after);
                (from < self.held.watermark).then_some((from, self.held.watermark))?
            } else {
                let (from, to) =
                    self.held.beyond(theirs).into_iter().find(|(_, to)| *to > after)?;
                (from.max(after), to)
            };
            let mut builder = SegmentBuilder::new(owner, self.floor, from, is_reset);
            if is_reset {
                builder.set_end(self.end());
            }
            let log_end =
                |to, omits_any| self.log_end(owner, to).filter(|_| omits_any && !is_reset);
            let first = from + 1;
            match self.fill(&mut builder, (from, to), room, &receiver, now) {
                Filled::Up(to) => {
                    let log_end = log_end(to, builder.omits_any(to));
                    return Some(Piece {
                        kind: kind::SEGMENT,
                        body: builder.finish(to),
                        first,
                        to,
                        part_end: 0,
                        is_whole: true,
                        reset_floor,
                        log_end,
                    });
                }
                Filled::TooLarge(seq) => {
                    let sent = if part.0 == seq { part.1 } else { 0 };
                    if let Some((body, part_end, is_whole)) =
                        self.cut(builder, (seq, sent), room, now)
                    {
                        return Some(Piece {
                            kind: kind::PART,
                            body,
                            first,
                            to: seq,
                            part_end,
                            is_whole,
                            reset_floor,
                            log_end: log_end(seq, seq > first),
                        });
                    }
                    if is_reset {
                        return None; // its entries must arrive in order
                    }
                    after = seq; // all of it is under way
                }
                // Another member, which has the entry, must fill the gap.
                Filled::StubFirst(seq) => after = seq,
            }
        }
    }

    /// The `LOG_END` for a piece that ends at `to`. Without a floor, no receiver has had a reset.
    fn log_end(&self, owner: LifeId, to: u64) -> Option<Vec<u8>> {
        (self.floor > 0 && to < self.end()).then(|| Frame::LogEnd(owner, self.end()).encode())
    }

    /// The room for a piece that shares `room` bytes with its `LOG_END`.
    pub(crate) fn room_beside_log_end(&self, room: usize) -> usize {
        if self.floor > 0 { room.saturating_sub(LOG_END_MAX) } else { room }
    }

    /// Encodes the next part of an entry's value, of which `sent` bytes were sent. Returns the
    /// body, its end in the value, and whether that is the end of the value. `None` if the whole
    /// value was sent, or if there is no room or memory for a part. `builder` is empty.
    fn cut(
        &self,
        mut builder: SegmentBuilder,
        (seq, sent): (u64, u64),
        room: usize,
        now: Time,
    ) -> Option<(Vec<u8>, u64, bool)> {
        let entry = self.entry(seq)?;
        builder.push(&WireEntry { value: &[], ..wire_entry(entry, now) });
        let segment = builder.finish(seq);
        let rest = entry.value().get(usize::try_from(sent).ok()?..)?;
        let room = room.checked_sub(segment.len() + PART_HEAD + PART_MIN)? + PART_MIN;
        let bytes = &rest[..rest.len().min(room)];
        let (total, part_end) = (entry.value().len() as u64, sent + bytes.len() as u64);
        let body = Part::try_encode(sent, total, &segment, bytes)?;
        (!bytes.is_empty()).then_some((body, part_end, part_end == total))
    }

    /// Adds entries to a segment until it is full, or ends before an entry that is not kept here or
    /// must be cut.
    fn fill(
        &self,
        builder: &mut SegmentBuilder,
        (from, to): (u64, u64),
        room: usize,
        receiver: &Receiver<'_>,
        now: Time,
    ) -> Filled {
        for (&seq, item) in self.items.range((Excluded(from), Included(to))) {
            if self.doubts.seqs.contains(&seq) {
                continue;
            }
            let wire = match item {
                Item::Entry(entry) => Some(wire_entry(entry, now)),
                Item::Stub if receiver.is_observer => self.stubs.key(seq).map(|k| delete(seq, k)),
                Item::Stub => None,
            };
            let without =
                || if seq - 1 > from { Filled::Up(seq - 1) } else { Filled::StubFirst(seq) };
            let Some(wire) = wire else { return without() };
            if builder.len() + wire.size_bound() > room {
                if !builder.is_empty() {
                    return Filled::Up(seq - 1);
                } else if receiver.cuts && matches!(item, Item::Entry(_)) {
                    return Filled::TooLarge(seq);
                }
            }
            // An entry that there is no memory to encode is treated like one that is not stored.
            if builder.try_push(&wire).is_err() {
                return without();
            }
        }
        Filled::Up(to)
    }

    /// Encodes a segment that has only the entry with this number, in at most `room` bytes.
    pub(crate) fn segment_of(
        &self,
        owner: LifeId,
        seq: u64,
        room: usize,
        now: Time,
    ) -> Option<Vec<u8>> {
        let wire = wire_entry(self.entry(seq)?, now);
        let mut builder = SegmentBuilder::new(owner, self.floor, seq - 1, false);
        let fits = builder.len() + wire.size_bound() <= room;
        (fits && builder.try_push(&wire).is_ok()).then(|| builder.finish(seq))
    }

    /// Encodes the entry with this number as `PART` bodies of at most `room` bytes.
    pub(crate) fn parts_of(
        &self,
        owner: LifeId,
        seq: u64,
        room: usize,
        now: Time,
    ) -> impl Iterator<Item = Vec<u8>> {
        let mut sent = 0;
        std::iter::from_fn(move || {
            let builder = SegmentBuilder::new(owner, self.floor, seq - 1, false);
            let (body, part_end, _) = self.cut(builder, (seq, sent), room, now)?;
            sent = part_end;
            Some(body)
        })
    }

    /// Whether there are entries with numbers in (from, to].
    pub(crate) fn has_entries(&self, from: u64, to: u64) -> bool {
        self.items.range((Excluded(from), Included(to))).next().is_some()
    }

    /// A copy that serves the numbers above `from` as this log does now, and nothing else. It
    /// shares the entries. `None` if they have more than `memory_max` bytes.
    pub(crate) fn copy_above(&self, from: u64, memory_max: usize) -> Option<Log> {
        let (held, floor, serve_after) =
            (self.held.clone(), self.floor, self.serve_after.max(from));
        let mut copy =
            Log { held, floor, serve_after, stubs: self.stubs.clone(), ..Log::default() };
        copy.doubts.end = self.doubts.end;
        let items = self.items.range((Excluded(from), Included(self.held.end())));
        for (seq, item) in items.filter(|(seq, _)| !self.doubts.seqs.contains(seq)) {
            if let Item::Entry(entry) = item {
                copy.memory += entry.memory();
            }
            if copy.memory > memory_max {
                return None;
            }
            copy.items.insert(*seq, item.clone());
        }
        Some(copy)
    }

    /// Whether a copy of this log may serve a member with this watermark. Numbers that this log has
    /// given up since were wrong.
    pub(crate) fn may_serve_from(&self, copy: &Log, watermark: u64) -> bool {
        watermark >= copy.serve_after.max(self.floor) && self.held.covers(&copy.held)
    }

    /// Highest number that this log holds or knows to lack.
    fn end(&self) -> u64 {
        let last = self.items.last_key().unwrap_or(0);
        self.held.end().max(last).max(self.doubts.end)
    }

    /// Approximate size in bytes of the entries that a member with `theirs` lacks. Stops counting
    /// at `enough`.
    pub(crate) fn missing_bytes(&self, theirs: &Held, enough: usize) -> usize {
        let mut bytes = 0;
        for (from, to) in self.held.beyond(theirs) {
            for (_, item) in self.items.range((Excluded(from), Included(to))) {
                if let Item::Entry(entry) = item {
                    bytes += entry.size() + ENTRY_HEAD_BYTES;
                }
                if bytes >= enough {
                    return bytes;
                }
            }
        }
        bytes
    }
}

/// Minimum number of bytes of a value in a part. A smaller part would consist mostly of its head,
/// which repeats the key.
const PART_MIN: usize = 64;

/// Approximate size in bytes of an entry in a segment besides key, type and value: a few bytes each
/// for its number, its times and the lengths. It only serves estimates of size.
const ENTRY_HEAD_BYTES: usize = 16;

enum Filled {
    /// The segment ends at this number.
    Up(u64),
    /// The segment would begin with this number, whose entry is a stub here.
    StubFirst(u64),
    /// The first entry has this number, and exceeds the room.
    TooLarge(u64),
}

fn wire_entry(entry: &Entry, now: Time) -> WireEntry<'_> {
    let head = entry.head();
    WireEntry {
        seq: head.seq,
        deleted: head.deleted,
        key: entry.key(),
        type_url: entry.type_url(),
        value: entry.value(),
        age_ms: now.millis_since(head.written()),
        ttl_ms: (head.expires != Time::NEVER).then(|| head.expires.millis_since(now)),
    }
}

fn delete(seq: u64, key: &str) -> WireEntry<'_> {
    WireEntry { seq, deleted: true, key, type_url: "", value: &[], age_ms: 0, ttl_ms: None }
}

fn hash(owner: LifeId, entry: &Entry) -> u128 {
    let mut hasher = Xxh3::with_seed(owner.0);
    hasher.update(&entry.seq().to_le_bytes());
    for part in [entry.key_bytes(), entry.type_url().as_bytes(), entry.value()] {
        hasher.update(&(part.len() as u64).to_le_bytes());
        hasher.update(part);
    }
    hasher.digest128()
}
