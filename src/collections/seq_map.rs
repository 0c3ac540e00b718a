//! An ordered map for keys that mostly ascend, such as sequence numbers.
//!
//! A `BTreeMap` leaves its nodes half empty when keys ascend. This map fills a sorted chunk, and
//! then starts the next one.

use std::collections::VecDeque;
use std::ops::{Bound, RangeBounds};

/// Maximum number of rows in a chunk. A change moves at most that many.
const CHUNK_MAX: usize = 64;

/// Rows in ascending order; never empty.
#[derive(Debug)]
struct Chunk<T> {
    /// Key of the last row, so that a search reads no other chunk.
    last: u64,
    rows: Vec<(u64, T)>,
}

impl<T> Chunk<T> {
    fn new(rows: Vec<(u64, T)>) -> Chunk<T> {
        Chunk { last: rows.last().expect("no chunk is empty").0, rows }
    }

    fn find(&self, key: u64) -> Result<usize, usize> {
        self.rows.binary_search_by_key(&key, |row| row.0)
    }

    /// Number of rows below a key.
    fn rank(&self, key: u64) -> usize {
        self.rows.partition_point(|row| row.0 < key)
    }
}

/// A map from numbers to values. Its methods behave like those of `BTreeMap`.
#[derive(Debug)]
pub(crate) struct SeqMap<T>(VecDeque<Chunk<T>>);

impl<T> Default for SeqMap<T> {
    fn default() -> SeqMap<T> {
        SeqMap::new()
    }
}

impl<T> SeqMap<T> {
    pub(crate) const fn new() -> SeqMap<T> {
        SeqMap(VecDeque::new())
    }

    /// Position of the first chunk with this key or a higher one.
    fn position(&self, key: u64) -> usize {
        self.0.partition_point(|chunk| chunk.last < key)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, key: &u64) -> Option<&T> {
        let chunk = self.0.get(self.position(*key))?;
        chunk.find(*key).ok().map(|i| &chunk.rows[i].1)
    }

    pub(crate) fn contains_key(&self, key: &u64) -> bool {
        self.get(key).is_some()
    }

    pub(crate) fn last_key(&self) -> Option<u64> {
        self.0.back().map(|chunk| chunk.last)
    }

    /// The highest key up to `to`.
    pub(crate) fn last_key_to(&self, to: u64) -> Option<u64> {
        let at = self.position(to);
        let rows = self.0.get(at).into_iter().flat_map(|chunk| chunk.rows.iter().rev());
        let within = rows.map(|row| row.0).find(|key| *key <= to);
        within.or_else(|| Some(self.0[at.checked_sub(1)?].last))
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.range(..).map(|(_, value)| value)
    }

    pub(crate) fn range(&self, range: impl RangeBounds<u64>) -> impl Iterator<Item = (&u64, &T)> {
        let first = first_key(&range);
        let rows = self.0.range(self.position(first)..).flat_map(move |c| &c.rows[c.rank(first)..]);
        rows.take_while(move |row| range.contains(&row.0)).map(|(key, value)| (key, value))
    }

    pub(crate) fn range_mut(
        &mut self,
        range: impl RangeBounds<u64>,
    ) -> impl Iterator<Item = (&u64, &mut T)> {
        let first = first_key(&range);
        let rows = self.0.range_mut(self.position(first)..).flat_map(|chunk| &mut chunk.rows);
        let rows = rows.skip_while(move |row| row.0 < first);
        rows.take_while(move |row| range.contains(&row.0)).map(|(key, value)| (&*key, value))
    }

    pub(crate) fn insert(&mut self, key: u64, value: T) {
        if self.0.capacity() == 0 {
            self.0.reserve_exact(1); // Most maps never get a second chunk.
        }
        if self.last_key().is_none_or(|last| last < key) {
            match self.0.back_mut().filter(|chunk| chunk.rows.len() < CHUNK_MAX) {
                Some(chunk) => {
                    chunk.last = key;
                    chunk.rows.push((key, value));
                }
                None => self.0.push_back(Chunk::new(vec![(key, value)])),
            }
            return;
        }
        let at = self.position(key);
        let chunk = &mut self.0[at];
        match chunk.find(key) {
            Ok(i) => chunk.rows[i].1 = value,
            Err(i) if chunk.rows.len() < CHUNK_MAX => chunk.rows.insert(i, (key, value)),
            Err(_) => {
                let lower = chunk.rows.drain(..CHUNK_MAX / 2).collect();
                self.0.insert(at, Chunk::new(lower));
                self.insert(key, value);
            }
        }
    }

    pub(crate) fn remove(&mut self, key: &u64) -> Option<T> {
        let at = self.position(*key);
        let chunk = self.0.get_mut(at)?;
        let (_, value) = chunk.rows.remove(chunk.find(*key).ok()?);
        match chunk.rows.last() {
            Some((last, _)) => {
                chunk.last = *last;
                self.merge_with_next(at);
            }
            None => _ = self.0.remove(at),
        }
        if at > 0 {
            self.merge_with_next(at - 1);
        }
        Some(value)
    }

    pub(crate) fn pop_first(&mut self) -> Option<(u64, T)> {
        let key = self.0.front()?.rows[0].0;
        self.remove(&key).map(|value| (key, value))
    }

    /// Merges two chunks that fill at most three quarters of one, so that few stay nearly empty.
    fn merge_with_next(&mut self, at: usize) {
        let is_small =
            |next: &Chunk<T>| self.0[at].rows.len() + next.rows.len() <= CHUNK_MAX * 3 / 4;
        if self.0.get(at + 1).is_some_and(is_small)
            && let Some(next) = self.0.remove(at + 1)
        {
            let chunk = &mut self.0[at];
            chunk.last = next.last;
            chunk.rows.extend(next.rows);
        }
    }
}

fn first_key(range: &impl RangeBounds<u64>) -> u64 {
    match range.start_bound() {
        Bound::Included(key) => *key,
        Bound::Excluded(key) => key.saturating_add(1),
        Bound::Unbounded => 0,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn seq_map_equals_btree_map(
            steps in proptest::collection::vec((0u8..4, 0u64..600, 1u64..90), 0..40),
        ) {
            let (mut map, mut model) = (SeqMap::new(), BTreeMap::new());
            for (n, (step, first, count)) in steps.into_iter().enumerate() {
                for key in first..first + count {
                    match step {
                        0 => prop_assert_eq!(map.remove(&key), model.remove(&key)),
                        1 if key % 4 == 0 => prop_assert_eq!(map.pop_first(), model.pop_first()),
                        1 => prop_assert_eq!(map.get(&key), model.get(&key)),
                        _ => _ = (map.insert(key, n), model.insert(key, n)),
                    }
                }
                let range = (Bound::Excluded(first / 2), Bound::Included(first));
                prop_assert!(map.range(range).eq(model.range(range)));
                prop_assert!(map.range_mut(range).eq(model.range_mut(range)));
                prop_assert!(map.range(..).eq(&model));
                let last = model.range(..=first).next_back().map(|(key, _)| *key);
                prop_assert_eq!(map.last_key_to(first), last);
                prop_assert_eq!(map.last_key(), model.keys().last().copied());
            }
        }
    }

    #[test]
    fn chunks_are_full_and_merge_after_removals() {
        let mut map = SeqMap::new();
        (0..6400).for_each(|key| map.insert(key, ()));
        assert_eq!(map.0.iter().map(|chunk| chunk.rows.capacity()).sum::<usize>(), 6400);
        (0..6400).filter(|key| key % 64 > 0).for_each(|key| _ = map.remove(&key));
        assert!(map.0.len() <= 5, "{} chunks", map.0.len());
    }
}
