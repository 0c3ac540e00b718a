//! Tells a sender which of its messages have arrived, and which members can still get them.

use crate::error::{Error, Result, Status};
use crate::model::keys::topic_key;
use crate::model::{LifeId, Listener};
use crate::store::Store;
use crate::store::members::grace::Reach;
use crate::store::messages::interest::replies;
use crate::store::messages::receipts::Receipt;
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
        self.messages.buffer.receipts.is_flushed(ticket) || self.messages.buffer.used() == 0
    }

    /// Whether all responsive receivers have queued the messages of this ticket.
    pub fn is_delivered(&self, ticket: u64) -> bool {
        self.messages.buffer.receipts.is_delivered(ticket) || self.is_sent(ticket)
    }

    /// The members that a message on this topic can go to.
    pub fn audience(&self, topic: &str) -> Vec<LifeId> {
        let mut members = Vec::new();
        self.shards.each_of_key(&topic_key(topic), |interest| {
            members.extend((!interest.head().deleted).then_some(interest.head().life.nonce));
        });
        members
    }

    /// Like [`Store::is_delivered`], for these members only. It also
    /// skips a member that has fallen behind.
    pub fn is_ordered(&self, ticket: u64, audience: &[LifeId]) -> bool {
        self.messages.buffer.receipts.is_ordered(ticket, audience) || self.is_sent(ticket)
    }

    /// The losses that a new wait for [`Store::is_received`] ignores. A flush ignores only those
    /// that a wait has reported, so that a job learns of each loss once. A wait with `may_wait` is
    /// about the latest message, and ignores all.
    pub fn past_losses(&self, may_wait: bool) -> u64 {
        self.messages.buffer.receipts.past_losses(may_wait)
    }

    /// Whether the messages of this ticket no longer depend on this node.
    ///
    /// # Errors
    /// `NotFound`: messages were dropped, or wait for an unreachable member and `may_wait` is off.
    pub fn is_received(&self, ticket: u64, past_losses: u64, may_wait: bool) -> Result<bool> {
        let buffer = &self.messages.buffer;
        let text = match buffer.receipts.receipt(ticket, past_losses, buffer.used() == 0) {
            Receipt::Received => return Ok(true),
            Receipt::Lost => "messages for an unreachable or slow member were dropped".to_owned(),
            Receipt::Kept(life) if !may_wait => {
                let name = self.members.get(life).map(|member| format!("member {}", member.id()));
                let name = name.as_deref().unwrap_or("a member");
                format!("{name} is unreachable, and only this process has its messages")
            }
            Receipt::Kept(_) | Receipt::Pending => return Ok(false),
        };
        Err(Error::new(Status::NotFound, text))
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
