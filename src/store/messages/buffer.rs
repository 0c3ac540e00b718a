//! The send buffer: hands encoded messages to the engine, and bounds their memory until every
//! receiver has acknowledged them.
//!
//! Consecutive messages to the same receivers share one chunk, so the engine's cost is per chunk.

use std::ops::Range;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::error::{Error, Result, Status};
use crate::lock::Mutex;
use crate::model::LifeId;
use crate::store::messages::receipts::Receipts;
use crate::time::Time;
use crate::wire::envelope::{Envelope, HEAD_MAX, Kind, VOID};
use crate::wire::frame::Messages;

/// Memory in bytes of a chunk besides its data, and of each lane's reference to it.
const CHUNK_OVERHEAD: usize = 128;
const RECEIVER_OVERHEAD: usize = 24;

/// One part in this many is reserved for receivers that keep up. If B is paused and its backlog
/// fills the rest, A can still send to C. The same part of that reserve is kept for failures, so
/// that a caller learns of a reply that did not fit.
const RESERVE_PARTS: usize = 8;

/// Whole envelopes that the lanes of their receivers share. Dropping it frees its buffer space.
#[derive(Debug, Default)]
pub(crate) struct Chunk {
    pub bytes: Vec<u8>,
    /// Number of the application's envelopes in this chunk, and in all earlier chunks.
    pub count: usize,
    pub preceding: u64,
    /// Number of members that it is addressed to.
    pub receivers: usize,
    /// Number of those members that are on other hosts. The engine counts them.
    pub receivers_off_host: usize,
    /// For each request, the position of its kind in `bytes`, and its timeout in milliseconds.
    requests: Vec<(usize, u64)>,
    /// When the engine took it from the buffer.
    pub taken_at: Time,
    /// When its fastest receiver acknowledged it.
    pub first_ack: OnceLock<Time>,
    cost: usize,
    used: Option<Arc<AtomicUsize>>,
}

impl Chunk {
    /// A gap marker for a topic, or for all topics if `topic` is empty.
    pub(crate) fn gap(topic: &str) -> Chunk {
        Chunk::gap_with(topic, &[])
    }

    /// A gap marker that counts only if the topic's listener is older than `age`.
    pub(crate) fn gap_if_older(topic: &str, age: Duration) -> Chunk {
        Chunk::gap_with(topic, &(age.as_micros() as u64).to_le_bytes())
    }

    fn gap_with(topic: &str, value: &[u8]) -> Chunk {
        let mut chunk = Chunk::default();
        Envelope { kind: Kind::Gap, topic, type_url: "", value }.put(&mut chunk.bytes);
        chunk
    }

    pub(crate) fn has_request(&self) -> bool {
        !self.requests.is_empty()
    }

    /// Appends a part of the bytes for a transmission at `now`. Requests whose caller has timed out
    /// are voided, so that no handler runs them.
    pub(crate) fn copy_to(&self, out: &mut Vec<u8>, part: Range<usize>, now: Time) {
        let copied_at = out.len();
        out.extend_from_slice(&self.bytes[part.clone()]);
        let first = self.requests.partition_point(|(at, _)| *at < part.start);
        for (at, timeout_ms) in self.requests[first..].iter().take_while(|(at, _)| *at < part.end) {
            if self.taken_at + Duration::from_millis(*timeout_ms) <= now {
                out[copied_at + at - part.start] = VOID;
            }
        }
    }
}

impl Drop for Chunk {
    fn drop(&mut self) {
        self.used.iter().for_each(|used| _ = used.fetch_sub(self.cost, SeqCst));
    }
}

#[derive(Default)]
struct Queued {
    chunks: Vec<(Vec<LifeId>, Chunk)>,
    /// Buffer space of `chunks` in bytes.
    cost: usize,
    /// Number of envelopes since the node was opened.
    total: u64,
    /// The engine will return by itself, so plain messages need not wake it.
    is_lingering: bool,
    /// Receivers that are late with an acknowledgement, or have a large backlog.
    slow: HashSet<LifeId>,
}

/// The outgoing messages of a node.
#[derive(Default)]
pub(crate) struct SendBuffer {
    queued: Mutex<Queued>,
    /// The engine must call [`SendBuffer::take`].
    is_due: AtomicBool,
    /// The setting `max_message_buffer`.
    limit: AtomicUsize,
    used: Arc<AtomicUsize>,
    /// The largest space in bytes that a caller has lacked since the engine last asked.
    wanted: AtomicUsize,
    /// A caller waits for `used` to fall.
    is_watched: AtomicBool,
    pub(crate) receipts: Receipts,
}

impl SendBuffer {
    pub(super) fn new(limit: usize) -> SendBuffer {
        SendBuffer { limit: limit.into(), ..SendBuffer::default() }
    }

    pub(crate) fn limit(&self) -> usize {
        self.limit.load(SeqCst)
    }

    pub(in crate::store) fn set_limit(&self, limit: usize) {
        self.limit.store(limit, SeqCst);
    }

    pub(crate) fn used(&self) -> usize {
        self.used.load(SeqCst)
    }

    /// The backlog in bytes above which a receiver cannot use the reserve.
    pub(crate) fn backlog_max(&self) -> usize {
        self.limit() / RESERVE_PARTS / 2
    }

    /// Whether `cost` bytes fit without the reserve.
    pub(crate) fn fits(&self, cost: usize) -> bool {
        let (used, limit) = (self.used(), self.limit());
        used == 0 || used.saturating_add(cost) <= limit - limit / RESERVE_PARTS
    }

    /// Queues an envelope. Returns whether the caller must wake the engine.
    pub(super) fn push(&self, receivers: &[LifeId], envelope: &Envelope<'_>) -> Result<bool> {
        let size = envelope.size();
        let mut queued = self.queued.lock();
        let is_appended = queued.chunks.last().is_some_and(|(to, chunk)| {
            to == receivers && chunk.bytes.len() + size <= Messages::BYTES_MAX
        });
        let overhead = CHUNK_OVERHEAD + RECEIVER_OVERHEAD * receivers.len();
        let cost = if is_appended { size } else { size + overhead };
        self.admit(&queued, receivers, envelope.kind, cost)?;
        if !is_appended {
            let (bytes, used) = (Vec::with_capacity(size), Some(self.used.clone()));
            let (preceding, first_ack) = (queued.total, OnceLock::new());
            let chunk = Chunk {
                bytes,
                count: 0,
                preceding,
                receivers: receivers.len(),
                receivers_off_host: 0,
                requests: Vec::new(),
                taken_at: Time::default(),
                first_ack,
                cost: 0,
                used,
            };
            queued.chunks.push((receivers.to_vec(), chunk));
        }
        let (_, chunk) = queued.chunks.last_mut().expect("a chunk exists or was just added");
        if let Kind::Request(_, timeout_ms) = envelope.kind {
            chunk.requests.push((chunk.bytes.len() + envelope.kind_offset(), timeout_ms));
        }
        envelope.put(&mut chunk.bytes);
        chunk.count += 1;
        chunk.cost += cost;
        self.used.fetch_add(cost, SeqCst);
        queued.cost += cost;
        queued.total += 1;
        let can_wait = queued.is_lingering
            && matches!(envelope.kind, Kind::Message | Kind::MessageForOne)
            && queued.cost < self.backlog_max().min(Messages::WINDOW as usize / 4);
        Ok(!can_wait && !self.is_due() && !self.is_due.swap(true, SeqCst))
    }

    fn admit(&self, queued: &Queued, receivers: &[LifeId], kind: Kind, cost: usize) -> Result<()> {
        let (used, limit) = (self.used(), self.limit());
        if cost > limit {
            let text = format!("the message needs {cost} bytes; max_message_buffer is {limit}");
            return Err(Error::new(Status::ValueTooLarge, text));
        }
        let fits_reserve = || match kind {
            Kind::Failure(_) | Kind::Refusal(_) => used + cost <= limit,
            _ => {
                used + cost <= limit - limit / RESERVE_PARTS / RESERVE_PARTS
                    && queued.cost <= self.backlog_max()
                    && !receivers.iter().any(|life| queued.slow.contains(life))
            }
        };
        if self.fits(cost) || fits_reserve() {
            return Ok(());
        }
        self.wanted.fetch_max(cost, SeqCst);
        let text = match kind {
            // The caller reads this too, and must not be told to repeat a request that was handled.
            Kind::Reply(_) => format!(
                "the reply does not fit into the responder's send buffer; raise its \
                 max_message_buffer ({limit} bytes), or make fewer concurrent requests"
            ),
            _ => format!(
                "the send buffer is full: {used} bytes are not acknowledged yet, and \
                 max_message_buffer is {limit}; wait for room and send again"
            ),
        };
        Err(Error::new(Status::Limit, text))
    }

    pub(crate) fn is_due(&self) -> bool {
        self.is_due.load(SeqCst)
    }

    /// Takes the queued chunks with their receivers. `lingers` gets the number of envelopes so far,
    /// and returns whether the engine will call again without being woken.
    pub(crate) fn take(&self, lingers: impl FnOnce(u64) -> bool) -> Vec<(Vec<LifeId>, Chunk)> {
        let mut queued = self.queued.lock();
        self.is_due.store(false, SeqCst);
        (queued.is_lingering, queued.cost) = (lingers(queued.total), 0);
        std::mem::take(&mut queued.chunks)
    }

    pub(crate) fn set_slow(&self, life: LifeId, is_slow: bool) {
        let slow = &mut self.queued.lock().slow;
        _ = if is_slow { slow.insert(life) } else { slow.remove(&life) };
    }

    pub(super) fn with_slow<R>(&self, read: impl FnOnce(&HashSet<LifeId>) -> R) -> R {
        read(&self.queued.lock().slow)
    }

    /// Whether a value of `size` bytes can be sent to `receivers` members. If not, the engine is
    /// asked to make room.
    pub(in crate::store) fn has_room(&self, size: usize, receivers: usize) -> bool {
        let cost = size.saturating_add(HEAD_MAX + CHUNK_OVERHEAD + RECEIVER_OVERHEAD * receivers);
        self.is_watched.store(true, SeqCst);
        let fits = self.fits(cost);
        if !fits {
            self.wanted.fetch_max(cost, SeqCst);
        }
        fits
    }

    /// Whether at most `bytes` are in use. The engine reports the next change.
    pub(in crate::store) fn is_within(&self, bytes: usize) -> bool {
        self.is_watched.store(true, SeqCst);
        self.used() <= bytes
    }

    /// The space that a caller has lacked since the last call.
    pub(crate) fn take_wanted(&self) -> Option<usize> {
        (self.wanted.load(SeqCst) > 0).then(|| self.wanted.swap(0, SeqCst))
    }

    /// Whether a caller has begun to wait for space since the last call.
    pub(crate) fn take_watched(&self) -> bool {
        self.is_watched.load(SeqCst) && self.is_watched.swap(false, SeqCst)
    }

    /// Returns a ticket for all envelopes so far. The caller must wake the engine.
    pub(crate) fn request_flush(&self) -> u64 {
        let queued = self.queued.lock();
        self.receipts.request(queued.total);
        self.is_due.store(true, SeqCst);
        queued.total
    }
}
