//! The entries of all members, by key: many small maps with a lock each, so that readers rarely
//! wait for a writer.

use std::hash::BuildHasher;

use hashbrown::HashTable;
use hashbrown::hash_table::Entry as Slot;

use crate::collections::hash::{HashMap, HashState};
use crate::lock::RwLock;
use crate::model::LifeId;
use crate::store::entries::entry::Entry;

/// Number of shards, a power of two. At 100,000 keys a shard holds about 800, so a walk under its
/// lock is short.
const SHARDS: usize = 128;

/// The entries of one key, by owner. Most keys have one owner, and then cost no second map.
enum Owners {
    One(Entry),
    Many(Box<SharedKey>),
}

/// A key with several owners.
struct SharedKey {
    /// A copy, because any one entry is probably not in the cache.
    key: Box<[u8]>,
    entries: HashMap<LifeId, Entry>,
}

impl Owners {
    /// The key as bytes: a look-up mostly compares keys, which needs no check of UTF-8.
    fn key(&self) -> &[u8] {
        match self {
            Owners::One(e) => e.key_bytes(),
            Owners::Many(many) => &many.key,
        }
    }

    fn get(&self, nonce: LifeId) -> Option<&Entry> {
        match self {
            Owners::One(e) => (e.head().life.nonce == nonce).then_some(e),
            Owners::Many(many) => many.entries.get(&nonce),
        }
    }

    fn each(&self, mut f: impl FnMut(&Entry)) {
        match self {
            Owners::One(e) => f(e),
            Owners::Many(many) => many.entries.values().for_each(f),
        }
    }

    fn put(&mut self, entry: Entry) -> Option<Entry> {
        match self {
            Owners::One(e) if e.head().life.nonce == entry.head().life.nonce => {
                Some(std::mem::replace(e, entry))
            }
            Owners::One(e) => {
                let mut map = HashMap::with_capacity_and_hasher(2, HashState);
                map.insert(e.head().life.nonce, e.clone());
                map.insert(entry.head().life.nonce, entry);
                *self =
                    Owners::Many(Box::new(SharedKey { key: e.key_bytes().into(), entries: map }));
                None
            }
            Owners::Many(many) => many.entries.insert(entry.head().life.nonce, entry),
        }
    }
}

type Shard = RwLock<HashTable<Owners>>;

/// The entries of all members, by key and owner.
pub(crate) struct Shards {
    hasher: HashState,
    shards: Box<[Shard]>,
}

impl Default for Shards {
    fn default() -> Shards {
        Shards { hasher: HashState, shards: (0..SHARDS).map(|_| RwLock::default()).collect() }
    }
}

impl Shards {
    fn place(&self, key: &[u8]) -> (u64, &Shard) {
        let hash = self.hasher.hash_one(key);
        // The table uses the highest and the lowest bits; the middle ones choose the shard.
        (hash, &self.shards[(hash >> 24) as usize % SHARDS])
    }

    /// The entry that the life `nonce` has under `key`, tombstones included.
    pub(crate) fn get(&self, key: &str, nonce: LifeId) -> Option<Entry> {
        let key = key.as_bytes();
        let (hash, shard) = self.place(key);
        shard.read().find(hash, |row| row.key() == key)?.get(nonce).cloned()
    }

    /// Every entry under `key`, tombstones included, in no order.
    pub(crate) fn each_of_key(&self, key: &str, f: impl FnMut(&Entry)) {
        let key = key.as_bytes();
        let (hash, shard) = self.place(key);
        if let Some(row) = shard.read().find(hash, |row| row.key() == key) {
            row.each(f);
        }
    }

    /// Every entry, shard by shard: calls `f` once for each shard, under that shard's read lock.
    pub(crate) fn each_shard(&self, mut f: impl FnMut(&mut dyn Iterator<Item = &Entry>)) {
        for shard in &self.shards {
            let shard = shard.read();
            if shard.is_empty() {
                continue;
            }
            f(&mut shard.iter().flat_map(|row| -> Box<dyn Iterator<Item = &Entry>> {
                match row {
                    Owners::One(e) => Box::new(std::iter::once(e)),
                    Owners::Many(many) => Box::new(many.entries.values()),
                }
            }));
        }
    }

    /// Stores an entry; returns the entry of the same life and key that it replaces.
    pub(crate) fn put(&self, entry: Entry) -> Option<Entry> {
        let (hash, shard) = self.place(entry.key_bytes());
        let mut shard = shard.write();
        match shard.entry(
            hash,
            |row| row.key() == entry.key_bytes(),
            |row| self.hasher.hash_one(row.key()),
        ) {
            Slot::Occupied(mut slot) => slot.get_mut().put(entry),
            Slot::Vacant(slot) => {
                slot.insert(Owners::One(entry));
                None
            }
        }
    }

    /// Removes an entry if it is still the version `seq`.
    pub(crate) fn take(&self, key: &str, nonce: LifeId, seq: u64) -> Option<Entry> {
        let key = key.as_bytes();
        let (hash, shard) = self.place(key);
        let mut shard = shard.write();
        let mut slot = shard.find_entry(hash, |row| row.key() == key).ok()?;
        let taken = match slot.get_mut() {
            Owners::One(e) if e.head().life.nonce == nonce && e.seq() == seq => {
                match slot.remove().0 {
                    Owners::One(e) => Some(e),
                    Owners::Many(_) => None,
                }
            }
            Owners::One(_) => None,
            Owners::Many(many) => {
                let map = &mut many.entries;
                if map.get(&nonce).is_none_or(|e| e.seq() != seq) {
                    return None;
                }
                let taken = map.remove(&nonce);
                if map.is_empty() {
                    slot.remove();
                } else if map.len() * 4 < map.capacity() {
                    map.shrink_to_fit();
                }
                taken
            }
        };
        if shard.is_empty() || shard.len() * 4 < shard.capacity() {
            shard.shrink_to_fit(|row| self.hasher.hash_one(row.key()));
        }
        taken
    }
}
