//! Messages of `prost` as values of entries.

use std::collections::BTreeMap;
use std::sync::Arc;

use prost::{Message, Name};
use prost_types::Any;

use crate::error::{Error, Result, Status, shown};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::node::Node;
use crate::runtime::api::rejection;
use crate::runtime::api::subscription::Subscription;
use crate::runtime::api::value::Value;
use crate::runtime::api::view::{View, ViewChange};
use crate::wire::value;

/// Part of a type URL before the full name of the message.
const PREFIX: &str = "type.googleapis.com/";

impl Value {
    /// Encodes a message, for [`Node::set`] and [`Node::append`]. Needs the feature `messages`.
    ///
    /// Equal messages with a `HashMap` may get different bytes, and then give no consensus. Let
    /// `prost` generate `BTreeMap` instead.
    pub fn message<M: Message + Name>(message: &M) -> Value {
        let type_url = format!("{PREFIX}{}", M::full_name());
        Value::Message { type_url, bytes: message.encode_to_vec() }
    }
}

/// Stores the type URL and the bytes unchanged. Needs the feature `messages`.
impl From<Any> for Value {
    fn from(any: Any) -> Value {
        Value::Message { type_url: any.type_url, bytes: any.value }
    }
}

/// Encodes the value as it is stored and sent. Needs the feature `messages`.
impl From<Value> for Any {
    fn from(value: Value) -> Any {
        if let Value::Message { type_url, bytes } = value {
            return Any { type_url, value: bytes };
        }
        let (type_url, value) = value::encode(value.plain());
        Any { type_url: type_url.into(), value }
    }
}

impl Entry {
    /// The value as a `google.protobuf.Any`, exactly as it was written. Plain bytes have an empty
    /// type URL. Needs the feature `messages`.
    pub fn to_any(&self) -> Any {
        Any { type_url: self.type_url().into(), value: self.bytes().into() }
    }

    /// Decodes the value as a message. Plain values are messages too: a text is a
    /// `google.protobuf.StringValue`. A message inside a nested `Any` counts too. Needs the feature
    /// `messages`.
    ///
    /// # Errors
    /// `WrongType`: the value has another type, or is malformed. The error names both types.
    pub fn to_message<M: Message + Name + Default>(&self) -> Result<M> {
        let wrong = |is: &str| {
            let (key, member, wanted) = (shown(self.key()), self.member(), M::full_name());
            Error::new(Status::WrongType, format!("{key} of {member} is {is}, not {wanted}"))
        };
        let decode = |bytes: &[u8]| M::decode(bytes).map_err(|e| wrong("malformed").caused_by(e));
        match self.type_url().rsplit_once('/') {
            Some((_, name)) if name == M::full_name() => decode(self.bytes()),
            Some((_, name @ "google.protobuf.Any")) => decode(
                &value::unpack_any(self.bytes(), &M::full_name()).ok_or_else(|| wrong(name))?,
            ),
            Some((_, name)) => Err(wrong(name)),
            None => Err(wrong("plain bytes")),
        }
    }
}

impl Node {
    /// Messages of all present members under a key, by member id. A value of another type is
    /// omitted, and the node warns. Needs the feature `messages`.
    ///
    /// # Errors
    /// Those of [`Node::get`].
    pub fn get_state<M: Message + Name + Default>(&self, key: &str) -> Result<BTreeMap<String, M>> {
        self.get_decoded(key, &M::full_name(), Entry::to_message)
    }

    /// [`Node::shared_value`] for a message. Needs the feature `messages`.
    ///
    /// # Errors
    /// Those of [`Node::shared_value`].
    pub fn shared_message<M: Message + Name + Default>(&self, key: &str, default: M) -> Result<M> {
        Ok(self
            .shared_as(key, &M::full_name(), |entry| entry.to_message().ok())?
            .unwrap_or(default))
    }
}

impl View {
    /// Like [`View::on_change`], for the entries that hold an `M`, which the callback also gets.
    /// Needs the feature `messages`.
    ///
    /// A value of another type causes a warning. If it replaces a member's message, that message is
    /// reported as removed. A shared value keeps its last good message instead.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn on_state<M: Message + Name + Default>(
        &self,
        mut callback: impl FnMut(ViewChange, M) + Send + 'static,
    ) -> Result<Subscription> {
        let (store, is_shared) = (Arc::downgrade(&self.node.shared().store), self.is_shared);
        let reject = move |entry: &Entry| {
            let Some(store) = store.upgrade() else { return };
            let (key, seq, expected) = (entry.key(), entry.seq(), M::full_name());
            if is_shared {
                // Fails only for an invalid key, which no entry has.
                let _ = rejection::reject_shared(&store, key, seq, &expected);
            } else {
                rejection::reject_entry(&store, entry.member(), key, seq, &expected);
            }
        };
        let mut delivered = BTreeMap::new();
        self.on_change(move |change| {
            let (ViewChange::Added(entry)
            | ViewChange::Changed(entry)
            | ViewChange::Removed(entry)) = &change;
            let owner = (!is_shared).then(|| entry.member().to_owned());
            let row = (owner, entry.key().to_owned());
            if !matches!(change, ViewChange::Removed(_)) {
                if let Ok(message) = entry.to_message() {
                    let is_new = delivered.insert(row, entry.clone()).is_none();
                    let step = if is_new { ViewChange::Added } else { ViewChange::Changed };
                    return callback(step(entry.clone()), message);
                }
                reject(entry);
                if is_shared {
                    return;
                }
            }
            if let Some(last) = delivered.remove(&row)
                && let Ok(message) = last.to_message()
            {
                callback(ViewChange::Removed(last), message);
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[derive(Clone, PartialEq, Message)]
    struct Order {
        #[prost(int64, tag = "1")]
        id: i64,
    }

    impl Name for Order {
        const NAME: &'static str = "Order";
        const PACKAGE: &'static str = "shop";
    }

    #[test]
    fn messages_read_back_and_other_types_are_named() {
        let node = Node::open(&Config::new().bind("127.0.0.1:0")).unwrap();
        node.set("order", Value::message(&Order { id: 7 })).unwrap();
        let state = node.get_state::<Order>("order").unwrap();
        assert_eq!(state, BTreeMap::from([(node.id().to_owned(), Order { id: 7 })]));
        let nested = |any: Any| {
            let type_url = format!("{PREFIX}google.protobuf.Any");
            Value::Message { type_url, bytes: any.encode_to_vec() }
        };
        node.set("order", nested(Value::message(&Order { id: 7 }).into())).unwrap();
        assert_eq!(node.get_state::<Order>("order").unwrap(), state);
        for (value, is) in [
            (nested(Value::from("text").into()), "google.protobuf.Any"),
            (Value::from("text"), "google.protobuf.StringValue"),
            (Value::from(b"bytes"), "plain bytes"),
            (Value::Message { type_url: "x/shop.Order".into(), bytes: vec![255] }, "malformed"),
        ] {
            node.set("order", value).unwrap();
            assert_eq!(node.get_state::<Order>("order"), Ok(BTreeMap::new()));
            let error = node.get_own("order").unwrap().unwrap().to_message::<Order>().unwrap_err();
            assert_eq!(error.status(), Status::WrongType);
            let (id, message) = (node.id(), error.to_string());
            assert_eq!(message, format!("\"order\" of {id} is {is}, not shop.Order"));
        }
        node.close().unwrap();
    }
}
