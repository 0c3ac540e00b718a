//! Interest entries: a member has the entry `cluster:@TOPIC` while it listens on that topic.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64};

use crate::error::{Result, Status, node_closed, shown};
use crate::lock::Mutex;
use crate::model::keys::{TOPIC_PREFIX, check_topic, topic_key};
use crate::model::{LifeId, ListenStart, Listener};
use crate::store::Store;
use crate::store::entries::entry::Entry;
use crate::store::entries::writer::{SetRequest, Write};
use crate::store::events::hub::{Filter, Subject};
use crate::store::events::listeners::Audience;
use crate::store::events::queue::Queue;
use crate::store::messages::requests::NOT_LISTENING;
use crate::store::messages::waits::Waits;
use crate::time::Time;

/// Flag in the first byte of an interest entry: the member answers requests.
const REPLIES: u8 = 1;

pub(super) fn replies(interest: &Entry) -> bool {
    interest.value().first().is_some_and(|flags| flags & REPLIES != 0)
}

/// The start of a topic's first listener. An entry that has it asks the senders to report the
/// broadcasts that the listener may have missed.
#[derive(Clone, Copy)]
pub(super) struct Start {
    /// By the clock of the listener's node.
    time: Time,
    /// For a listener that waits for its peers, the last change of the topics before this one.
    preceding: Option<u64>,
}

impl Start {
    pub(super) fn of(interest: &Entry) -> Option<Start> {
        let (words, _) = interest.value().get(1..)?.as_chunks();
        let mut words = words.iter().copied().map(u64::from_le_bytes);
        Some(Start { time: Time::from_micros(words.next()?), preceding: words.next() })
    }
}

fn interest_value(replies: bool, start: Start) -> Vec<u8> {
    let flags = if replies { REPLIES } else { 0 };
    let words = [Some(start.time.as_micros()), start.preceding].into_iter().flatten();
    [flags].into_iter().chain(words.flat_map(u64::to_le_bytes)).collect()
}

/// The publication state of this node's topics.
#[derive(Default)]
pub(crate) struct Interest {
    /// Topics whose entry could not be updated during a ban. Locked during each update.
    outdated: Mutex<BTreeSet<Box<str>>>,
    /// The topics that a leaving node has withdrawn. Its handlers may still listen on new topics,
    /// for example for an answer.
    withdrawn: Mutex<BTreeSet<String>>,
    /// Sequence numbers of this node's entries: the last one that added a topic, the last one that
    /// added or removed a topic, the highest that a caller awaits, and the highest that peers hold.
    added: AtomicU64,
    changed: AtomicU64,
    requested: AtomicU64,
    confirmed: AtomicU64,
    /// No other lock is taken under this one.
    waits: Mutex<Waits>,
    /// The interest entries that have arrived while `is_recording` was set.
    arrivals: Mutex<Vec<Entry>>,
    is_recording: AtomicBool,
}

impl Interest {
    /// Whether this node has ever listened.
    pub(crate) fn is_used(&self) -> bool {
        self.changed.load(SeqCst) > 0
    }

    /// The sequence number that peers have yet to confirm.
    pub(crate) fn unconfirmed(&self) -> Option<u64> {
        Some(self.requested.load(SeqCst)).filter(|seq| *seq > self.confirmed.load(SeqCst))
    }

    pub(in crate::store) fn note_arrival(&self, entry: &Entry) {
        if self.is_recording.load(SeqCst) && !entry.head().deleted {
            self.arrivals.lock().push(entry.clone());
        }
    }

    /// Takes the recorded interest entries, and sets whether to record further ones.
    pub(crate) fn take_arrivals(&self, is_recording: bool) -> Vec<Entry> {
        self.is_recording.store(is_recording, SeqCst);
        std::mem::take(&mut *self.arrivals.lock())
    }
}

impl Store {
    /// Subscribes a queue with a filter of [`Filter::listener`], and publishes the topic.
    ///
    /// # Errors
    /// `InvalidKey`, `Closed`, and the errors of [`Store::set`].
    pub fn listen(
        &self,
        now: Time,
        filter: Filter,
        queue: &Arc<Queue>,
        (sub, tag): (u64, u64),
    ) -> Result<()> {
        let topic = filter.key.clone().unwrap_or_default();
        check_topic(&topic)?;
        self.check_messaging(now)?;
        // Topics without a listener must not count against the key limit.
        self.settle_listeners(now);
        self.hub.set_mailboxes(&self.messages.mailboxes);
        let waits =
            !matches!(filter.subject, Subject::Topic(it) if it.start == ListenStart::NoWait);
        self.subscribe(now, filter, queue, sub, tag).map_err(|_| node_closed())?;
        self.publish_interest(now, &topic, waits).map_err(|error| {
            self.hub.unsubscribe(sub);
            error.within(format_args!("cannot listen on {}", shown(&topic)))
        })
    }

    /// Makes the entry of a topic match this node's listeners.
    fn publish_interest(&self, now: Time, topic: &str, waits: bool) -> Result<()> {
        let interest = &self.messages.interest;
        let mut outdated = interest.outdated.lock();
        let has =
            |is_request| self.hub.has_listener(topic, Audience { is_local: false, is_request });
        let listens = has(false) && !interest.withdrawn.lock().contains(topic);
        let key = topic_key(topic);
        // The entry has the start of the listener that takes effect first.
        let published = self.entry(&key, self.own).filter(|entry| !entry.head().deleted);
        let new = Start { time: now, preceding: waits.then(|| interest.changed.load(SeqCst)) };
        let is_first = |old: &Start| waits || old.preceding < Some(interest.confirmed.load(SeqCst));
        let start = published.as_ref().and_then(Start::of).filter(is_first).unwrap_or(new);
        let value = interest_value(has(true), start);
        let write =
            if listens { Write::Set(SetRequest::if_changed("", &value)) } else { Write::Delete };
        match self.write(now, &key, write) {
            Ok(seq) => {
                interest.changed.fetch_max(seq, SeqCst);
                interest.added.fetch_max(if listens { seq } else { 0 }, SeqCst);
                Ok(())
            }
            Err(error) if error.status() == Status::NotFound => Ok(()),
            Err(error) => {
                outdated.extend((error.status() == Status::Banned).then(|| topic.into()));
                Err(error)
            }
        }
    }

    fn update_interests(&self, now: Time, topics: impl IntoIterator<Item: AsRef<str>>) {
        for topic in topics {
            // Fails after the node has left, or during a ban, after which it is retried.
            let _ = self.publish_interest(now, topic.as_ref(), true);
        }
    }

    /// When the topic's listener took effect, unless `sender` has known it by then.
    pub(super) fn unconfirmed_since(&self, topic: &str, sender: LifeId) -> Option<Time> {
        let start = Start::of(&self.entry(&topic_key(topic), self.own)?)?;
        let Some(preceding) = start.preceding else { return Some(start.time) };
        let end = self.messages.interest.waits.lock().ended_without(sender, preceding)?;
        Some(end.max(start.time))
    }

    /// Withdraws the topics of listeners that have ended, and refuses requests dropped unread.
    pub(crate) fn settle_listeners(&self, now: Time) {
        if let Some(leftovers) = self.messages.mailboxes.take_leftovers() {
            // A backplane stops listening after its last client has gone, so nobody misses them.
            if leftovers.discarded > 0 && !self.settings().backplane {
                self.note_discarded(now, leftovers.discarded);
            }
            self.update_interests(now, leftovers.topics);
            for request in leftovers.requests {
                self.refuse(now, request, NOT_LISTENING);
            }
            for request in leftovers.overflowed {
                self.refuse(now, request, "the request was dropped before a handler read it");
            }
        }
    }

    /// Repeats the updates that a ban has prevented.
    pub(crate) fn retry_interests(&self, now: Time) {
        let topics = std::mem::take(&mut *self.messages.interest.outdated.lock());
        self.update_interests(now, topics);
    }

    /// Withdraws all topics of a leaving node, and requests the peers' confirmation.
    pub(crate) fn withdraw_topics(&self, now: Time) {
        let interest = &self.messages.interest;
        let topics = self.hub.topics();
        interest.withdrawn.lock().extend(topics.iter().cloned());
        self.settle_listeners(now);
        self.update_interests(now, topics);
        interest.requested.fetch_max(interest.changed.load(SeqCst), SeqCst);
    }

    /// Returns a ticket for the current listeners, and lets the engine confirm it.
    pub fn request_listening(&self) -> u64 {
        let interest = &self.messages.interest;
        let ticket = interest.added.load(SeqCst);
        if interest.requested.fetch_max(ticket, SeqCst) < ticket {
            self.wake_engine();
        }
        ticket
    }

    /// Whether all responsive peers know the listeners of this ticket.
    pub fn is_listening(&self, ticket: u64) -> bool {
        self.is_synced() && self.messages.interest.confirmed.load(SeqCst) >= ticket
    }

    /// Ends the wait for a ticket, which these peers have confirmed.
    pub(crate) fn confirm_listening(
        &self,
        now: Time,
        ticket: u64,
        peers: impl Iterator<Item = LifeId>,
    ) {
        self.messages.interest.waits.lock().end(now, ticket, peers);
        self.messages.interest.confirmed.fetch_max(ticket, SeqCst);
        self.check_goals();
    }

    /// The present members that listen on a topic, or on any topic; sorted by topic and member.
    pub fn listeners(&self, now: Time, topic: Option<&str>) -> Vec<Listener> {
        self.settle_listeners(now);
        let found = match topic {
            Some(topic) => self.get(now, None, &topic_key(topic), false),
            None => self.get_prefix(now, None, TOPIC_PREFIX, false),
        };
        let listeners = found.iter().map(|view| Listener {
            topic: view.key()[TOPIC_PREFIX.len()..].to_owned(),
            member: view.member().to_owned(),
            replies: replies(&view.entry),
        });
        // The engine may be about to withdraw the topic of a listener that has just ended.
        let own = self.own_life();
        let is_current = |listener: &Listener| {
            listener.member != own.id.as_str()
                || self.hub.has_listener(&listener.topic, Audience::default())
        };
        let mut listeners: Vec<Listener> = listeners.filter(is_current).collect();
        listeners.sort_unstable();
        listeners
    }
}
