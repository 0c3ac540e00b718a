//! Measures the CPU time of a run, so that a busy machine does not shrink the search.
#![allow(clippy::disallowed_methods, reason = "the search's budget is real time")]

use std::time::Instant;

/// Linux reports CPU time in these units on all platforms that Rust supports.
const TICKS_PER_SECOND: f64 = 100.0;

/// Calls `work`, and returns its CPU seconds too. Without `/proc`, returns the elapsed time.
pub(super) fn measure<T>(work: impl FnOnce() -> T) -> (T, f64) {
    let (start, ticks_before) = (Instant::now(), thread_ticks());
    let result = work();
    let seconds = match ticks_before.zip(thread_ticks()) {
        Some((before, after)) => (after - before) as f64 / TICKS_PER_SECOND,
        None => start.elapsed().as_secs_f64(),
    };
    (result, seconds)
}

/// The sum of this thread's `utime` and `stime`; see proc_pid_stat(5).
fn thread_ticks() -> Option<u64> {
    let stat = std::fs::read_to_string("/proc/thread-self/stat").ok()?;
    let fields = stat.rsplit_once(')')?.1.split_whitespace();
    fields.skip(11).take(2).map(|field| field.parse::<u64>().ok()).sum()
}
