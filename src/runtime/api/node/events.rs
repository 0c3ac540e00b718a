//! Subscriptions of Rust hosts. `raw.rs` has those of the C ABI.

use super::{Node, next_subscription};
use crate::error::Result;
use crate::runtime::api::change_stream::Changes;
use crate::runtime::api::entry::Entry;
use crate::runtime::api::event::Event;
use crate::runtime::api::filter::{EventKinds, Filter};
use crate::runtime::api::subscription::Subscription;
use crate::runtime::host::clock;
use crate::store::events::queue::Queue;
use crate::store::events::{Event as RawEvent, hub};

/// Events.
impl Node {
    /// Subscribes to events: as an iterator that blocks, or with [`Changes::into_stream`] as a
    /// stream.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn changes(&self, filter: impl Into<Filter>) -> Result<Changes> {
        self.changes_raw(filter.into().into_raw())
    }

    pub(in crate::runtime) fn changes_raw(&self, filter: hub::Filter) -> Result<Changes> {
        let queue = Queue::new(0);
        let subscription = next_subscription();
        // Made first, so that events during the subscription raise its signal.
        let mut changes = Changes::new(self.handles.clone(), queue.clone(), subscription);
        if filter.is_listener() {
            changes.track_messages();
        }
        self.subscribe_queue(filter, &queue, subscription, 0)?;
        Ok(changes)
    }

    /// Calls `callback` with each event, one at a time, on a thread of this node.
    ///
    /// A callback may call all functions. A call that would wait for the callback itself fails with
    /// `WouldDeadlock`: use its `_nowait` twin. A callback that panics is reported in the log and
    /// stays subscribed. A callback that owns a clone of the node keeps it open until the
    /// subscription ends or [`Node::close`] is called.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn on_change(
        &self,
        filter: impl Into<Filter>,
        mut callback: impl FnMut(Event) + Send + 'static,
    ) -> Result<Subscription> {
        self.on_raw(filter.into(), move |raw| Event::new(raw).into_iter().for_each(&mut callback))
    }

    pub(in crate::runtime) fn on_raw(
        &self,
        filter: Filter,
        call: impl FnMut(&RawEvent) + Send + 'static,
    ) -> Result<Subscription> {
        let subscription = next_subscription();
        let subscribed =
            self.subscribe_raw_callback(filter.into_raw(), subscription, Box::new(call));
        subscribed.map_err(|(error, _)| error)?;
        Ok(Subscription::new(self.shared().clone(), subscription))
    }

    /// Merges the entries of all present members under `key` by your own rule. Calls `callback`
    /// with the first result of `fold`, then with each that differs from the one before. There
    /// are no calls while the node is not synced.
    ///
    /// Both functions run as the callback of [`Node::on_change`] does.
    ///
    /// ```
    /// # use cluster_gossip::{Config, Node};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// let (sender, results) = std::sync::mpsc::channel();
    /// let _fold = node.on_fold("busy", |all| !all.is_empty(), move |any| _ = sender.send(*any))?;
    /// assert_eq!(results.recv(), Ok(false));
    /// node.set("busy", true)?;
    /// assert_eq!(results.recv(), Ok(true));
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn on_fold<T: PartialEq + Send + 'static>(
        &self,
        key: &str,
        mut fold: impl FnMut(&[Entry]) -> T + Send + 'static,
        mut callback: impl FnMut(&T) + Send + 'static,
    ) -> Result<Subscription> {
        let kinds = EventKinds::ENTRIES | EventKinds::MEMBERS | EventKinds::SYNCED;
        let filter = Filter::new(kinds).key(key).initial();
        // Not a clone of the node, which would keep it open.
        let (store, key) = (self.shared().store.clone(), key.to_owned());
        let (mut is_listed, mut last) = (false, None);
        self.on_change(filter, move |event| {
            is_listed |= matches!(event, Event::InitialDone);
            if !is_listed || !store.is_synced() || matches!(event, Event::Closed { .. }) {
                return;
            }
            let found = store.get(clock::now(), None, &key, false);
            // The node may have lost its view while the entries were read.
            if !store.is_synced() {
                return;
            }
            let result = fold(&found.into_iter().map(Entry::new).collect::<Vec<_>>());
            if last.as_ref() != Some(&result) {
                callback(last.insert(result));
            }
        })
    }
}
