//! Pauses that grow with each try, up to a cap.

use std::time::Duration;

/// A series of pauses. It has no state: the caller keeps its last pause, or counts its tries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    first: Duration,
    factor: f64,
    max: Duration,
}

impl Backoff {
    /// Pauses that begin with `first`, and double without a cap.
    pub(crate) const fn new(first: Duration) -> Backoff {
        Backoff { first, factor: 2.0, max: Duration::MAX }
    }

    /// Caps all pauses, even the first.
    pub(crate) const fn up_to(self, max: Duration) -> Backoff {
        Backoff { max, ..self }
    }

    /// Lets the pauses grow by another factor.
    pub(crate) const fn by(self, factor: f64) -> Backoff {
        Backoff { factor, ..self }
    }

    /// The pause that follows `n` earlier ones.
    pub(crate) fn nth(self, n: u32) -> Duration {
        self.scaled(self.first, self.factor.powi(n.try_into().unwrap_or(i32::MAX)))
    }

    /// The pause that follows `last`; the first one if `last` is zero.
    pub(crate) fn after(self, last: Duration) -> Duration {
        self.scaled(last, self.factor).max(self.first).min(self.max)
    }

    fn scaled(self, pause: Duration, factor: f64) -> Duration {
        let pause = Duration::try_from_secs_f64(pause.as_secs_f64() * factor);
        pause.map_or(self.max, |pause| pause.min(self.max))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_up_to_the_cap() {
        let ms = Duration::from_millis;
        let pauses = Backoff::new(ms(7)).up_to(ms(50));
        assert_eq!([0, 1, 2, 3, u32::MAX].map(|n| pauses.nth(n)), [7, 14, 28, 50, 50].map(ms));
        assert_eq!([0, 7, 28, 90].map(|last| pauses.after(ms(last))), [7, 14, 50, 50].map(ms));
        assert_eq!(pauses.by(1.5).after(ms(10)), ms(15));
        assert_eq!(pauses.up_to(ms(3)).after(Duration::ZERO), ms(3));
    }
}
