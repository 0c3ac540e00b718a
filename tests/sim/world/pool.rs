//! Runs many seeds at once: one thread per core, one world per seed.
#![allow(clippy::disallowed_methods)] // the limit is wall time

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// A seed that failed, and the error.
#[derive(Clone, Debug)]
pub struct Failure {
    pub seed: u64,
    pub why: String,
}

/// Result of a run over many seeds.
#[derive(Debug)]
pub struct Outcome<T> {
    pub done: Vec<(u64, T)>,
    pub failures: Vec<Failure>,
}

/// Calls `run`, and turns a panic into an error.
pub fn catch_panic<T>(run: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<&str>().map(ToString::to_string);
        let text = text.or(panic.downcast_ref::<String>().cloned()).unwrap_or_default();
        Err(format!("panic: {text}"))
    })
}

/// Calls `run` for `count` seeds from `first` on, in as many threads as there are cores. Starts no
/// further seed after `most` failures, or after `limit` of wall time. A panic counts as a failure.
#[allow(clippy::disallowed_methods, reason = "limits the wall time of many runs")]
pub fn seeds<T: Send>(
    first: u64,
    count: u64,
    most: usize,
    limit: Option<Duration>,
    run: impl Fn(u64) -> Result<T, String> + Sync,
) -> Outcome<T> {
    let next = AtomicU64::new(first);
    let outcome = Mutex::new(Outcome { done: Vec::new(), failures: Vec::new() });
    let start = Instant::now();
    let worker = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            let enough = outcome.lock().expect("no run holds it").failures.len() >= most;
            if seed - first >= count
                || enough
                || limit.is_some_and(|limit| start.elapsed() >= limit)
            {
                return;
            }
            let result = catch_panic(|| run(seed));
            let mut outcome = outcome.lock().expect("no run holds it");
            match result {
                Ok(value) => outcome.done.push((seed, value)),
                Err(why) => outcome.failures.push(Failure { seed, why }),
            }
        }
    };
    let threads = std::thread::available_parallelism().map_or(1, |n| n.get());
    std::thread::scope(|scope| {
        for _ in 1..threads {
            scope.spawn(worker);
        }
        worker();
    });
    let mut outcome = outcome.into_inner().expect("no run holds it");
    outcome.done.sort_by_key(|(seed, _)| *seed);
    outcome.failures.sort_by_key(|f| f.seed);
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panic_in_run_fails_its_seed() {
        let outcome =
            seeds(5, 4, 9, None, |seed| if seed == 6 { panic!("as asked") } else { Ok(seed) });
        assert_eq!(outcome.failures.len(), 1);
        assert_eq!(
            (outcome.failures[0].seed, outcome.failures[0].why.as_str()),
            (6, "panic: as asked")
        );
        assert_eq!(outcome.done, [(5, 5), (7, 7), (8, 8)]);
    }
}
