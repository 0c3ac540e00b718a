//! Messages of `prost` as values of entries.

use std::collections::BTreeMap;

use prost::{Message, Name};
use prost_types::Any;

use crate::error::{Error, Result, Status, shown};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::node::Node;
use crate::runtime::api::value::Value;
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
    /// Messages of all present members under a key, by member id. Needs the feature `messages`.
    ///
    /// # Errors
    /// Those of [`Entry::to_message`], if a member has set another type; those of [`Node::get`].
    pub fn get_state<M: Message + Name + Default>(&self, key: &str) -> Result<BTreeMap<String, M>> {
        let entries = self.get(key)?;
        entries.iter().map(|entry| Ok((entry.member().to_owned(), entry.to_message()?))).collect()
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
            let error = node.get_state::<Order>("order").unwrap_err();
            assert_eq!(error.status(), Status::WrongType);
            let (id, message) = (node.id(), error.to_string());
            assert_eq!(message, format!("\"order\" of {id} is {is}, not shop.Order"));
        }
        node.close().unwrap();
    }
}
