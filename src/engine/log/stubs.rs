//! The stubs of a log: numbers whose entries are not kept here, with their keys.
//!
//! The key shows which older versions are outdated, here and at peers.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included};
use std::sync::Arc;

use crate::collections::lazy::Empty;

/// Stubs by number and by key. A key has at most one.
#[derive(Clone, Debug, Default)]
pub(super) struct Stubs {
    keys: BTreeMap<u64, Arc<str>>,
    seqs: BTreeMap<Arc<str>, u64>,
}

impl Empty for Stubs {
    fn empty() -> &'static Stubs {
        static EMPTY: Stubs = Stubs { keys: BTreeMap::new(), seqs: BTreeMap::new() };
        &EMPTY
    }
}

impl Stubs {
    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Numbers and keys, ascending by number.
    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = (u64, &str)> {
        self.keys.iter().map(|(seq, key)| (*seq, &**key))
    }

    /// The numbers in (from, to], ascending.
    pub(super) fn between(&self, from: u64, to: u64) -> impl Iterator<Item = u64> {
        self.keys.range((Excluded(from), Included(to))).map(|(seq, _)| *seq)
    }

    /// The key of the stub with this number.
    pub(super) fn key(&self, seq: u64) -> Option<&str> {
        self.keys.get(&seq).map(|key| &**key)
    }

    /// The number of the stub of a key.
    pub(super) fn seq(&self, key: &str) -> Option<u64> {
        self.seqs.get(key).copied()
    }

    /// Adds a stub. The caller has removed the former one of the key.
    pub(super) fn insert(&mut self, seq: u64, key: &str) {
        let key: Arc<str> = key.into();
        self.keys.insert(seq, key.clone());
        self.seqs.insert(key, seq);
    }

    pub(super) fn remove(&mut self, seq: u64) {
        if let Some(key) = self.keys.remove(&seq) {
            self.seqs.remove(&key);
        }
    }
}
