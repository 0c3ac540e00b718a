//! The timer table: one slot for each timer, as in quinn.

use crate::time::Time;

macro_rules! timers {
    ($($name:ident: $doc:literal,)*) => {
        /// Timers, in the order in which those fire that are due at the same time.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum Timer {
            $(#[doc = $doc] $name,)*
        }

        const ALL: &[Timer] = &[$(Timer::$name,)*];
    };
}

timers! {
    Expiry: "An entry expires.",
    Cut: "In a flood, the writes of hosts are taken from the store.",
    Rumor: "Entries or claims that have waited go out as rumors.",
    Hop: "A rumor should have been acknowledged.",
    Gap: "Missing entries are requested, if no rumor has brought them.",
    Suspicion: "A suspicion ends, or its member is tried again.",
    Probe: "A probe is sent, or should have been answered.",
    Reconnect: "Dead members are contacted.",
    Topology: "The topology is reported, or published.",
    Heartbeat: "The heartbeat is published.",
    Bans: "A ban ends, or changes of a long list of bans are published.",
    Roster: "The roster has news, or waits for something.",
    Registry: "The registry is looked up.",
    Leases: "A lease is requested, renewed or lost.",
    Shared: "A shared value expires, or may need another carrier.",
    Receipts: "A save that another member has requested may have ended.",
    Content: "Contents are compared with a peer.",
    Repair: "Entries that differ are requested again.",
    Backlog: "A large log is changed by another piece.",
    Unproven: "Members are requested to vouch for unproven records.",
    Revival: "The other side of a partition should have answered.",
    Seeds: "Seeds are tried, or further ones may admit this node.",
    Hints: "Hints are tried, or strangers that they have led to get a `JOIN`.",
    Beacon: "A beacon is sent.",
    Remember: "The state file is written if it has changed.",
    Admission: "The next of many newcomers is admitted.",
    Delivery: "Members are queried that may hold an entry for which a host waits.",
    Messages: "Messages are sent, acknowledged or polled for, or a request times out.",
    Announcement: "Members are queried whether they have this node's record.",
    Leave: "A stopping node repeats its queries, or reaches a deadline.",
    Exchange: "The gossip interval: changes are compared with a peer.",
    Bootstrap: "A newcomer compares with random peers.",
    Readiness: "An unsynced node turns to a synced peer, or votes on bootstrapping.",
    Observe: "An observer compares with its server, or looks for one.",
    Notice: "Observers are notified of changes.",
    TestCut: "A connection or echo that `test_cut` has blocked times out.",
    Housekeeping: "Old state is pruned.",
}

/// When each timer fires.
#[derive(Debug)]
pub(super) struct Timers([Time; ALL.len()]);

impl Default for Timers {
    fn default() -> Timers {
        Timers([Time::NEVER; ALL.len()])
    }
}

impl Timers {
    /// Sets a timer; [`Time::NEVER`] stops it.
    pub(super) fn set(&mut self, timer: Timer, at: Time) {
        self.0[timer as usize] = at;
    }

    /// Lets a timer fire at `at` at the latest.
    pub(super) fn hasten(&mut self, timer: Timer, at: Time) {
        self.set(timer, self.get(timer).min(at));
    }

    /// Stops a timer.
    pub(super) fn stop(&mut self, timer: Timer) {
        self.set(timer, Time::NEVER);
    }

    /// When a timer fires.
    pub(super) fn get(&self, timer: Timer) -> Time {
        self.0[timer as usize]
    }

    /// When the next timer fires.
    pub(super) fn next(&self) -> Time {
        self.0.iter().copied().min().unwrap_or(Time::NEVER)
    }

    /// Checks that a timer fires at `at`. For the simulator.
    pub(super) fn expect(&self, timer: Timer, at: Time) -> Result<(), String> {
        if self.get(timer) == at {
            Ok(())
        } else {
            Err(format!("the timer {timer:?} is not at the time of its queue"))
        }
    }

    /// Stops and returns the timers that are due at `now`, one at a time. `after`: the last one
    /// that was returned.
    pub(super) fn take_due(&mut self, now: Time, after: Option<Timer>) -> Option<Timer> {
        let from = after.map_or(0, |timer| timer as usize + 1);
        let timer = *ALL[from..].iter().find(|timer| self.get(**timer) <= now)?;
        self.stop(timer);
        Some(timer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn take_due_returns_each_due_timer_once_in_order() {
        let mut timers = Timers::default();
        let at = Time::from_micros;
        timers.set(Timer::Housekeeping, at(5));
        timers.set(Timer::Gap, at(7));
        timers.set(Timer::Leave, at(9));
        assert_eq!(timers.next(), at(5));
        assert_eq!(timers.take_due(at(8), None), Some(Timer::Gap));
        timers.set(Timer::Gap, at(7));
        assert_eq!(timers.take_due(at(8), Some(Timer::Gap)), Some(Timer::Housekeeping));
        assert_eq!(timers.take_due(at(8), Some(Timer::Housekeeping)), None);
        assert_eq!(timers.next(), at(7), "a timer that was set again waits for the next call");
    }
}
