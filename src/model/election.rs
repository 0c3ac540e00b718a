//! The terms of an election, and the clocks that its leases need.

use std::time::Duration;

use crate::time::Time;

/// How the candidates under one name elect their leader. All of them must have the same options.
///
/// ```
/// # use cluster_gossip::LeaderOptions;
/// # use std::time::Duration;
/// // For up to three candidates.
/// let options = LeaderOptions::new().quorum(2).lease(Duration::from_secs(5));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
#[must_use]
pub struct LeaderOptions {
    /// See [`LeaderOptions::quorum()`].
    pub quorum: usize,
    /// See [`LeaderOptions::lease()`].
    pub lease: Duration,
}

impl Default for LeaderOptions {
    fn default() -> LeaderOptions {
        LeaderOptions { quorum: LeaderOptions::QUORUM_AUTO, lease: Duration::from_secs(3) }
    }
}

impl LeaderOptions {
    /// The value of [`LeaderOptions::quorum`](#structfield.quorum) that selects the automatic
    /// quorum.
    pub const QUORUM_AUTO: usize = usize::MAX;

    /// The [automatic quorum](LeaderOptions::auto_quorum), and a lease of 3 s.
    pub fn new() -> LeaderOptions {
        LeaderOptions::default()
    }

    /// Number of candidates that must grant a lease, the leader included. There are never two
    /// leaders while fewer than twice as many candidates run. 0: no vote, so each side of a
    /// partition has a leader.
    pub fn quorum(mut self, quorum: usize) -> LeaderOptions {
        self.quorum = quorum;
        self
    }

    /// Requires a majority of a voter set that follows the candidates as they come and go, so the
    /// same options suit any number of replicas. Candidates may then use different leases.
    pub fn auto_quorum(self) -> LeaderOptions {
        self.quorum(LeaderOptions::QUORUM_AUTO)
    }

    /// Whether these options select the automatic quorum.
    pub fn is_auto_quorum(&self) -> bool {
        self.quorum == LeaderOptions::QUORUM_AUTO
    }

    /// The quorum in entries and frames, where the automatic quorum is 2^32 - 1.
    pub(crate) fn wire_quorum(&self) -> u32 {
        u32::try_from(self.quorum).unwrap_or(u32::MAX)
    }

    /// Time after which a silent leader is replaced: 500 ms to 60 s, rounded up to milliseconds.
    /// Zero selects the default.
    pub fn lease(mut self, lease: Duration) -> LeaderOptions {
        self.lease = lease;
        self
    }

    /// Applies the rounding and the default of [`LeaderOptions::lease()`].
    pub(crate) fn normalized(self) -> LeaderOptions {
        self.lease(match self.lease.as_nanos().div_ceil(1_000_000) {
            0 => LeaderOptions::default().lease,
            ms => Duration::from_millis(ms.try_into().unwrap_or(u64::MAX)),
        })
    }
}

/// Readings of the clocks besides the monotonic one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Clocks {
    /// A clock that only goes forward, also while the host sleeps. Leases count by it.
    pub steady: Time,
    /// The wall clock, in microseconds since 1970.
    pub wall_us: u64,
}
