//! Passes incoming envelopes to listeners and open requests, and bounds the unread messages.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use crate::collections::allocation;
use crate::error::{Status, shown};
use crate::lock::Mutex;
use crate::model::event::Level;
use crate::model::{LifeRef, ReplyStatus};
use crate::store::Store;
use crate::store::entries::entry::{ENTRY_OVERHEAD, Entry, EntryHead, Origin};
use crate::store::events::listeners::Audience;
use crate::store::events::queue::bundle::{Bundler, Cursor, Unread};
use crate::store::messages::requests::{Incoming, NOT_LISTENING, TIMEOUT_MAX};
use crate::time::Time;
use crate::wire::envelope::{Envelope, Kind};

/// A full receive buffer frees one part in this many, so that not every message has to search for
/// the fullest listener.
const FREED_PARTS: usize = 32;

/// Minimum interval between warnings about a full receive buffer.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// A sender's report that it has broadcast on a topic shortly before it learned of this node's
/// listener.
struct EarlyBroadcast {
    sender: LifeRef,
    topic: Box<str>,
    /// The time between the broadcast and the report.
    age: Duration,
    received: Time,
}

/// The receiving state of a node.
#[derive(Default)]
pub(crate) struct Reception {
    /// Memory in bytes that the engine holds for incomplete messages.
    incomplete: AtomicUsize,
    /// The node is closing or its process exits, so no handler will run any more.
    is_closed: AtomicBool,
    headroom: allocation::Headroom,
    next_warning: Mutex<Time>,
    /// The broadcasts that seem to precede their listener. No other lock is taken under this one.
    early_broadcasts: Mutex<Vec<EarlyBroadcast>>,
}

impl Reception {
    pub(crate) fn set_incomplete(&self, bytes: usize) {
        self.incomplete.store(bytes, Relaxed);
    }

    pub(crate) fn close(&self) {
        self.is_closed.store(true, Relaxed);
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed.load(Relaxed)
    }
}

/// Delivers the envelopes of one sender, in order. [`Delivery::finish`] must follow.
pub(crate) struct Delivery<'a> {
    store: &'a Store,
    now: Time,
    sender: &'a LifeRef,
    /// Consecutive messages of one topic. They are queued together, and wake a listener once.
    run: Bundler,
    has_reported_all_topics: bool,
}

impl<'a> Delivery<'a> {
    pub(crate) fn new(store: &'a Store, now: Time, sender: &'a LifeRef) -> Delivery<'a> {
        Delivery { store, now, sender, run: Bundler::default(), has_reported_all_topics: false }
    }

    pub(crate) fn push(&mut self, envelope: Envelope<'_>) {
        let (store, Envelope { kind, topic, type_url, value }) = (self.store, envelope);
        if allocation::check(2 * value.len()).is_err() {
            self.count(false, 1);
            return self.gap(topic);
        }
        if kind != Kind::Message || !self.run.has_topic(topic) {
            self.flush();
        }
        let fail = |id, status| {
            let reason = String::from_utf8_lossy(value).into();
            store.record_answer(id, self.sender.nonce, |_| Err((status, reason)));
        };
        match kind {
            Kind::Message => self.run.push(type_url, value, || {
                Entry::new(store.message_head(self.now, self.sender, topic, type_url), topic, value)
            }),
            Kind::MessageForOne => _ = self.offer_to_one(self.entry(envelope, 0, Time::NEVER)),
            Kind::Request(id, ms) => self.request(envelope, id, Duration::from_millis(ms)),
            Kind::Reply(id) => store.record_answer(id, self.sender.nonce, |topic| {
                Ok(self.entry(Envelope { topic, ..envelope }, 0, Time::NEVER))
            }),
            Kind::Failure(id) => fail(id, ReplyStatus::Failed),
            Kind::Refusal(id) => {
                let is_retried = value == NOT_LISTENING.as_bytes()
                    && store.retry_at_next_owner(self.now, id, self.sender.nonce);
                if !is_retried {
                    fail(id, ReplyStatus::Refused);
                }
            }
            // This marker always starts a backlog, so a second one repeats the same loss. Skipping
            // it keeps a frame full of markers from costing one pass over all topics for each.
            Kind::Gap if topic.is_empty() && self.has_reported_all_topics => {}
            Kind::Gap => match value.first_chunk() {
                Some(age) => self.gap_if_older(topic, u64::from_le_bytes(*age)),
                None => self.gap(topic),
            },
        }
    }

    fn gap_if_older(&mut self, topic: &str, age_us: u64) {
        let (sender, age) = (self.sender.clone(), Duration::from_micros(age_us));
        let broadcast = EarlyBroadcast { sender, topic: topic.into(), age, received: self.now };
        if self.store.may_have_missed(self.now, &broadcast) {
            self.gap(topic);
        } else if self.store.unconfirmed_since(topic, self.sender.nonce).is_some() {
            self.store.messages.reception.early_broadcasts.lock().push(broadcast);
        }
    }

    /// Reports a loss to the listeners of a topic, or to all listeners if `topic` is empty.
    pub(crate) fn gap(&mut self, topic: &str) {
        self.flush();
        self.has_reported_all_topics |= topic.is_empty();
        let store = self.store;
        let topics = if topic.is_empty() { store.hub.topics() } else { vec![topic.to_owned()] };
        let gaps = topics.iter().map(|topic| store.valueless_entry(self.now, self.sender, topic));
        let told =
            gaps.filter(|gap| self.offer_to_all(&[(gap.clone(), Cursor::default())])).count();
        store.messages.counters.direct_message_gaps.add(told.min(1));
    }

    pub(crate) fn finish(mut self) {
        self.flush();
        self.store.trim_unread(self.now);
    }

    fn request(&self, envelope: Envelope<'_>, id: u64, timeout: Duration) {
        let (messages, deadline) = (&self.store.messages, self.now + timeout.min(TIMEOUT_MAX));
        let incoming = Incoming { sender: self.sender.nonce, id, deadline, is_claimed: false };
        let (request, open) = messages.requests.add_incoming(incoming);
        if open > messages.buffer.limit() / ENTRY_OVERHEAD {
            self.count(false, 1);
            self.store.refuse(self.now, request, "it has too many unanswered requests");
        } else if !self.offer_to_one(self.entry(envelope, request, deadline)) {
            self.store.refuse(self.now, request, NOT_LISTENING);
        }
    }

    fn entry(&self, envelope: Envelope<'_>, seq: u64, expires: Time) -> Entry {
        let head =
            self.store.message_head(self.now, self.sender, envelope.topic, envelope.type_url);
        Entry::new(EntryHead { seq, expires, ..head }, envelope.topic, envelope.value)
    }

    fn audience(&self, is_request: bool) -> Audience {
        // A gap on all topics in this node's own name stands for any sender.
        let is_local = self.sender.nonce == self.store.own && !self.has_reported_all_topics;
        Audience { is_local, is_request }
    }

    fn offer_to_all(&self, messages: &[Unread]) -> bool {
        !self.store.messages.reception.is_closed()
            && self.store.hub.offer_to_all(messages, self.audience(false))
    }

    fn offer_to_one(&self, message: Entry) -> bool {
        let (reception, audience) =
            (&self.store.messages.reception, self.audience(message.seq() != 0));
        let is_delivered = !reception.is_closed() && self.store.hub.offer_to_one(message, audience);
        self.count(is_delivered, 1);
        is_delivered
    }

    fn flush(&mut self) {
        let run = self.run.take();
        if !run.is_empty() {
            self.count(self.offer_to_all(&run), run.iter().map(|(_, cursor)| cursor.count()).sum());
        }
    }

    fn count(&self, is_delivered: bool, count: usize) {
        let counters = &self.store.messages.counters;
        match is_delivered {
            true => counters.direct_messages_received.add(count),
            false => counters.direct_messages_dropped.add(count),
        }
    }
}

impl Store {
    /// Whether a broadcast may have followed the start of the topic's listener. The report's time
    /// in transit only makes the listener older, so no synchronized clocks are needed.
    fn may_have_missed(&self, now: Time, broadcast: &EarlyBroadcast) -> bool {
        let since = self.unconfirmed_since(&broadcast.topic, broadcast.sender.nonce);
        since.is_some_and(|since| broadcast.age <= now.since(since))
    }

    /// Checks the early broadcasts once more, because the time of an engine call is read before
    /// its packets are, and so can precede a report. Returns when to call it again.
    pub(crate) fn review_early_broadcasts(&self, now: Time) -> Time {
        let mut waiting = self.messages.reception.early_broadcasts.lock();
        let due: Vec<_> = waiting.extract_if(.., |it| it.received < now).collect();
        let next = if waiting.is_empty() { Time::NEVER } else { now + Duration::from_micros(1) };
        drop(waiting);
        for broadcast in due.iter().filter(|it| self.may_have_missed(now, it)) {
            let mut delivery = Delivery::new(self, now, &broadcast.sender);
            delivery.gap(&broadcast.topic);
            delivery.finish();
        }
        next
    }

    pub(super) fn deliver_locally(&self, now: Time, envelope: Envelope<'_>) {
        let own = self.own_life();
        let mut delivery = Delivery::new(self, now, &own);
        delivery.push(envelope);
        delivery.finish();
    }

    fn message_head(&self, now: Time, sender: &LifeRef, topic: &str, type_url: &str) -> EntryHead {
        EntryHead {
            life: sender.clone(),
            type_url: self.type_url(type_url),
            seq: 0,
            received: now,
            origin: Origin::received(now),
            expires: Time::NEVER,
            key_len: topic.len() as u8,
            deleted: false,
        }
    }

    /// The entry of a gap, or of a missing reply.
    pub(super) fn valueless_entry(&self, now: Time, member: &LifeRef, topic: &str) -> Entry {
        let head = EntryHead { deleted: true, ..self.message_head(now, member, topic, "") };
        Entry::new(head, topic, &[])
    }

    pub(super) fn receive_buffer_used(&self) -> usize {
        self.messages.mailboxes.unread.load(Relaxed)
            + self.messages.reception.incomplete.load(Relaxed)
    }

    /// Drops the oldest unread messages if the receive buffer exceeds its limit, or if the process
    /// is running out of memory.
    fn trim_unread(&self, now: Time) {
        let (used, limit) = (self.receive_buffer_used(), self.messages.buffer.limit());
        let excess = if used > limit {
            used - limit + limit / FREED_PARTS
        } else if self.messages.reception.headroom.check(used).is_err() {
            // Half, so that the rest of the process gets memory back.
            used / 2
        } else {
            return;
        };
        let Some((topic, dropped @ 1..)) = self.hub.drop_unread(excess) else { return };
        self.messages.counters.direct_messages_dropped.add(dropped);
        self.messages.counters.direct_message_gaps.add(1);
        let mut next_warning = self.messages.reception.next_warning.lock();
        if *next_warning <= now {
            *next_warning = now + WARNING_INTERVAL;
            drop(next_warning);
            let remedy = if used > limit {
                format!("raise max_message_buffer ({limit} bytes)")
            } else {
                format!("give the process more memory (out of memory at {used} unread bytes)")
            };
            let text = format!(
                "a listener on topic {} reads too slowly, so its oldest messages were dropped; \
                 read faster, or {remedy}",
                shown(&topic)
            );
            self.warn("slow_listener", Level::Warn, Status::Limit, "store", &text);
        }
    }
}
