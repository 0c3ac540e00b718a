//! Events as a blocking iterator and as a stream.
#![allow(clippy::disallowed_methods, reason = "deadline of a waiting caller")]

use std::collections::VecDeque;
use std::fmt;
use std::future::poll_fn;
use std::iter::FusedIterator;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use std::time::{Duration, Instant};

use futures_core::{FusedStream, Stream};

use crate::lock::Mutex;
use crate::runtime::api::event::Event;
use crate::runtime::api::handles::Handles;
use crate::runtime::api::loops::{Caller, Loop};
use crate::runtime::api::turn::Turn;
use crate::runtime::host::clock;
use crate::runtime::host::waker::guarded;
use crate::store::events::queue::{Queue, Signal, TakeError};

/// Maximum number of events taken from the queue at once.
const BATCH: usize = 64;

/// Events of a node, made by [`Node::changes`](crate::Node::changes): an iterator that blocks.
/// [`Changes::into_stream`] makes it a [`Stream`].
///
/// The last event is [`Event::Closed`]: the node has left, has failed or was closed, or this is a
/// forked child. Dropping this ends the subscription; until then it keeps the node open.
///
/// A slow reader loses nothing and uses bounded memory: changes of one entry that nobody took in
/// between become one event with the latest value, and [`Entry::changes`](crate::Entry::changes)
/// counts them.
///
/// ```
/// # use cluster_gossip::{Config, Event, Filter, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let mut changes = node.changes(Filter::entries().key("load"))?;
/// node.set("load", 1)?;
/// node.set("load", 2)?;
/// let Some(Event::EntryChanged(entry)) = changes.next() else { panic!("an entry") };
/// assert_eq!((entry.value(), entry.changes()), (Some(2.into()), 2));
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[must_use = "dropping it ends the subscription"]
pub struct Changes {
    handles: Arc<Handles>,
    queue: Arc<Queue>,
    task: Arc<Task>,
    subscription: u64,
    taken: VecDeque<Event>,
    ended: bool,
    turn: Turn,
    /// Only a listener has one.
    message_loop: Option<Arc<Loop>>,
}

/// The waker of the task that waits for an event, if one does.
#[derive(Default)]
struct Task(Mutex<Option<Waker>>);

impl Signal for Arc<Task> {
    fn raise(&self) {
        let waker = self.0.lock().take();
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    fn clear(&self) {}
}

impl Changes {
    /// The caller must subscribe `queue` as `subscription`.
    pub(in crate::runtime) fn new(
        handles: Arc<Handles>,
        queue: Arc<Queue>,
        subscription: u64,
    ) -> Changes {
        let task = Arc::<Task>::default();
        queue.add_signal(Box::new(task.clone()));
        let (taken, turn) = Default::default();
        Changes {
            handles,
            queue,
            task,
            subscription,
            taken,
            ended: false,
            turn,
            message_loop: None,
        }
    }

    /// Makes this a listener, whose messages count as unread until they are handed out.
    pub(super) fn track_messages(&mut self) {
        self.message_loop = Some(self.handles.loops.add(self.queue.clone()));
    }

    /// Waits at most `timeout` for the next event. `None` if none came, and after the last event;
    /// [`Changes::has_ended`] distinguishes them.
    pub fn next_timeout(&mut self, timeout: Duration) -> Option<Event> {
        self.wait(Instant::now().checked_add(timeout))
    }

    /// Waits for the next event without blocking the thread. `None` after the last event.
    ///
    /// Dropping the future loses no event. While events keep coming, it yields to the executor now
    /// and then. So to take only what is there, call [`Changes::next_timeout`] with zero.
    pub async fn next_async(&mut self) -> Option<Event> {
        poll_fn(|context| self.poll(context)).await
    }

    /// The same events as a [`Stream`].
    pub fn into_stream(self) -> ChangeStream {
        ChangeStream(self)
    }

    /// Whether the subscription has ended and all events have been taken.
    pub fn has_ended(&self) -> bool {
        self.ended && self.taken.is_empty()
    }

    /// A listener's loop. None in a forked child, where a thread of the parent may hold its locks.
    fn own_loop(&self) -> Option<&Loop> {
        self.message_loop.as_deref().filter(|_| self.handles.shared.is_own_process())
    }

    /// Hands out the next event of the batch. Skips requests that have expired or were refused.
    fn pop(&mut self) -> Option<Event> {
        loop {
            let event = self.taken.pop_front()?;
            let Event::Message(message) = &event else { return Some(event) };
            if self.own_loop().is_none() || self.queue.begin(message.0.seq(), &clock::now) {
                return Some(event);
            }
        }
    }

    fn wait(&mut self, deadline: Option<Instant>) -> Option<Event> {
        if let Some(message_loop) = self.own_loop() {
            message_loop.note_reader(Caller::thread());
        }
        loop {
            if let Some(event) = self.pop() {
                return Some(event);
            }
            if self.ended {
                return None;
            }
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            if self.take(left) == Err(TakeError::Timeout) {
                return None;
            }
        }
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Option<Event>> {
        if let Some(message_loop) = self.own_loop() {
            message_loop.note_reader(Caller::task(context.waker()));
        }
        loop {
            if self.ended || !self.taken.is_empty() {
                ready!(self.turn.poll(context));
                let event = self.pop();
                if event.is_some() || self.ended {
                    return Poll::Ready(event);
                }
            }
            if !self.handles.shared.is_own_process() {
                // A thread of the parent may hold the waker's lock. This does not wait.
                return Poll::Ready(self.wait(None));
            }
            // Registered before the queue is read, so that an event right after the read wakes the
            // task.
            let waker = guarded(context.waker());
            let former = self.task.0.lock().replace(waker);
            // Without the lock, because the last waker of a task may drop the task, and this with
            // it.
            drop(former);
            if self.take(Some(Duration::ZERO)) == Err(TakeError::Timeout) {
                self.turn.note_wait();
                return Poll::Pending;
            }
        }
    }

    fn take(&mut self, timeout: Option<Duration>) -> Result<(), TakeError> {
        if let Err(forked) = self.handles.shared.check_process() {
            self.taken.push_back(Event::Closed(forked));
            self.ended = true;
            return Ok(());
        }
        let events = self.queue.take(BATCH, timeout, &clock::now);
        self.ended |= matches!(events, Err(TakeError::Closed));
        self.taken.extend(events?.iter().filter_map(Event::new));
        self.ended |= matches!(self.taken.back(), Some(Event::Closed(_)));
        Ok(())
    }
}

/// Blocks until the next event. Ends after [`Event::Closed`].
impl Iterator for Changes {
    type Item = Event;

    fn next(&mut self) -> Option<Event> {
        self.wait(None)
    }
}

impl FusedIterator for Changes {}

impl fmt::Debug for Changes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Changes")
            .field("node", &self.handles.shared.member)
            .field("has_ended", &self.has_ended())
            .finish_non_exhaustive()
    }
}

impl Drop for Changes {
    fn drop(&mut self) {
        if self.handles.shared.is_own_process() {
            self.handles.shared.store.hub.unsubscribe(self.subscription);
            self.queue.close();
        }
    }
}

/// Events of a node as a [`Stream`], made by [`Changes::into_stream`]. Works with every async
/// runtime whose wakers only schedule a task: a waker must neither poll nor drop the stream.
/// It yields to the executor as [`Changes::next_async`] does.
///
/// ```
/// # use cluster_gossip::{Config, Event, Filter, Node};
/// # use futures_core::Stream;
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// fn follow(changes: impl Stream<Item = Event>) {
///     // Use the combinators of `futures` or `tokio-stream`.
/// }
///
/// follow(node.changes(Filter::members())?.into_stream());
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[must_use = "dropping it ends the subscription"]
#[derive(Debug)]
pub struct ChangeStream(Changes);

impl Stream for ChangeStream {
    type Item = Event;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Event>> {
        self.0.poll(context)
    }
}

impl FusedStream for ChangeStream {
    fn is_terminated(&self) -> bool {
        self.0.has_ended()
    }
}
