//! Sending and answering requests.

use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::time::Duration;

use super::{Node, next_subscription};
use crate::error::{Error, Result, Status};
use crate::model::{ListenOptions, To};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::messaging::{Message, Reply};
use crate::runtime::api::subscription::Subscription;
use crate::runtime::api::turn::in_turn;
use crate::runtime::api::value::{Value, check_encoded};
use crate::runtime::api::watch::Watch;
use crate::runtime::host::clock;
use crate::runtime::task::node_core::Shared;
use crate::store::entries::entry::EntryView;
use crate::store::messages::sending::Outgoing;

/// A request in flight. Dropping it stops the wait for replies.
struct Call<'a> {
    node: &'a Node,
    watch: Watch,
}

impl<'a> Call<'a> {
    fn start(node: &'a Node, message: Outgoing<'_>, timeout: Duration) -> Result<Call<'a>> {
        Ok(Call { node, watch: node.watch_request(next_subscription(), message, timeout)? })
    }

    fn wait(self) -> Result<Self> {
        self.node.wait_watch(&self.watch, false, None).map(|_| self)
    }

    async fn wait_async(self) -> Result<Self> {
        in_turn(self.node.wait_watch_async(&self.watch, false)).await.map(|_| self)
    }

    fn reply(self) -> Result<EntryView> {
        self.node.store()?.only_reply(clock::now(), self.watch.request()?)
    }

    fn replies(self) -> Result<Vec<Reply>> {
        let outcomes = self.node.store()?.outcomes(clock::now(), self.watch.request()?);
        Ok(outcomes.into_iter().map(Reply::new).collect())
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        self.node.end_watch(&self.watch);
    }
}

fn single(to: To<'_>) -> Result<To<'_>> {
    if to.is_broadcast() {
        let text = format!("To::{to:?} can have several replies; use request_all, or To::Any");
        return Err(Error::new(Status::InvalidArgument, text));
    }
    Ok(to)
}

fn reply(shared: &Shared, request: u64, type_url: &str, value: &[u8]) -> Result<()> {
    check_encoded(type_url, value)?;
    shared.with_send_room(|store| store.reply(clock::now(), request, type_url, value))
}

/// Requests.
impl Node {
    /// Sends a request to one listener and waits up to `timeout` (at most 60 s) for its reply.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use cluster_gossip::{Config, Node, To};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// let _handler = node.on_request("double", |request| {
    ///     request.value().and_then(|value| value.as_int()).map(|n| 2 * n).ok_or("not a number")
    /// })?;
    /// let reply = node.request(To::Any, "double", 21, Duration::from_secs(30))?;
    /// assert_eq!(reply.value(), Some(42.into()));
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// `RequestFailed`: the handler returned an error. `NotFound`: no handler saw the request, so
    /// it is safe to retry. `Timeout`: the member stayed silent or departed, and may have handled
    /// the request. `InvalidArgument`: `to` can be several members. Those of [`Node::send`].
    pub fn request(
        &self,
        to: To<'_>,
        topic: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        timeout: Duration,
    ) -> Result<Message> {
        let call = self.call(single(to)?, topic, &Value::convert(value)?, timeout)?;
        Ok(Message(Entry::new(call.wait()?.reply()?)))
    }

    /// [`Node::request`] without blocking the thread. The first poll sends the request.
    ///
    /// # Errors
    /// Those of [`Node::request`].
    pub async fn request_async(
        &self,
        to: To<'_>,
        topic: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        timeout: Duration,
    ) -> Result<Message> {
        let call = self.call(single(to)?, topic, &Value::convert(value)?, timeout)?;
        Ok(Message(Entry::new(call.wait_async().await?.reply()?)))
    }

    /// Sends a request, and waits until every receiving member has answered or departed, or
    /// `timeout` has passed. Returns one outcome per member, sorted by member ID.
    ///
    /// # Errors
    /// `NotFound`: no member answers requests on the topic. Those of [`Node::send`].
    pub fn request_all(
        &self,
        to: To<'_>,
        topic: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        timeout: Duration,
    ) -> Result<Vec<Reply>> {
        self.call(to, topic, &Value::convert(value)?, timeout)?.wait()?.replies()
    }

    /// [`Node::request_all`] without blocking the thread. The first poll sends the request.
    ///
    /// # Errors
    /// Those of [`Node::request_all`].
    pub async fn request_all_async(
        &self,
        to: To<'_>,
        topic: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        timeout: Duration,
    ) -> Result<Vec<Reply>> {
        let call = self.call(to, topic, &Value::convert(value)?, timeout)?;
        call.wait_async().await?.replies()
    }

    fn call(&self, to: To<'_>, topic: &str, value: &Value, timeout: Duration) -> Result<Call<'_>> {
        value.encoded(|type_url, value| {
            Call::start(self, Outgoing { to, topic, type_url, value }, timeout)
        })
    }

    #[cfg(feature = "capi")]
    pub(crate) fn request_encoded(
        &self,
        message: Outgoing<'_>,
        timeout: Duration,
    ) -> Result<EntryView> {
        Call::start(self, message, timeout)?.wait()?.reply()
    }

    /// Answers each request on a topic with the result of `handler`. An error or a panic fails the
    /// request. The handler also gets the topic's plain messages, and its result is then ignored.
    ///
    /// Handlers run one at a time on the node's callback thread, so a callback must not wait for a
    /// reply from its own node. For concurrent handlers, use [`Node::listen`] and [`Node::reply`].
    ///
    /// # Errors
    /// Those of [`Node::listen`].
    pub fn on_request<V: TryInto<Value, Error: Into<Error>>, E: Display>(
        &self,
        topic: &str,
        mut handler: impl FnMut(&Message) -> std::result::Result<V, E> + Send + 'static,
    ) -> Result<Subscription> {
        let shared = Arc::downgrade(self.shared());
        self.on_message(topic, ListenOptions::new().replies(), move |message| {
            let Some(shared) = shared.upgrade().filter(|_| !message.is_gap()) else { return };
            let id = message.0.seq();
            // Fails if nobody waits for an answer.
            let fail = |reason: &str| _ = shared.store.reply_error(clock::now(), id, reason);
            let send = |value: Value| value.encoded(|url, value| reply(&shared, id, url, value));
            match catch_unwind(AssertUnwindSafe(|| handler(&message))) {
                Ok(Ok(value)) => Value::convert(value)
                    .and_then(send)
                    .unwrap_or_else(|error| fail(error.message())),
                Ok(Err(error)) => fail(&error.to_string()),
                Err(panic) => {
                    fail("the handler panicked");
                    resume_unwind(panic);
                }
            }
        })
    }

    /// Answers a request that this node has received. Any thread can call this.
    ///
    /// # Errors
    /// `Timeout`: the deadline has passed, or the request was answered. `InvalidArgument`: the
    /// message is not a request. After `ValueTooLarge` or `Limit`, the request is still open.
    pub fn reply(
        &self,
        request: &Message,
        value: impl TryInto<Value, Error: Into<Error>>,
    ) -> Result<()> {
        Value::convert(value)?.encoded(|url, value| self.reply_encoded(request.0.seq(), url, value))
    }

    pub(crate) fn reply_encoded(&self, request: u64, type_url: &str, value: &[u8]) -> Result<()> {
        reply(self.open_shared()?, request, type_url, value)
    }

    /// Fails a request. The requester gets the first 1,024 bytes of `reason`.
    ///
    /// # Errors
    /// Those of [`Node::reply`].
    pub fn reply_error(&self, request: &Message, reason: &str) -> Result<()> {
        self.store()?.reply_error(clock::now(), request.0.seq(), reason)
    }
}
