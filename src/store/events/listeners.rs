//! Delivers messages to the subscriptions that listen on their topic.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::model::event::kind;
use crate::store::entries::entry::Entry;
use crate::store::events::hub::{Hub, Subject};
use crate::store::events::queue::bundle::{Cursor, Unread};
use crate::store::events::table::Sub;

/// Selects the listeners of a topic that may get a message.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::store) struct Audience {
    /// This node is the sender.
    pub is_local: bool,
    pub is_request: bool,
}

impl Audience {
    fn includes(self, sub: &Sub) -> bool {
        let Subject::Topic(options) = sub.filter.subject else { return false };
        sub.filter.kinds & kind::MESSAGE != 0
            && !(self.is_local && options.no_self)
            && (options.replies || !self.is_request)
    }
}

impl Hub {
    pub(in crate::store) fn has_listener(&self, topic: &str, audience: Audience) -> bool {
        self.registry.table.read().of_topic(topic).any(|sub| audience.includes(sub))
    }

    /// The topics that have a listener, sorted.
    pub(in crate::store) fn topics(&self) -> Vec<String> {
        if !self.registry.wants(kind::MESSAGE) {
            return Vec::new();
        }
        let table = self.registry.table.read();
        let listeners = table.iter().filter(|sub| Audience::default().includes(sub));
        let mut topics: Vec<String> = listeners.filter_map(|sub| sub.filter.key.clone()).collect();
        topics.sort_unstable();
        topics.dedup();
        topics
    }

    /// Whether a listener's handler has messages to work on.
    pub(in crate::store) fn has_busy_listener(&self) -> bool {
        let table = self.registry.table.read();
        table.iter().any(|sub| sub.filter.is_listener() && sub.queue.is_busy_with(sub.ticket))
    }

    /// Number of messages that handlers have not finished, without requests.
    pub(in crate::store) fn count_unfinished_messages(&self) -> usize {
        let table = self.registry.table.read();
        let listeners = table.iter().filter(|sub| sub.filter.is_listener());
        listeners.map(|sub| sub.queue.count_unfinished(sub.ticket)).sum()
    }

    /// Makes all listeners refuse the requests whose handlers have not started.
    pub(in crate::store) fn refuse_requests(&self) {
        let table = self.registry.table.read();
        for sub in table.iter().filter(|sub| sub.filter.is_listener()) {
            sub.queue.refuse_requests(sub.ticket);
        }
    }

    /// Gives messages of one topic to all its listeners. Returns whether there was a listener.
    pub(in crate::store) fn offer_to_all(&self, messages: &[Unread], audience: Audience) -> bool {
        let Some((first, _)) = messages.first() else { return true };
        let table = self.registry.table.read();
        let listeners = table.of_topic(first.key()).filter(|sub| audience.includes(sub));
        listeners.filter(|sub| sub.queue.offer_messages(sub.ticket, messages)).count() > 0
    }

    /// Gives a message to the listener that was chosen least recently. `turns` counts the choices.
    pub(in crate::store) fn offer_to_one(
        &self,
        message: Entry,
        audience: Audience,
        turns: &AtomicU64,
    ) -> bool {
        let table = self.registry.table.read();
        let listeners = table.of_topic(message.key()).filter(|sub| audience.includes(sub));
        let Some(sub) = listeners.min_by_key(|sub| sub.turn.load(Ordering::Relaxed)) else {
            return false;
        };
        sub.turn.store(turns.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
        sub.queue.offer_messages(sub.ticket, &[(message, Cursor::default())])
    }

    /// Frees `bytes` of unread messages, starting with the fullest listener. Returns that
    /// listener's topic and the number of dropped messages.
    pub(in crate::store) fn drop_unread(&self, mut bytes: usize) -> Option<(String, usize)> {
        let table = self.registry.table.read();
        let listeners = table.iter().filter(|sub| sub.filter.is_listener());
        let mut sizes: Vec<_> =
            listeners.map(|sub| (sub.queue.unread_bytes(sub.ticket), sub)).collect();
        sizes.sort_by_key(|(size, _)| std::cmp::Reverse(*size));
        let mut dropped = 0;
        for (size, sub) in &sizes {
            dropped += sub.queue.drop_oldest(sub.ticket, bytes);
            bytes = bytes.saturating_sub(*size);
            if bytes == 0 {
                break;
            }
        }
        Some((sizes.first()?.1.filter.key.clone()?, dropped))
    }
}
