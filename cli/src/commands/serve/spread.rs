//! Time that the last changes needed to reach this observer.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use cluster_gossip::Entry;
use serde_json::{Value, json};

/// Number of changes that are kept.
const CHANGES_MAX: usize = 100;

/// The last changes. Keeps no values, because they may be large.
pub struct Spread {
    start: Instant,
    /// The newest change is the first.
    changes: VecDeque<Change>,
}

struct Change {
    member: String,
    key: String,
    delay: Duration,
    at: Instant,
}

impl Spread {
    /// Counts the entries that are written after `start`.
    pub fn new(start: Instant) -> Spread {
        Spread { start, changes: VecDeque::new() }
    }

    /// Counts a changed entry.
    pub fn add(&mut self, entry: &Entry, now: Instant) {
        let (member, key) = (entry.member().to_owned(), entry.key().to_owned());
        if let Some(at) = now.checked_sub(entry.age()) {
            self.push(Change { member, key, delay: entry.delay(), at });
        }
    }

    fn push(&mut self, change: Change) {
        // Older entries have waited for this observer, or for their owner to join.
        if change.at.checked_sub(change.delay) > Some(self.start) {
            self.changes.push_front(change);
            self.changes.truncate(CHANGES_MAX);
        }
    }

    /// The changes with their median and maximum delay, in seconds.
    pub fn json(&self, now: Instant) -> Value {
        let mut delays: Vec<_> = self.changes.iter().map(|c| c.delay.as_secs_f64()).collect();
        delays.sort_by(f64::total_cmp);
        let row = |Change { member, key, delay, at }: &Change| {
            let age = now.saturating_duration_since(*at).as_secs_f64();
            json!({ "member": member, "key": key, "delay": delay.as_secs_f64(), "age": age })
        };
        let changes: Vec<_> = self.changes.iter().map(row).collect();
        json!({ "median": delays.get(delays.len() / 2), "max": delays.last(), "changes": changes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_cover_the_last_changes_since_the_start() {
        let start = Instant::now();
        let at = start + Duration::from_secs(1000);
        let mut spread = Spread::new(start);
        assert_eq!(spread.json(at), json!({ "median": null, "max": null, "changes": [] }));
        for delay in (1..=150).rev().map(Duration::from_secs) {
            spread.push(Change { member: "a".into(), key: "k".into(), delay, at });
        }
        spread.push(Change { member: "a".into(), key: "k".into(), delay: at - start, at });
        let shown = spread.json(at);
        assert_eq!([&shown["changes"][0]["delay"], &shown["median"]], [1.0, 51.0]);
        assert_eq!(shown["max"], 100.0);
    }
}
