//! The part of a hub that its queues share: the subscriptions, and what they read from.
//!
//! [`crate::store::events::hub`] offers the changes. Queues refer to the registry, so that a closed
//! queue removes its subscriptions.

use std::hash::BuildHasher;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use crate::collections::hash::HashState;
use crate::error::Status;
use crate::lock::{Mutex, RwLock};
use crate::model::event::Level;
use crate::model::{Histogram, LifeId};
use crate::store::entries::entry::Entry;
use crate::store::entries::journals::Journals;
use crate::store::events::filter::CHANGES;
use crate::store::events::lines::{Backlog, Line, LineSink};
use crate::store::events::queue::{Change, Mailboxes, Note, Queue, Subscriptions};
use crate::store::events::table::{Sub, SubTable};
use crate::store::members::{MemberView, Members};
use crate::store::merge::Merge;
use crate::store::merge::strays::{Strays, Warner};
use crate::time::Time;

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
    /// The life whose entries are offered quietly, or 0. See `Hub::in_one_batch`.
    pub(super) quiet_life: AtomicU64,
    /// The queues that have got such offers. No other lock is taken under this one.
    pub(super) unannounced: Mutex<Vec<Arc<Queue>>>,
    pub(super) sink: OnceLock<Box<dyn LineSink>>,
    pub(super) mailboxes: OnceLock<Arc<Mailboxes>>,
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
        self.wanted.store(table.wanted(), Ordering::Relaxed);
    }

    pub(super) fn entry(&self, entry: &Entry, change: Change, now: Time) {
        if !self.wants(CHANGES) {
            return;
        }
        let life = &entry.head().life;
        let (mut hash, mut is_banned) = (None, None);
        self.table.read().each_of_key(life.id.as_str(), entry.key_bytes(), |sub| {
            // A view hides a banned member's entries itself.
            let is_heard = sub.filter.view || change == Change::Forgotten;
            if sub.wants_entry(entry, &self.own_id)
                && (is_heard
                    || !*is_banned.get_or_insert_with(|| self.members.is_banned(life.nonce)))
            {
                let hash = *hash.get_or_insert_with(|| self.hash_entry(entry));
                if self.quiet_life.load(Ordering::Relaxed) != life.nonce.0 {
                    sub.queue.offer_entry(sub.ticket, entry, hash, change, now);
                } else if sub.queue.offer_entry_quietly(sub.ticket, (entry, hash), change, now) {
                    self.unannounced.lock().push(sub.queue.clone());
                }
            }
        });
    }

    /// Whether an initial entry of the subscription `sub` is hidden because its member is banned.
    pub(super) fn hides(&self, sub: u64, entry: &Entry) -> bool {
        let nonce = entry.head().life.nonce;
        if !self.members.is_banned(nonce) {
            return false;
        }
        if self.table.read().get(sub).is_some_and(|sub| sub.owed.contains(&nonce)) {
            return true; // noted with an earlier entry; `unbanned` delivers all of them
        }
        if let Some(owed) = self.table.write().owed_mut(sub) {
            owed.insert(nonce);
        }
        // Lifting a ban changes the table of members first and then reads `owed`, so one of the two
        // sees the other.
        let hides = self.members.is_banned(nonce);
        if !hides && let Some(owed) = self.table.write().owed_mut(sub) {
            owed.remove(&nonce);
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
            table.iter().filter(|sub| sub.filter.kinds & kind != 0 && wants(sub)).peekable();
        if subs.peek().is_some() {
            let note = note();
            subs.for_each(|sub| sub.queue.offer_note(sub.ticket, &note));
        }
    }

    pub(super) fn line(&self, line: Line) {
        if let Some(sink) = self.sink.get() {
            sink.offer(&line);
        }
        let table = self.table.read();
        let mut is_received = table.closed;
        for sub in table.iter() {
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
        let removed = table.remove(sub)?;
        self.note_wanted(&table);
        Some(removed)
    }
}

impl Warner for Registry {
    fn name_strays(&self, merge: Merge, entries: &[Entry]) {
        if entries.is_empty() {
            return;
        }
        let Some(text) = self.strays.lock().warning(merge, entries) else { return };
        let level = Some(Level::Warn).filter(|level| self.logs(*level));
        self.warn("merge", level, Status::WrongType, "store", &text);
    }
}

impl Subscriptions for Registry {
    fn forget(&self, sub: u64) {
        drop(self.remove(sub));
    }
}
