//! The table of a node's subscriptions, and which changes each of them wants.
//!
//! [`crate::store::events::hub`] offers the changes. Queues refer to the table, so that a closed
//! queue removes its subscriptions.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU32, Ordering};

use crate::collections::hash::{HashSet, HashState};
use crate::error::Status;
use crate::lock::{Mutex, RwLock};
use crate::model::event::{Level, kind};
use crate::model::keys::is_visible_to;
use crate::model::{Histogram, LifeId};
use crate::store::entries::entry::Entry;
use crate::store::entries::journals::{Appended, Journals};
use crate::store::events::lines::{Backlog, Line};
use crate::store::events::queue::{End, Note, Queue, Subscriptions, Ticket};
use crate::store::events::trace;
use crate::store::members::{MemberView, Members};
use crate::store::merge::Merge;
use crate::store::merge::strays::{Strays, Warner};
use crate::time::Time;

/// Kinds that a change of an entry may cause.
pub(super) const CHANGES: u32 = kind::ENTRY_CHANGED | kind::ENTRY_DELETED;

/// The events that a subscription wants.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Mask of event kinds, [`kind`]; other bits are ignored.
    pub kinds: u32,
    /// Only the entries and changes of the member with this id.
    pub member: Option<String>,
    /// Only entries under this key, or with `prefix` under keys that begin with it. Does not affect
    /// events of members.
    pub key: Option<String>,
    /// `key` is a prefix.
    pub prefix: bool,
    /// Begin with everything that exists, followed by `INITIAL_DONE`.
    pub initial: bool,
    /// Leave out the node's own entries and membership.
    pub no_self: bool,
    /// Positions by member id, behind which events of journals begin.
    pub positions: BTreeMap<String, u64>,
    /// Report how the values of all members under `key` merge, and no other event.
    pub merge: Option<Merge>,
    /// Only the events of the watch with this number: a consensus check or a delivery.
    pub watch: Option<u64>,
}

/// Address of the page that explains each warning.
const TROUBLESHOOTING: &str =
    concat!(env!("CARGO_PKG_REPOSITORY"), "/blob/main/docs/troubleshooting.md");

/// The part of a hub that queues refer to.
pub(super) struct Registry {
    pub(super) node: u64,
    pub(super) own_id: Box<str>,
    pub(super) members: Arc<Members>,
    pub(super) journals: Arc<Journals>,
    /// Times for which changes have waited in queues. No other lock is taken under this one.
    pub(super) ages: Arc<Mutex<Histogram>>,
    pub(super) hasher: HashState,
    /// All kinds that any subscription wants.
    pub(super) wanted: AtomicU32,
    /// Whether the node is synced. Merged values have no result otherwise.
    pub(super) is_synced: Arc<AtomicBool>,
    /// Number of the least severe level that is logged; 0 if nothing is.
    pub(super) log_level: AtomicI32,
    /// No other lock is taken under this one.
    pub(super) strays: Mutex<Strays>,
    pub(super) table: RwLock<SubTable>,
    /// Locked after the table.
    pub(super) backlog: Mutex<Backlog>,
}

#[derive(Default)]
pub(super) struct SubTable {
    pub(super) subs: Vec<Sub>,
    pub(super) closed: bool,
    /// The node has left or failed, so that only lines come any more.
    pub(super) over: Option<End>,
}

pub(super) struct Sub {
    pub(super) id: u64,
    pub(super) filter: Filter,
    pub(super) queue: Arc<Queue>,
    pub(super) ticket: Ticket,
    /// Lives that were banned while their entries were read for this subscription. Their entries
    /// are delivered when the ban is lifted.
    pub(super) owed: HashSet<LifeId>,
}

impl Sub {
    pub(super) fn wants_member(&self, id: &str, own_id: &str) -> bool {
        self.filter.member.as_ref().is_none_or(|wanted| wanted == id)
            && !(self.filter.no_self && id == own_id)
    }

    pub(super) fn wants_key(&self, key: &[u8]) -> bool {
        match &self.filter.key {
            None => true,
            Some(prefix) if self.filter.prefix => key.starts_with(prefix.as_bytes()),
            Some(wanted) => key == wanted.as_bytes(),
        }
    }

    /// Ends the subscription unless it wants lines, which come until the node is closed.
    pub(super) fn end_without_lines(&mut self, end: &End) {
        if self.filter.kinds & (kind::WARNING | kind::LOG) == 0 {
            self.queue.end(self.ticket, end);
            // It stays in the table, so that the host can end it before the last event was taken.
            self.filter.kinds = 0;
        }
    }

    pub(super) fn wants_entry(&self, entry: &Entry, own_id: &str) -> bool {
        let key = entry.key_with_nul();
        let key = &key[..key.len() - 1];
        self.filter.kinds & CHANGES != 0
            && self.wants_key(key)
            && is_visible_to(key, self.filter.key.as_ref().map(|k| k.as_bytes()))
            && self.wants_member(entry.head().life.id.as_str(), own_id)
    }

    pub(super) fn wants_appended(&self, appended: &Appended, own_id: &str) -> bool {
        self.filter.kinds & kind::APPENDED != 0
            && self.wants_key(appended.journal.as_bytes())
            && self.wants_member(appended.life.id.as_str(), own_id)
    }
}

impl Registry {
    pub(super) fn wants(&self, kinds: u32) -> bool {
        // A new subscription sets its kinds here before it reads the existing entries, under the
        // locks that writers hold. So a writer whose entry it missed sees the new mask.
        self.wanted.load(Ordering::Relaxed) & kinds != 0
    }

    pub(super) fn hash(&self, nonce: LifeId, text: &[u8]) -> u32 {
        let hash = self.hasher.hash_one((nonce, text));
        (hash ^ hash >> 32) as u32
    }

    pub(super) fn hash_entry(&self, entry: &Entry) -> u32 {
        self.hash(entry.head().life.nonce, entry.key_with_nul())
    }

    pub(super) fn hash_member(&self, view: &MemberView) -> u32 {
        self.hash(LifeId::NONE, view.life.id.as_str().as_bytes())
    }

    pub(super) fn note_wanted(&self, table: &SubTable) {
        let all = if table.closed {
            0
        } else {
            table.subs.iter().fold(0, |all, sub| all | sub.filter.kinds)
        };
        self.wanted.store(all, Ordering::Relaxed);
    }

    pub(super) fn entry(&self, entry: &Entry, expired: bool, now: Time) {
        if !self.wants(CHANGES) {
            return;
        }
        let table = self.table.read();
        if table.subs.is_empty() || self.members.is_banned(entry.head().life.nonce) {
            return;
        }
        let mut hash = None;
        for sub in &table.subs {
            if sub.wants_entry(entry, &self.own_id) {
                let hash = *hash.get_or_insert_with(|| self.hash_entry(entry));
                sub.queue.offer_entry(sub.ticket, entry, hash, expired, now);
            }
        }
    }

    /// Whether an initial entry of the subscription `sub` is hidden because its member is banned.
    pub(super) fn hides(&self, sub: u64, entry: &Entry) -> bool {
        let nonce = entry.head().life.nonce;
        if !self.members.is_banned(nonce) {
            return false;
        }
        let is_owed = |s: &Sub| s.id == sub && s.owed.contains(&nonce);
        if self.table.read().subs.iter().any(is_owed) {
            return true; // noted with an earlier entry; `unbanned` delivers all of them
        }
        if let Some(sub) = self.table.write().subs.iter_mut().find(|s| s.id == sub) {
            sub.owed.insert(nonce);
        }
        // Lifting a ban changes the table of members first and then reads `owed`, so one of the two
        // sees the other.
        let hides = self.members.is_banned(nonce);
        if !hides && let Some(sub) = self.table.write().subs.iter_mut().find(|s| s.id == sub) {
            sub.owed.remove(&nonce);
        }
        hides
    }

    pub(super) fn note(
        &self,
        note: impl FnOnce() -> Note,
        kind: u32,
        wants: impl Fn(&Sub) -> bool,
    ) {
        if !self.wants(kind) {
            return;
        }
        let table = self.table.read();
        let mut subs =
            table.subs.iter().filter(|sub| sub.filter.kinds & kind != 0 && wants(sub)).peekable();
        if subs.peek().is_some() {
            let note = note();
            subs.for_each(|sub| sub.queue.offer_note(sub.ticket, &note));
        }
    }

    pub(super) fn line(&self, line: Line) {
        if let Some(level) = line.level {
            trace::write(level, &self.own_id, line.target, &line.text);
        }
        let table = self.table.read();
        let mut is_received = table.closed;
        for sub in &table.subs {
            if let Some(note) = line.event(sub.filter.kinds) {
                sub.queue.offer_note(sub.ticket, &note);
                is_received = true;
            }
        }
        if !is_received {
            self.backlog.lock().keep(line);
        }
    }

    pub(super) fn warn(
        &self,
        cause: &str,
        level: Option<Level>,
        status: Status,
        target: &'static str,
        text: &str,
    ) {
        let text = format!("{text}. See {TROUBLESHOOTING}#{cause}").into();
        self.line(Line { level, warning: Some(status), target, text });
    }

    pub(super) fn logs(&self, level: Level) -> bool {
        level as i32 <= self.log_level.load(Ordering::Relaxed)
    }

    /// Removes a subscription from the table.
    pub(super) fn remove(&self, sub: u64) -> Option<Sub> {
        let mut table = self.table.write();
        let at = table.subs.iter().position(|s| s.id == sub)?;
        let removed = table.subs.remove(at);
        self.note_wanted(&table);
        Some(removed)
    }
}

impl Warner for Registry {
    fn name_strays(&self, entries: &[Entry]) {
        if entries.is_empty() {
            return;
        }
        let Some(text) = self.strays.lock().warning(entries) else { return };
        let level = Some(Level::Warn).filter(|level| self.logs(*level));
        self.warn("merge", level, Status::WrongType, "store", &text);
    }
}

impl Subscriptions for Registry {
    fn forget(&self, sub: u64) {
        drop(self.remove(sub));
    }
}
