//! What the paths to members carry, where that is less than usual: smaller datagrams, or no
//! streams.
//!
//! Some networks drop packets above a size without notice, and some firewalls pass UDP and not TCP.
//! A node finds out from what is not acknowledged. What it has found is forgotten after a while,
//! because networks change.
//!
//! Also knows detours ([`routes`]), the tokens that prove addresses ([`address_token`]), and
//! whether streams arrive ([`watch`]). Calls no other room. No frames and no timers: housekeeping
//! prunes it.

pub(in crate::engine) mod address_token;
pub(in crate::engine) mod routes;
pub(in crate::engine) mod watch;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::model::LifeId;
use crate::time::Time;
use watch::Watch;

/// Payload of a datagram with IPv6's minimum MTU. Packets that nobody acknowledges are no larger.
pub(in crate::engine) const IPV6_DATAGRAM: usize = 1232;

/// Payload of a datagram that every IPv4 path carries.
pub(in crate::engine) const IPV4_DATAGRAM: usize = 508;

/// Time after which larger datagrams are tried again, as RFC 8899 recommends.
const SIZE_KEPT: Duration = Duration::from_secs(600);

/// Time until a connection is tried again. After a first failure it is tried at once, because two
/// lost packets are enough for that. A try that fails stalls a transfer for 5 s, so datagrams get
/// twice as long.
const RETRY_MIN: Duration = Duration::from_secs(10);

/// The pauses double while streams fail although greetings are answered. The cap of about five
/// minutes bounds the delay after a repair.
const RETRIES: Backoff = Backoff::new(RETRY_MIN).up_to(RETRY_MIN.saturating_mul(32));

/// Maximum number of members with such a path. It only bounds memory: a forgotten path costs one
/// more failed try.
const PATHS_MAX: usize = 1024;

/// The next smaller size of datagrams to try.
pub(in crate::engine) fn smaller(limit: usize) -> usize {
    if limit > IPV6_DATAGRAM { IPV6_DATAGRAM } else { limit.min(IPV4_DATAGRAM) }
}

/// What the path to one member carries.
#[derive(Clone, Copy, Debug)]
struct PathLimits {
    /// Maximum size of a datagram.
    datagram: usize,
    /// Time after which larger datagrams are tried again.
    datagram_until: Time,
    /// Number of times in a row that streams failed.
    failures: u32,
    /// Streams are not used. When to try a connection.
    retry: Option<Time>,
}

/// Paths that carry less than usual, by member.
#[derive(Debug, Default)]
pub(in crate::engine) struct Paths {
    limits: BTreeMap<LifeId, PathLimits>,
    /// Whether streams arrive.
    pub watch: Watch,
}

impl Paths {
    /// The members for which [`Paths::lacks_streams`] holds.
    pub(in crate::engine) fn without_streams(&self) -> impl Iterator<Item = LifeId> + '_ {
        self.limits.keys().copied().filter(|life| self.lacks_streams(*life))
    }

    /// Number of members to which datagrams must be smaller.
    pub(in crate::engine) fn narrowed(&self) -> usize {
        self.limits.values().filter(|path| path.datagram < usize::MAX).count()
    }

    fn change(&mut self, life: LifeId) -> &mut PathLimits {
        if self.limits.len() >= PATHS_MAX && !self.limits.contains_key(&life) {
            self.limits.pop_first();
        }
        let usual = PathLimits {
            datagram: usize::MAX,
            datagram_until: Time::NEVER,
            failures: 0,
            retry: None,
        };
        self.limits.entry(life).or_insert(usual)
    }

    /// Maximum size of a datagram to a member, if the path is known to carry no larger ones.
    pub(in crate::engine) fn datagram(&self, life: LifeId) -> usize {
        self.limits.get(&life).map_or(usize::MAX, |path| path.datagram)
    }

    /// Notes that datagrams above `limit` do not arrive.
    pub(in crate::engine) fn narrow(&mut self, now: Time, life: LifeId, limit: usize) {
        // The size explains what was lost so far.
        self.watch.end(life);
        let path = self.change(life);
        (path.datagram, path.datagram_until) = (limit, now + SIZE_KEPT);
    }

    /// Whether streams to a member fail.
    pub(in crate::engine) fn lacks_streams(&self, life: LifeId) -> bool {
        self.limits.get(&life).is_some_and(|path| path.retry.is_some())
    }

    /// Notes that a stream to a member has failed, although it answers datagrams. Returns whether
    /// it is the first one in a row.
    pub(in crate::engine) fn on_stream_failed(&mut self, now: Time, life: LifeId) -> bool {
        let path = self.change(life);
        if path.retry.is_some() {
            // The messages that waited for the same stream fail one by one.
            return path.failures == 1;
        }
        let pause = match path.failures {
            0 => Duration::ZERO,
            n => RETRIES.nth(n - 1),
        };
        path.retry = Some(now + pause);
        path.failures += 1;
        path.failures == 1
    }

    /// Notes that streams to a peer take bytes that do not arrive. A connection would not show
    /// that, so the next one waits.
    pub(in crate::engine) fn on_stream_lost(&mut self, now: Time, life: LifeId) {
        self.watch.on_lost(now, life);
        let path = self.change(life);
        (path.failures, path.retry) = (path.failures.max(1), None);
        self.on_stream_failed(now, life);
    }

    /// Notes that a member has acknowledged entries that were sent on a stream. `is_done`: it lacks
    /// no others. Only that ends a row of failures, because a proxy may break each stream late.
    pub(in crate::engine) fn on_stream_acknowledged(
        &mut self,
        now: Time,
        life: LifeId,
        is_done: bool,
    ) {
        if is_done {
            self.watch.end(life)
        } else {
            self.watch.on_progress(now, life)
        }
        if let Some(path) = self.limits.get_mut(&life) {
            (path.failures, path.retry) = (if is_done { 0 } else { path.failures }, None);
        }
    }

    /// Notes that a member has answered a greeting. Streams are used again from now on.
    pub(in crate::engine) fn on_greeted(&mut self, life: LifeId) {
        self.watch.on_greeted(life);
        if let Some(path) = self.limits.get_mut(&life) {
            path.retry = None;
        }
    }

    /// Forgets what is too old. Returns the members to which a connection must be tried now.
    pub(in crate::engine) fn prune(
        &mut self,
        now: Time,
        is_present: impl Fn(LifeId) -> bool,
    ) -> Vec<LifeId> {
        let mut due = Vec::new();
        self.limits.retain(|life, path| {
            if path.datagram_until <= now {
                (path.datagram, path.datagram_until) = (usize::MAX, Time::NEVER);
            }
            if let Some(at) = path.retry.as_mut().filter(|at| **at <= now) {
                *at = now + RETRY_MIN;
                due.push(*life);
            }
            let is_usual = path.datagram == usize::MAX && path.failures == 0;
            is_present(*life) && !is_usual
        });
        due.retain(|life| self.limits.contains_key(life));
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Time = Time::from_micros(1 << 50);
    const LIFE: LifeId = LifeId(7);

    #[test]
    fn smaller_sizes_are_forgotten_after_a_while() {
        let mut paths = Paths::default();
        paths.narrow(START, LIFE, smaller(1400));
        assert_eq!(paths.datagram(LIFE), IPV6_DATAGRAM);
        assert_eq!(paths.datagram(LifeId(8)), usize::MAX);
        paths.narrow(START, LIFE, smaller(IPV6_DATAGRAM));
        assert_eq!(paths.datagram(LIFE), IPV4_DATAGRAM);
        assert_eq!(smaller(100), 100, "the settings allow no more");
        paths.prune(START + SIZE_KEPT / 2, |_| true);
        assert_eq!(paths.datagram(LIFE), IPV4_DATAGRAM);
        paths.prune(START + SIZE_KEPT, |_| true);
        assert_eq!((paths.datagram(LIFE), paths.limits.len()), (usize::MAX, 0));
    }

    #[test]
    fn streams_are_tried_again_at_growing_intervals() {
        let mut paths = Paths::default();
        let mut now = START;
        for pause in [0, 1, 2, 4, 8, 16, 32, 32] {
            for _queued in 0..10 {
                assert_eq!(paths.on_stream_failed(now, LIFE), pause == 0);
            }
            assert!(paths.lacks_streams(LIFE));
            if pause > 0 {
                let early = (now + RETRY_MIN * pause).back(Duration::from_micros(1));
                assert!(paths.prune(early, |_| true).is_empty());
            }
            now += RETRY_MIN * pause;
            assert_eq!(paths.prune(now, |_| true), [LIFE]);
            paths.on_greeted(LIFE);
            assert!(!paths.lacks_streams(LIFE));
        }
        paths.on_stream_acknowledged(now, LIFE, true);
        paths.prune(now, |_| true);
        assert!(paths.limits.is_empty());
        paths.on_stream_failed(now, LIFE);
        assert!(paths.prune(now, |_| false).is_empty(), "the member is gone");
        (0..5000).for_each(|life| _ = paths.on_stream_failed(now, LifeId(life)));
        assert_eq!(paths.limits.len(), PATHS_MAX);
    }
}
