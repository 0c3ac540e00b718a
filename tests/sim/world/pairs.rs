//! Datagrams between two members within the current second. Finds two members that keep each other
//! busy while the sum over all members stays small.

use hashbrown::HashMap;

#[derive(Debug, Default)]
pub(super) struct Pairs(HashMap<(usize, usize), u64>);

impl Pairs {
    /// Counts a datagram between two nodes, in either direction.
    pub(super) fn add(&mut self, a: usize, b: usize) {
        *self.0.entry((a.min(b), a.max(b))).or_default() += 1;
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Returns the two included nodes with the most datagrams between them, and their number.
    pub(super) fn busiest(&self, include: impl Fn(usize) -> bool) -> ((usize, usize), u64) {
        let pairs = self.0.iter().filter(|((a, b), _)| include(*a) && include(*b));
        let counts = pairs.map(|(pair, count)| (*count, *pair));
        counts.max().map_or(((0, 0), 0), |(count, pair)| (pair, count))
    }
}
