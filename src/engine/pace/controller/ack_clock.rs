//! The acknowledgement clock: tells whether this node's rumors are overdue.
//!
//! A rumor is acknowledged once three quarters of its direct receivers have it, so a paused member
//! delays nobody. It is overdue after 1.25 times the shortest recent acknowledgement time. For
//! example, A writes every millisecond, and B acknowledges after 80 ms. A keeps 80 rumors in flight
//! without waiting. If B needs 0.2 ms when it is idle and 5 ms under load, A sends one rumor with
//! five entries at a time.

use std::collections::VecDeque;
use std::time::Duration;

use crate::model::LifeId;
use crate::time::Time;

/// A minimum RTT is forgotten after one to two such periods, because a route may have changed.
const RTT_PERIOD: Duration = Duration::from_secs(5);

/// While a rumor is overdue, a new one may replace this many acknowledged ones. The number in
/// flight then halves with each RTT, and jitter cannot stop the sender (RFC 6937).
const ACKS_PER_RUMOR: usize = 2;

/// A rumor that is being sent.
#[derive(Clone, Copy, Debug)]
pub(in crate::engine) struct SentRumor {
    /// The sequence number of its last entry.
    pub to: u64,
    /// The RTT to assume until a rumor is acknowledged. `None`: it goes through a collector. Such a
    /// rumor is overdue at once, because a collector keeps few segments of one owner.
    pub rtt: Option<Duration>,
    /// The round trips that it needs without congestion: more than one on a stream.
    pub round_trips: u32,
    /// Time after which its acknowledgement is probably lost.
    pub timeout: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Response {
    Awaited,
    Acknowledged,
    /// The receiver has missed its retransmissions, and no longer counts towards the quorum.
    Silent,
}

#[derive(Debug)]
struct OpenRumor {
    rumor: SentRumor,
    sent: Time,
    receivers: Vec<(LifeId, Response)>,
}

impl OpenRumor {
    /// Records a response. Returns whether it completes the quorum.
    fn record(&mut self, peer: LifeId, response: Response) -> bool {
        let is_peer = |(life, known): &&mut (LifeId, Response)| {
            *life == peer && *known != Response::Acknowledged
        };
        let Some((_, known)) = self.receivers.iter_mut().find(is_peer) else { return false };
        *known = response;
        self.has_quorum(self.receivers.len() - self.count(Response::Silent))
    }

    /// Whether three quarters of `receivers` members have acknowledged it.
    fn has_quorum(&self, receivers: usize) -> bool {
        self.count(Response::Acknowledged) >= (receivers * 3 / 4).max(1)
    }

    fn count(&self, response: Response) -> usize {
        self.receivers.iter().filter(|(_, known)| *known == response).count()
    }

    fn expires(&self) -> Time {
        self.sent + self.rumor.timeout
    }
}

/// The unacknowledged rumors of this node's entries.
#[derive(Debug, Default)]
pub(in crate::engine) struct AckClock {
    /// The oldest first.
    open: VecDeque<OpenRumor>,
    acked_since_send: usize,
    /// The shortest acknowledgement times of the previous and the current period.
    rtt_min: [Option<Duration>; 2],
    period_end: Time,
}

impl AckClock {
    /// Number of unacknowledged rumors.
    pub(super) fn open(&self) -> usize {
        self.open.len()
    }

    pub(super) fn on_sent(&mut self, now: Time, rumor: SentRumor, receivers: &[LifeId]) {
        // One expired rumor is enough to show that acknowledgements are missing.
        while self.open.get(1).is_some_and(|second| second.expires() <= now) {
            self.open.pop_front();
        }
        self.acked_since_send = 0;
        if !receivers.is_empty() {
            let receivers = receivers.iter().map(|peer| (*peer, Response::Awaited)).collect();
            self.open.push_back(OpenRumor { rumor, sent: now, receivers });
        }
    }

    /// Notes the highest sequence number that a member holds. Gaps below it do not matter, because
    /// they show packet loss and not a queue. If this completes a rumor that went to the member
    /// directly, returns the time that it took.
    pub(in crate::engine) fn on_ack(
        &mut self,
        now: Time,
        peer: LifeId,
        highest: u64,
    ) -> Option<Duration> {
        let newest = self.record(peer, Response::Acknowledged, highest)?;
        let sample = newest.rumor.rtt.and(Some(now.since(newest.sent)))?;
        // If the distant receivers are silent, a near one completes the rumor. With its time as the
        // minimum, every rumor would be overdue once the distant receivers are back.
        if newest.has_quorum(newest.receivers.len()) {
            self.add_rtt_sample(now, sample);
        }
        Some(sample)
    }

    /// Stops waiting for a member that does not respond.
    pub(in crate::engine) fn on_silent(&mut self, peer: LifeId) {
        self.record(peer, Response::Silent, u64::MAX);
    }

    /// Records a response for the rumors up to `highest`. Returns the newest rumor that it
    /// completes, and closes all earlier rumors too, because they have left the queues.
    fn record(&mut self, peer: LifeId, response: Response, highest: u64) -> Option<OpenRumor> {
        let mut completed = 0;
        let covered = self.open.iter_mut().take_while(|open| open.rumor.to <= highest);
        for (index, open) in covered.enumerate() {
            if open.record(peer, response) {
                completed = index + 1;
            }
        }
        self.acked_since_send += completed;
        self.open.drain(..completed).next_back()
    }

    fn add_rtt_sample(&mut self, now: Time, sample: Duration) {
        if now >= self.period_end {
            (self.rtt_min, self.period_end) = ([self.rtt_min[1], None], now + RTT_PERIOD);
        }
        self.rtt_min[1] = Some(self.rtt_min[1].map_or(sample, |min| min.min(sample)));
    }

    /// If new entries must wait for an acknowledgement, returns when that wait times out.
    pub(in crate::engine) fn blocked_until(&self, now: Time) -> Option<Time> {
        let (oldest, newest) = (self.open.front()?, self.open.back()?);
        let measured = self.rtt_min.into_iter().flatten().min();
        let is_overdue = oldest.rumor.rtt.is_none_or(|assumed| {
            now.since(oldest.sent) > measured.unwrap_or(assumed) * oldest.rumor.round_trips * 5 / 4
        });
        (is_overdue && self.acked_since_send < ACKS_PER_RUMOR).then(|| newest.expires())
    }

    /// Forgets all open rumors, whose timeouts may be far too long after congestion.
    pub(in crate::engine) fn reset(&mut self) {
        self.open.clear();
    }
}
