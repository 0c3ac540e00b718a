//! Fragmentation and reassembly: sends a frame of any kind in several datagrams, without a TCP
//! handshake and without IP fragmentation.
//!
//! Fragments are not acknowledged individually. The receiver reports the missing ones, after a
//! short wait or when the sender polls, and only those are retransmitted. A timeout that fires too
//! early on a slow link therefore costs one small poll, and no second copy.

use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64;

use crate::collections::recent::Recent;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{FRAGMENT_HEAD, FRAGMENTED_MAX, FRAGMENTS_MAX, Fragment, FragmentNack};

/// Maximum number of retransmission rounds. More losses suggest congestion or an MTU black hole,
/// and anti-entropy handles both.
const ROUNDS_MAX: u8 = 3;

/// Maximum number of incomplete frames, which bounds their memory to about 4 MiB. As many complete
/// frames are remembered, to answer polls.
const FRAMES_MAX: usize = 256;

/// Time for which an incomplete frame is kept. It outlasts the sender's retransmissions.
const INCOMPLETE_KEPT: Duration = Duration::from_secs(2);

/// Minimum wait for fragments that the last one has overtaken: the resolution of timers.
const REORDER_MIN: Duration = Duration::from_millis(1);

/// Minimum wait for the next fragment of a burst: the time that one takes at 1 Mbit/s.
const SPACING_MAX: Duration = Duration::from_millis(10);

fn checksum(frame: &[u8]) -> u32 {
    xxh3_64(frame) as u32
}

/// A frame that is being sent in fragments.
#[derive(Debug)]
pub(in crate::engine) struct Outgoing {
    /// The frame's kind, followed by its body.
    frame: Vec<u8>,
    id: u32,
    count: u8,
    round: u8,
    sent: Time,
}

impl Outgoing {
    /// Prepares fragments of at most `room` bytes. Returns `None` if the frame is too large.
    pub(in crate::engine) fn new(now: Time, kind: u8, body: &[u8], room: usize) -> Option<Self> {
        let frame = [&[kind], body].concat();
        let count = frame.len().div_ceil(room - FRAGMENT_HEAD);
        (frame.len() <= FRAGMENTED_MAX && count <= FRAGMENTS_MAX).then(|| Outgoing {
            id: checksum(&frame),
            count: count as u8,
            round: 0,
            sent: now,
            frame,
        })
    }

    pub(in crate::engine) fn id(&self) -> u32 {
        self.id
    }

    /// An empty fragment, which asks the receiver what it is missing.
    pub(in crate::engine) fn poll(&self, now: Time) -> Fragment<'static> {
        let Outgoing { id, count, round, .. } = *self;
        let delay_ms = u16::try_from(now.millis_since(self.sent)).unwrap_or(u16::MAX);
        Fragment { id, size: self.frame.len() as u16, count, index: 0, round, delay_ms, bytes: &[] }
    }

    /// The fragments whose bits are set in `wanted`.
    pub(in crate::engine) fn fragments(
        &self,
        now: Time,
        wanted: u64,
    ) -> impl Iterator<Item = Fragment<'_>> {
        (0..self.count).filter(move |index| wanted >> index & 1 == 1).map(move |index| {
            let head = Fragment { index, ..self.poll(now) };
            Fragment { bytes: &self.frame[head.span()], ..head }
        })
    }

    /// Returns the bits of the fragments to retransmit, or `None` if the transmission has ended.
    pub(in crate::engine) fn on_nack(&mut self, nack: FragmentNack) -> Option<u64> {
        if nack.missing != 0 && nack.round < self.round {
            return Some(0); // The receiver had not seen the last retransmission yet.
        }
        self.round += 1;
        (nack.missing != 0 && self.round <= ROUNDS_MAX).then_some(nack.missing)
    }
}

/// A frame of which some fragments have arrived.
#[derive(Debug)]
struct Incomplete {
    sender: LifeId,
    count: u8,
    frame: Vec<u8>,
    nack: FragmentNack,
    nack_at: Time,
    /// When the first fragment has arrived, or would have without loss.
    began: Time,
}

/// The result of receiving a fragment.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::engine) enum Received {
    Nothing,
    /// The response to a poll.
    Nack(FragmentNack),
    /// The frame's kind followed by its body, and the time to which its ages refer.
    Frame(Vec<u8>, Time),
}

/// The fragmented frames that are arriving from all senders.
#[derive(Debug, Default)]
pub(in crate::engine) struct Reassembly {
    incomplete: Recent<Incomplete, FRAMES_MAX>,
    complete: Recent<(LifeId, u32), FRAMES_MAX>,
}

impl Reassembly {
    /// Handles a fragment or a poll from a sender with this round-trip time.
    pub(in crate::engine) fn receive(
        &mut self,
        now: Time,
        (sender, rtt): (LifeId, Duration),
        fragment: &Fragment<'_>,
    ) -> Received {
        let Fragment { id, size, count, index, round, .. } = *fragment;
        let known = self.incomplete.take(|known| {
            (known.sender, known.nack.id, known.count, known.frame.len())
                == (sender, id, count, size.into())
        });
        let missing = match &known {
            Some(known) => known.nack.missing,
            None if self.complete.contains(&(sender, id)) => 0,
            None => u64::MAX >> (u64::BITS - u32::from(count)),
        };
        let nack = FragmentNack { id, round, missing };
        if fragment.bytes.is_empty() {
            known.into_iter().for_each(|known| _ = self.incomplete.push(known));
            return Received::Nack(nack);
        }
        if missing == 0 {
            return Received::Nothing;
        }
        let mut known = known.unwrap_or_else(|| {
            let began = now.back(Duration::from_millis(fragment.delay_ms.into()));
            Incomplete { sender, count, frame: vec![0; size.into()], nack, nack_at: now, began }
        });
        known.frame[fragment.span()].copy_from_slice(fragment.bytes);
        known.nack.missing &= !(1 << index);
        known.nack.round = known.nack.round.max(round);
        if known.nack.missing != 0 {
            // A quarter of the RTT is the reordering window of RACK (RFC 8985).
            let wait = if known.nack.missing >> index == 0 { REORDER_MIN } else { SPACING_MAX };
            known.nack_at = now + wait.max(rtt / 4);
            self.incomplete.push(known);
        } else if checksum(&known.frame) == id {
            self.complete.push((sender, id));
            return Received::Frame(known.frame, known.began);
        }
        Received::Nothing
    }

    /// When the next NACK is due.
    pub(in crate::engine) fn due(&self) -> Time {
        self.incomplete.iter().map(|known| known.nack_at).min().unwrap_or(Time::NEVER)
    }

    /// Returns the NACKs that are due. They are not repeated, because the sender polls.
    pub(in crate::engine) fn take_due(&mut self, now: Time) -> Vec<(LifeId, FragmentNack)> {
        let due = self.incomplete.iter_mut().filter(|known| known.nack_at <= now);
        due.map(|known| {
            known.nack_at = Time::NEVER;
            (known.sender, known.nack)
        })
        .collect()
    }

    /// Drops the frames whose senders have given up.
    pub(in crate::engine) fn prune(&mut self, now: Time) {
        self.incomplete.retain(|known| known.began + INCOMPLETE_KEPT > now);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::wire::frame::{Frame, kind};

    const START: Time = Time::from_micros(1 << 50);
    const SENDER: (LifeId, Duration) = (LifeId(2), Duration::ZERO);

    proptest! {
        #[test]
        fn lost_fragments_alone_complete_the_frame(
            size in 1..FRAGMENTED_MAX,
            room in 400usize..1200,
            lost: u64,
        ) {
            let body: Vec<u8> = (0..size).map(|i| (i % 251) as u8).collect();
            let mut outgoing = Outgoing::new(START, 8, &body, room).unwrap();
            let (mut reassembly, lost) = (Reassembly::default(), lost | 1);
            let mut receive = |now, fragment: Fragment<'_>| {
                let bytes = Frame::Fragment(fragment).encode();
                assert!(bytes.len() <= room);
                let decoded = Frame::decode(kind::FRAGMENT, &bytes);
                assert!(matches!(decoded, Ok(Frame::Fragment(same)) if same == fragment));
                reassembly.receive(now, SENDER, &fragment)
            };
            outgoing.fragments(START, !lost).for_each(|fragment| _ = receive(START, fragment));
            let now = START + Duration::from_millis(300);
            let Received::Nack(nack) = receive(now, outgoing.poll(now)) else { panic!("no NACK") };
            let missing = outgoing.on_nack(nack).unwrap();
            prop_assert_eq!(missing & !lost, 0);
            prop_assert_eq!(outgoing.on_nack(nack), Some(0), "a duplicate NACK has no effect");
            let results: Vec<_> =
                outgoing.fragments(now, missing).map(|fragment| receive(now, fragment)).collect();
            let frame = Received::Frame([&[8], &body[..]].concat(), START);
            prop_assert_eq!(results.last(), Some(&frame));
            let Received::Nack(nack) = receive(now, outgoing.poll(now)) else { panic!("no NACK") };
            prop_assert_eq!(outgoing.on_nack(nack), None);
        }
    }

    #[test]
    fn fragments_of_different_frames_are_never_combined() {
        let [first, second] = [1, 2].map(|n| Outgoing::new(START, 8, &[n; 2000], 1200).unwrap());
        let mut reassembly = Reassembly::default();
        for fragment in first.fragments(START, 0b01).chain(second.fragments(START, 0b10)) {
            let fragment = Fragment { id: first.id, ..fragment };
            assert_eq!(reassembly.receive(START, SENDER, &fragment), Received::Nothing);
        }
    }

    #[test]
    fn inconsistent_header_is_malformed() {
        let outgoing = Outgoing::new(START, 8, &[1; 2000], 1200).unwrap();
        let poll = outgoing.poll(START);
        for fragment in [
            Fragment { count: 0, ..poll },
            Fragment { count: 65, ..poll },
            Fragment { index: 2, ..poll },
            Fragment { size: u16::MAX, ..poll },
            Fragment { bytes: &[1], ..poll },
        ] {
            let bytes = Frame::Fragment(fragment).encode();
            assert!(Frame::decode(kind::FRAGMENT, &bytes).is_err(), "{fragment:?}");
        }
    }
}
