//! Reads the entries of all members as one type.

use std::collections::BTreeMap;

use crate::error::Result;
use crate::runtime::api::entry::Entry;
use crate::runtime::api::node::Node;
use crate::runtime::api::rejection;

impl Node {
    /// The decoded values under a key, by member ID. Omits the other values, with a warning, so
    /// that one member with another type does not fail the readers of all members.
    pub(super) fn get_decoded<T>(
        &self,
        key: &str,
        expected: &str,
        decode: impl Fn(&Entry) -> Result<T>,
    ) -> Result<BTreeMap<String, T>> {
        let (store, mut values) = (&self.shared().store, BTreeMap::new());
        for entry in self.get(key)? {
            match decode(&entry) {
                Ok(value) => drop(values.insert(entry.member().to_owned(), value)),
                Err(_) => {
                    rejection::reject_entry(store, entry.member(), key, entry.seq(), expected)
                }
            }
        }
        Ok(values)
    }
}
