//! Tells a sender which of its messages have arrived, and which members can still get them.

use crate::model::Listener;
use crate::model::keys::topic_key;
use crate::store::Store;
use crate::store::members::grace::Reach;
use crate::store::messages::interest::replies;
use crate::time::Time;

impl Store {
    /// Returns a ticket for all messages so far, and asks their receivers to acknowledge them now.
    pub fn request_acknowledgements(&self) -> u64 {
        let ticket = self.messages.buffer.request_flush();
        self.wake_engine();
        ticket
    }

    /// Whether all present receivers have the messages of this ticket, unless they were dropped.
    pub fn is_sent(&self, ticket: u64) -> bool {
        self.messages.buffer.is_flushed(ticket)
    }

    /// Whether all responsive receivers have queued the messages of this ticket.
    pub fn is_delivered(&self, ticket: u64) -> bool {
        self.messages.buffer.is_delivered(ticket)
    }

    /// The listeners of a topic that are present or within their grace, sorted by member.
    pub fn listeners_with_grace(&self, now: Time, topic: &str) -> Vec<Listener> {
        let own = self.own_life();
        let mut listeners = self.listeners(now, Some(topic));
        listeners.retain(|listener| listener.member == own.id.as_str());
        let mut others = Vec::new();
        self.shards.each_of_key(&topic_key(topic), |interest| others.push(interest.clone()));
        others.retain(|it| !it.head().deleted && it.head().life.nonce != self.own);
        self.members.with_reach(|reach| {
            others.retain(|interest| reach(interest.head().life.nonce) != Reach::Gone);
        });
        listeners.extend(others.iter().map(|interest| Listener {
            topic: topic.to_owned(),
            member: interest.head().life.id.as_str().to_owned(),
            replies: replies(interest),
        }));
        listeners.sort_unstable();
        listeners
    }
}
