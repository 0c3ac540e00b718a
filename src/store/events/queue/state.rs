//! What a queue's lock guards: the marks, the subscriptions, and whether a take would wait.

use std::sync::Arc;

use crate::collections::hash::HashMap;
use crate::store::events::queue::mark::{MarkKind, MarkList, NIL, Slab};
use crate::store::events::queue::notify::Request;
use crate::store::events::queue::reader::Reader;
use crate::store::events::queue::subscription::{Lists, Pending, Ticket};

#[derive(Default)]
pub(super) struct State {
    pub(super) slab: Slab,
    /// Marks that can be taken, in order.
    pub(super) ready: MarkList,
    pub(super) subs: Vec<Option<Box<Pending>>>,
    pub(super) free: Vec<u32>,
    pub(super) serial: u64,
    pub(super) wake: Wake,
    pub(super) taking: bool,
    pub(super) reader: Reader,
    /// A take waits, and was not notified yet.
    pub(super) is_waiting: bool,
    /// Events were offered quietly, and [`super::Queue::announce`] will follow.
    pub(super) is_unannounced: bool,
    pub(super) closed: bool,
    /// Whether the signals are raised.
    pub(super) raised: bool,
    pub(super) signals: Arc<[Arc<dyn Signal>]>,
    /// The queue to notify when this one becomes ready.
    pub(super) request: Option<Request>,
    /// The marks of `READY`, by tag.
    pub(super) ready_tags: HashMap<u64, u32>,
}

/// Whether a take must return `Interrupted`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Wake {
    #[default]
    No,
    /// As soon as there is nothing to take.
    Requested,
    /// At once, because a take has returned events since the request.
    Due,
}

/// Notified when a queue becomes ready and when it is no longer ready: an eventfd or a waker.
///
/// The signal is raised while a take would return at once: with events, a wake-up, or because the
/// queue was closed. A raised signal may turn out to stand for no event; the take then waits.
/// It may be called with the queue's lock held: it must be quick and must not call the queue.
/// Concurrent offers and takes may raise or clear it twice in a row.
pub trait Signal: Send + Sync {
    /// A take would return at once from now on.
    fn raise(&self);
    /// A take would wait from now on.
    fn clear(&self);
}

impl State {
    pub(super) fn answers_at_once(&self) -> bool {
        !self.ready.is_empty() || self.wake != Wake::No || self.closed
    }

    /// Appends a mark of `READY`. Each tag has at most one, so that marks do not pile up while
    /// nobody takes them.
    pub(super) fn mark_ready(&mut self, tag: u64) {
        let at = *self.ready_tags.entry(tag).or_insert_with(|| {
            let at = self.slab.insert(NIL, 0, 0, MarkKind::Ready(tag));
            self.ready.push(&mut self.slab, at);
            at
        });
        self.slab.get_mut(at).count += 1;
    }

    pub(super) fn find(&mut self, ticket: Ticket) -> Option<(&mut Pending, Lists<'_>)> {
        let pending = self.subs.get_mut(ticket.slot as usize)?.as_mut()?;
        (pending.ticket == ticket && !pending.dead)
            .then_some((pending, Lists { slab: &mut self.slab, ready: &mut self.ready }))
    }

    pub(super) fn release(&mut self, slot: u32) {
        if let Some(place) = self.subs.get_mut(slot as usize)
            && place.take().is_some()
        {
            self.free.push(slot);
        }
    }

    /// The subscription, also if it is dead.
    pub(super) fn pending(&self, ticket: Ticket) -> Option<&Pending> {
        self.subs.get(ticket.slot as usize)?.as_deref().filter(|p| p.ticket == ticket)
    }

    pub(super) fn remove_dead(&mut self, slot: u32, at: u32) -> Option<MarkKind> {
        let pending = self.subs.get_mut(slot as usize)?.as_mut()?;
        let mut lists = Lists { slab: &mut self.slab, ready: &mut self.ready };
        Some(pending.remove(&mut lists, at).0)
    }
}
