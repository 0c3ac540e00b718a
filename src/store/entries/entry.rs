//! An entry: one immutable allocation, shared by readers, queues and the engine.

use std::fmt;
use std::time::Duration;

use triomphe::ThinArc;

use crate::collections::allocation;
use crate::error::Result;
use crate::model::{LifeId, LifeRef, MemberStatus};
use crate::time::Time;

/// Memory in bytes that an entry uses besides its key, value and type URL: its head, and its places
/// in maps. Measured; see `docs/internals/benchmarks.md`.
pub const ENTRY_OVERHEAD: usize = 160;

/// Entries up to this size are assembled on the stack.
const STACK_BYTES: usize = 256;

/// A type URL, shared between entries; empty for plain bytes. Followed by a NUL. One word, because
/// each entry has one.
#[derive(Clone)]
pub struct TypeUrl(ThinArc<(), u8>);

impl TypeUrl {
    /// A new allocation; entries take theirs from
    /// [`Store::type_url`](crate::store::Store::type_url), which shares them.
    pub fn new(text: &str) -> TypeUrl {
        TypeUrl(ThinArc::from_header_and_slice((), format!("{text}\0").as_bytes()))
    }

    /// The text with its NUL.
    pub fn with_nul(&self) -> &[u8] {
        &self.0.slice
    }

    /// The text without its NUL.
    pub fn as_str(&self) -> &str {
        // Made from a `str`, so the fallback is never used.
        std::str::from_utf8(&self.0.slice[..self.0.slice.len() - 1]).unwrap_or("")
    }

    /// Whether no other copy exists.
    pub(in crate::store) fn is_unused(&self) -> bool {
        ThinArc::strong_count(&self.0) == 1
    }
}

impl fmt::Debug for TypeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.as_str())
    }
}

/// The source of an entry in one word: set here, with its place among the dirty keys; or received,
/// with the time at which its owner wrote it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin(u64);

impl Origin {
    /// Marks own entries; no time or place reaches this bit.
    const OWN: u64 = 1 << 63;

    /// Set here. `place`: where the entry waits for the engine.
    pub fn own(place: usize) -> Origin {
        Origin(place as u64 | Origin::OWN)
    }

    /// Received. The owner wrote it at `written`, by this node's clock.
    pub fn received(written: Time) -> Origin {
        Origin(written.as_micros() & !Origin::OWN)
    }
}

/// The fixed part of an entry. Its bytes (key, NUL, value, NUL) follow in the same allocation.
#[derive(Debug)]
pub struct EntryHead {
    /// The owner's life.
    pub life: LifeRef,
    /// Type of the value; empty for plain bytes.
    pub type_url: TypeUrl,
    /// Sequence number: the owner counts its sets and deletes from 1.
    pub seq: u64,
    /// Time at which this node set or received the entry, by this node's clock.
    pub received: Time,
    /// Whether this node set or received the entry.
    pub origin: Origin,
    /// Time from which readers no longer see the entry; [`Time::NEVER`] without a time to live.
    pub expires: Time,
    /// Length of the key in bytes.
    pub key_len: u8,
    /// Whether this is a tombstone: the key was deleted with this sequence number.
    pub deleted: bool,
}

impl EntryHead {
    /// Time at which the owner wrote the entry. For a received entry, estimated from its age on
    /// arrival.
    pub fn written(&self) -> Time {
        if self.origin.0 & Origin::OWN != 0 {
            self.received
        } else {
            Time::from_micros(self.origin.0)
        }
    }

    /// For own entries: where the entry waits for the engine, or has waited.
    pub(in crate::store) fn place(&self) -> usize {
        if self.origin.0 & Origin::OWN != 0 { (self.origin.0 & !Origin::OWN) as usize } else { 0 }
    }
}

/// An entry, or the tombstone of one. Immutable, and cheap to clone.
#[derive(Clone, Debug)]
pub struct Entry(ThinArc<EntryHead, u8>);

impl Entry {
    /// A new entry. `key` must be 1 to 255 bytes; API and wire check that.
    pub fn new(head: EntryHead, key: &str, value: &[u8]) -> Entry {
        debug_assert_eq!(head.key_len as usize, key.len());
        // Most entries are small, and need no second allocation.
        let (mut small, size) = ([0; STACK_BYTES], key.len() + value.len() + 2);
        let Some(bytes) = small.get_mut(..size) else {
            let bytes = [key.as_bytes(), &[0], value, &[0]].concat();
            return Entry(ThinArc::from_header_and_slice(head, &bytes));
        };
        bytes[..key.len()].copy_from_slice(key.as_bytes());
        bytes[key.len() + 1..size - 1].copy_from_slice(value);
        Entry(ThinArc::from_header_and_slice(head, bytes))
    }

    /// Like [`Entry::new`], but returns `NoResources` if there is no memory for a large value.
    pub(crate) fn try_new(head: EntryHead, key: &str, value: &[u8]) -> Result<Entry> {
        if key.len() + value.len() + 2 <= STACK_BYTES {
            return Ok(Entry::new(head, key, value));
        }
        let bytes = allocation::concat(&[key.as_bytes(), &[0], value, &[0]])?;
        let entry = ThinArc::try_from_header_and_slice(head, &bytes);
        entry.map(Entry).map_err(|_| allocation::out_of_memory(bytes.len()))
    }

    /// A copy for a life whose generation was raised.
    pub fn of_life(&self, life: &LifeRef) -> Entry {
        Entry::new(self.head_with(life, self.head().received), self.key(), self.value())
    }

    /// A copy with another time of arrival.
    pub fn received_at(&self, now: Time) -> Entry {
        Entry::new(self.head_with(&self.head().life, now), self.key(), self.value())
    }

    /// Like [`Entry::received_at`], but fails if there is no memory for the copy.
    pub(crate) fn try_received_at(&self, now: Time) -> Result<Entry> {
        Entry::try_new(self.head_with(&self.head().life, now), self.key(), self.value())
    }

    fn head_with(&self, life: &LifeRef, received: Time) -> EntryHead {
        let h = self.head();
        EntryHead { life: life.clone(), type_url: h.type_url.clone(), received, ..*h }
    }

    /// The fixed part.
    pub fn head(&self) -> &EntryHead {
        &self.0.header.header
    }

    /// The key.
    pub fn key(&self) -> &str {
        // API and wire accept UTF-8 only, so the fallback is never used.
        std::str::from_utf8(self.key_bytes()).unwrap_or("")
    }

    /// The key, as bytes.
    pub fn key_bytes(&self) -> &[u8] {
        &self.0.slice[..self.head().key_len as usize]
    }

    /// The key with its NUL, as bytes.
    pub fn key_with_nul(&self) -> &[u8] {
        &self.0.slice[..self.head().key_len as usize + 1]
    }

    /// The value; empty for a tombstone. A NUL follows it in memory.
    pub fn value(&self) -> &[u8] {
        &self.0.slice[self.head().key_len as usize + 1..self.0.slice.len() - 1]
    }

    /// The type URL without its NUL.
    pub fn type_url(&self) -> &str {
        self.head().type_url.as_str()
    }

    /// Sequence number.
    pub fn seq(&self) -> u64 {
        self.head().seq
    }

    /// The order of all versions of a member's key, over all its lives.
    pub fn version(&self) -> (u64, LifeId, u64) {
        let h = self.head();
        (h.life.generation, h.life.nonce, h.seq)
    }

    /// Whether readers see the entry at `now`: neither deleted nor expired.
    pub fn is_visible(&self, now: Time) -> bool {
        let h = self.head();
        !h.deleted && h.expires > now
    }

    /// Size in bytes, as `max_state_size_per_member` counts it: key, value and type URL.
    pub fn size(&self) -> usize {
        // Each of the three has a NUL.
        self.0.slice.len() + self.head().type_url.with_nul().len() - 3
    }

    /// Memory in bytes that the entry uses, approximately.
    pub fn memory(&self) -> usize {
        self.size() + ENTRY_OVERHEAD
    }

    /// Whether both are copies of one write. Their generations may differ, because an owner that
    /// raises its generation sends its entries again.
    pub fn is_same_write(&self, other: &Entry) -> bool {
        let write = |e: &Entry| (e.head().life.nonce, e.seq(), e.head().deleted);
        write(self) == write(other)
            && self.type_url() == other.type_url()
            && self.value() == other.value()
    }

    /// Whether both are the same allocation.
    pub fn same(&self, other: &Entry) -> bool {
        std::ptr::eq(self.head(), other.head())
    }
}

/// An entry as it stood when it was read.
#[derive(Clone, Debug)]
pub struct EntryView {
    /// The entry.
    pub entry: Entry,
    /// Status of its owner.
    pub status: MemberStatus,
    /// Time of the read; ages are measured up to this time.
    pub read_at: Time,
    /// In a journal: entries before this one are missing. The journal's bound has cut them off, or
    /// they have gone with a deleted journal or a former life.
    pub gap: bool,
}

impl EntryView {
    /// The value, if it is a text.
    pub(crate) fn text(&self) -> Option<&str> {
        match crate::wire::value::read(self.entry.type_url(), self.entry.value(), false) {
            crate::wire::value::Plain::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Member id of the owner.
    pub fn member(&self) -> &str {
        self.entry.head().life.id.as_str()
    }

    /// Key.
    pub fn key(&self) -> &str {
        self.entry.key()
    }

    /// Sequence number. Starts at 1 in each life of the owner and grows with each set and delete.
    pub fn seq(&self) -> u64 {
        self.entry.seq()
    }

    /// Time from the entry's arrival at this node, or from its set, to the read.
    pub fn age(&self) -> Duration {
        self.read_at.since(self.entry.head().received)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Life, MemberId};

    #[test]
    fn entry_head_fits_56_bytes() {
        let size = size_of::<EntryHead>();
        assert!(size <= 56, "each entry has them: {size}");
    }

    #[test]
    fn origin_keeps_place_or_time() {
        let head = |origin| EntryHead {
            life: LifeRef::new(Life {
                id: MemberId::new("m").unwrap(),
                generation: 1,
                nonce: LifeId(2),
            }),
            type_url: TypeUrl::new("t"),
            seq: 9,
            received: Time::from_micros(70),
            origin,
            expires: Time::NEVER,
            key_len: 1,
            deleted: false,
        };
        let (own, other) = (head(Origin::own(7)), head(Origin::received(Time::from_micros(60))));
        assert_eq!((own.written(), own.place()), (Time::from_micros(70), 7));
        assert_eq!((other.written(), other.place()), (Time::from_micros(60), 0));
        assert_eq!((own.type_url.as_str(), own.type_url.with_nul()), ("t", &b"t\0"[..]));
    }
}
