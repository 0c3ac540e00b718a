//! Time and randomness. No other module reads a clock or requests randomness from the system.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "the rest of the library asks this file"
)]

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use rand::TryRng;
use rand::rngs::SysRng;

use crate::error::{Error, Result, Status};
use crate::model::Clocks;
use crate::runtime::host::fork::PerProcess;
use crate::time::Time;

/// The clock's first reading: 35 years, so that ages can reach back to before the process began.
const ORIGIN_MICROS: u64 = 1 << 50;

/// The time on a monotonic clock that keeps running while the machine sleeps (`CLOCK_BOOTTIME` on
/// Linux). TTLs therefore count sleep, and the engine handles it like any other pause.
pub(crate) fn now() -> Time {
    #[cfg(any(target_os = "linux", target_os = "macos"))]
    if let Some(total) = read(CLOCKS[1]) {
        return Time::from_micros(ORIGIN_MICROS) + total;
    }
    static ORIGIN: PerProcess<Instant> = PerProcess::new();
    Time::from_micros(ORIGIN_MICROS) + ORIGIN.get(Instant::now).elapsed()
}

/// A clock that stops while the machine sleeps, and the clock of [`now`].
#[cfg(target_os = "linux")]
const CLOCKS: [libc::clockid_t; 2] = [libc::CLOCK_MONOTONIC, libc::CLOCK_BOOTTIME];
#[cfg(target_os = "macos")]
const CLOCKS: [libc::clockid_t; 2] = [libc::CLOCK_UPTIME_RAW, libc::CLOCK_MONOTONIC_RAW];

/// Reads a clock of the operating system.
#[cfg(any(target_os = "linux", target_os = "macos"))]
#[allow(unsafe_code)]
fn read(clock: libc::clockid_t) -> Option<Duration> {
    // SAFETY: zero is valid for a struct of numbers. Some platforms have padding fields in it.
    let mut time: libc::timespec = unsafe { std::mem::zeroed() };
    // SAFETY: the call writes one `timespec`, and `time` is one.
    let failed = unsafe { libc::clock_gettime(clock, &mut time) } != 0;
    let nanos = Duration::from_nanos(u64::try_from(time.tv_nsec).unwrap_or(0));
    (!failed).then(|| Duration::from_secs(u64::try_from(time.tv_sec).unwrap_or(0)) + nanos)
}

/// Total time that the machine has been asleep.
#[cfg(any(target_os = "linux", target_os = "macos"))]
pub(crate) fn asleep() -> Duration {
    let [awake, total] = CLOCKS.map(|clock| read(clock).unwrap_or_default());
    total.saturating_sub(awake)
}

/// The wall clock, in microseconds since 1970 in UTC; 0 if it is earlier.
pub(crate) fn wall_us() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

/// Reads the clocks that leases need.
pub(crate) fn clocks() -> Clocks {
    Clocks { steady: now(), wall_us: wall_us() }
}

/// Always zero. Other systems have no such pair of clocks, so only late timers show a sleep.
#[cfg(not(any(target_os = "linux", target_os = "macos")))]
pub(crate) fn asleep() -> Duration {
    Duration::ZERO
}

/// The wall clock, in milliseconds since 1970 in UTC.
pub(crate) fn wall_ms() -> i64 {
    match SystemTime::now().duration_since(UNIX_EPOCH) {
        Ok(since) => i64::try_from(since.as_millis()).unwrap_or(i64::MAX),
        Err(before) => -i64::try_from(before.duration().as_millis()).unwrap_or(i64::MAX),
    }
}

/// 64 random bits from the operating system.
pub(crate) fn random_u64() -> Result<u64> {
    SysRng.try_next_u64().map_err(no_randomness)
}

fn no_randomness(error: impl std::error::Error + Send + Sync + 'static) -> Error {
    let text = format!("cannot get random bytes from the operating system: {error}");
    Error::new(Status::NoResources, text).caused_by(error)
}

/// Fills `bytes` with random ones from the operating system.
pub(crate) fn random_bytes(bytes: &mut [u8]) -> Result<()> {
    SysRng.try_fill_bytes(bytes).map_err(no_randomness)
}

/// A salt for sealed packets: seconds since 1970 in the high half, random bits in the low one.
pub(crate) fn salt() -> Result<u64> {
    let seconds = u64::try_from(wall_ms() / 1000).unwrap_or(0);
    Ok(seconds << 32 | random_u64()? >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn now_goes_forward_and_reaches_back() {
        let a = now();
        let b = now();
        assert!(b >= a);
        assert!(a.back(Duration::from_secs(30 * 365 * 24 * 3600)) > Time::from_micros(0));
    }

    #[test]
    fn wall_clock_is_in_this_century_and_randomness_differs() {
        assert!(wall_ms() > 1_600_000_000_000);
        assert_ne!(random_u64().unwrap(), random_u64().unwrap());
    }
}
