//! Turns marks into the events that a take returns.
//!
//! [`Batch::pop`] runs under the queue's lock, [`Batch::finish`] after it.

use std::sync::Arc;

use crate::model::MemberStatus;
use crate::model::event::{kind, view_change};
use crate::store::entries::entry::{Entry, EntryHead, EntryView, TypeUrl};
use crate::store::entries::journals;
use crate::store::events::queue::bundle::Cursor;
use crate::store::events::queue::mark::MarkKind;
use crate::store::events::queue::merging::Unmerged;
use crate::store::events::queue::state::State;
use crate::store::events::queue::subscription::{Lists, Pending, Subscriber, is_unnoticed_expiry};
use crate::store::events::{Event, TopologyChange};
use crate::store::members::Members;
use crate::time::Time;

/// Number of events for which a batch makes room at its first bundle, as more will likely follow.
const BUNDLED_RESERVED: usize = 256;

/// Events being taken. [`Batch::finish`] does the part of the work that needs no lock of the queue.
#[derive(Default)]
pub(super) struct Batch {
    pub(super) events: Vec<Event>,
    /// Bytes of the values.
    pub(super) bytes: usize,
    /// Runs of events of the same node: the end of each, and the node's table of members.
    runs: Vec<(usize, Arc<Members>)>,
    /// Changes of merged values, with the place of their event.
    unmerged: Vec<(usize, Unmerged)>,
    /// The age of one change was measured. One for each batch keeps takes cheap.
    is_measured: bool,
}

impl Batch {
    /// Takes the first mark, and appends its event if there is one. A bundle of messages has
    /// several events, and stays in the queue if the batch would exceed `max`.
    pub(super) fn pop(&mut self, state: &mut State, max: usize, now: Time) {
        let at = state.ready.head;
        let State { slab, ready, subs, ready_tags, reader, .. } = state;
        let first = self.events.len();
        let mark = slab.get(at);
        let (slot, hash) = (mark.owner, mark.hash);
        let Some(pending) = subs.get_mut(slot as usize).and_then(Option::as_mut) else {
            // A subscription outlives its marks, so only the marks of `READY` have none.
            ready.unlink(slab, at);
            if let (MarkKind::Ready(tag), conflated) = slab.remove(at) {
                ready_tags.remove(&tag);
                self.events.push(Event { kind: kind::READY, tag, conflated, ..empty_event(now) });
            }
            return;
        };
        let mut lists = Lists { slab, ready };
        let event = if let MarkKind::Message(bundle, cursor) = &mut lists.slab.get_mut(at).what
            && cursor.count() > 1
            && !pending.dead
        {
            self.unbundle(&pending.subscriber, (bundle, cursor), max, now)
        } else if let MarkKind::Appended(journal) = &lists.slab.get(at).what
            && !pending.dead
        {
            let journal = journal.clone();
            pending.take_appended(&mut lists, at, &journal, now)
        } else if !pending.dead
            && let member @ Some(_) = pending.take_removal(&mut lists, at)
        {
            Event { kind: kind::MEMBER_REMOVED, member, ..no_event(&pending.subscriber, now) }
        } else {
            let (what, count) = pending.remove(&mut lists, at);
            if pending.dead {
                return;
            }
            if let MarkKind::Merged = what
                && let Some(unmerged) = pending.take_merged()
            {
                self.bytes += unmerged.size();
                self.unmerged.push((self.events.len(), unmerged));
            }
            event_of(pending, what, hash, count, now)
        };
        pending.after_remove();
        if event.kind == 0 {
            return;
        }
        self.bytes += event.entry.as_ref().map_or(0, |view| view.entry.value().len());
        // Initial entries may be far older than their subscription.
        if !self.is_measured
            && event.kind == kind::ENTRY_CHANGED
            && !pending.is_initial()
            && let Some(view) = &event.entry
        {
            pending.subscriber.ages.lock().add(view.age());
            self.is_measured = true;
        }
        let last = event.kind == kind::CLOSED;
        self.events.push(event);
        reader.on_taken(pending, &self.events[first..]);
        match self.runs.last_mut() {
            Some((end, members)) if Arc::ptr_eq(members, &pending.subscriber.members) => {
                *end = self.events.len()
            }
            _ => self.runs.push((self.events.len(), pending.subscriber.members.clone())),
        }
        if last {
            state.release(slot);
        }
    }

    /// Reads messages of a bundle except its last, which is taken with the mark. Appends their
    /// events, but returns the final one.
    fn unbundle(
        &mut self,
        subscriber: &Subscriber,
        (bundle, cursor): (&Entry, &mut Cursor),
        max: usize,
        now: Time,
    ) -> Event {
        let count = (cursor.count() - 1).min(max - self.events.len());
        self.events.reserve(max.min(BUNDLED_RESERVED).saturating_sub(self.events.len()));
        self.events.extend((1..count).map(|_| message_event(subscriber, cursor.read(bundle), now)));
        self.bytes += bundle.value().len();
        message_event(subscriber, cursor.read(bundle), now)
    }

    /// Merges values, fills in the statuses of members and removes the values of expired entries.
    /// The queue's lock is released.
    pub(super) fn finish(self, now: Time) -> Vec<Event> {
        let mut events = self.events;
        for (at, unmerged) in self.unmerged {
            events[at].entry = unmerged.merge(now);
        }
        let mut start = 0;
        for (end, members) in self.runs {
            members.with_status(|status| {
                // Consecutive events are mostly of one member.
                let mut last = (None, MemberStatus::Left);
                for view in events[start..end].iter_mut().filter_map(|event| event.entry.as_mut()) {
                    let life = view.entry.head().life.nonce;
                    if last.0 != Some(life) {
                        last = (Some(life), status(life).unwrap_or(MemberStatus::Left));
                    }
                    view.status = last.1;
                }
            });
            start = end;
        }
        let mut no_type = None;
        for event in &mut events {
            if event.kind == kind::APPENDED
                && let Some(view) = &mut event.entry
            {
                view.entry = journals::shown(&view.entry);
            }
            if event.kind == kind::ENTRY_DELETED
                && event.code != view_change::REMOVED
                && let Some(view) = &mut event.entry
                && !view.entry.head().deleted
            {
                let no_type = no_type.get_or_insert_with(|| TypeUrl::new(""));
                view.entry = without_value(&view.entry, no_type);
            }
        }
        // A result that is as before is no event.
        events.retain(|event| event.kind != kind::MERGED || event.entry.is_some());
        debug_assert!(events.iter().all(|e| e.taken_at == now));
        events
    }
}

/// An event of no kind, of which the host is not notified.
pub(super) fn no_event(subscriber: &Subscriber, now: Time) -> Event {
    Event { tag: subscriber.tag, node: subscriber.node, sub: subscriber.sub, ..empty_event(now) }
}

fn message_event(subscriber: &Subscriber, entry: Entry, now: Time) -> Event {
    let (status, gap) = (MemberStatus::Left, entry.head().deleted);
    let entry = Some(EntryView { entry, status, read_at: now, gap });
    Event { kind: kind::MESSAGE, entry, ..no_event(subscriber, now) }
}

/// An event of no kind and no subscription.
fn empty_event(now: Time) -> Event {
    Event {
        kind: 0,
        tag: 0,
        node: 0,
        sub: 0,
        conflated: 1,
        code: 0,
        text: None,
        target: None,
        entry: None,
        member: None,
        topology: None,
        taken_at: now,
    }
}

/// The event of a taken mark; its kind is 0 if the host need not be notified.
fn event_of(pending: &mut Pending, what: MarkKind, hash: u32, count: u64, now: Time) -> Event {
    let mut event = Event { conflated: count.max(1), ..no_event(&pending.subscriber, now) };
    match what {
        MarkKind::Entry(entry, flags) => {
            event.kind = pending.take_entry(&entry, flags, hash, now).unwrap_or(0);
            if event.kind == kind::ENTRY_DELETED && is_unnoticed_expiry(&entry, flags, now) {
                // The expiry is a change too, and its offer will be taken for a repetition.
                event.conflated += 1;
            }
            let status = MemberStatus::Left;
            event.entry = Some(EntryView { entry, status, read_at: now, gap: false });
        }
        // Nobody waits for the reply to an expired request.
        MarkKind::Message(entry, _) if entry.head().expires <= now => {}
        MarkKind::Message(entry, _) if entry.seq() != 0 && pending.refuses_requests() => {}
        MarkKind::Message(entry, mut cursor) => {
            event = message_event(&pending.subscriber, cursor.read(&entry), now)
        }
        MarkKind::Row(named) => put_row(&mut event, pending.take_row(&named, now)),
        MarkKind::Shared(mark) => put_row(&mut event, pending.take_shared(*mark, now)),
        MarkKind::Member(member) => {
            event.kind = member.kind;
            event.member = Some(member.view);
        }
        MarkKind::Note(note) => {
            event.kind = note.kind;
            event.code = note.code;
            event.text = Some(note.text);
            event.target = note.target;
            event.member = note.member;
            event.entry = note.entry.map(|entry| EntryView {
                entry,
                status: MemberStatus::Left,
                read_at: now,
                gap: false,
            });
            event.topology = note.topology.map(|topology| {
                let before = pending.take_topology(&topology).unwrap_or_default();
                TopologyChange { topology, before }
            });
        }
        MarkKind::Synced => event.kind = kind::SYNCED,
        MarkKind::InitialDone => {
            pending.initial_taken();
            event.kind = kind::INITIAL_DONE;
        }
        MarkKind::Closed => {
            event.kind = kind::CLOSED;
            if let Some(end) = &pending.ended {
                event.code = end.status.code();
                event.text = Some(end.text.clone());
            }
        }
        // `Batch::finish` merges the values.
        MarkKind::Merged => event.kind = kind::MERGED,
        // `Pending::take_appended` reads journals, and `Batch::pop` makes `READY`.
        MarkKind::Appended(_) | MarkKind::Ready(_) | MarkKind::Free(_) => {}
    }
    event
}

/// Gives an event its kind, code and entry, if it has any.
fn put_row(event: &mut Event, row: Option<(u32, i32, Entry)>) {
    if let Some((kind, code, entry)) = row {
        let (status, read_at) = (MemberStatus::Left, event.taken_at);
        (event.kind, event.code) = (kind, code);
        event.entry = Some(EntryView { entry, status, read_at, gap: false });
    }
}

/// An expired entry as a host sees it: deleted, without a value.
fn without_value(entry: &Entry, no_type: &TypeUrl) -> Entry {
    let h = entry.head();
    let head = EntryHead { life: h.life.clone(), type_url: no_type.clone(), deleted: true, ..*h };
    Entry::new(head, entry.key(), &[])
}
