//! Sending and receiving messages.

use std::time::Duration;

use super::{Node, next_subscription};
use crate::error::{Error, Result};
use crate::model::keys::check_topic;
use crate::model::{ListenOptions, Listener, To};
use crate::runtime::api::change_stream::Changes;
use crate::runtime::api::event::Event;
use crate::runtime::api::messaging::Message;
use crate::runtime::api::subscription::Subscription;
use crate::runtime::api::value::{Value, check_encoded};
use crate::runtime::host::clock;
use crate::store::events::Event as RawEvent;
use crate::store::events::hub::Filter;
use crate::store::goal::Goal;
use crate::store::messages::sending::Outgoing;

/// Messages.
impl Node {
    /// Sends a message to the listeners of a topic, and returns the number of receiving members.
    /// Does not wait for the network.
    ///
    /// A listener gets a sender's messages in order and at most once. Lost packets are
    /// retransmitted, and any other loss is reported as a [gap](Message::is_gap).
    ///
    /// ```
    /// # use cluster_gossip::{Config, Event, ListenOptions, Node, To};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// let mut chat = node.listen("chat", ListenOptions::new())?;
    /// assert_eq!(node.send(To::All, "chat", "hello")?, 1);
    /// let Some(Event::Message(message)) = chat.next() else { panic!("a message") };
    /// assert_eq!(message.value(), Some("hello".into()));
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// A failure sends nothing. `NotReady`: the node is not synced. `NotFound`: the named member
    /// does not listen. `ValueTooLarge`: above 4 MiB. `Limit`: the send buffer is full; see
    /// [`Node::wait_send_room`]. `InvalidKey`: the topic is not 1 to 246 bytes long. `Observer`,
    /// `Left`, `Banned`, `Closed`.
    pub fn send(
        &self,
        to: To<'_>,
        topic: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
    ) -> Result<usize> {
        Value::convert(value)?
            .encoded(|type_url, value| self.send_encoded(Outgoing { to, topic, type_url, value }))
    }

    pub(crate) fn send_encoded(&self, message: Outgoing<'_>) -> Result<usize> {
        check_encoded(message.type_url, message.value)?;
        self.open_shared()?.with_send_room(|store| store.send(clock::now(), message))
    }

    /// Listens on a topic until the result is dropped. It yields [`Event::Message`], and finally
    /// [`Event::Closed`].
    ///
    /// The listener gets every message that is sent after this call, or a gap. For that, a synced
    /// node waits like [`Node::wait_listening`], except inside a tokio runtime or with
    /// [`ListenOptions::no_wait`].
    ///
    /// From the first read on, [`Node::leave`] on another thread or task waits until the listener's
    /// messages are handled, so drop a listener that you no longer read. That refuses its waiting
    /// requests, and their callers can retry elsewhere.
    ///
    /// # Errors
    /// `InvalidKey`: the topic is not 1 to 246 bytes long. `Limit`: each topic counts against
    /// `max_keys_per_member`. `Observer`, `Left`, `Banned`, `Closed`.
    pub fn listen(&self, topic: &str, options: ListenOptions) -> Result<Changes> {
        self.changes_raw(Filter::listener(topic, options))
    }

    /// Calls `callback` with each message and gap on a topic, like [`Node::on_change`].
    ///
    /// # Errors
    /// Those of [`Node::listen`].
    pub fn on_message(
        &self,
        topic: &str,
        options: ListenOptions,
        mut callback: impl FnMut(Message) + Send + 'static,
    ) -> Result<Subscription> {
        let call = move |raw: &RawEvent| {
            if let Some(Event::Message(message)) = Event::new(raw) {
                callback(message);
            }
        };
        let (filter, id) = (Filter::listener(topic, options), next_subscription());
        self.subscribe_raw_callback(filter, id, Box::new(call)).map_err(|(error, _)| error)?;
        Ok(Subscription::new(self.shared().clone(), id))
    }

    /// The present members that listen on a topic, or on any topic, sorted by topic and member.
    /// Observers can call this too.
    ///
    /// # Errors
    /// `InvalidKey`, and those of [`Node::get`].
    pub fn listeners(&self, topic: Option<&str>) -> Result<Vec<Listener>> {
        topic.map_or(Ok(()), check_topic)?;
        Ok(self.current_store(false)?.listeners(clock::now(), topic))
    }

    /// Like [`Node::listeners`], but includes the dead members for which messages are still queued
    /// (the setting `message_grace`).
    ///
    /// # Errors
    /// Those of [`Node::listeners`].
    pub fn listeners_with_grace(&self, topic: &str) -> Result<Vec<Listener>> {
        check_topic(topic)?;
        Ok(self.current_store(false)?.listeners_with_grace(clock::now(), topic))
    }

    /// Waits until this node is synced and its peers know all of its current listeners. A peer that
    /// is 250 ms late is skipped until it catches up.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`].
    pub fn wait_listening(&self, timeout: Option<Duration>) -> Result<()> {
        self.wait_explained(Goal::Listening, timeout)
    }

    /// [`Node::wait_listening`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`] but `Timeout`.
    pub async fn wait_listening_async(&self) -> Result<()> {
        self.wait_async(Goal::Listening).await
    }

    /// Waits until every message sent so far has reached its receiving nodes, or was dropped
    /// because a receiver departed or stalled. Leaving, closing and exiting do this implicitly.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`]. A timeout names the members that are behind.
    pub fn wait_sent(&self, timeout: Option<Duration>) -> Result<()> {
        self.wait_explained(Goal::Sent(0), timeout)
    }

    /// [`Node::wait_sent`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`] but `Timeout`.
    pub async fn wait_sent_async(&self) -> Result<()> {
        self.wait_async(Goal::Sent(0)).await
    }

    /// Waits until the responsive receivers have queued every message sent so far. At these
    /// receivers, the messages then precede whatever any member sends afterwards. A receiver that
    /// has been silent for 250 ms is skipped until it answers again.
    ///
    /// # Errors
    /// Those of [`Node::wait_sent`].
    pub fn wait_delivered(&self, timeout: Option<Duration>) -> Result<()> {
        self.wait_explained(Goal::Delivered, timeout)
    }

    /// [`Node::wait_delivered`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`] but `Timeout`.
    pub async fn wait_delivered_async(&self) -> Result<()> {
        self.wait_async(Goal::Delivered).await
    }

    /// Waits until this node is synced and the send buffer has room for a value of `bytes`. Call it
    /// after `NotReady` or `Limit`, and then send again.
    ///
    /// # Errors
    /// Those of [`Node::wait_sent`].
    pub fn wait_send_room(&self, bytes: usize, timeout: Option<Duration>) -> Result<()> {
        self.wait_explained(Goal::SendRoom(bytes), timeout)
    }

    /// [`Node::wait_send_room`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`] but `Timeout`.
    pub async fn wait_send_room_async(&self, bytes: usize) -> Result<()> {
        self.wait_async(Goal::SendRoom(bytes)).await
    }
}
