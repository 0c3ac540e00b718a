//! Received messages and replies in the Rust API.

use std::sync::Arc;

use crate::model::ReplyStatus;
use crate::runtime::api::entry::Entry;
use crate::runtime::api::value::Value;
use crate::store::messages::requests::Outcome;

/// A message, a request, a reply, or a gap in a sender's messages. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Message(pub(super) Entry);

impl Message {
    /// The sender's member ID.
    pub fn sender(&self) -> &str {
        self.0.member()
    }

    /// The topic.
    pub fn topic(&self) -> &str {
        self.0.key()
    }

    /// The value; `None` for a gap.
    pub fn value(&self) -> Option<Value> {
        self.0.value()
    }

    /// The encoded value, without a copy.
    pub fn bytes(&self) -> &[u8] {
        self.0.bytes()
    }

    /// Whether this only reports that messages of the sender may be missing at this position.
    pub fn is_gap(&self) -> bool {
        self.0.gap()
    }

    /// Whether the sender waits for [`Node::reply`](crate::Node::reply).
    pub fn is_request(&self) -> bool {
        self.0.seq() != 0
    }

    /// The message as an entry, which can decode JSON and protobuf values.
    pub fn entry(&self) -> &Entry {
        &self.0
    }
}

/// The outcome of a request at one member; see [`Node::request_all`](crate::Node::request_all).
#[derive(Clone, Debug)]
pub struct Reply {
    status: ReplyStatus,
    entry: Entry,
    reason: Arc<str>,
}

impl Reply {
    pub(super) fn new(outcome: Outcome) -> Reply {
        Reply { status: outcome.status, entry: Entry::new(outcome.view), reason: outcome.reason }
    }

    /// The member's ID.
    pub fn member(&self) -> &str {
        self.entry.member()
    }

    /// Whether the member replied, failed or stayed silent.
    pub fn status(&self) -> ReplyStatus {
        self.status
    }

    /// The value; `None` unless the status is [`ReplyStatus::Ok`].
    pub fn value(&self) -> Option<Value> {
        self.entry.value()
    }

    /// Why there is no value. For [`ReplyStatus::Failed`], this is the handler's error text.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// The reply as an entry, which can decode JSON and protobuf values.
    pub fn entry(&self) -> &Entry {
        &self.entry
    }
}
