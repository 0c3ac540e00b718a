//! The queue of a collector: segments of many owners that wait to fill a batch.

use std::collections::VecDeque;
use std::time::Duration;

use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::Segments;
use crate::wire::segment::{self, Segment};

/// Minimum time between two batches, unless the second is full.
const GATHER_TIME: Duration = Duration::from_millis(10);

/// Maximum of that time, well below the timeout of a flight.
const GATHER_TIME_MAX: Duration = Duration::from_millis(100);

/// Maximum size of all waiting segments in bytes. Further ones are left to the gossip interval.
const QUEUED_BYTES_MAX: usize = 1 << 20;

/// Maximum number of waiting segments of one owner, so that a broken one cannot fill the queue.
const OWNER_SEGMENTS_MAX: usize = 8;

/// Segments in the order of their arrival, each with its owner and the time of its ages.
#[derive(Debug, Default)]
pub(super) struct Collector {
    queue: VecDeque<(LifeId, Vec<u8>, Time)>,
    bytes: usize,
    /// Time of the last batch.
    last: Time,
}

impl Collector {
    /// Adds a segment. Returns false, and drops it, if too many wait.
    pub(super) fn add(&mut self, segment: &Segment<'_>, at: Time) -> bool {
        let (owner, segment) = (segment.head.owner, segment.bytes());
        let waiting = self.queue.iter().filter(|queued| queued.0 == owner).count();
        let has_room = self.bytes < QUEUED_BYTES_MAX && waiting < OWNER_SEGMENTS_MAX;
        if has_room {
            self.bytes += Segments::size_of(segment);
            self.queue.push_back((owner, segment.to_vec(), at));
        }
        has_room
    }

    /// When the next batch of `room` bytes is due. `delay`: time that a hop takes at present.
    /// Members that are busy would only queue smaller batches.
    pub(super) fn due(&self, room: usize, delay: Duration) -> Time {
        match self.bytes {
            0 => Time::NEVER,
            bytes if bytes >= room => self.last,
            _ => self.last + delay.clamp(GATHER_TIME, GATHER_TIME_MAX),
        }
    }

    /// Removes and encodes the segments that fit `room` bytes, or one larger segment.
    pub(super) fn take(&mut self, now: Time, room: usize) -> Vec<u8> {
        let mut batch = Vec::with_capacity(room);
        while let Some((_, segment, at)) = self.queue.front()
            && (batch.is_empty() || batch.len() + Segments::size_of(segment) <= room)
        {
            Segments::put(&segment::aged(segment, now.millis_since(*at)), &mut batch);
            self.bytes -= Segments::size_of(segment);
            self.queue.pop_front();
        }
        self.last = now;
        batch
    }
}
