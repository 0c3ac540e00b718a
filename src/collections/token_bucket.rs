//! A token bucket: limits bytes to a rate, with bursts.

use std::time::Duration;

use crate::time::Time;

/// Limits bytes to a rate; unused bytes are saved up to a burst.
#[derive(Debug)]
pub(crate) struct TokenBucket {
    rate: f64,
    burst: f64,
    saved: f64,
    filled: Time,
}

impl TokenBucket {
    /// A full bucket. `rate` in bytes per second, `burst` in bytes.
    pub(crate) fn new(now: Time, rate: f64, burst: f64) -> TokenBucket {
        TokenBucket { rate, burst, saved: burst, filled: now }
    }

    /// Takes `bytes` out if at least `spare` bytes remain; returns whether it did.
    pub(crate) fn spend(&mut self, now: Time, bytes: usize, spare: f64) -> bool {
        self.saved =
            (self.saved + now.since(self.filled).as_secs_f64() * self.rate).min(self.burst);
        self.filled = now;
        let enough = self.saved >= bytes as f64 + spare;
        if enough {
            self.saved -= bytes as f64;
        }
        enough
    }

    /// Time until `bytes` can be spent with `spare` remaining, counted from the last `spend`.
    pub(crate) fn wait_for(&self, bytes: usize, spare: f64) -> Duration {
        Duration::from_secs_f64((bytes as f64 + spare - self.saved).max(0.0) / self.rate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spend_allows_burst_then_rate() {
        let start = Time::from_micros(0);
        let mut bucket = TokenBucket::new(start, 100.0, 1000.0);
        assert!(bucket.spend(start, 1000, 0.0));
        assert!(!bucket.spend(start, 1, 0.0));
        assert_eq!(bucket.wait_for(50, 50.0), Duration::from_secs(1));
        assert!(!bucket.spend(start + Duration::from_secs(1), 50, 51.0));
        assert!(bucket.spend(start + Duration::from_secs(1), 50, 50.0));
        // The bucket saves no more than its burst.
        assert!(!bucket.spend(start + Duration::from_secs(1) * 100, 1001, 0.0));
        assert!(bucket.spend(start + Duration::from_secs(1) * 100, 1000, 0.0));
    }
}
