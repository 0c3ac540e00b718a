//! What happens in the cluster: how often entries change, and what happened to members.

use std::collections::{HashMap, VecDeque};
use std::time::{Duration, Instant};

use cluster_gossip::{Entry, Event, EventKinds, Filter};

use crate::session::guest::is_transient;

/// Time over which rates are averaged.
const WINDOW: Duration = Duration::from_secs(10);

/// Changes per second below which an entry counts as unchanged: less than is shown.
const RATE_MIN: f64 = 0.001;

/// Number of events that are kept.
const EVENTS_MAX: usize = 100;

/// Rates and events since the start of the command.
pub struct Activity {
    /// By member id and key.
    rates: HashMap<(String, String), Rate>,
    /// Events about members, and warnings. The newest one is the first.
    events: VecDeque<(Instant, Event)>,
    /// When entries that no longer change were forgotten.
    tidied_at: Instant,
}

/// Average that forgets old changes exponentially.
struct Rate {
    /// Number of changes, each with a weight that falls with its age.
    changes: f64,
    at: Instant,
}

impl Rate {
    fn changes(&self, now: Instant) -> f64 {
        let age = now.saturating_duration_since(self.at);
        self.changes * (-age.as_secs_f64() / WINDOW.as_secs_f64()).exp()
    }

    fn per_second(&self, now: Instant) -> f64 {
        self.changes(now) / WINDOW.as_secs_f64()
    }
}

impl Activity {
    /// Nothing has happened before `now`.
    pub fn new(now: Instant) -> Activity {
        Activity { rates: HashMap::new(), events: VecDeque::new(), tidied_at: now }
    }

    /// The events that [`Activity::add`] needs.
    pub fn filter() -> Filter {
        Filter::new(EventKinds::ENTRIES | EventKinds::MEMBERS | EventKinds::WARNING)
    }

    /// Counts an event.
    pub fn add(&mut self, event: Event, now: Instant) {
        if let Some(entry) = event.entry() {
            let name = (entry.member().to_owned(), entry.key().to_owned());
            let rate = self.rates.entry(name).or_insert(Rate { changes: 0.0, at: now });
            *rate = Rate { changes: rate.changes(now) + entry.changes() as f64, at: now };
            if now.saturating_duration_since(self.tidied_at) >= WINDOW {
                self.rates.retain(|_, rate| rate.per_second(now) >= RATE_MIN);
                self.tidied_at = now;
            }
            return;
        }
        if event.member().is_some_and(is_transient) {
            return;
        }
        self.events.push_front((now, event));
        self.events.truncate(EVENTS_MAX);
    }

    /// Changes of an entry per second.
    pub fn rate(&self, entry: &Entry, now: Instant) -> f64 {
        let name = (entry.member().to_owned(), entry.key().to_owned());
        self.rates.get(&name).map_or(0.0, |rate| rate.per_second(now))
    }

    /// The entries that change most, with their changes per second, at most `max`.
    pub fn busiest(&self, entries: Vec<Entry>, max: usize, now: Instant) -> Vec<(f64, Entry)> {
        let rated = entries.into_iter().map(|entry| (self.rate(&entry, now), entry));
        let mut entries: Vec<_> = rated.collect();
        let order = |(a_rate, a): &(f64, Entry), (b_rate, b): &(f64, Entry)| {
            let by_name = || (a.key(), a.member()).cmp(&(b.key(), b.member()));
            b_rate.total_cmp(a_rate).then_with(by_name)
        };
        // Sorting all of a large cluster would take long.
        if entries.len() > max {
            entries.select_nth_unstable_by(max, order);
            entries.truncate(max);
        }
        entries.sort_by(order);
        entries
    }

    /// Changes of all entries of each member per second, by member id.
    pub fn member_rates(&self, now: Instant) -> HashMap<&str, f64> {
        let mut rates = HashMap::new();
        for ((member, _), rate) in &self.rates {
            *rates.entry(member.as_str()).or_default() += rate.per_second(now);
        }
        rates
    }

    /// The last events about members, and warnings, with their times. The newest one is the first.
    pub fn events(&self) -> impl Iterator<Item = &(Instant, Event)> {
        self.events.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_is_that_of_steady_changes_and_falls_after_them() {
        let start = Instant::now();
        let mut rate = Rate { changes: 0.0, at: start };
        for tenth in 0..1000 {
            let now = start + Duration::from_millis(100 * tenth);
            rate = Rate { changes: rate.changes(now) + 1.0, at: now };
        }
        assert!((rate.per_second(rate.at) - 10.0).abs() < 0.1);
        assert!(rate.per_second(rate.at + 3 * WINDOW) < 1.0);
    }
}
