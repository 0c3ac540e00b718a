//! The stages `loadN`: every member sets N values a second, and readers are sampled at random.

use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::measure::{cpu, ms, quantile, text, wait_for_all};

/// Number of keys that each member sets in turn.
const KEYS: usize = 20;
/// Size of a value in bytes. Its first `DIGITS` bytes are the number of its set.
const SIZE: usize = 100;
const DIGITS: usize = 10;
/// Interval at which the sets that are due are made, and number of samples before them.
const TICK: Duration = Duration::from_millis(1);
const SAMPLES: usize = 4;
/// Timeout until all members hold all values after the last set.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(60);

/// The sets so far. A slot is one key of one member, and sets go round all slots.
struct Sets {
    members: usize,
    keys: Vec<String>,
    times: Vec<Instant>,
}

impl Sets {
    fn slots(&self) -> usize {
        self.members * KEYS
    }

    fn add(&mut self, cluster: &mut impl Cluster) {
        let number = self.times.len();
        let value = format!("{number:0DIGITS$}{}", text(SIZE - DIGITS));
        self.times.push(Instant::now());
        cluster.set(number % self.members, &self.keys[number / self.members % KEYS], &value);
    }

    /// Time since the value that `reader` has in a slot was replaced; `None` if it is the latest.
    fn lag(&self, cluster: &impl Cluster, reader: usize, slot: usize) -> Option<Duration> {
        let value = cluster.get(reader, slot % self.members, &self.keys[slot / self.members]);
        let number = value.and_then(|value| value[..DIGITS].parse::<usize>().ok());
        self.times.get(number.map_or(slot, |number| number + self.slots())).map(Instant::elapsed)
    }
}

/// Lets each of `members` set `rate` values a second for `time`. Returns the figures.
pub fn run<C: Cluster>(cluster: &mut C, members: usize, rate: usize, time: Duration) -> Value {
    let keys = (0..KEYS).map(|key| format!("{rate}/{key}")).collect();
    let mut sets = Sets { members, keys, times: Vec::new() };
    let mut lags = Vec::new();
    let (packets, used, began) = (cluster.packets(), cpu(), Instant::now());
    while began.elapsed() < time {
        sleep(TICK);
        for _ in 0..SAMPLES {
            let (reader, slot) = (fastrand::usize(..members), fastrand::usize(..sets.slots()));
            lags.push(sets.lag(cluster, reader, slot).map_or(0.0, ms));
        }
        let due = began.elapsed().min(time).as_secs_f64() * (rate * members) as f64;
        (sets.times.len()..due as usize).for_each(|_| sets.add(cluster));
    }
    let (ended, used) = (Instant::now(), cpu().saturating_sub(used));
    let catch_up = wait_for_all(ended, CATCH_UP_LIMIT, TICK, 0..members * sets.slots(), |pair| {
        sets.lag(cluster, pair % members, pair / members).is_none()
    });
    let deliveries = (sets.times.len() * members) as f64;
    let packets = cluster.packets() - packets;
    sleep(C::SETTLE);
    json!({
        "cpu_us": used.as_secs_f64() * 1e6 / deliveries,
        "packets": packets as f64 / deliveries,
        "lag_median_ms": quantile(&mut lags, 0.5),
        "lag_p99_ms": quantile(&mut lags, 0.99),
        "catch_up_ms": catch_up.map(ms),
    })
}
