//! The checks of a node by their keys, so that a write costs nothing for checks of other keys.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::collections::hash::HashMap;
use crate::lock::RwLock;

/// Checks, each under one or more keys. Readers get copies, to call them without the lock.
#[derive(Debug)]
pub(in crate::store) struct Table<C> {
    /// Number of checks. While it is 0, a change costs one load.
    count: AtomicUsize,
    lists: RwLock<Lists<C>>,
}

#[derive(Debug)]
struct Lists<C> {
    all: Vec<Arc<C>>,
    by_key: HashMap<Box<[u8]>, Vec<Arc<C>>>,
}

impl<C> Default for Table<C> {
    fn default() -> Table<C> {
        let lists = Lists { all: Vec::new(), by_key: HashMap::default() };
        Table { count: AtomicUsize::new(0), lists: RwLock::new(lists) }
    }
}

impl<C> Table<C> {
    /// Adds a check under its first key.
    pub(super) fn add(&self, check: &Arc<C>, key: &str) {
        let mut lists = self.lists.write();
        lists.all.push(check.clone());
        lists.by_key.entry(key.as_bytes().into()).or_default().push(check.clone());
        self.count.store(lists.all.len(), Ordering::Relaxed);
    }

    /// Puts a check under a further key, unless it was removed.
    pub(super) fn add_key(&self, check: &Arc<C>, key: &str) {
        let has_it = |list: &[Arc<C>]| list.iter().any(|other| Arc::ptr_eq(other, check));
        let mut lists = self.lists.write();
        if has_it(&lists.all) {
            let list = lists.by_key.entry(key.as_bytes().into()).or_default();
            if !has_it(list) {
                list.push(check.clone());
            }
        }
    }

    /// Removes a check.
    pub(super) fn remove(&self, check: &Arc<C>) {
        let is_other = |other: &Arc<C>| !Arc::ptr_eq(other, check);
        let mut lists = self.lists.write();
        lists.all.retain(is_other);
        lists.by_key.retain(|_, list| {
            list.retain(is_other);
            !list.is_empty()
        });
        self.count.store(lists.all.len(), Ordering::Relaxed);
    }

    /// All checks.
    pub(super) fn all(&self) -> Vec<Arc<C>> {
        if self.is_empty() { Vec::new() } else { self.lists.read().all.clone() }
    }

    /// Calls `read` with all checks. None is added or removed meanwhile.
    pub(super) fn with_all(&self, read: impl FnOnce(&[Arc<C>])) {
        read(&self.lists.read().all);
    }

    /// The checks under a key.
    pub(super) fn of_key(&self, key: &[u8]) -> Vec<Arc<C>> {
        if self.is_empty() {
            return Vec::new();
        }
        self.lists.read().by_key.get(key).cloned().unwrap_or_default()
    }

    fn is_empty(&self) -> bool {
        // A new check raises the number before it reads the entries, under locks that writers hold.
        // So a writer whose entry it missed sees the new number.
        self.count.load(Ordering::Relaxed) == 0
    }
}
