//! Marks, the slab that stores them, and the linked lists that order them.
//!
//! The index of a mark does not change while the mark exists. Pages of the slab without marks are
//! freed, so that a queue that was long once does not stay large.

use std::sync::Arc;

use crate::model::LifeId;
use crate::model::event::kind;
use crate::store::entries::entry::Entry;
use crate::store::events::queue::bundle::Cursor;
use crate::store::members::MemberView;
use crate::store::members::topology::Topology;

/// The index that stands for "no mark".
pub(super) const NIL: u32 = u32::MAX;

/// Number of marks in a page of the slab.
const PAGE: usize = 256;

/// The end of a page's free list.
const FULL: u16 = u16::MAX;

/// What a mark reports to its subscription.
pub(super) enum MarkKind {
    /// Not in use; holds the next free slot of the page.
    Free(u16),
    /// The newest version of an entry, with flags of [`flag`].
    Entry(Entry, u8),
    /// A row of a view that differs from what the host has; the entry names it.
    Row(Entry),
    /// A message, a request, a gap or a bundle of messages for a listener.
    Message(Entry, Cursor),
    /// The newest version of a shared value.
    Shared(Box<SharedMark>),
    /// The newest view of a member.
    Member(Box<MemberMark>),
    /// A journal with entries that were not delivered yet.
    Appended(Box<JournalId>),
    /// The result of a merged view may have changed.
    Merged,
    /// A warning, a log line, a refused entry; or the latest event of a kind in [`LATEST`].
    Note(Box<Note>),
    /// The node is synced.
    Synced,
    /// All initial events were delivered.
    InitialDone,
    /// The subscription has ended.
    Closed,
    /// The queue that the host has given this tag is ready. Belongs to no subscription.
    Ready(u64),
}

/// Names a journal: the life of its owner, and its key.
pub(super) type JournalId = (LifeId, Arc<str>);

/// Flags of entry marks.
pub(super) mod flag {
    /// Collected while the subscription was being set up. The host does not know the entry, so its
    /// end is not delivered.
    pub(crate) const FRESH: u8 = 1;
    /// The version was read from the store; the change that made it may still be offered.
    pub(crate) const UNCONFIRMED: u8 = 2;
    /// The end of the entry's time to live was offered.
    pub(crate) const EXPIRED: u8 = 4;
    /// The key came while the host was behind, so no event has told the host of it.
    pub(crate) const UNTOLD: u8 = 8;
    /// The key is untold, and the store has forgotten it.
    pub(crate) const BYGONE: u8 = 16;
}

/// A shared key that has changed.
pub(super) struct SharedMark {
    /// The value that the host has.
    pub known: Option<Entry>,
    pub latest: Entry,
    /// The key was added and deleted again before any event reported it.
    pub is_bygone: bool,
}

/// The newest view of a member, with the kind of event that it will become.
pub(super) struct MemberMark {
    pub kind: u32,
    pub view: MemberView,
    /// The life was removed and came back while this mark waits, so the host may know some of its
    /// entries.
    pub again: bool,
}

/// The marks of one member, by their place in the order that `member_mark.rs` states.
#[derive(Clone, Copy, Default)]
pub(super) struct MemberMarks([Option<u32>; 4]);

impl MemberMarks {
    /// Place of a kind in the order.
    fn place(event: u32) -> usize {
        match event {
            kind::MEMBER_JOINED => 0,
            kind::MEMBER_RESTARTED => 1,
            kind::MEMBER_REMOVED => 3,
            _ => 2,
        }
    }

    /// Adds the mark `at`, which will become an event of kind `event`.
    pub(super) fn put(&mut self, event: u32, at: u32) {
        self.0[MemberMarks::place(event)] = Some(at);
    }

    /// The mark of `JOINED`.
    pub(super) fn joined(&self) -> Option<u32> {
        self.0[0]
    }

    /// The last mark.
    pub(super) fn last(&self) -> Option<u32> {
        self.all().last()
    }

    /// All marks, in their order.
    pub(super) fn all(&self) -> impl Iterator<Item = u32> {
        self.0.into_iter().flatten()
    }

    /// The marks in the place of a kind and behind it.
    pub(super) fn at_or_behind(&self, event: u32) -> impl Iterator<Item = u32> {
        self.0.into_iter().skip(MemberMarks::place(event)).flatten()
    }
}

/// A change of a member that is offered to a subscription.
pub(super) struct MemberNews<'a> {
    pub kind: u32,
    pub view: &'a MemberView,
    pub hash: u32,
    /// The host knows the change, or a waiting mark will deliver it. The view may still be newer.
    pub known: bool,
    /// The life was removed before and is back.
    pub again: bool,
}

/// An event that is neither about an entry nor about a member alone.
#[derive(Clone, Default)]
pub(in crate::store) struct Note {
    pub kind: u32,
    pub code: i32,
    pub text: Arc<str>,
    pub target: Option<Arc<str>>,
    pub member: Option<MemberView>,
    pub entry: Option<Entry>,
    pub topology: Option<Arc<Topology>>,
}

/// Kinds of which a new event replaces the waiting one, because only the latest counts.
pub(super) const LATEST: [u32; 8] = {
    use kind::*;
    [NODE_STATE, TOPOLOGY, CONSENSUS, HELD, ASKED, OWNERS, LEADER, SERVICE]
};

/// One waiting event of one subscription.
pub(super) struct Mark {
    pub prev: u32,
    pub next: u32,
    /// Slot of the subscription that it belongs to, or [`NIL`].
    pub owner: u32,
    /// Hash of the entry or member in the subscription's index.
    pub hash: u32,
    /// Number of changes that it stands for.
    pub count: u64,
    pub what: MarkKind,
}

struct Page {
    /// Empty if the page was freed.
    marks: Box<[Mark]>,
    live: usize,
    free: u16,
}

impl Page {
    fn new() -> Page {
        let empty = |slot| {
            let next = if slot + 1 < PAGE { (slot + 1) as u16 } else { FULL };
            Mark { prev: NIL, next: NIL, owner: NIL, hash: 0, count: 0, what: MarkKind::Free(next) }
        };
        Page { marks: (0..PAGE).map(empty).collect(), live: 0, free: 0 }
    }
}

/// The marks of one queue.
#[derive(Default)]
pub(super) struct Slab {
    pages: Vec<Page>,
    /// Pages with free slots, each once; some may have been freed since.
    open: Vec<u32>,
    /// Positions of freed pages, for reuse.
    vacant: Vec<u32>,
    /// An empty page, so that a queue whose length varies around a page's end does not allocate
    /// each time.
    spare: Option<Page>,
    live: usize,
}

impl Slab {
    pub(super) fn get(&self, at: u32) -> &Mark {
        &self.pages[at as usize / PAGE].marks[at as usize % PAGE]
    }

    pub(super) fn get_mut(&mut self, at: u32) -> &mut Mark {
        &mut self.pages[at as usize / PAGE].marks[at as usize % PAGE]
    }

    pub(super) fn insert(&mut self, owner: u32, hash: u32, count: u64, what: MarkKind) -> u32 {
        let page_at = self.open_page();
        let page = &mut self.pages[page_at as usize];
        let slot = page.free;
        let mark = &mut page.marks[slot as usize];
        if let MarkKind::Free(next) = mark.what {
            page.free = next;
        }
        *mark = Mark { prev: NIL, next: NIL, owner, hash, count, what };
        page.live += 1;
        self.live += 1;
        if page.free == FULL {
            self.open.pop();
        }
        page_at * PAGE as u32 + u32::from(slot)
    }

    /// The position of a page with a free slot: the last one of `open`.
    fn open_page(&mut self) -> u32 {
        while let Some(&page) = self.open.last() {
            if self.pages.get(page as usize).is_some_and(|p| !p.marks.is_empty()) {
                return page;
            }
            self.open.pop();
        }
        let page = self.spare.take().unwrap_or_else(Page::new);
        let at = loop {
            match self.vacant.pop() {
                Some(at) if (at as usize) < self.pages.len() => {
                    self.pages[at as usize] = page;
                    break at;
                }
                Some(_) => {}
                None => {
                    self.pages.push(page);
                    break (self.pages.len() - 1) as u32;
                }
            }
        };
        self.open.push(at);
        at
    }

    pub(super) fn remove(&mut self, at: u32) -> (MarkKind, u64) {
        let page_at = at / PAGE as u32;
        let slot = (at % PAGE as u32) as u16;
        let page = &mut self.pages[page_at as usize];
        let mark = &mut page.marks[slot as usize];
        let taken = (std::mem::replace(&mut mark.what, MarkKind::Free(page.free)), mark.count);
        mark.owner = NIL;
        if page.free == FULL {
            self.open.push(page_at);
        }
        page.free = slot;
        page.live -= 1;
        self.live -= 1;
        if page.live == 0 {
            self.free_page(page_at);
        }
        taken
    }

    fn free_page(&mut self, page_at: u32) {
        if self.pages.len() == 1 {
            return;
        }
        let gone = Page { marks: Box::default(), live: 0, free: FULL };
        let page = std::mem::replace(&mut self.pages[page_at as usize], gone);
        self.spare.get_or_insert(page);
        if self.live == 0 {
            let spare = self.spare.take();
            *self = Slab { spare, ..Slab::default() };
            return;
        }
        self.vacant.push(page_at);
        while self.pages.last().is_some_and(|p| p.marks.is_empty()) {
            self.pages.pop();
        }
    }

    /// Number of pages, for [`Slab::owned_in`].
    pub(super) fn pages(&self) -> usize {
        self.pages.len()
    }

    /// The marks of `owner` in a page.
    pub(super) fn owned_in(&self, page: usize, owner: u32) -> Vec<u32> {
        let Some(page_of) = self.pages.get(page) else { return Vec::new() };
        let owned = page_of.marks.iter().enumerate().filter(|(_, m)| m.owner == owner);
        owned.map(|(slot, _)| (page * PAGE + slot) as u32).collect()
    }

    /// Bytes held, without what marks refer to.
    #[cfg(test)]
    pub(crate) fn bytes(&self) -> usize {
        let pages = self.pages.iter().chain(&self.spare).map(|p| p.marks.len()).sum::<usize>();
        pages * size_of::<Mark>()
            + self.pages.capacity() * size_of::<Page>()
            + (self.open.capacity() + self.vacant.capacity()) * size_of::<u32>()
    }
}

/// An ordered list of marks, linked through the slab.
#[derive(Clone, Copy)]
pub(super) struct MarkList {
    pub head: u32,
    tail: u32,
}

impl Default for MarkList {
    fn default() -> MarkList {
        MarkList { head: NIL, tail: NIL }
    }
}

impl MarkList {
    pub(super) fn is_empty(&self) -> bool {
        self.head == NIL
    }

    pub(super) fn push(&mut self, slab: &mut Slab, at: u32) {
        let mark = slab.get_mut(at);
        mark.prev = self.tail;
        mark.next = NIL;
        match self.tail {
            NIL => self.head = at,
            tail => slab.get_mut(tail).next = at,
        }
        self.tail = at;
    }

    pub(super) fn unlink(&mut self, slab: &mut Slab, at: u32) {
        let mark = slab.get(at);
        let (prev, next) = (mark.prev, mark.next);
        match prev {
            NIL => self.head = next,
            prev => slab.get_mut(prev).next = next,
        }
        match next {
            NIL => self.tail = prev,
            next => slab.get_mut(next).prev = prev,
        }
    }

    /// Appends all marks of `other`.
    pub(super) fn append(&mut self, slab: &mut Slab, other: MarkList) {
        if other.is_empty() {
            return;
        }
        match self.tail {
            NIL => self.head = other.head,
            tail => {
                slab.get_mut(tail).next = other.head;
                slab.get_mut(other.head).prev = tail;
            }
        }
        self.tail = other.tail;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(list: &MarkList, slab: &Slab) -> Vec<u64> {
        let mut at = list.head;
        let mut found = Vec::new();
        while at != NIL {
            found.push(slab.get(at).count);
            at = slab.get(at).next;
        }
        found
    }

    #[test]
    fn slab_with_removed_marks_keeps_order_and_frees_pages() {
        let mut slab = Slab::default();
        let mut list = MarkList::default();
        let mut ats = Vec::new();
        for n in 0..10_000 {
            let at = slab.insert(n % 3, 0, u64::from(n), MarkKind::Synced);
            list.push(&mut slab, at);
            ats.push(at);
        }
        assert_eq!(order(&list, &slab), (0..10_000).collect::<Vec<_>>());
        let full = slab.bytes();
        // Removes all marks but every 1,000th, in an order that covers every case of linking.
        for n in (0..10_000).rev().step_by(2).chain((0..10_000).step_by(2)) {
            if n % 1000 != 0 {
                list.unlink(&mut slab, ats[n]);
                assert_eq!(slab.remove(ats[n]).1, n as u64);
            }
        }
        assert_eq!(order(&list, &slab), (0..10).map(|n| n * 1000).collect::<Vec<_>>());
        assert!(slab.bytes() * 3 < full, "{} of {full}", slab.bytes());
        for round in 0..3 {
            let new: Vec<u32> = (0..5000).map(|n| slab.insert(0, 0, n, MarkKind::Synced)).collect();
            assert!(
                new.iter().all(|at| ats.iter().step_by(1000).all(|old| old != at)),
                "round {round}"
            );
            new.into_iter().for_each(|at| drop(slab.remove(at)));
        }
        for n in (0..10_000).step_by(1000) {
            list.unlink(&mut slab, ats[n]);
            slab.remove(ats[n]);
        }
        assert!(list.is_empty());
        assert!(
            slab.bytes() <= PAGE * size_of::<Mark>(),
            "one page is kept, not {} bytes",
            slab.bytes()
        );
    }

    #[test]
    fn append_joins_lists_in_order() {
        let mut slab = Slab::default();
        let mut lists = [MarkList::default(); 3];
        for n in 0..4 {
            let at = slab.insert(0, 0, n, MarkKind::Closed);
            lists[n as usize % 2].push(&mut slab, at);
        }
        let [mut a, b, empty] = lists;
        a.append(&mut slab, empty);
        a.append(&mut slab, b);
        assert_eq!(order(&a, &slab), [0, 2, 1, 3]);
        let mut c = MarkList::default();
        c.append(&mut slab, a);
        assert_eq!(order(&c, &slab), [0, 2, 1, 3]);
    }

    #[test]
    fn mark_fits_40_bytes() {
        assert!(size_of::<Mark>() <= 40, "{}", size_of::<Mark>());
    }
}
