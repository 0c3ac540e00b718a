//! Delivers messages to the subscriptions that listen on their topic.

use std::sync::Arc;

use crate::model::event::kind;
use crate::store::entries::entry::Entry;
use crate::store::events::hub::Hub;
use crate::store::events::queue::Charge;
use crate::store::events::queue::bundle::{Cursor, Unread};
pub(in crate::store) use crate::store::events::topics::Audience;

impl Hub {
    pub(in crate::store) fn has_listener(&self, topic: &str, audience: Audience) -> bool {
        self.registry.table.read().of_topic(topic, audience).next().is_some()
    }

    /// Whether any topic has a listener. Takes no lock.
    pub(in crate::store) fn has_any_listener(&self) -> bool {
        self.registry.wants(kind::MESSAGE)
    }

    /// The topics that have a listener, sorted.
    pub(in crate::store) fn topics(&self) -> Vec<String> {
        if !self.registry.wants(kind::MESSAGE) {
            return Vec::new();
        }
        let table = self.registry.table.read();
        let mut topics: Vec<String> = table.topics().map(str::to_owned).collect();
        topics.sort_unstable();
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
        let Some(all) = self.registry.mailboxes.get() else { return false };
        let charges: Vec<Arc<Charge>> =
            messages.iter().map(|(message, _)| Charge::new(all, message)).collect();
        let table = self.registry.table.read();
        let listeners = table.of_topic(first.key(), audience);
        listeners.filter(|sub| sub.queue.offer_messages(sub.ticket, messages, &charges)).count() > 0
    }

    /// Gives a message to one listener, round robin. Returns whether it was accepted.
    pub(in crate::store) fn offer_to_one(&self, message: Entry, audience: Audience) -> bool {
        let Some(all) = self.registry.mailboxes.get() else { return false };
        let table = self.registry.table.read();
        let Some(sub) = table.choose_listener(message.key(), audience) else { return false };
        let charge = Charge::new(all, &message);
        sub.queue.offer_messages(sub.ticket, &[(message, Cursor::default())], &[charge])
    }

    /// Frees `bytes` of unread messages, starting with the fullest listener. Returns that
    /// listener's topic and the number of dropped messages.
    ///
    /// If the stalled listeners A and B hold the same messages, dropping them at A frees little, so
    /// B drops them too.
    pub(in crate::store) fn drop_unread(&self, mut bytes: usize) -> Option<(String, usize)> {
        let table = self.registry.table.read();
        let listeners = table.iter().filter(|sub| sub.filter.is_listener());
        let mut sizes: Vec<_> =
            listeners.map(|sub| (sub.queue.unread_bytes(sub.ticket), sub)).collect();
        sizes.sort_by_key(|(size, _)| std::cmp::Reverse(*size));
        let mut dropped = 0;
        for (_, sub) in &sizes {
            let result = sub.queue.drop_oldest(sub.ticket, bytes);
            dropped += result.messages;
            bytes = bytes.saturating_sub(result.freed);
            if bytes == 0 {
                break;
            }
        }
        Some((sizes.first()?.1.filter.key.clone()?, dropped))
    }
}
