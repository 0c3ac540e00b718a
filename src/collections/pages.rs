//! Vectors that waste little memory.
//!
//! A large vector that shrinks and grows leaves holes that fit no other one. Pages all fit.

use std::ops::{Index, IndexMut};

/// Size of a page in bytes. It is the same for all tables, so that one can use the pages that
/// another has freed.
const PAGE_BYTES: usize = 6144;

/// Reserves space for one more row, an eighth more if the vector is full: doubling would leave a
/// third of all rows empty.
pub(crate) fn reserve_one<T>(rows: &mut Vec<T>) {
    if rows.len() == rows.capacity() {
        rows.reserve_exact((rows.len() / 8).max(4));
    }
}

/// Frees memory if a third of the vector is empty.
pub(crate) fn trim<T>(rows: &mut Vec<T>) {
    if (rows.len() + 4) * 3 < rows.capacity() * 2 {
        rows.shrink_to_fit();
    }
}

/// A vector in pages.
#[derive(Debug)]
pub(super) struct Pages<T> {
    full: Vec<Box<[T]>>,
    /// The last rows. In a small table these are all, one pointer away.
    last: Vec<T>,
}

impl<T> Pages<T> {
    /// Number of rows in a page.
    const ROWS: usize = PAGE_BYTES / size_of::<T>();

    pub(super) fn new() -> Pages<T> {
        Pages { full: Vec::new(), last: Vec::new() }
    }

    pub(super) fn len(&self) -> usize {
        self.full.len() * Self::ROWS + self.last.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn push(&mut self, row: T) {
        if self.last.len() == Self::ROWS {
            self.full
                .push(std::mem::replace(&mut self.last, Vec::with_capacity(Self::ROWS)).into());
        }
        reserve_one(&mut self.last);
        self.last.push(row);
    }

    /// Removes a row. The last row moves to its position.
    pub(super) fn swap_remove(&mut self, at: usize) -> Option<T> {
        if self.last.is_empty() {
            self.last = self.full.pop()?.into();
        }
        let last = self.last.pop()?;
        if self.full.is_empty() {
            trim(&mut self.last);
        }
        Some(if at == self.len() { last } else { std::mem::replace(&mut self[at], last) })
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.full.iter().flatten().chain(&self.last)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.full.iter_mut().flatten().chain(&mut self.last)
    }
}

impl<T> Index<usize> for Pages<T> {
    type Output = T;
    fn index(&self, at: usize) -> &T {
        match self.full.get(at / Self::ROWS) {
            Some(page) => &page[at % Self::ROWS],
            None => &self.last[at - self.full.len() * Self::ROWS],
        }
    }
}

impl<T> IndexMut<usize> for Pages<T> {
    fn index_mut(&mut self, at: usize) -> &mut T {
        let full = self.full.len() * Self::ROWS;
        if at < full {
            &mut self.full[at / Self::ROWS][at % Self::ROWS]
        } else {
            &mut self.last[at - full]
        }
    }
}
