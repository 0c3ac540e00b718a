//! How long this node waits for a peer before it concludes that no answer comes.
//!
//! Each timeout that depends on the path has the same formula, and each kind of [`Wait`] has a row
//! of numbers for it. Fixed limits, such as that of a stream, stand beside their use.
//!
//! ```text
//! way     = round trips × round-trip time, within its limits
//! timeout = way + time in queues, within its limits, but at least the congestion allowance
//! ```
//!
//! Rooms call `cx.timeout(peer, Wait::Hop)`. Each row trades the delay after a lost packet against
//! needless repeats. The cheaper a repeat is, the shorter is the timeout.

use std::time::Duration;

use crate::engine::pace::Pace;
use crate::time::Time;

/// What this node waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum Wait {
    /// The acknowledgement of a rumor, if nothing waits in a queue.
    Path,
    /// The acknowledgement of a rumor.
    Hop,
    /// The acknowledgement of claims.
    ClaimHop,
    /// The same, after the first tries have failed.
    LateClaimHop,
    /// The acknowledgement of a batch.
    BatchHop,
    /// The acknowledgement of entries by their collector.
    Submit,
    /// The acknowledgement of entries, or an answer that the peer sends at once.
    Answer,
    /// An answer whose absence makes this node turn to another member.
    Request,
    /// The effect of a record or a request, before the same one may be sent again.
    Repeat,
    /// The same, if the process of the peer is stopped or overloaded.
    RepeatToStalled,
    /// The answer to a probe, before other members are requested to try.
    DirectProbe,
    /// The answer to a probe through a relay.
    RelayedProbe,
    /// An answer that was under way when the peer's host refused a connection.
    LastAnswer,
}

/// The numbers of one kind of wait.
struct Row {
    /// Number of round trips that the way may take.
    round_trips: u32,
    /// Maximum round-trip time, as a multiple of the usual one in the peer's zone.
    outlier: Option<u32>,
    /// Time for the way while no round trip is measured.
    unmeasured: Duration,
    /// Minimum and maximum time for the way.
    way: (Duration, Duration),
    /// Time for which the packet or its answer may wait in queues.
    queued: fn(&Pace, Time) -> Duration,
    /// Minimum and maximum of the timeout.
    total: (Duration, Duration),
    /// Whether congestion extends the timeout beyond its limits. Probes back off in steps instead.
    backs_off: bool,
}

/// Minimum of [`Wait::Hop`]. In a LAN, timers with steps of 1 ms and the waking of threads take
/// longer than the way.
pub(in crate::engine) const HOP_MIN: Duration = ms(6);

/// Minimum of [`Wait::Request`]. A peer that waits for a few time slices of its scheduler must not
/// lose its turn, because the next member would send the same data again.
pub(in crate::engine) const REQUEST_MIN: Duration = ms(50);

/// Minimum time after which a flight is lost. It outlasts the longest wait for a batch, and in a
/// LAN all tries of a hop.
const FLIGHT_MIN: Duration = ms(250);

/// Maximum time for the way, and between repeats. Four round trips over a geostationary satellite
/// take about as long. It bounds the delay after a path has healed.
pub(in crate::engine) const WAIT_MAX: Duration = ms(2000);

/// Number of times that a round trip waits for a busy processor: each of the two processes is late
/// to read, and late to send. This node takes its own lag for that of the peer.
pub(in crate::engine) const LAGS: u32 = 4;

/// The row from which the others differ. Only the average round-trip time is known. Without the
/// variance that RFC 6298 adds, the factor must cover the jitter.
const BASE: Row = Row {
    round_trips: 4,
    outlier: None,
    unmeasured: Duration::ZERO,
    way: (Duration::ZERO, Duration::MAX),
    queued: |_, _| Duration::ZERO,
    total: (Duration::ZERO, Duration::MAX),
    backs_off: true,
};

/// A repeat costs one datagram, and a whole branch of the tree waits for it: the shortest timeout.
const PATH: Row = Row {
    round_trips: 3,
    // A round trip far above the usual one more likely shows a pause than a long path.
    outlier: Some(8),
    // Three round trips across a continent.
    unmeasured: ms(150),
    way: (HOP_MIN, Duration::MAX),
    ..BASE
};

const HOP: Row = Row { queued: |pace, _| pace.health.lag() * LAGS, ..PATH };

/// Under load, claims wait in the same queues as batches do.
const CLAIM_HOP: Row =
    Row { queued: |pace, now| (HOP.queued)(pace, now) + pace.load.queue_time(now), ..PATH };

/// The member may be overloaded, and no branch waits for it any more.
const LATE_CLAIM_HOP: Row = Row { way: (ms(100), Duration::MAX), ..CLAIM_HOP };

/// Batches are frequent enough to measure the queues. The factor covers the jitter, as in `BASE`.
const BATCH_HOP: Row = Row {
    queued: |pace, now| (HOP.queued)(pace, now) + pace.load.ack_delay() * BASE.round_trips,
    ..PATH
};

/// The collector has the longest queue, and a change of collector costs more than a repeat.
const SUBMIT: Row =
    Row { queued: |pace, now| (HOP.queued)(pace, now) + pace.load.queue_time(now) * 2, ..PATH };

/// A repeat may cost a whole transfer, so it also waits for the queues of a loaded cluster.
const ANSWER: Row = Row {
    // Four round trips within a region.
    unmeasured: ms(100),
    // The minimum exceeds that of a hop, so that a rumor is repeated before sync steps in.
    way: (ms(10), WAIT_MAX),
    queued: Pace::backlog,
    ..BASE
};

const REQUEST: Row = Row { total: (REQUEST_MIN, Duration::MAX), ..ANSWER };

/// Two members that disagree for good exchange ten records a second at most.
const REPEAT: Row =
    Row { queued: |pace, now| pace.load.queue_time(now), total: (ms(100), WAIT_MAX), ..BASE };

/// All members notify a stalled suspect of its accusation. One packet a second from each must not
/// keep it overloaded.
const REPEAT_TO_STALLED: Row =
    Row { queued: |pace, now| pace.load.queue_time(now).max(ms(1000)), ..REPEAT };

/// The next stage costs a connection and packets of other members, so the minimum outlasts a short
/// stop of the peer. The maximum leaves that stage a part of the default `probe_timeout`.
const DIRECT_PROBE: Row = Row { unmeasured: ms(400), way: (ms(200), ms(400)), ..RELAYED_PROBE };

/// Two round trips for the way through the relay, and two in reserve.
const RELAYED_PROBE: Row = Row { backs_off: false, ..BASE };

/// A refusal is strong evidence, and the news of the crash waits for this time. So the limits are
/// tight: a few steps of a timer, and the way between continents.
const LAST_ANSWER: Row = Row { unmeasured: ms(100), way: (ms(5), ms(100)), ..RELAYED_PROBE };

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

impl Wait {
    fn row(self) -> &'static Row {
        match self {
            Wait::Path => &PATH,
            Wait::Hop => &HOP,
            Wait::ClaimHop => &CLAIM_HOP,
            Wait::LateClaimHop => &LATE_CLAIM_HOP,
            Wait::BatchHop => &BATCH_HOP,
            Wait::Submit => &SUBMIT,
            Wait::Answer => &ANSWER,
            Wait::Request => &REQUEST,
            Wait::Repeat => &REPEAT,
            Wait::RepeatToStalled => &REPEAT_TO_STALLED,
            Wait::DirectProbe => &DIRECT_PROBE,
            Wait::RelayedProbe => &RELAYED_PROBE,
            Wait::LastAnswer => &LAST_ANSWER,
        }
    }
}

impl Pace {
    /// The timeout on a path with this round-trip time. `usual` gives that of the peer's zone.
    pub(in crate::engine) fn timeout(
        &self,
        now: Time,
        wait: Wait,
        rtt: Option<Duration>,
        usual: impl FnOnce() -> Option<Duration>,
    ) -> Duration {
        let row = wait.row();
        let rtt_max = row.outlier.and_then(|factor| Some(usual()? * factor));
        let rtt = rtt.map(|rtt| rtt.min(rtt_max.unwrap_or(rtt)));
        let way = rtt.map_or(row.unmeasured, |rtt| rtt * row.round_trips);
        let way = way.clamp(row.way.0, row.way.1);
        let timeout = (way + (row.queued)(self, now)).clamp(row.total.0, row.total.1);
        if row.backs_off { timeout.max(self.congestion.allowance(now)) } else { timeout }
    }

    /// Time by which each stage of a probe is longer, because the probe and its answer may wait in
    /// queues. It is apart from the rows, because neither settings nor local health scale it.
    pub(in crate::engine) fn probe_backlog(&self, now: Time) -> Duration {
        (self.health.lag() * 2).max(self.load.queue_time(now))
    }

    /// Time within which a flight of entries returns in a batch. `drain`: time that the collector
    /// may need for the flights of others. The queues may triple before the flight is lost.
    pub(in crate::engine) fn flight_timeout(&self, now: Time, drain: Duration) -> Duration {
        drain.max(FLIGHT_MIN) + (self.load.queue_time(now) * 3).max(self.congestion.allowance(now))
    }

    /// Time for which a packet and its answer may wait in queues, under load or for a processor.
    pub(in crate::engine) fn backlog(&self, now: Time) -> Duration {
        self.load.repair_delay(now).max(self.health.lag() * LAGS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::START;

    #[test]
    fn timeouts_follow_the_path_and_the_lag_within_their_limits() {
        // Unmeasured; 1 ms; 60 ms; an outlier of 1 s; 1 ms with a lag of 20 ms.
        let cases = [(None, 0), (Some(1), 0), (Some(60), 0), (Some(1000), 0), (Some(1), 20)];
        for (wait, expected) in [
            (Wait::Path, [150, 6, 180, 240, 6]),
            (Wait::Hop, [150, 6, 180, 240, 86]),
            (Wait::LateClaimHop, [150, 100, 180, 240, 180]),
            (Wait::Answer, [100, 10, 240, 2000, 90]),
            (Wait::Request, [100, 50, 240, 2000, 90]),
            (Wait::Repeat, [100, 100, 240, 2000, 100]),
            (Wait::RepeatToStalled, [1000, 1004, 1240, 2000, 1004]),
            (Wait::DirectProbe, [400, 200, 240, 400, 200]),
            (Wait::RelayedProbe, [0, 4, 240, 4000, 4]),
            (Wait::LastAnswer, [100, 5, 100, 100, 5]),
        ] {
            let timeouts = cases.map(|(rtt, lag)| {
                let mut pace = Pace::new(START);
                pace.health.note_lateness(START, ms(lag));
                pace.timeout(START, wait, rtt.map(ms), || Some(ms(10)))
            });
            assert_eq!(timeouts, expected.map(ms), "{wait:?}");
        }
    }
}
