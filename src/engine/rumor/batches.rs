//! Batches: under load, the entries of many owners share one rumor.
//!
//! 1. An owner submits its segments to the collector.
//! 2. The collector fills a datagram with segments, and sends it down a tree like any rumor.
//! 3. The owner gets the batch too, which acknowledges its segment to the controller. The batch has
//!    passed the same queues as for other members, so owners send no faster than members read.

use std::sync::Arc;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::pace::controller::{SentRumor, TREE_FANOUT};
use crate::engine::pace::timeouts::Wait;
use crate::engine::rumor::collector::Collector;
use crate::engine::rumor::hops::{self, Encoded, Hop, Hops, Payload, Started};
use crate::engine::rumor::meters;
use crate::engine::rumor::policy::{Kind, RATE, RUMOR_BYTES_MAX, rumor_room};
use crate::engine::rumor::tree::{self, Branch};
use crate::engine::rumor::versions::is_version;
use crate::engine::sync::Sync;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{Batch, Segments, kind};
use crate::wire::segment;

/// Minimum time between two batches in a large cluster, unless the second is full. A batch costs a
/// packet per member, so a smaller cluster waits proportionally less.
const GATHER_TIME: Duration = Duration::from_millis(10);

/// Maximum of that time, well below the timeout of a flight.
const GATHER_TIME_MAX: Duration = Duration::from_millis(100);

/// Maximum number of waiting segments of one owner, so that a broken one cannot fill the queue.
const OWNER_SEGMENTS_MAX: usize = 8;

/// Number of flights in a row that a collector may acknowledge without sending them on. One may
/// have been lost on its way back.
const LOST_FLIGHTS_MAX: u32 = 2;

/// Encoded segments, and the time that their ages refer to.
#[derive(Debug)]
struct Timed {
    bytes: Vec<u8>,
    at: Time,
}

/// As a payload, the bytes are encoded [`Segments`].
impl Payload for Timed {
    fn kind(&self) -> Kind {
        Kind::Batches
    }

    fn size(&self) -> usize {
        self.bytes.len()
    }

    fn encode(&self, cx: &Context, hop: &Hop) -> Encoded {
        let aged = Segments::aged(&self.bytes, cx.now.millis_since(self.at));
        (kind::BATCH, Batch::encode(hop.id, hop.range(cx), &aged))
    }
}

/// State of the batches, as an owner and as a collector.
#[derive(Debug)]
pub(super) struct BatchRumors {
    /// The last number of this node's segment that has not returned yet, and when it was submitted.
    in_flight: Option<(u64, Time)>,
    /// Number of segments in a row before it that have not returned.
    lost_flights: u32,
    last_collector: LifeId,
    /// The hops of the last entries that were sent ahead.
    ahead: Vec<Started>,
    /// Single segments of all owners.
    collector: Collector<Timed>,
    /// Time of the collector's next batch.
    due: Time,
}

impl BatchRumors {
    /// No load yet.
    pub(super) fn new() -> BatchRumors {
        BatchRumors {
            in_flight: None,
            lost_flights: 0,
            last_collector: LifeId::NONE,
            ahead: Vec::new(),
            collector: Collector::new(OWNER_SEGMENTS_MAX),
            due: Time::NEVER,
        }
    }

    /// Submits a segment of this node, whose last number is `to`.
    pub(super) fn submit(&mut self, cx: &mut Context, hops: &mut Hops, segment: &[u8], to: u64) {
        // The long wait of a version must neither block later writes nor count as overload.
        if !is_version(segment) {
            self.start_flight(cx, to);
        }
        if self.lost_flights >= LOST_FLIGHTS_MAX {
            self.lost_flights = 0;
            hops.avoid(cx.now, Kind::Batches, self.last_collector);
        }
        let mut bytes = Vec::with_capacity(Segments::size_of(segment));
        Segments::put(segment, &mut bytes);
        self.last_collector = hops.submit(cx, Arc::new(Timed { bytes, at: cx.now }));
        if self.last_collector == cx.me() {
            self.add(cx, self.last_collector, segment);
            self.send(cx, hops);
        }
    }

    /// Reports a segment to the controller. This node is the receiver that it waits for.
    fn start_flight(&mut self, cx: &mut Context, to: u64) {
        let is_lost = self.in_flight.replace((to, cx.now)).is_some();
        self.lost_flights = if is_lost { self.lost_flights + 1 } else { 0 };
        // The collector may have a segment of each member to send first.
        let bytes = cx.members.peer_count() * RUMOR_BYTES_MAX * TREE_FANOUT;
        let timeout = cx.pace.flight_timeout(cx.now, Duration::from_secs_f64(bytes as f64 / RATE));
        let me = cx.me();
        let rumor = SentRumor { to, rtt: None, round_trips: 1, timeout };
        cx.pace.controller.on_sent(cx.now, rumor, &[me]);
    }

    /// Sends single entries of this node ahead of those before them. In batches of its own, because
    /// their hops do not depend on what a member holds: it counts only a few numbers above a gap.
    pub(super) fn send_ahead(&mut self, cx: &mut Context, hops: &mut Hops, seqs: &[u64]) {
        // While no member has acknowledged the last ones, more would only make the queues longer.
        let waits = !self.ahead.is_empty() && self.ahead.iter().all(|(_, id)| hops.is_waiting(*id));
        if waits || seqs.is_empty() {
            return;
        }
        self.ahead.clear();
        let (me, room, mut queue) = (cx.me(), rumor_room(cx), Collector::new(seqs.len()));
        let log = &cx.members.local().log;
        for bytes in seqs.iter().filter_map(|seq| log.segment_of(me, *seq, room, cx.now)) {
            queue.add(me, Segments::size_of(&bytes), Timed { bytes, at: cx.now });
        }
        while !queue.is_empty() {
            let batch = take_batch(cx, &mut queue);
            self.ahead.extend(hops.spread(cx, Branch::Root, batch).unwrap_or_default());
        }
    }

    /// Queues the segments that an owner has submitted, and sends the batches that are due.
    pub(super) fn collect(
        &mut self,
        cx: &mut Context,
        hops: &mut Hops,
        owner: LifeId,
        segments: &Segments<'_>,
    ) {
        for segment in segments.iter().filter(|segment| segment.head.owner == owner) {
            self.add(cx, owner, segment.bytes());
        }
        self.send(cx, hops);
    }

    fn add(&mut self, cx: &mut Context, owner: LifeId, segment: &[u8]) {
        let item = Timed { bytes: segment.to_vec(), at: cx.began };
        let has_room = self.collector.add(owner, Segments::size_of(segment), item);
        cx.counters.rumors_held_back += u64::from(!has_room);
    }

    /// When the collector's next batch is due.
    pub(super) fn due(&self) -> Time {
        self.due
    }

    /// Sends the batches of this collector that are due.
    pub(super) fn send(&mut self, cx: &mut Context, hops: &mut Hops) {
        let room = rumor_room(cx);
        // Members that are busy would only queue smaller batches.
        let hop_time = cx.pace.load.ack_delay().max(cx.pace.health.lag());
        // Each zone's batches reach all zones, and the hop time covers only the local links.
        let has_zones = cx.members.zones.ids().next().is_some();
        let share = if has_zones { 1.0 } else { cx.tuning.load_share(cx.members.peer_count()) };
        let gather = GATHER_TIME.mul_f32(share);
        self.due = loop {
            let may_wait = self.collector.items().all(|item| is_version(&item.bytes));
            let gather_min = if may_wait { GATHER_TIME_MAX } else { gather };
            let due = self.collector.due(room, hop_time.clamp(gather_min, GATHER_TIME_MAX));
            if due > cx.now {
                break due;
            }
            self.start(cx, hops);
        };
    }

    /// Sends what this collector has without waiting, because it is about to leave.
    pub(super) fn flush(&mut self, cx: &mut Context, hops: &mut Hops) {
        while !self.collector.is_empty() {
            self.start(cx, hops);
        }
    }

    fn start(&mut self, cx: &mut Context, hops: &mut Hops) {
        let batch = take_batch(cx, &mut self.collector);
        if let Ok(segments) = Segments::decode(&batch.bytes) {
            self.note_returned(cx, &segments);
        }
        cx.counters.batches_started += 1;
        hops.spread(cx, Branch::Root, batch);
    }

    /// Ends the flight if its segment is in a batch.
    fn note_returned(&mut self, cx: &mut Context, segments: &Segments<'_>) {
        let me = cx.me();
        let is_here = |to| segments.iter().any(|own| (own.head.owner, own.head.to) == (me, to));
        let Some((to, sent)) = self.in_flight.take_if(|(to, _)| is_here(*to)) else { return };
        // A collector gets its own segments back at once. Other members are about two hops away.
        let time = cx.now.since(sent).max(cx.pace.load.ack_delay() * 2);
        cx.pace.load.note_return(cx.now, time, cx.members.usual_rtt(me).unwrap_or_default());
        cx.times.note_acknowledged(cx.now, to);
        cx.pace.controller.clock.on_ack(cx.now, me, to);
    }

    /// Handles `BATCH`: passes it on or collects it, and applies its entries.
    pub(super) fn on_batch(
        &mut self,
        cx: &mut Context,
        (hops, sync): (&mut Hops, &mut Sync),
        sender: LifeId,
        batch: &Batch<'_>,
    ) {
        // A leaving node may not stay long enough. Without an answer the sender turns to another.
        if !cx.is_staying() || !hops.receive(cx, Kind::Batches, sender, batch.id) {
            return;
        }
        if let Some(range) = batch.range {
            if !tree::is_leaf(cx, cx.me(), range) {
                let payload = Timed { bytes: batch.segments.bytes().to_vec(), at: cx.began };
                hops.spread(cx, Branch::Local(range), Arc::new(payload));
            }
            self.note_returned(cx, &batch.segments);
        } else {
            self.collect(cx, hops, sender, &batch.segments);
        }
        apply(cx, sync, sender, batch);
    }
}

/// Handles `BATCH_ACK`. Its delay shows how long the queues of the members are.
pub(super) fn on_ack(cx: &mut Context, hops: &mut Hops, sender: LifeId, id: u32) {
    let acked = hops.on_ack(cx, Kind::Batches, sender, id);
    if acked.is_some_and(|acked| cx.now.since(acked.sent) >= cx.timeout(sender, Wait::Path)) {
        cx.pace.load.note_strain(cx.now);
    }
    // A second acknowledgement shows that the first one was not lost, but late.
    if acked.is_none_or(|acked| acked.is_late) {
        hops::note_late(cx, sender);
    }
    // The queue of a collector and the way to another zone are longer than those of most hops.
    if let Some(acked) = acked.filter(|a| !a.is_submission && !cx.members.is_remote(sender)) {
        cx.pace.load.note_ack_delay(cx.now.since(acked.sent));
    }
}

/// Whether the entries of this node travel in batches.
pub(super) fn are_on(cx: &Context) -> bool {
    cx.pace.load.is_high(cx.now) && cx.is_staying()
}

/// Removes the segments that fill the next batch.
fn take_batch(cx: &Context, queue: &mut Collector<Timed>) -> Arc<Timed> {
    let room = rumor_room(cx);
    let mut bytes = Vec::with_capacity(room);
    for item in queue.take(cx.now, room) {
        Segments::put(&segment::aged(&item.bytes, cx.now.millis_since(item.at)), &mut bytes);
    }
    Arc::new(Timed { bytes, at: cx.now })
}

/// Applies the entries of a batch.
fn apply(cx: &mut Context, sync: &mut Sync, sender: LifeId, batch: &Batch<'_>) {
    let (me, mut has_unknown) = (cx.me(), false);
    for segment in batch.segments.iter().filter(|segment| segment.head.owner != me) {
        let owner = segment.head.owner;
        // An unknown owner costs a request for its record, and may be made up.
        if !cx.members.contains(owner) && std::mem::replace(&mut has_unknown, true) {
            continue;
        }
        // An owner passes batches on unchecked, so they do not count as its own statement.
        let is_passed_on = owner == sender && batch.range.is_some();
        if sync.on_segment(cx, if is_passed_on { LifeId::NONE } else { sender }, segment) {
            meters::note_load(cx, owner);
            sync.note_gap(cx, sender, owner, segment.head.from);
        }
    }
}
