//! The host's own types as JSON values of entries.

use std::any::type_name;
use std::collections::BTreeMap;

use serde_core::Serialize;
use serde_core::de::DeserializeOwned;

use crate::error::{Error, Result, Status, shown};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::node::Node;
use crate::runtime::api::value::Value;

impl Value {
    /// Encodes any type as JSON, for [`Node::set_with`], [`Node::append`] and their kin. Needs the
    /// feature `serde`.
    ///
    /// JSON has neither NaN nor infinity: they become `null`.
    ///
    /// # Errors
    /// `InvalidArgument`: the type has no form in JSON, as a map whose keys are tuples.
    pub fn json<T: Serialize + ?Sized>(value: &T) -> Result<Value> {
        serde_json::to_string(value).map(Value::Json).map_err(|cause| {
            let text = format!("cannot serialize {} as JSON: {cause}", type_name::<T>());
            Error::new(Status::InvalidArgument, text).caused_by(cause)
        })
    }

    /// Decodes JSON as any type. A plain text, number or boolean counts as its JSON, and bytes as
    /// a list of numbers. Needs the feature `serde`.
    ///
    /// # Errors
    /// `WrongType`: the value does not fit the type, or is a protobuf message.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T> {
        let plain = match self {
            Value::Json(text) => return serde_json::from_str(text).map_err(|e| self.unfit::<T>(e)),
            Value::Text(text) => text.as_str().into(),
            Value::Bytes(bytes) => bytes.as_slice().into(),
            Value::Bool(value) => (*value).into(),
            Value::Int(value) => (*value).into(),
            // Members write whole numbers as either type.
            Value::Double(value) if value.is_finite() => match self.as_int() {
                Some(whole) if whole != 0 || value.is_sign_positive() => whole.into(),
                _ => (*value).into(),
            },
            _ => return Err(self.wrong_type(type_name::<T>())),
        };
        serde_json::from_value(plain).map_err(|cause| self.unfit::<T>(cause))
    }

    fn unfit<T>(&self, cause: serde_json::Error) -> Error {
        let text = format!("{}: {cause}", self.wrong_type(type_name::<T>()));
        Error::new(Status::WrongType, text).caused_by(cause)
    }
}

impl Entry {
    /// [`Value::parse`] of the entry's value. Needs the feature `serde`.
    ///
    /// # Errors
    /// `WrongType`, which names key and member. `NotFound`: the entry is deleted.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T> {
        let deleted = || Error::new(Status::NotFound, "the entry is deleted");
        self.value().ok_or_else(deleted).and_then(|value| value.parse()).map_err(|error| {
            error.within(format_args!("{} of {}", shown(self.key()), self.member()))
        })
    }
}

impl Node {
    /// Sets an entry to the JSON of any type. Other languages read it as their own maps and lists.
    /// Needs the feature `serde`.
    ///
    /// ```
    /// # use cluster_gossip::{Config, Node};
    /// # use std::collections::BTreeMap;
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// // Or a struct with `#[derive(Serialize, Deserialize)]`.
    /// type Ports = BTreeMap<String, u16>;
    ///
    /// node.set_json("ports", &Ports::from([("http".into(), 8080)]))?;
    /// for (member, ports) in node.get_json::<Ports>("ports")? {
    ///     println!("{member} serves at {}", ports["http"]);
    /// }
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// Those of [`Value::json`] and [`Node::set`].
    pub fn set_json<T: Serialize + ?Sized>(&self, key: &str, value: &T) -> Result<u64> {
        self.set(key, Value::json(value)?)
    }

    /// Decoded values of all present members under a key, by member id. A value that does not fit
    /// the type is omitted, and the node warns. Needs the feature `serde`.
    ///
    /// # Errors
    /// Those of [`Node::get`].
    pub fn get_json<T: DeserializeOwned>(&self, key: &str) -> Result<BTreeMap<String, T>> {
        self.get_decoded(key, type_name::<T>(), Entry::parse)
    }

    /// [`Node::shared_value`] for any type that [`Value::parse`] decodes. Needs the feature
    /// `serde`.
    ///
    /// # Errors
    /// Those of [`Node::shared_value`].
    pub fn shared_json<T: DeserializeOwned>(&self, key: &str, default: T) -> Result<T> {
        Ok(self.shared_as(key, type_name::<T>(), |entry| entry.parse().ok())?.unwrap_or(default))
    }
}
