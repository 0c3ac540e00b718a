//! The waiting events of one subscription: its marks, and the deliveries that it remembers so that
//! no event is repeated.
//!
//! Everything here runs under the queue's lock. Marks lie in the queue's slab and its one list, so
//! that events of all subscriptions of a queue come in the order in which they were first offered.
//! While a subscription with `Filter::initial` is being set up, its marks are in a separate list,
//! *aside*, where no take finds them.
//!
//! This file appends and removes marks, and has the events that are about neither entry nor member.
//! `entries.rs` and `members.rs` merge changes, `initial.rs` lists what exists. `delivered.rs`
//! prevents repeats, `bygone.rs` bounds the marks of keys that are gone, and `view.rs` has the
//! rules of views. `withheld.rs` keeps the initial entries of absent members back.
//! `shared.rs` has the changes of shared values.

pub(super) mod bygone;
mod entries;
mod initial;
mod members;
mod messages;
mod shared;
mod view;
mod withheld;

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Weak};

use hashbrown::HashTable;

use crate::collections::hash::HashMap;
use crate::error::Status;
use crate::lock::Mutex;
use crate::model::{Histogram, LifeId, LifeRef, MemberId};
use crate::store::entries::entry::Entry;
use crate::store::entries::journals::Journals;
use crate::store::events::filter::Subject;
use crate::store::events::queue::delivered::{
    Delivered, GoneLives, SMALL, same_key, shrink, widen,
};
use crate::store::events::queue::kept::Followed;
use crate::store::events::queue::mailbox::{Mailbox, Mailboxes};
use crate::store::events::queue::mark::{LATEST, MarkKind, MarkList, NIL, Note, Slab, flag};
use crate::store::events::queue::merging::MergedView;
use crate::store::events::queue::rows::Owners;
use crate::store::members::topology::Topology;
use crate::store::members::{MemberView, Members};
use crate::store::merge::strays::Warner;
use crate::time::Time;

/// Maximum number of removed lives with waiting marks. If more members come and go while the host
/// takes nothing, their marks are dropped, so that they do not pile up. The host then never
/// receives the entries of these members.
pub(super) const GONE_LIVES: usize = 1024;

/// What has happened to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::store::events) enum Change {
    /// It was set, and its owner did not have the key.
    Added,
    /// It was set or deleted.
    Written,
    /// Its time to live is over.
    Expired,
    /// The store keeps nothing of it any more.
    Forgotten,
}

/// The entries of a life that was not present when the subscription began, by key.
struct Withheld {
    life: LifeRef,
    entries: HashMap<Box<str>, (Entry, u32)>,
}

/// The queue's marks, and the order of the marks that can be taken.
pub(super) struct Lists<'a> {
    pub slab: &'a mut Slab,
    pub ready: &'a mut MarkList,
}

/// A mark in the index. Holds the hash as well, so that the table grows and shrinks without reading
/// entries.
struct Place {
    hash: u32,
    at: u32,
}

/// State of a subscription with `initial`, from its set-up until its initial events were taken.
#[derive(Default)]
struct Initial {
    gone: GoneLives,
    /// The table of members is being read: changes offered meanwhile may be missing in what was
    /// read.
    listing: bool,
    /// Members with a change while `listing`, by nonce; `None` if the life was removed.
    news: HashMap<LifeId, Option<MemberView>>,
}

/// Names a subscription within a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::store::events) struct Ticket {
    /// Position in the queue's table; marks name their owner by it.
    pub(super) slot: u32,
    /// Distinguishes subscriptions that had the same slot one after the other.
    pub(super) serial: u64,
}

/// Why a subscription has ended, for its last event.
#[derive(Clone, Debug)]
pub(in crate::store::events) struct End {
    /// `Closed`, `Left` or `Failed`: what calls of the node return.
    pub status: Status,
    pub text: Arc<str>,
}

/// The owner of subscriptions, as queues see it.
pub(in crate::store::events) trait Subscriptions: Warner {
    /// Removes the subscription `sub`, because its queue was closed.
    fn forget(&self, sub: u64);
}

/// Where a subscription comes from, and what it wants.
pub(in crate::store::events) struct Subscriber {
    /// The caller's number, on each event.
    pub tag: u64,
    /// Id of the node, on each event.
    pub node: u64,
    /// Id of the subscription, on each event.
    pub sub: u64,
    /// Wanted kinds of event.
    pub kinds: u32,
    /// Begin with everything that exists.
    pub initial: bool,
    /// The events of entries add up to what `get` returns.
    pub view: bool,
    /// The kind of subscription.
    pub subject: Subject,
    /// The table that statuses are read from.
    pub members: Arc<Members>,
    /// The journals that appended entries are read from.
    pub journals: Arc<Journals>,
    /// The node's histogram of the times for which changes have waited.
    pub ages: Arc<Mutex<Histogram>>,
    /// Positions by member id, behind which events of journals begin.
    pub positions: BTreeMap<String, u64>,
    /// When the subscription was made, if the node was synced then.
    pub since: Option<Time>,
    /// Set for a listener.
    pub mailboxes: Option<Arc<Mailboxes>>,
    /// The key that is merged, or the topic of a listener.
    pub key: Box<str>,
    /// Whether the node is synced.
    pub is_synced: Arc<AtomicBool>,
    /// The node's own member id.
    pub own: Box<str>,
    /// The topology that the host knows. `None` if it wants no events of it.
    pub topology: Option<Arc<Topology>>,
    /// Removes the subscription when the queue is closed.
    pub owner: Weak<dyn Subscriptions>,
}

/// The waiting events of one subscription.
pub(super) struct Pending {
    pub ticket: Ticket,
    pub subscriber: Subscriber,
    /// Unsubscribed: its marks only wait to be removed.
    pub dead: bool,
    /// Nothing more is accepted except what is still being read for `initial`.
    pub ended: Option<End>,
    /// Number of its marks.
    pub live: usize,
    /// Marks that wait until everything that exists was read.
    aside: Option<MarkList>,
    initial: Option<Box<Initial>>,
    index: HashTable<Place>,
    /// Warnings, log lines and refusals, oldest first.
    lines: VecDeque<u32>,
    max_lines: usize,
    /// The marks of the kinds in [`LATEST`].
    latest: [u32; LATEST.len()],
    synced: u32,
    delivered: Delivered,
    /// Lives that were removed while marks waited.
    gone: GoneLives,
    /// Number of such removals.
    departures: usize,
    /// What was delivered of each journal.
    pub(super) followed: Followed,
    /// Shared keys whose value expired before it was taken, with the value that the host knows.
    expired_shared: HashMap<Box<str>, Option<Entry>>,
    /// Merged values, if the subscription reports them.
    pub(super) merged: Option<Box<MergedView>>,
    /// The rows, if the subscription is a view.
    view: Option<Box<Owners>>,
    /// Initial entries that wait for the return of their owner.
    withheld: HashMap<MemberId, Withheld>,
    /// Untold keys without a mark, because only deletions are wanted.
    untold: HashTable<(u32, Entry)>,
    /// Number of marks with [`flag::BYGONE`], and of shared marks with `is_bygone`.
    bygone: usize,
    mailbox: Option<Box<Mailbox>>,
}

/// Whether the time to live of a waiting entry is over, but its expiry is still to be offered.
pub(super) fn is_unnoticed_expiry(entry: &Entry, flags: u8, now: Time) -> bool {
    flags & flag::EXPIRED == 0 && !entry.head().deleted && !entry.is_visible(now)
}

impl Pending {
    /// A subscription without marks, which keeps the newest `max_lines` warnings, log lines and
    /// refusals.
    pub(super) fn new(ticket: Ticket, subscriber: Subscriber, max_lines: usize) -> Pending {
        let initial = subscriber.initial;
        let merged = match subscriber.subject {
            Subject::Merged(merge) => Some(Box::new(MergedView::new(merge))),
            _ => None,
        };
        let view = (subscriber.view && subscriber.subject != Subject::Shared).then(Box::default);
        let mailbox = subscriber
            .mailboxes
            .clone()
            .map(|all| Box::new(Mailbox::new(all, subscriber.key.clone())));
        Pending {
            ticket,
            subscriber,
            dead: false,
            ended: None,
            live: 0,
            aside: initial.then(MarkList::default),
            initial: initial.then(Default::default),
            index: HashTable::new(),
            lines: Default::default(),
            max_lines,
            latest: [NIL; LATEST.len()],
            synced: NIL,
            delivered: Delivered::default(),
            gone: GoneLives::default(),
            departures: 0,
            followed: Followed::default(),
            expired_shared: HashMap::default(),
            merged,
            view,
            withheld: HashMap::default(),
            untold: HashTable::new(),
            bygone: 0,
            mailbox,
        }
    }

    /// Whether the initial entries and members are still being read.
    pub(super) fn is_initializing(&self) -> bool {
        self.aside.is_some()
    }

    fn list<'a>(&'a mut self, lists: &'a mut Lists<'_>) -> (&'a mut MarkList, &'a mut Slab) {
        (self.aside.as_mut().unwrap_or(lists.ready), lists.slab)
    }

    /// Appends a new mark.
    pub(super) fn push(
        &mut self,
        lists: &mut Lists<'_>,
        hash: u32,
        count: u64,
        what: MarkKind,
    ) -> u32 {
        let at = lists.slab.insert(self.ticket.slot, hash, count, what);
        let (list, slab) = self.list(lists);
        list.push(slab, at);
        self.live += 1;
        at
    }

    /// Appends a new mark of an entry or member.
    fn push_indexed(
        &mut self,
        lists: &mut Lists<'_>,
        hash: u32,
        count: u64,
        what: MarkKind,
    ) -> u32 {
        let at = self.push(lists, hash, count, what);
        self.index.insert_unique(widen(hash), Place { hash, at }, |p| widen(p.hash));
        at
    }

    fn move_to_end(&mut self, lists: &mut Lists<'_>, at: u32) {
        let (list, slab) = self.list(lists);
        list.unlink(slab, at);
        list.push(slab, at);
    }

    fn find(&self, slab: &Slab, hash: u32, is: impl Fn(&MarkKind) -> bool) -> Option<u32> {
        let found = self.index.find(widen(hash), |p| p.hash == hash && is(&slab.get(p.at).what));
        found.map(|p| p.at)
    }

    fn find_entry(&self, slab: &Slab, hash: u32, entry: &Entry) -> Option<u32> {
        self.find(
            slab,
            hash,
            |what| matches!(what, MarkKind::Entry(held, _) if same_key(held, entry)),
        )
    }

    /// Removes a mark from list, index and slab.
    pub(super) fn remove(&mut self, lists: &mut Lists<'_>, at: u32) -> (MarkKind, u64) {
        let (list, slab) = self.list(lists);
        list.unlink(slab, at);
        let hash = slab.get(at).hash;
        let taken = slab.remove(at);
        self.live -= 1;
        self.bygone -= usize::from(match &taken.0 {
            MarkKind::Entry(_, flags) => flags & flag::BYGONE != 0,
            MarkKind::Shared(mark) => mark.is_bygone,
            _ => false,
        });
        match &taken.0 {
            MarkKind::Entry(..) | MarkKind::Member(_) | MarkKind::Shared(_) => {
                if let Ok(place) = self.index.find_entry(widen(hash), |p| p.at == at) {
                    place.remove();
                }
                shrink(&mut self.index, |p| p.hash);
            }
            MarkKind::Note(note) => match self.place_of_latest(note.kind) {
                Some(place) => *place = NIL,
                None => self.forget_line(at),
            },
            MarkKind::Message(message, _) => self.forget_message(at, message),
            MarkKind::Synced => self.synced = NIL,
            MarkKind::Free(_)
            | MarkKind::Row(_)
            | MarkKind::Appended(_)
            | MarkKind::Merged
            | MarkKind::InitialDone
            | MarkKind::Closed
            | MarkKind::Ready(_) => {}
        }
        taken
    }

    /// Forgets the mark of a line, which was removed.
    fn forget_line(&mut self, at: u32) {
        // Mostly the oldest line, unless one is dropped out of turn.
        match self.lines.iter().position(|line| *line == at) {
            Some(0) => drop(self.lines.pop_front()),
            Some(n) => drop(self.lines.remove(n)),
            None => {}
        }
        if self.lines.is_empty() && self.lines.capacity() > SMALL {
            self.lines = Default::default();
        }
    }

    /// Forgets removed lives and untold keys once no mark waits.
    pub(super) fn after_remove(&mut self) {
        if self.live == 0 {
            self.gone = GoneLives::default();
            self.departures = 0;
            self.untold = HashTable::new();
        }
    }

    /// The place of the mark of a kind in [`LATEST`].
    fn place_of_latest(&mut self, kind: u32) -> Option<&mut u32> {
        let at = LATEST.iter().position(|latest| *latest == kind)?;
        self.latest.get_mut(at)
    }

    /// Notes that the host gets a topology. Returns the former one.
    pub(super) fn take_topology(&mut self, topology: &Arc<Topology>) -> Option<Arc<Topology>> {
        self.subscriber.topology.replace(topology.clone())
    }

    /// Offers an event that is neither about an entry nor about a member alone.
    pub(super) fn note(&mut self, lists: &mut Lists<'_>, note: &Note) {
        if self.ended.is_some() {
            return;
        }
        if let Some(at) = self.place_of_latest(note.kind).map(|place| *place) {
            let what = MarkKind::Note(Box::new(note.clone()));
            if at != NIL {
                let mark = lists.slab.get_mut(at);
                mark.what = what;
                mark.count += 1;
                return;
            }
            let at = self.push(lists, 0, 1, what);
            if let Some(place) = self.place_of_latest(note.kind) {
                *place = at;
            }
            return;
        }
        let mut dropped = 0;
        if self.lines.len() >= self.max_lines
            && let Some(&oldest) = self.lines.front()
        {
            dropped = self.remove(lists, oldest).1;
        }
        let at = self.push(lists, 0, 1, MarkKind::Note(Box::new(note.clone())));
        self.lines.push_back(at);
        if let Some(&next) = self.lines.front() {
            lists.slab.get_mut(next).count += dropped;
        }
    }

    /// Offers `SYNCED`.
    pub(super) fn synced(&mut self, lists: &mut Lists<'_>) {
        if self.ended.is_some() {
            return;
        }
        match self.synced {
            NIL => self.synced = self.push(lists, 0, 1, MarkKind::Synced),
            at => lists.slab.get_mut(at).count += 1,
        }
    }

    /// Appends `CLOSED`, the last event. Does nothing if the subscription has ended before.
    pub(super) fn end(&mut self, lists: &mut Lists<'_>, end: &End) {
        if self.ended.is_some() {
            return;
        }
        self.ended = Some(end.clone());
        if !self.is_initializing() {
            self.push(lists, 0, 1, MarkKind::Closed);
        }
    }

    /// Bytes held to remember what was delivered.
    #[cfg(test)]
    pub(crate) fn delivered_bytes(&self) -> usize {
        self.delivered.bytes()
    }

    /// Bytes held beside the slab, without those of entries.
    #[cfg(test)]
    pub(crate) fn bytes(&self) -> usize {
        self.index.allocation_size()
            + self.lines.capacity() * size_of::<u32>()
            + self.delivered.bytes()
            + self.gone.bytes()
            + self.untold.allocation_size()
            + self
                .view
                .iter()
                .flat_map(|v| v.values())
                .map(|o| o.rows.allocation_size())
                .sum::<usize>()
    }
}
