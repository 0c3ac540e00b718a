//! Reads the orders of operators from the shared values.

use std::time::Duration;

use crate::store::Store;
use crate::store::alerts::one_line;
use crate::store::entries::entry::Entry;
use crate::time::Time;
use crate::wire::order::Order;
use crate::wire::value::{self, Plain};

/// Maximum number of characters of an author or a reason, so that the entries and records that
/// quote them fit in a datagram.
pub const ORDER_TEXT_MAX: usize = 200;

/// An order that is in force.
#[derive(Clone, Debug)]
pub(super) struct Stored {
    pub key: String,
    pub order: Order,
    /// Time since it was written, which does not depend on the author's clock.
    pub age: Duration,
    /// Time until it expires.
    pub left: Option<Duration>,
}

impl Store {
    /// The orders under a key or a prefix, ordered by key. Unlike [`Store::get_shared`], this also
    /// works while the node is not synced: losing sight of the cluster must not end a pause.
    pub(super) fn orders(&self, now: Time, key: &str, is_prefix: bool) -> Vec<Stored> {
        let read = |entry: &Entry| {
            let Plain::Json(text) = value::read(entry.type_url(), entry.value(), false) else {
                return None;
            };
            let (mut order, head) = (Order::decode(text)?, entry.head());
            for text in [&mut order.by, &mut order.reason] {
                *text = one_line(text, ORDER_TEXT_MAX);
            }
            let left = (head.expires != Time::NEVER).then(|| head.expires.since(now));
            Some(Stored {
                key: entry.key().to_owned(),
                order,
                age: now.since(head.written()),
                left,
            })
        };
        let index = self.shared.index.read();
        index.find(key, is_prefix).filter(|entry| entry.is_visible(now)).filter_map(read).collect()
    }
}
