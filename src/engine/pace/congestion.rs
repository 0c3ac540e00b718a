//! Congestion: the time that all of this node's packets wait in a network queue.
//!
//! Timeouts follow the RTT, but a full queue can delay responses beyond every timeout. Without this
//! estimate, the resulting retransmissions, suspicions and refutations would keep the queue full.
//!
//! A late probe response starts an episode, and any prompt one ends it. As in CoDel (RFC 8289),
//! only a standing delay counts: the estimate never exceeds the age of the episode. For example, B
//! resumes after a pause of 10 s and answers an old probe. A pings B and one other member, which
//! respond within 1 ms, so A's estimate reaches only 1 ms. Lost packets start no episode, so they
//! do not delay the detection of crashes and partitions.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::time::Time;

/// Cap on the estimate. It bounds the extra time to detect a crash on a congested network.
const DELAY_MAX: Duration = Duration::from_secs(15);

/// Factor by which the queue may have grown since the last sample passed through it.
const GROWTH: u32 = 2;

#[derive(Clone, Copy, Debug)]
struct Episode {
    began: Time,
    expires: Time,
    rtt: Duration,
}

/// The start or end of an episode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum Change {
    Began,
    Ended,
}

/// Estimates the queueing delay from probe responses.
#[derive(Debug, Default)]
pub(in crate::engine) struct Congestion(Option<Episode>);

impl Congestion {
    fn episode(&self, now: Time) -> Option<Episode> {
        self.0.filter(|episode| now < episode.expires)
    }

    /// The standing delay of responses; zero without congestion.
    pub(in crate::engine) fn delay(&self, now: Time) -> Duration {
        self.episode(now).map_or(Duration::ZERO, |open| open.rtt.min(now.since(open.began)))
    }

    /// The minimum time to wait for any response.
    pub(in crate::engine) fn allowance(&self, now: Time) -> Duration {
        self.delay(now) * GROWTH
    }

    /// Adds a sample. `rtt` is a range because the response to a retransmitted probe may belong to
    /// any copy. It is late if it reaches `timeout`. `interval` is the time between probes.
    pub(in crate::engine) fn add_sample(
        &mut self,
        now: Time,
        rtt: RangeInclusive<Duration>,
        timeout: Duration,
        interval: Duration,
    ) -> Option<Change> {
        let (shortest, longest) = rtt.into_inner();
        if longest < timeout {
            return self.0.take().map(|_| Change::Ended);
        }
        if shortest < timeout {
            return None;
        }
        let open = self.episode(now);
        let rtt = open.map_or(shortest, |open| open.rtt.clamp(shortest, longest)).min(DELAY_MAX);
        let began = open.map_or(now, |open| open.began);
        self.0 = Some(Episode { began, expires: now + (rtt + interval) * GROWTH, rtt });
        open.is_none().then_some(Change::Began)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::START;

    const MS: Duration = Duration::from_millis(1);

    fn add(
        meter: &mut Congestion,
        at_ms: u32,
        shortest_ms: u32,
        longest_ms: u32,
    ) -> Option<Change> {
        let rtt = MS * shortest_ms..=MS * longest_ms;
        meter.add_sample(START + MS * at_ms, rtt, MS * 200, MS * 1000)
    }

    #[test]
    fn allowance_grows_while_the_delay_lasts_and_then_expires() {
        let mut meter = Congestion::default();
        assert_eq!(add(&mut meter, 0, 2000, 2400), Some(Change::Began));
        let allowances = [1, 500, 5000, 6000].map(|at| meter.allowance(START + MS * at));
        assert_eq!(allowances, [2, 1000, 4000, 0].map(|ms| MS * ms));
    }

    #[test]
    fn prompt_response_ends_an_episode() {
        let mut meter = Congestion::default();
        add(&mut meter, 0, 10_000, 10_000);
        assert_eq!(add(&mut meter, 1, 1, 1), Some(Change::Ended));
        assert_eq!(add(&mut meter, 2, 1, 1), None);
        assert_eq!(meter.allowance(START + MS * 500), Duration::ZERO);
    }

    #[test]
    fn lost_probe_starts_no_episode() {
        let mut meter = Congestion::default();
        assert_eq!(add(&mut meter, 0, 1, 401), None);
        assert_eq!(meter.allowance(START + MS * 500), Duration::ZERO);
    }
}
