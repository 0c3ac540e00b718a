//! Finds the listeners that a broadcast has skipped because their topic had not arrived yet.

use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::lock::Mutex;
use crate::model::keys::TOPIC_PREFIX;
use crate::store::entries::entry::Entry;
use crate::store::messages::interest::Start;
use crate::time::Time;

/// A topic that has arrived after a broadcast on it. The engine decides whether it was late.
pub(crate) struct Missed {
    pub(crate) interest: Entry,
    pub(crate) last_broadcast: Time,
}

impl Missed {
    /// Whether the listener's node compares the age of a broadcast with that of its listener.
    pub(crate) fn wants_age(&self) -> bool {
        Start::of(&self.interest).is_some()
    }
}

#[derive(Default)]
struct Recent {
    last_by_topic: HashMap<Box<str>, Time>,
    /// The last of the broadcasts whose topic is forgotten. It stands in for any other topic.
    last_forgotten: Option<Time>,
    missed: Vec<Missed>,
}

/// Records nothing until the first call of [`Broadcasts::retain`]. Takes no other lock.
#[derive(Default)]
pub(crate) struct Broadcasts {
    recent: Mutex<Option<Recent>>,
}

impl Broadcasts {
    /// Call it before choosing the receivers, so that no topic can arrive unnoticed in between.
    pub(super) fn note_send(&self, now: Time, topic: &str) {
        let mut recent = self.recent.lock();
        let Some(recent) = recent.as_mut() else { return };
        if let Some(last) = recent.last_by_topic.get_mut(topic) {
            *last = now.max(*last);
        } else {
            recent.last_by_topic.insert(topic.into(), now);
        }
    }

    /// Handles an interest entry that replaces `old`.
    pub(in crate::store) fn note_interest(&self, interest: &Entry, old: Option<&Entry>) {
        if interest.head().deleted || old.is_some_and(|old| !old.head().deleted) {
            return;
        }
        let mut recent = self.recent.lock();
        let Some(recent) = recent.as_mut() else { return };
        let last = recent.last_by_topic.get(&interest.key()[TOPIC_PREFIX.len()..]).copied();
        if let Some(last_broadcast) = last.or(recent.last_forgotten) {
            recent.missed.push(Missed { interest: interest.clone(), last_broadcast });
        }
    }

    pub(crate) fn take_missed(&self) -> Vec<Missed> {
        self.recent.lock().as_mut().map(|it| std::mem::take(&mut it.missed)).unwrap_or_default()
    }

    /// Forgets the topics of the broadcasts that are older than `age`.
    pub(crate) fn retain(&self, now: Time, age: Duration) {
        let mut recent = self.recent.lock();
        let Recent { last_by_topic: topics, last_forgotten, .. } = recent.get_or_insert_default();
        let expired = topics.extract_if(|_, last| *last + age <= now).map(|(_, last)| last);
        *last_forgotten = expired.max().max(*last_forgotten);
        topics.shrink_to(2 * topics.len());
    }
}
