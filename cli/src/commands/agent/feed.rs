//! The events that the agent's options select, as one stream.
//!
//! Entries, shared values and journals each need a subscription of their own.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use cluster_gossip::{Changes, Event, EventKinds, Filter, Node};
use serde_json::Value;

use super::options::Agent;
use crate::failure::Outcome;
use crate::output::directory::Directory;
use crate::output::events;

/// An event, with the key space that it belongs to.
pub struct Update {
    pub event: Event,
    pub is_shared: bool,
}

impl Update {
    pub fn json(&self, directory: &Directory) -> Option<Value> {
        let format = if self.is_shared { events::shared_json } else { events::json };
        format(directory, &self.event)
    }
}

struct Source {
    changes: Changes,
    is_shared: bool,
}

/// Merged subscriptions. `InitialDone` comes once, after the initial events of all of them.
pub struct Feed {
    sources: Vec<Source>,
    /// Number of sources that are still listing their initial state.
    listing: usize,
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

impl Feed {
    /// Subscribes to `kinds`, to members, and to the selected keys.
    pub fn open(node: &Node, agent: &Agent, kinds: EventKinds) -> Outcome<Feed> {
        let mut filters = vec![(agent.filter(kinds), false)];
        if agent.shared {
            filters.push((agent.select_keys(Filter::shared().view()), true));
        }
        if agent.journals {
            filters.push((agent.select_keys(Filter::new(EventKinds::APPENDED).initial()), false));
        }
        let mut sources = Vec::new();
        for (filter, is_shared) in filters {
            sources.push(Source { changes: node.changes(filter)?, is_shared });
        }
        Ok(Feed { listing: sources.len(), sources })
    }

    pub fn has_ended(&self) -> bool {
        self.sources.iter().all(|source| source.changes.has_ended())
    }

    /// Whether `InitialDone` is still to come.
    pub fn is_listing(&self) -> bool {
        self.listing > 0
    }

    /// Waits at most `timeout` for the next update.
    pub fn next_timeout(&mut self, timeout: Duration) -> Option<Update> {
        let start = Instant::now();
        while !self.has_ended() {
            match self.poll() {
                Some(update) if matches!(update.event, Event::InitialDone) => {
                    self.listing -= 1;
                    if self.listing == 0 {
                        return Some(update);
                    }
                }
                Some(update) => return Some(update),
                None => thread::park_timeout(timeout.checked_sub(start.elapsed())?),
            }
        }
        None
    }

    /// Takes a pending event, or arranges for the next event to unpark this thread.
    fn poll(&mut self) -> Option<Update> {
        // Taking turns keeps a busy source from starving the others.
        self.sources.rotate_left(1);
        self.sources.iter_mut().find_map(|Source { changes, is_shared }| {
            let event = changes.next_timeout(Duration::ZERO).or_else(|| {
                let waker = Waker::from(Arc::new(Unpark(thread::current())));
                match pin!(changes.next_async()).poll(&mut Context::from_waker(&waker)) {
                    Poll::Ready(event) => event,
                    Poll::Pending => None,
                }
            })?;
            Some(Update { event, is_shared: *is_shared })
        })
    }
}
