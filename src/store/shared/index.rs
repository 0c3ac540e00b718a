//! The winning version of each shared key, and the form in which a carrier publishes one.
//!
//! A version is an [`Entry`] as hosts read it: its life is the writer's, and its sequence number
//! the stamp. A deleted one expires when it may be forgotten. It is a copy, so that it stays when
//! the entries of its carrier are removed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use crate::model::LifeId;
use crate::store::entries::entry::Entry;
use crate::time::Time;
use crate::wire::shared::{Head, Writer};

/// Bytes that a version counts besides its key, value and type URL: about those of its head.
pub(super) const OVERHEAD: usize = 64;

/// Orders the versions of a key: stamp, writer, and whether it is deleted. So an expired value
/// beats its copies that have not expired yet.
pub type Rank = (u64, LifeId, bool);

/// The rank of a version.
pub fn rank(version: &Entry) -> Rank {
    (version.seq(), version.head().life.nonce, version.head().deleted)
}

/// The rank of the version in a carrier's entry. `None` if the entry has ended or is malformed.
pub fn carried_rank(entry: &Entry, now: Time) -> Option<Rank> {
    let (head, _) = Head::split(entry.value()).ok().filter(|_| entry.is_visible(now))?;
    let writer = head.writer.map_or(entry.head().life.nonce, |writer| writer.nonce);
    Some((head.stamp, writer, head.is_deleted))
}

/// The value of the entry with which `carrier` publishes a version.
pub(super) fn carried_value(version: &Entry, carrier: LifeId) -> Vec<u8> {
    let life = &version.head().life;
    let writer = Writer { nonce: life.nonce, generation: life.generation, id: life.id.as_str() };
    let writer = Some(writer).filter(|writer| writer.nonce != carrier);
    Head { stamp: version.seq(), is_deleted: version.head().deleted, writer }.join(version.value())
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
    bytes: usize,
}

impl Index {
    pub(super) fn get(&self, key: &str) -> Option<&Entry> {
        self.versions.get(key)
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

    /// Number of keys and their bytes, deleted ones included.
    pub(super) fn size(&self) -> (usize, usize) {
        (self.versions.len(), self.bytes)
    }

    /// The size if `version` were put in.
    pub(super) fn size_with(&self, version: &Entry) -> (usize, usize) {
        let old = self.get(version.key());
        let keys = self.versions.len() + usize::from(old.is_none());
        (keys, self.bytes - old.map_or(0, size) + size(version))
    }

    /// Returns the version that it replaces.
    pub(super) fn put(&mut self, version: Entry) -> Option<Entry> {
        let (key, old) = (Arc::<str>::from(version.key()), self.remove(version.key()));
        if version.head().expires != Time::NEVER {
            self.ends.insert((version.head().expires, key.clone()));
        }
        self.bytes += size(&version);
        self.versions.insert(key, version);
        old
    }

    pub(super) fn remove(&mut self, key: &str) -> Option<Entry> {
        let (key, old) = self.versions.remove_entry(key)?;
        self.ends.remove(&(old.head().expires, key));
        self.bytes -= size(&old);
        Some(old)
    }

    /// The version that expires first.
    pub(super) fn first_to_end(&self) -> Option<&Entry> {
        self.get(&self.ends.first()?.1)
    }
}
