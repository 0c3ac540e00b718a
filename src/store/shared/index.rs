//! The winning version of each shared key, and the form in which a carrier publishes one.
//!
//! A version is an [`Entry`] as hosts read it: its life is the writer's, and its sequence number
//! the stamp. A deleted one expires when it may be forgotten. It is a copy, so that it stays when
//! the entries of its carrier are removed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

use crate::collections::allocation;
use crate::error::Result;
use crate::model::LifeId;
use crate::store::entries::entry::Entry;
use crate::store::entries::tallies::Tallies;
use crate::store::shared::counters;
use crate::time::Time;
use crate::wire::shared::{EXPIRED, Head, Writer};

/// Bytes that a version counts besides its key, value and type URL: about those of its head.
pub(super) const OVERHEAD: usize = 64;

/// The stamp of a key's first default. A real write or deletion has a higher one.
pub(super) const DEFAULT_STAMP: u64 = 0;

/// The type URL of a placeholder. A deletion has none.
pub(super) const PLACEHOLDER: &str = "refused";

/// Orders the versions of a key: stamp, writer, and whether it is deleted. So an expired value
/// beats its copies that have not expired yet.
pub type Rank = (u64, LifeId, bool);

/// The rank of a version.
pub fn rank(version: &Entry) -> Rank {
    (version.seq(), version.head().life.nonce, version.head().deleted)
}

/// Whether this stands for a version that the node's limits have refused. It hides older versions
/// as a tombstone does, but is never published or saved.
pub(super) fn is_placeholder(version: &Entry) -> bool {
    version.head().deleted && version.type_url() == PLACEHOLDER
}

/// Whether this is the tombstone of a value that has expired, and that nobody has deleted.
pub(super) fn is_expiry(version: &Entry) -> bool {
    version.head().deleted && version.type_url() == EXPIRED
}

fn is_permanent(version: &Entry) -> bool {
    !version.head().deleted && version.head().expires == Time::NEVER
}

/// Whether a version of the rank `other` replaces `winner`. A placeholder also yields to the
/// version that it stands for.
pub(super) fn yields_to(winner: Option<&Entry>, other: Rank) -> bool {
    winner.is_none_or(|winner| {
        let own = rank(winner);
        if is_placeholder(winner) { (own.0, own.1) <= (other.0, other.1) } else { own < other }
    })
}

/// The rank of the version in a carrier's entry. `None` if the entry has ended or is malformed.
pub fn carried_rank(entry: &Entry, now: Time) -> Option<Rank> {
    let (head, _) = Head::split(entry.value()).ok().filter(|_| entry.is_visible(now))?;
    let writer = head.writer.map_or(entry.head().life.nonce, |writer| writer.nonce);
    Some((head.stamp, writer, head.is_deleted))
}

/// The value of the entry with which `carrier` publishes a version.
pub(super) fn carried_value(version: &Entry, carrier: LifeId) -> Result<Vec<u8>> {
    let life = &version.head().life;
    let writer = Writer { nonce: life.nonce, generation: life.generation, id: life.id.as_str() };
    let writer = Some(writer).filter(|writer| writer.nonce != carrier);
    let head = Head { stamp: version.seq(), is_deleted: version.head().deleted, writer };
    allocation::concat(&[&head.join(&[]), version.value()])
}

/// Size in bytes of a version, as `max_shared_size` counts it.
pub(super) fn size(version: &Entry) -> usize {
    version.size() + OVERHEAD
}

/// The winning versions.
#[derive(Debug, Default)]
pub(in crate::store) struct Index {
    versions: BTreeMap<Arc<str>, Entry>,
    /// The keys whose versions expire.
    ends: BTreeSet<(Time, Arc<str>)>,
    /// The deleted keys, by stamp.
    tombstones: BTreeSet<(u64, Arc<str>)>,
    /// The keys whose expiry was computed from a file, by a wall clock that may be wrong.
    pub(super) loaded_ttls: BTreeSet<Box<str>>,
    tallies: Tallies<true>,
    bytes: usize,
    tombstone_bytes: usize,
    placeholders: usize,
    /// Number of values without a TTL.
    pub(super) permanent: usize,
    /// The highest stamp that any version has had.
    pub(super) stamp_max: u64,
    /// A tombstone was dropped before it expired.
    pub(super) has_trimmed: bool,
}

impl Index {
    pub(super) fn get(&self, key: &str) -> Option<&Entry> {
        self.versions.get(key)
    }

    pub(super) fn key_after(&self, key: Option<&str>) -> Option<&Arc<str>> {
        let start = key.map_or(Unbounded, Excluded);
        self.versions.range::<str, _>((start, Unbounded)).next().map(|(key, _)| key)
    }

    /// The versions of a key, or of all keys with a prefix, ordered by key.
    pub(in crate::store) fn find<'a>(
        &'a self,
        key: &'a str,
        is_prefix: bool,
    ) -> impl Iterator<Item = &'a Entry> {
        let rest = self.versions.range::<str, _>((Included(key), Unbounded));
        let is_it =
            move |found: &str| if is_prefix { found.starts_with(key) } else { found == key };
        rest.take_while(move |(found, _)| is_it(found)).map(|(_, version)| version)
    }

    /// Number of visible values under a prefix.
    pub(super) fn count(&self, now: Time, prefix: &str) -> usize {
        let read = || self.find(prefix, true).cloned().collect();
        self.tallies.count(now, prefix.as_bytes(), read).iter().map(|(_, count)| count).sum()
    }

    /// Number of keys that the node could carry, and the bytes of all keys, deleted ones included.
    pub(super) fn size(&self) -> (usize, usize) {
        (self.versions.len() - self.placeholders, self.bytes)
    }

    /// Number of deleted keys and their bytes.
    pub(super) fn tombstone_size(&self) -> (usize, usize) {
        (self.tombstones.len(), self.tombstone_bytes)
    }

    /// Number of keys that have a value, and their bytes.
    pub(super) fn value_size(&self) -> (usize, usize) {
        (self.versions.len() - self.tombstones.len(), self.bytes - self.tombstone_bytes)
    }

    /// [`Index::value_size`] if `version` were put in.
    pub(super) fn value_size_with(&self, version: &Entry) -> (usize, usize) {
        let part = |one: &Entry| if one.head().deleted { (0, 0) } else { (1, size(one)) };
        let (old, new) = (self.get(version.key()).map_or((0, 0), part), part(version));
        let (keys, bytes) = self.value_size();
        (keys - old.0 + new.0, bytes - old.1 + new.1)
    }

    /// Returns the version that it replaces.
    pub(super) fn put(&mut self, version: Entry) -> Option<Entry> {
        let key = Arc::<str>::from(version.key());
        let old = self.versions.insert(key.clone(), version.clone());
        old.iter().for_each(|old| self.unlist(key.clone(), old));
        if version.head().expires != Time::NEVER {
            self.ends.insert((version.head().expires, key.clone()));
        }
        if version.head().deleted {
            self.tombstones.insert((version.seq(), key.clone()));
            self.tombstone_bytes += size(&version);
            self.placeholders += usize::from(is_placeholder(&version));
        }
        self.stamp_max = self.stamp_max.max(version.seq());
        self.bytes += size(&version);
        self.permanent += usize::from(is_permanent(&version));
        self.tallies.replace(None, Some(&version));
        counters::invalidate(key.as_bytes());
        old
    }

    pub(super) fn remove(&mut self, key: &str) -> Option<Entry> {
        let (key, old) = self.versions.remove_entry(key)?;
        self.unlist(key, &old);
        Some(old)
    }

    /// Removes a former version from the other indexes and from the totals.
    fn unlist(&mut self, key: Arc<str>, old: &Entry) {
        self.tallies.replace(Some(old), None);
        counters::invalidate(key.as_bytes());
        if old.head().deleted {
            self.tombstones.remove(&(old.seq(), key.clone()));
            self.tombstone_bytes -= size(old);
            self.placeholders -= usize::from(is_placeholder(old));
        }
        self.loaded_ttls.remove(&*key);
        self.ends.remove(&(old.head().expires, key));
        self.bytes -= size(old);
        self.permanent -= usize::from(is_permanent(old));
    }

    /// The tombstone with the lowest stamp.
    pub(super) fn oldest_tombstone(&self) -> Option<&Entry> {
        self.get(&self.tombstones.first()?.1)
    }

    /// The version that expires first.
    pub(super) fn first_to_end(&self) -> Option<&Entry> {
        self.get(&self.ends.first()?.1)
    }
}
