//! The state of one node: entries, members, subscriptions. API calls read and write it without
//! waiting for the engine.
//!
//! May use `config`, `wire` (to read and export values) and the layers below. Called by the engine,
//! which alone applies entries of other members, and by the runtime and the C ABI. Knows no packets
//! or peers, and has no timer.
//!
//! Locks are taken in this order: the shared values', the writer's (own entries), a consensus
//! check's or the service cache's, a shard's (one look-up or one write), the subscription table's,
//! a queue's, the members'. Changes are offered to subscriptions under the lock that orders the
//! writes of their owner, so that each (member, key) is reported in order.

mod alerts;
mod announced;
pub mod consensus;
pub mod drains;
pub mod entries;
pub mod events;
pub mod export;
mod flush;
pub(crate) mod goal;
pub mod leaders;
pub mod members;
pub mod merge;
pub mod messages;
pub(crate) mod news;
pub mod orders;
mod owners;
mod redaction;
mod rejected;
mod roster;
pub mod services;
pub mod shared;
pub mod statistics;

pub use entries::writer::SetRequest;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::config::settings::Settings;
use crate::error::{Error, Status};
use crate::lock::{Mutex, RwLock};
use crate::model::event::{Level, kind};
use crate::model::{ClaimRef, LifeId, LifeRef, MemberStatus, NodeState, keys};
use crate::store::entries::entry::EntryView;
use crate::store::entries::entry::{Entry, TypeUrl};
use crate::store::entries::{interner, order, shards, writer};
use crate::store::events::lines::Line;
use crate::store::events::queue::Note;
use crate::store::events::{hub, queue};
use crate::store::members::contacts;
use crate::store::members::owners::is_eligible;
use crate::store::merge::{Merge, Merged};
use crate::store::news::News;
use crate::store::shared::counters::invalidate_all_for;
use crate::time::Time;

/// Number of initial entries that are checked under one hold of the members' lock, which bounds how
/// long the engine waits for it.
const INITIAL_PIECE: usize = 1024;

/// Notifications to the layer above. Called from any thread, partly under the store's locks: an
/// implementation must be quick and must not call the store.
pub trait Waker: Send + Sync {
    /// Requests that the engine is driven, because own entries changed.
    fn wake_engine(&self);
    /// Reports a change that a caller may wait for: state, members, synced, the end of leaving.
    fn progress(&self);
    /// Reports that shared values need a save, or that a caller waits for one.
    fn wake_saver(&self) {}
    /// Reports that the request with this watch has ended. Its callers ignore [`Waker::progress`].
    fn wake_request(&self, _watch: u64) {}
    /// Reports a change of the node's state, which can end the wait for any request.
    fn wake_all_requests(&self) {}
}

#[derive(Debug)]
struct Progress {
    state: NodeState,
    why: String,
    leave: Option<bool>,
}

/// The entries, members and subscriptions of one node.
pub struct Store {
    /// This node's life.
    own: LifeId,
    /// The members, as readers see them.
    pub members: Arc<members::Members>,
    /// The contacts of members, shared with the other nodes of the process.
    pub contacts: Arc<contacts::Contacts>,
    /// The subscriptions.
    pub hub: hub::Hub,
    pub(crate) alerts: alerts::Alerts,
    pub(crate) job_failures: leaders::failures::JobFailures,
    rejected: rejected::Rejected,
    checks: consensus::Checks,
    announcements: announced::Tickets,
    /// The watches for goals that have no result yet, by their ids.
    goals: Mutex<BTreeMap<u64, Arc<goal::GoalWatch>>>,
    roster: Mutex<roster::Shown>,
    /// The candidacies of this node.
    seats: Mutex<Vec<Arc<leaders::Seat>>>,
    /// Set from [`Store::wind_down_jobs`] until [`Store::stop_jobs`], for the jobs added meanwhile.
    are_jobs_winding_down: AtomicBool,
    services: services::Services,
    drain: drains::Applied,
    shared: shared::Shared,
    pub(crate) messages: messages::Messages,
    /// Changes that the engine's services have not seen yet.
    pub(crate) news: Arc<news::Inbox>,
    /// The setting `roster_key`, which is fixed, for reads without a lock.
    roster_key: Box<str>,
    pub(crate) flush: flush::FlushState,
    shards: shards::Shards,
    types: interner::Interner,
    writer: Mutex<writer::Writer>,
    /// Held while an entry is appended to an own journal. Taken before the writer's lock.
    appends: Mutex<entries::eviction::OwnJournals>,
    /// The host's statistics.
    pub statistics: statistics::Statistics,
    settings: RwLock<Arc<Settings>>,
    progress: Mutex<Progress>,
    is_frozen: AtomicBool,
    /// The state is failed. Reads check it without a lock.
    has_failed: AtomicBool,
    waker: Arc<dyn Waker>,
}

impl Store {
    /// An empty store of the node whose events carry the id `node`.
    pub fn new(node: u64, life: LifeRef, settings: Arc<Settings>, waker: Arc<dyn Waker>) -> Store {
        Store::sharing(node, life, settings, waker, Arc::default())
    }

    /// Like [`Store::new`], with contacts shared with other stores.
    pub fn sharing(
        node: u64,
        life: LifeRef,
        settings: Arc<Settings>,
        waker: Arc<dyn Waker>,
        contacts: Arc<contacts::Contacts>,
    ) -> Store {
        let members = Arc::new(members::Members::default());
        if !settings.message_grace.is_zero() && !settings.observer {
            members.enable_grace();
        }
        let hub = hub::Hub::new(node, life.id.as_str(), members.clone());
        hub.set_log_level(settings.log_level);
        let engine = waker.clone();
        let wake_engine = Box::new(move || engine.wake_engine());
        Store {
            own: life.nonce,
            news: hub.journals().news.clone(),
            hub,
            alerts: alerts::Alerts::default(),
            job_failures: leaders::failures::JobFailures::default(),
            rejected: rejected::Rejected::default(),
            checks: consensus::Checks::default(),
            announcements: announced::Tickets::default(),
            goals: Mutex::default(),
            roster: Mutex::default(),
            seats: Mutex::default(),
            are_jobs_winding_down: AtomicBool::new(false),
            services: services::Services::default(),
            drain: drains::Applied::default(),
            shared: shared::Shared::default(),
            messages: messages::Messages::new(&settings, wake_engine),
            roster_key: settings.roster_key.as_str().into(),
            flush: flush::FlushState::default(),
            members,
            contacts,
            shards: shards::Shards::default(),
            types: interner::Interner::default(),
            writer: Mutex::new(writer::Writer::new(life)),
            appends: Mutex::default(),
            statistics: statistics::Statistics::default(),
            settings: RwLock::new(settings),
            progress: Mutex::new(Progress {
                state: NodeState::Starting,
                why: String::new(),
                leave: None,
            }),
            is_frozen: AtomicBool::new(false),
            has_failed: AtomicBool::new(false),
            waker,
        }
    }

    /// The settings in force.
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.read().clone()
    }

    /// Writes a log line if the settings allow this level. `target` is the part of the library that
    /// logs.
    pub fn log(&self, level: Level, target: &'static str, text: impl FnOnce() -> String) {
        if self.logs(level) {
            let text = text().into();
            self.hub.line(Line { level: Some(level), warning: None, target, text });
        }
    }

    /// Reports a problem: as a warning to hosts that want warnings, to the others as a log line of
    /// this level. The text gets a link to the heading `cause` in docs/troubleshooting.md.
    pub fn warn(
        &self,
        cause: &str,
        level: Level,
        status: Status,
        target: &'static str,
        text: &str,
    ) {
        if !self.is_frozen() {
            let level = Some(level).filter(|level| self.logs(*level));
            self.alerts.raise(cause, text);
            self.hub.warn(cause, level, status, target, text);
        }
    }

    fn logs(&self, level: Level) -> bool {
        self.hub.logs(level) && !self.is_frozen()
    }

    /// Puts new settings in force.
    pub fn set_settings(&self, settings: Arc<Settings>) {
        self.hub.set_log_level(settings.log_level);
        self.messages.buffer.set_limit(settings.max_message_buffer);
        let min = settings.owners_min;
        let former = std::mem::replace(&mut *self.settings.write(), settings);
        if former.owners_min != min && self.is_synced() {
            self.hub.owners(|_| true);
        }
    }

    /// The visible entries under `key`, of one member or of all present ones, ordered by member id.
    /// With `departed` also those of dead, left and banned members whose state is still kept.
    pub fn get(
        &self,
        now: Time,
        member: Option<&str>,
        key: &str,
        departed: bool,
    ) -> Vec<EntryView> {
        if let Some(id) = member {
            return self.get_of(now, id, key, departed).into_iter().collect();
        }
        let mut found = Vec::new();
        self.shards.each_of_key(key, |entry| push_view(&mut found, entry, now));
        self.keep_present(&mut found, departed);
        found.sort_by(|a, b| a.entry.head().life.id.cmp(&b.entry.head().life.id));
        found
    }

    /// Fills in the statuses, and without `departed` drops entries of members that are not present.
    /// Always drops entries of removed members, which leave the shards a little later.
    fn keep_present(&self, found: &mut Vec<EntryView>, departed: bool) {
        self.members.with_status(|status| {
            found.retain_mut(|view| {
                let Some(status) = status(view.entry.head().life.nonce) else { return false };
                view.status = status;
                departed || status.is_present()
            });
        });
    }

    /// The visible entry of one present member under `key`. With `departed` also of a dead, left or
    /// banned member whose state is still kept.
    pub fn get_of(&self, now: Time, member: &str, key: &str, departed: bool) -> Option<EntryView> {
        let (nonce, status) =
            self.members.find(member).filter(|(_, status)| departed || status.is_present())?;
        let entry = self.shards.get(key, nonce).filter(|e| e.is_visible(now))?;
        Some(EntryView { entry, status, read_at: now, gap: false })
    }

    /// Like [`Store::get`], for every key that begins with `prefix`, ordered by member id and key.
    /// Includes reserved keys only if `prefix` begins like them.
    pub fn get_prefix(
        &self,
        now: Time,
        member: Option<&str>,
        prefix: &str,
        departed: bool,
    ) -> Vec<EntryView> {
        let mut found = order::Collector::new(prefix);
        self.shards.each_of_prefix(prefix, |entry| {
            if entry.is_visible(now)
                && keys::is_visible_to(entry.key_bytes(), Some(prefix.as_bytes()))
                && member.is_none_or(|id| entry.head().life.id.as_str() == id)
            {
                found.add(entry);
            }
        });
        let statuses: Vec<_> = self.members.with_status(|status| {
            let shown = |owner| status(owner).filter(|status| departed || status.is_present());
            found.owners().map(shown).collect()
        });
        found.finish(&statuses, now)
    }

    /// The number of entries that [`Store::get`] or [`Store::get_prefix`] finds at all present
    /// members.
    pub fn count(&self, now: Time, key: &str, is_prefix: bool) -> usize {
        let mut counts = Vec::new();
        if is_prefix {
            counts = self.shards.count_prefix(now, key);
        } else {
            self.shards.each_of_key(key, |entry| {
                counts.push((entry.head().life.nonce, usize::from(entry.is_visible(now))));
            });
        }
        self.members.with_status(|status| {
            counts.retain(|(life, _)| status(*life).is_some_and(MemberStatus::is_present));
        });
        counts.iter().map(|(_, count)| count).sum()
    }

    /// What follows `prefix` in the keys of the present members.
    pub(crate) fn names_under(&self, now: Time, prefix: &str) -> BTreeSet<String> {
        let found = self.get_prefix(now, None, prefix, false);
        found.iter().map(|view| view.key()[prefix.len()..].to_owned()).collect()
    }

    /// How the values of all present members under `key` merge, as an entry of this node. `None` if
    /// there is no result, as at a node that is not synced.
    pub fn merged(&self, now: Time, key: &str, merge: Merge) -> Option<EntryView> {
        if !self.is_synced() {
            return None;
        }
        let (mut merged, version) = (Merged::new(merge), self.members.version());
        for view in self.get(now, None, key, false) {
            merged.set(&view.entry.head().life.id, Some(&view.entry));
        }
        self.hub.name_strays(merge, &merged.take_strays().1);
        // Members may go right after the node has lost its view.
        let outcome = Some(merged.result(self.members.present()).filter(|_| self.is_synced())?);
        if self.members.version() != version && merged.lacks_one_of(&self.members) {
            return None;
        }
        let life = self.writer.lock().life.clone();
        let entry = queue::merging::entry_of(&life, key, 0, now, &outcome);
        Some(EntryView { entry, status: self.members.status(life.nonce), read_at: now, gap: false })
    }

    /// This node's own entry under `key`, whatever the node's status is.
    pub fn get_own(&self, now: Time, key: &str) -> Option<EntryView> {
        let nonce = self.writer.lock().life.nonce;
        let entry = self.shards.get(key, nonce).filter(|e| e.is_visible(now))?;
        let status = self.members.status(nonce);
        Some(EntryView { entry, status, read_at: now, gap: false })
    }

    /// Subscribes; see [`hub::Hub::subscribe`].
    pub fn subscribe(
        &self,
        now: Time,
        mut filter: hub::Filter,
        queue: &Arc<queue::Queue>,
        sub: u64,
        tag: u64,
    ) -> Result<(), hub::SubscribeError> {
        let (key, is_prefix) = (filter.key.clone(), filter.prefix);
        filter.since = self.is_synced().then_some(now);
        if let (hub::Subject::Service, Some(name)) = (filter.subject, &key) {
            // The first change is compared with this offer.
            self.offer(now, name);
        }
        if filter.is_shared() {
            let index = self.shared.index.read();
            return self.hub.subscribe(filter, queue, sub, tag, &mut |offer| {
                let all = index.find(key.as_deref().unwrap_or(""), is_prefix || key.is_none());
                let all = all.take_while(|_| !self.is_hiding_shared());
                offer(&all.filter(|entry| !entry.head().deleted).cloned().collect::<Vec<_>>());
            });
        }
        self.hub.subscribe(filter, queue, sub, tag, &mut |offer| {
            let mut found = Vec::new();
            let add = |entry: &Entry| found.extend(entry.is_visible(now).then(|| entry.clone()));
            match &key {
                Some(key) if !is_prefix => self.shards.each_of_key(key, add),
                prefix => self.shards.each_of_prefix(prefix.as_deref().unwrap_or(""), add),
            }
            for entries in found.chunks(INITIAL_PIECE) {
                let mut kept = entries.to_vec();
                self.members.with_status(|status| {
                    kept.retain(|entry| status(entry.head().life.nonce).is_some());
                });
                offer(&kept);
            }
        })
    }

    /// The state of the node.
    pub fn state(&self) -> NodeState {
        self.progress.lock().state
    }

    /// Fails if the node has stopped, because its id was taken. What it knows of others then stays
    /// as it was, and would be a false answer.
    pub fn check_current(&self) -> Result<(), Error> {
        if self.has_failed.load(Ordering::Relaxed) {
            return Err(Error::new(Status::IdTaken, self.state_and_why().1));
        }
        Ok(())
    }

    /// The state of the node, and the reason for it.
    pub fn state_and_why(&self) -> (NodeState, String) {
        let progress = self.progress.lock();
        (progress.state, progress.why.clone())
    }

    /// Sets the state, and reports it if it changed. `Failed` ends the subscriptions, see
    /// [`hub::Hub::finish`]. For `Left` call [`Store::set_left`].
    pub fn set_state(&self, state: NodeState, why: &str) {
        self.change_state(state, why, None);
        if state == NodeState::Failed {
            self.hub.finish(Status::Failed, format!("the node has failed: {why}"));
        }
    }

    /// Notes that the node has left, and whether enough members acknowledged it. Ends the
    /// subscriptions like `Failed`.
    pub fn set_left(&self, acknowledged: bool, why: &str) {
        if self.is_frozen() {
            return;
        }
        self.warn_if_last_holder();
        if self.has_saver() {
            self.change_state(NodeState::Left, why, None);
            return self.report_left_when_saved(acknowledged);
        }
        self.change_state(NodeState::Left, why, Some(acknowledged));
        self.hub.finish(Status::Left, format!("the node has left the cluster: {why}"));
    }

    /// The rest of [`Store::set_left`] for a node that had to save its shared values first.
    fn report_left(&self, acknowledged: bool, loss: Option<String>) {
        let mut progress = self.progress.lock();
        if progress.leave.is_none() {
            progress.leave = Some(acknowledged);
            progress.why = loss.unwrap_or_else(|| progress.why.clone());
        }
        drop(progress);
        self.check_goals();
        let why = self.state_and_why().1;
        self.hub.finish(Status::Left, format!("the node has left the cluster: {why}"));
    }

    /// Hides the coming departure from the host: state and members stay, writes are accepted and
    /// nothing is logged. A later call that leaves has nothing to wait for.
    pub fn freeze(&self) {
        self.is_frozen.store(true, Ordering::SeqCst);
        self.messages.reception.close();
        self.progress.lock().leave.get_or_insert(true);
    }

    /// Shows a hidden departure, because the host leaves itself and may wait for its readers.
    pub fn thaw(&self) {
        if self.is_frozen.swap(false, Ordering::SeqCst) {
            self.refuse_writes(Some(Status::Left));
            self.set_left(true, "the process is exiting");
        }
    }

    /// Whether [`Store::freeze`] is in force.
    pub fn is_frozen(&self) -> bool {
        self.is_frozen.load(Ordering::SeqCst)
    }

    fn change_state(&self, state: NodeState, why: &str, leave: Option<bool>) {
        {
            let mut progress = self.progress.lock();
            if progress.state == state || self.is_frozen() {
                return;
            }
            // Together, because callers that see the state look for the result once more.
            progress.state = state;
            progress.leave = leave.or(progress.leave);
            progress.why = why.to_owned();
            let has_failed = state == NodeState::Failed;
            if self.has_failed.load(Ordering::Relaxed) != has_failed {
                invalidate_all_for(|| self.has_failed.store(has_failed, Ordering::Relaxed));
            }
        }
        self.hub.node_state(state as i32, why);
        self.waker.wake_all_requests();
        self.news.add(News::VIEW);
        self.check_state();
        self.check_goals();
    }

    /// Whether this node has held the same state as a peer since it began or lost its view, or has
    /// no seeds.
    pub fn is_synced(&self) -> bool {
        self.hub.is_synced()
    }

    /// Notes that the node is synced, and reports it if it was not.
    pub fn set_synced(&self) {
        if self.sync_shared() {
            self.hub.synced();
            self.on_synced_changed();
        }
    }

    /// Notes that the node's view is no longer complete.
    pub fn set_unsynced(&self) {
        if !self.is_frozen() && self.hub.set_synced(false) {
            self.on_synced_changed();
        }
    }

    fn on_synced_changed(&self) {
        self.news.add(News::VIEW);
        self.hub.owners(|_| true);
        self.check_state();
        self.check_goals();
    }

    /// Whether enough members acknowledged the departure; `None` until leaving has ended.
    pub fn leave_result(&self) -> Option<bool> {
        self.progress.lock().leave
    }

    /// Reports the end of the delivery `watch`: `OK`, or the status that says why the members will
    /// never hold the entry.
    pub fn report_delivery(&self, watch: u64, code: i32, text: &str) {
        let note = Note { kind: kind::HELD, code, text: text.into(), ..Note::default() };
        self.hub.watch(watch, &note);
        self.waker.progress();
    }

    /// Ends the subscriptions of a watch that its host has freed. Does nothing if they have ended.
    pub fn end_watch(&self, watch: u64) {
        self.hub.end_watch(watch);
    }

    /// Requests that the engine is driven again, because one wake-up does a bounded amount of work.
    pub fn wake_engine(&self) {
        self.waker.wake_engine();
    }

    /// The shared form of a type URL.
    pub fn type_url(&self, url: &str) -> TypeUrl {
        self.types.intern(url)
    }

    /// The entry that the life `nonce` has under `key`, tombstones and expired ones included.
    pub fn entry(&self, key: &str, nonce: LifeId) -> Option<Entry> {
        self.shards.get(key, nonce)
    }

    /// Puts an entry where readers find it. Returns the version that it replaces.
    fn place(&self, entry: &Entry) -> Option<Entry> {
        let old = self.shards.put(entry.clone());
        if entry.key_bytes().starts_with(keys::JOURNAL_PREFIX.as_bytes()) {
            self.hub.journals().put(entry, old.as_ref());
        } else if entry.key_bytes().starts_with(keys::TOPIC_PREFIX.as_bytes()) {
            self.messages.interest.note_arrival(entry);
            self.messages.broadcasts.note_interest(entry, old.as_ref());
        }
        self.note_for_services(entry);
        old
    }

    /// Lets the engine look at an entry that has come or gone, if a service of it owns the key.
    fn note_for_services(&self, entry: &Entry) {
        self.invalidate_offer(entry);
        match news::of_key(entry.key_bytes(), &self.roster_key) {
            Some(News::SHARED) => self.note_carried(entry),
            Some(news) => self.news.add(news),
            None => {}
        }
    }

    /// Shows readers the journals of a life up to the sequence number `to`, because all its entries
    /// up to there have arrived.
    pub fn show_journals(&self, life: &LifeRef, to: u64) {
        for appended in self.hub.journals().complete(life, to) {
            self.hub.appended(&appended);
        }
    }

    /// Stores an entry of another member and notifies subscriptions. Returns the version that it
    /// replaces.
    ///
    /// A delete of an entry that was not visible is not reported, because the engine reports
    /// expired entries before it applies anything at the same time.
    pub fn apply(&self, entry: &Entry, now: Time) -> Option<Entry> {
        let old = self.place(entry);
        if let Some(wrong) = old.as_ref().filter(|old| old.seq() >= entry.seq()) {
            // A correction. Views would take it for a late version.
            self.hub.entry_forgotten(wrong);
        }
        if self.members.orphans.contains(entry.head().life.nonce) {
            return old;
        }
        if entry.key_bytes().starts_with(keys::SHARED_PREFIX.as_bytes()) {
            self.take_in(now, entry);
        }
        if entry.is_visible(now) || old.as_ref().is_some_and(|old| old.is_visible(now)) {
            self.notify_written(entry, old.as_ref(), now);
        }
        old
    }

    /// Notifies subscriptions and consensus checks of the version that has replaced `old`.
    fn notify_written(&self, entry: &Entry, old: Option<&Entry>, now: Time) {
        if old.is_some_and(|old| !old.head().deleted) {
            return self.notify_changed(entry, now);
        }
        self.hub.entry_added(entry, now);
        self.check_entry(entry, now);
        self.report_offer(entry, now);
    }

    /// Notifies subscriptions and consensus checks of an entry that was set or deleted.
    pub fn notify_changed(&self, entry: &Entry, now: Time) {
        self.hub.entry_changed(entry, now);
        self.check_entry(entry, now);
        self.report_offer(entry, now);
    }

    /// Notifies subscriptions and consensus checks of an entry whose time to live is over.
    pub fn notify_expired(&self, entry: &Entry, now: Time) {
        if self.is_frozen() || self.members.orphans.contains(entry.head().life.nonce) {
            return;
        }
        self.hub.entry_expired(entry, now);
        if self.entry(entry.key(), entry.head().life.nonce).is_none() {
            self.hub.entry_forgotten(entry);
        }
        self.check_entry(entry, now);
        self.report_offer(entry, now);
    }

    /// Notifies subscriptions that a key ended while its member was banned. `entry` is the
    /// tombstone or the expired version; if neither is kept any more, the version before it.
    pub fn notify_gone(&self, entry: &Entry, now: Time) {
        if entry.head().deleted {
            self.notify_changed(entry, now);
        } else {
            self.notify_expired(entry, now);
        }
    }

    /// Removes an entry if it is still this version; causes no event except in views. Used for
    /// tombstones, and for all entries of a removed member.
    pub fn forget(&self, entry: &Entry) -> bool {
        let taken = self.shards.take(entry.key(), entry.head().life.nonce, entry.seq());
        if taken.is_some() && entry.key_bytes().starts_with(keys::JOURNAL_PREFIX.as_bytes()) {
            self.hub.journals().forget(entry);
        }
        self.note_for_services(entry);
        taken.inspect(|entry| self.hub.entry_forgotten(entry)).is_some()
    }

    /// Adds or replaces a life in the table of members. `view` shows `claim`.
    pub fn put_member(&self, view: &members::MemberView, claim: &ClaimRef, now: Time) {
        self.change_members(&[], &[(view.clone(), claim.clone())], now);
    }

    /// Removes a life from the table of members.
    pub fn remove_member(&self, life: LifeId, now: Time) {
        self.change_members(&[life], &[], now);
    }

    /// Removes lives from the table of members, and adds or replaces others. Readers and consensus
    /// checks see all of it or nothing. [`Store::member_changed`] must follow for each member id.
    pub fn change_members(
        &self,
        removed: &[LifeId],
        shown: &[(members::MemberView, ClaimRef)],
        now: Time,
    ) {
        if !self.is_frozen() {
            let lives = removed.iter().copied().chain(shown.iter().map(|(_, claim)| claim.nonce));
            let mut moved = Vec::new();
            self.check_members(lives.clone(), now, || moved = self.members.change(removed, shown));
            self.news.add(News::VIEW);
            self.update_offers_of(lives, now);
            if !moved.is_empty() && self.is_synced() {
                self.hub.owners(|tag| moved.iter().any(|m| is_eligible(m.status, &m.contact, tag)));
            }
        }
    }

    /// Follows a member's becoming synced, which causes no member event.
    pub(crate) fn member_stage_changed(&self) {
        self.check_goals();
    }

    /// Notifies subscriptions of a change of a member, which `members` has already.
    pub fn member_changed(&self, kind: u32, view: &members::MemberView) {
        if self.is_frozen() {
            return;
        }
        self.hub.member(kind, view);
        self.check_goals();
    }
}

/// Adds an entry if it is visible. [`Store::keep_present`] fills in the status later, without the
/// shard's lock.
fn push_view(found: &mut Vec<EntryView>, entry: &Entry, now: Time) {
    if entry.is_visible(now) {
        let (entry, status) = (entry.clone(), MemberStatus::Left);
        found.push(EntryView { entry, status, read_at: now, gap: false });
    }
}
