//! The send controller decides when this node's entries leave, how many, and to how many members.
//!
//! It follows Nagle's rule (RFC 896): while an acknowledgement is overdue, new entries wait in the
//! log, where newer values replace older ones. Then all that waits leaves together. Load therefore
//! makes rumors larger and fewer, and no rate is configured.
//!
//! - **When** ([`Controller::permit`]): at once, unless a rumor is overdue. That is when fewer than
//!   three quarters of its receivers have acknowledged it after 1.25 times the shortest recent
//!   acknowledgement time for each round trip that it needs ([`AckClock`]), or while it is with a
//!   collector. One rumor then follows every two acknowledged ones, and after a timeout one
//!   datagram probes. Dense writes share a rumor per [`COALESCE_TIME`].
//! - **How many** ([`Permit::amount`]): all that wait. A backlog is announced instead, and members
//!   pull it: [`BACKLOG_BYTES`] while a rumor is overdue, or else more than about twice as much.
//! - **To how many members** ([`Controller::fanout`]): the fanout that is fastest within the push
//!   window ([`Uplink`]). A sender whose writes have to wait uses the narrowest tree.
//!
//! Choosing a transport or a collector is up to `rumor/route.rs`. Trees are also narrow while many
//! members write, and where members must pull. In a flood, `pace/flood.rs` also leaves writes in
//! the store for up to 100 ms before they reach the controller.
//!
//! The controller takes writes, sends, acknowledgements and time as plain values.

mod ack_clock;
mod fanout;
#[cfg(test)]
mod tests;
mod uplink;

use std::time::Duration;

use crate::model::LifeId;
use crate::time::Time;
pub(in crate::engine) use ack_clock::{AckClock, SentRumor};
pub(in crate::engine) use fanout::TREE_FANOUT;
pub(in crate::engine) use uplink::{QUEUE_DELAY_MAX, Uplink};

/// Minimum time between two rumors of a busy origin, so that a burst of writes or claims shares a
/// rumor. It is the step of the runtime's timers.
pub(in crate::engine) const COALESCE_TIME: Duration = Duration::from_millis(1);

/// Number of writes per [`COALESCE_TIME`] that are sent without waiting for further writes. Fewer
/// writes would save too few packets to justify the delay.
const IMMEDIATE_WRITES: u32 = 4;

/// Number of unacknowledged rumors from which further rumors are coalesced. So many are in flight
/// only on a long path, where the delay hardly matters.
const IMMEDIATE_RUMORS: usize = 16;

/// How long the tree stays narrow after a write had to wait. This spans the gaps between the stalls
/// of a busy sender, which would otherwise alternate between both shapes.
const BUSY_TIME: Duration = Duration::from_millis(20);

/// Maximum bytes that are sent to one member in datagrams at a time. They fit its socket buffer.
pub(in crate::engine) const DATAGRAM_BURST_MAX: usize = 64 << 10;

/// Bytes of waiting entries that are a write backlog. Members pull so many entries at their own
/// pace, and skip the values that are overwritten meanwhile. It is the size of a stream message.
pub(in crate::engine) const BACKLOG_BYTES: usize = 256 << 10;

/// What may be sent now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum Permit {
    /// No rumor is overdue.
    All,
    /// One datagram, because acknowledgements have timed out. It shows whether they were lost or
    /// are still queued, like a TCP window probe.
    Probe,
    /// Nothing before this time, unless acknowledgements arrive.
    Wait(Time),
}

/// How the waiting entries leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum Amount {
    /// They keep waiting.
    Nothing,
    /// All of them, in datagrams, which need no handshake and no slow start.
    Datagrams,
    /// All of them, in stream messages, unless [`BACKLOG_BYTES`] would remain after the first.
    Stream,
    /// Only their sequence number.
    Announcement,
}

impl Permit {
    /// Decides about `waiting` bytes of entries. `datagram` is the room in one datagram.
    pub(in crate::engine) fn amount(self, waiting: usize, datagram: usize) -> Amount {
        match self {
            Permit::Wait(_) if waiting < BACKLOG_BYTES => Amount::Nothing,
            Permit::Wait(_) => Amount::Announcement,
            Permit::Probe if waiting > datagram => Amount::Announcement,
            _ if waiting <= DATAGRAM_BURST_MAX => Amount::Datagrams,
            _ => Amount::Stream,
        }
    }
}

/// The state of flow control.
#[derive(Debug, Default)]
pub(in crate::engine) struct Controller {
    pub clock: AckClock,
    pub uplink: Uplink,
    last_sent: Time,
    /// Until then, relays share the work of sending.
    busy_until: Time,
    /// When the recent writes would end if they were spaced by [`IMMEDIATE_WRITES`].
    writes_until: Time,
    /// Whether the waiting entries are held for [`COALESCE_TIME`].
    is_coalescing: bool,
}

impl Controller {
    /// Adds writes to a leaky bucket, which remembers a burst for one more [`COALESCE_TIME`].
    pub(in crate::engine) fn on_written(&mut self, now: Time, writes: u64) {
        let writes = u32::try_from(writes).unwrap_or(u32::MAX);
        let level = self.writes_until.since(now) + COALESCE_TIME / IMMEDIATE_WRITES * writes;
        self.writes_until = now + level.min(2 * COALESCE_TIME);
        self.is_coalescing = level > COALESCE_TIME || self.clock.open() >= IMMEDIATE_RUMORS;
        if self.clock.blocked_until(now).is_some() {
            self.busy_until = now + BUSY_TIME;
        }
    }

    /// Notes a rumor of this node's entries, and the members that it was sent to.
    pub(in crate::engine) fn on_sent(&mut self, now: Time, rumor: SentRumor, receivers: &[LifeId]) {
        self.last_sent = now;
        self.clock.on_sent(now, rumor, receivers);
    }

    /// Decides whether waiting entries leave now.
    pub(in crate::engine) fn permit(&self, now: Time) -> Permit {
        match self.clock.blocked_until(now) {
            Some(timeout) if now < timeout => Permit::Wait(timeout),
            Some(_) => Permit::Probe,
            None if self.is_coalescing && now < self.last_sent + COALESCE_TIME => {
                Permit::Wait(self.last_sent + COALESCE_TIME)
            }
            None => Permit::All,
        }
    }

    /// The number of members to which a push of `bytes` is sent directly. `copies_max` is the
    /// number of copies that the sockets allow.
    pub(in crate::engine) fn fanout(
        &self,
        now: Time,
        members: usize,
        bytes: usize,
        rtt: Duration,
        copies_max: usize,
    ) -> usize {
        if now < self.busy_until {
            return TREE_FANOUT;
        }
        let affordable = copies_max.min(self.uplink.available() / bytes.max(1));
        fanout::fastest(members, bytes, rtt, affordable)
    }
}
