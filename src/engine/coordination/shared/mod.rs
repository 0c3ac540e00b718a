//! Shared values: keeps one present member as the carrier of each winning version.
//!
//! The store knows the winners. This service publishes one again if its carrier is gone, and
//! deletes this node's copy if another one is better. docs/protocol/shared.md has the rules.
//!
//! No frames, because versions are entries. Uses the timer `Shared`. May call membership and the
//! store.

mod agenda;
mod doubt;
mod heirs;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::coordination::succession::{Successors, TURN, precedence};
use crate::engine::membership::local;
use crate::engine::timers::Timer;
use crate::error::{Status, shown};
use crate::model::event::Level;
use crate::model::keys::{key, shared_key};
use crate::model::{LifeId, MemberStatus, NodeState};
use crate::store::SetRequest;
use crate::store::entries::entry::Entry;
use crate::store::news::News;
use crate::store::shared::index::{Rank, carried_rank, rank};
use crate::store::shared::mark::Mark;
use crate::time::Time;
use agenda::Agenda;
use doubt::{Absence, Doubt};

/// Time for which a copy stays after its write, even if it is outdated. A host has that long to
/// begin its wait for a proof of delivery, which the deletion of the copy would satisfy too.
const LINGER: Duration = Duration::from_secs(5);

/// Delay before retrying a handoff that ran out of memory. Joining nodes wait for it.
const MEMORY_RETRY: Duration = Duration::from_secs(1);

/// Maximum number of keys in one look, so that packets and timers do not wait for long.
const KEYS_MAX: usize = 2048;

/// Maximum number of orphans that one check of the invariants reads.
const CHECKED_MAX: usize = 64;

/// This node as a carrier.
#[derive(Debug, Default)]
pub(crate) struct Carrier {
    agenda: Agenda,
    /// Keys whose winner has no carrier, and since when.
    orphans: BTreeMap<Box<str>, Time>,
    /// The orphans that a joining node must wait for.
    urgent: BTreeSet<Box<str>>,
    /// The members with copies, and whether each counted as a carrier at the last look.
    carriers: BTreeMap<LifeId, bool>,
    /// Keys with copies of banned members, which count when the ban is lifted.
    withheld: BTreeSet<Box<str>>,
    /// This node could publish at the last look.
    could_write: bool,
    /// Not all keys have had their look since a carrier has changed.
    is_reviewing: bool,
    doubt: Option<Doubt>,
    /// A very long absence, until this node meets a synced member.
    absence: Option<Absence>,
    /// See [`Mark::history`]. `None`: it is inherited when the mark is next published.
    history: Option<Time>,
    /// The history in the published mark.
    published_history: Option<Time>,
    /// This node has had no room for a version.
    has_refused: bool,
}

/// What the keys of one look have in common.
struct Look {
    /// The lowest sequence number whose delivery a host waits for.
    awaited: Option<u64>,
    /// Read at the first orphan.
    heirs: Option<Successors>,
    /// This node leaves, so it cannot wait for its turn.
    is_last: bool,
}

fn can_write(cx: &Context) -> bool {
    cx.members.role().writes()
        && cx.store.is_synced()
        && cx.is_staying()
        && cx.store.state() != NodeState::Banned
}

/// Whether the copies of a member carry their values. Those of a suspect may never reach a
/// newcomer, which can hold that member dead and still equal its peers.
fn is_carrier(cx: &Context, life: LifeId) -> bool {
    let status = cx.store.members.status(life);
    let is_suspect = status == MemberStatus::Suspect && life != cx.me();
    status.is_present() && !(is_suspect && heirs::has_newcomer(cx))
}

impl Carrier {
    /// Plans a look if the news may concern shared values.
    pub(crate) fn on_news(&mut self, cx: &mut Context, news: News) {
        if news.has(News::VIEW) {
            self.follow_view(cx);
        }
        if news.has(News::SHARED) || self.agenda.next() <= cx.now {
            cx.timers.hasten(Timer::Shared, cx.now);
        }
    }

    /// Reviews all keys if a carrier has come or gone, or this node may write again or no more.
    fn follow_view(&mut self, cx: &Context) {
        if self.could_write != can_write(cx)
            || self.carriers.iter().any(|(life, was)| is_carrier(cx, *life) != *was)
        {
            self.review_all(cx);
        }
    }

    /// Publishes this node's mark, from the time at which it is synced and the cluster has had a
    /// shared value. It outlasts the values, so that their deletion is never forgotten.
    fn announce(&mut self, cx: &mut Context) {
        let former = cx.store.mark_of(cx.me());
        if former.is_none() && !can_write(cx) {
            return;
        }
        let is_needed = former.is_some() || cx.store.shared_size().0 > 0;
        if !is_needed && self.has_refused {
            return; // a writer would take the mark for a promise to keep its value
        }
        let history = self.history.or_else(|| doubt::inherited_history(cx));
        self.history = history.or(is_needed.then_some(cx.now));
        if self.history.is_none() {
            return;
        }
        // Only newcomers need it, and each change is a message to all.
        let has_orphans = (self.is_reviewing || !self.urgent.is_empty()) && heirs::has_newcomer(cx);
        let mark = Mark { doubts: self.doubt.is_some(), has_orphans, history: self.history };
        // Fails only if this node has left or failed, and then it inherits nothing.
        if former.map(|former| Mark { history: self.published_history, ..former }) != Some(mark) {
            self.published_history = self.history;
            let (type_url, value) = mark.encode(cx.now);
            let _ = local::publish(cx, key::SHARES, Some(SetRequest::if_changed(type_url, &value)));
        }
    }

    fn review_all(&mut self, cx: &Context) {
        (self.could_write, self.is_reviewing) = (can_write(cx), cx.store.shared_size().0 > 0);
        self.carriers.clear();
        for key in cx.store.shared_keys().into_iter().chain(std::mem::take(&mut self.withheld)) {
            self.agenda.hasten(&key, cx.now);
        }
    }

    /// Looks at the keys that are due. `awaited`: the lowest sequence number whose delivery a host
    /// waits for.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context, awaited: Option<u64>) {
        self.look(cx, &mut Look { awaited, heirs: None, is_last: false }, KEYS_MAX);
    }

    /// Publishes the winners that nobody carries, because this node may be the last that has them.
    pub(crate) fn on_leave(&mut self, cx: &mut Context) {
        debug_assert!(cx.is_staying(), "orphans are published before the departure");
        if self.doubt.take_if(|doubt| !doubt.has_witness(cx)).is_some() {
            self.review_all(cx);
        }
        self.orphans.keys().for_each(|key| self.agenda.hasten(key, cx.now));
        self.look(cx, &mut Look { awaited: Some(0), heirs: None, is_last: true }, usize::MAX);
    }

    /// Publishes every winner, because no other synced member stays.
    pub(crate) fn republish_all(&self, cx: &mut Context) {
        debug_assert!(!cx.is_staying(), "only a leaving node duplicates other members' copies");
        for key in cx.store.shared_keys() {
            let winner = cx.store.shared_version(&key).filter(|one| !self.is_doubted(cx, one));
            let own = cx.store.entry(&shared_key(&key), cx.me());
            if own.and_then(|own| carried_rank(&own, cx.now)) < winner.as_ref().map(rank) {
                carry(cx, &key, "no other synced member stays");
            }
        }
    }

    /// Checks the agenda, the orphans and the timer. For the simulator.
    pub(crate) fn check_invariants(&self, cx: &Context) -> Result<(), String> {
        let is_planned = |key: &str| self.agenda.time_of(key).is_some();
        let broken = if !self.agenda.is_consistent() {
            "the indexes of the agenda differ"
        } else if cx.timers.get(Timer::Shared) > self.agenda.next().max(cx.now) {
            "a key is due before the timer"
        } else if !self.orphans.keys().take(CHECKED_MAX).all(|key| is_planned(key)) {
            "an orphan has no turn planned"
        } else if !self.urgent.iter().take(CHECKED_MAX).all(|key| self.orphans.contains_key(key)) {
            "joining nodes wait for a key that is not an orphan"
        } else {
            return Ok(());
        };
        Err(format!("shared values: {broken}"))
    }

    /// Notes that this node was paused or alone `since` then, for longer than deletions are
    /// remembered. Versions that it has received after `before` are safe.
    pub(crate) fn on_absence(&mut self, cx: &Context, since: Time, before: Time) {
        let since = self.absence.map_or(since, |earlier| earlier.since);
        self.absence = Some(Absence { since, before });
        // Members that sync from this node must not testify about the time that it has missed.
        self.history = self.history.map(|_| cx.now);
    }

    /// Follows a change of the present members.
    pub(crate) fn on_ring_changed(&mut self, cx: &mut Context) {
        // At once, because the next frame may be a newcomer's comparison.
        self.follow_view(cx);
        if let Some(absence) = self.absence.take_if(|_| cx.members.synced_peers() > 0) {
            self.begin_doubt(cx, absence);
        }
        self.announce(cx);
    }

    /// Stops carrying old values before they reach the other side, which may have deleted them.
    fn begin_doubt(&mut self, cx: &mut Context, absence: Absence) {
        // A node with a file never doubts: its values may be the only copies.
        if cx.store.shared_size().0 > 0 && !cx.settings.saves_shared() {
            self.doubt = Some(Doubt::new(cx, absence));
            self.review_all(cx);
            self.look(cx, &mut Look { awaited: None, heirs: None, is_last: false }, usize::MAX);
            local::drain(cx);
        }
    }

    fn look(&mut self, cx: &mut Context, look: &mut Look, most: usize) {
        let expiry = cx.store.expire_shared(cx.now);
        let changes = cx.store.take_shared_changes();
        changes.keys.iter().for_each(|key| self.agenda.hasten(key, cx.now));
        cx.counters.shared_dropped += changes.malformed + changes.refused;
        if changes.refused > 0 {
            self.has_refused = true;
            let max = cx.settings.max_shared_size;
            cx.warn("shared", Status::Limit, || {
                format!(
                    "shared values are not stored on this node, because they far exceed \
                     max_shared_size ({max} bytes); give all members the same limit"
                )
            });
        }
        let decision = self.settle_doubt(cx);
        for _ in 0..most {
            let Some(key) = self.agenda.pop(cx.now) else { break };
            self.look_at(cx, look, &key);
        }
        self.is_reviewing &= self.agenda.next() <= cx.now;
        self.announce(cx);
        cx.timers.set(Timer::Shared, expiry.min(decision).min(self.agenda.next().max(cx.now)));
    }

    /// Ends the doubt when its time is over. Returns the time of the next call.
    fn settle_doubt(&mut self, cx: &mut Context) -> Time {
        let Some(doubt) = &mut self.doubt else { return Time::NEVER };
        let has_witness = doubt.has_witness(cx);
        if let Some(next) = doubt.next(cx) {
            return next;
        }
        if has_witness {
            self.history = None;
            let keys = cx.store.shared_keys();
            let versions = keys.iter().filter_map(|key| cx.store.shared_version(key));
            let doubted: Vec<Entry> = versions.filter(|one| self.is_doubted(cx, one)).collect();
            doubted.iter().for_each(|version| cx.store.forget_shared(cx.now, version));
            cx.log(Level::Warn, || {
                format!("{} old shared keys that the other members lack are dropped", doubted.len())
            });
        }
        self.doubt = None;
        self.review_all(cx);
        Time::NEVER
    }

    fn is_doubted(&self, cx: &Context, version: &Entry) -> bool {
        self.doubt.as_ref().is_some_and(|doubt| doubt.covers(cx, version))
    }

    /// Deletes this node's copy of a key that has no winner here. A tombstone that the index had no
    /// room for first gets time to spread; otherwise the other members would keep the value.
    fn withdraw(&mut self, cx: &Context, key: &str, own: &Entry) {
        let due = own.head().received + LINGER;
        if cx.now < due && carried_rank(own, cx.now).is_some_and(|(_, _, deleted)| deleted) {
            self.agenda.hasten(key, due);
        } else {
            let _ = cx.store.put_down(cx.now, own);
        }
    }

    /// The copies of a key that carriers have.
    fn present_copies(&mut self, cx: &Context, key: &str) -> Vec<Entry> {
        let mut copies = cx.store.shared_copies(key);
        copies.retain(|copy| {
            let life = copy.head().life.nonce;
            let status = cx.store.members.status(life);
            let counts = *self.carriers.entry(life).or_insert_with(|| is_carrier(cx, life));
            if status == MemberStatus::Banned {
                self.withheld.insert(key.into());
            }
            counts && status.is_present()
        });
        copies
    }

    fn look_at(&mut self, cx: &mut Context, look: &mut Look, key: &str) {
        let (now, me) = (cx.now, cx.me());
        let copies = self.present_copies(cx, key);
        let is_own = |copy: &&Entry| copy.head().life.nonce == me;
        // Those of a member whose ban is lifted have not counted yet.
        for copy in copies.iter().filter(|c| !is_own(c) && carried_rank(c, now).is_some()) {
            cx.store.take_in(now, copy);
        }
        let winner = cx.store.shared_version(key).filter(|winner| !self.is_doubted(cx, winner));
        let (own, orphaned) = (copies.iter().find(is_own), self.orphans.remove(key));
        let was_urgent = self.urgent.remove(key);
        let Some(winner) = winner else {
            return own.into_iter().for_each(|own| self.withdraw(cx, key, own));
        };
        if !can_write(cx) {
            return;
        }
        let standing = |copy: &&Entry| {
            let life = &copy.head().life;
            (carried_rank(copy, now), precedence(key, &life.id, life.nonce))
        };
        let best = copies.iter().max_by_key(standing);
        let carried = best.and_then(|best| carried_rank(best, now));
        if carried < Some(rank(&winner)) {
            // No successor would take its turn, and members serve outdated state meanwhile.
            let is_outdated = match carried {
                Some((stamp, ..)) => stamp < winner.seq(),
                None => self.is_reviewing && !winner.head().deleted,
            };
            if is_outdated && cx.store.has_restored_shared() && !is_published(cx, &winner) {
                if carry(cx, key, "this node's file has a newer version") == Handoff::OutOfMemory {
                    self.postpone(key, (now, true), now + MEMORY_RETRY);
                }
                return;
            }
            // A review finds the versions whose carrier has departed.
            let is_urgent = was_urgent
                || self.is_reviewing && orphaned.is_none()
                || !is_plain_expiry(cx, &winner, carried);
            if !is_urgent && !winner.head().deleted {
                return; // its expiry causes the next look
            }
            return self.inherit(cx, look, key, (orphaned.unwrap_or(now), is_urgent));
        }
        let Some(own) = own.filter(|_| !best.is_some_and(|best| is_own(&best))) else { return };
        // An outdated copy must be gone long before the deletion that replaces it is forgotten.
        let is_awaited = look.awaited.is_some_and(|seq| seq <= own.seq())
            && now < winner.head().received + cx.settings.record_time() / 2;
        let due = if is_awaited { now } else { own.head().received } + LINGER;
        if now < due {
            self.agenda.hasten(key, due);
        } else {
            debug_assert!(carried >= Some(rank(&winner)), "a copy goes only if another carries it");
            cx.log(Level::Debug, || format!("handoff: another member carries {}", shown(key)));
            // Fails only if this node has left or failed, and then nobody counts its copies.
            let _ = cx.store.put_down(now, own);
        }
    }

    /// Carries a winner that nobody has carried `since` then, if it is this node's turn.
    fn inherit(&mut self, cx: &mut Context, look: &mut Look, key: &str, orphan: (Time, bool)) {
        let (since, is_urgent) = orphan;
        debug_assert!(can_write(cx), "only a synced member that stays inherits shared values");
        debug_assert!(since <= cx.now, "a value became an orphan in the past");
        let mut turn = || look.heirs.get_or_insert_with(|| heirs::successors(cx)).wait(cx, key);
        // The carrier of an expired value publishes its tombstone first. Otherwise one member's
        // expiring values would keep all members writing, and no joining node would ever be equal.
        let due = match (is_urgent, cx.store.entry(&shared_key(key), cx.me())) {
            (true, _) => since + turn(),
            (false, Some(_)) => since,
            (false, None) => since + TURN + turn(),
        };
        if cx.now < due && !look.is_last {
            self.postpone(key, orphan, due);
        } else if carry(cx, key, "no present member carries it") == Handoff::OutOfMemory {
            self.postpone(key, orphan, cx.now + MEMORY_RETRY);
        }
    }

    fn postpone(&mut self, key: &str, (since, is_urgent): (Time, bool), due: Time) {
        self.orphans.insert(key.into(), since);
        self.urgent.extend(is_urgent.then(|| key.into()));
        self.agenda.hasten(key, due);
    }
}

#[derive(PartialEq, Eq)]
enum Handoff {
    Published,
    /// Worth a retry.
    OutOfMemory,
    Refused,
}

fn carry(cx: &mut Context, key: &str, why: &str) -> Handoff {
    match cx.store.carry(cx.now, key) {
        Ok(()) => {
            cx.counters.shared_inherited += 1;
            cx.log(Level::Debug, || format!("handoff: republished {}: {why}", shown(key)));
            Handoff::Published
        }
        Err(error) if error.status() == Status::NoResources => {
            let text = || format!("cannot republish the shared value {}: {error}", shown(key));
            cx.warn("memory", error.status(), text);
            Handoff::OutOfMemory
        }
        Err(error) => {
            cx.log(Level::Warn, || format!("cannot republish a shared value: {error}"));
            Handoff::Refused
        }
    }
}

/// Whether a winner lacks a carrier only because its value expires. A joining node reads the same
/// without it, so it need not wait. `carried`: the rank of the best present copy.
fn is_plain_expiry(cx: &Context, winner: &Entry, carried: Option<Rank>) -> bool {
    let is_same_write = |(stamp, writer, _): Rank| (stamp, writer, true) == rank(winner);
    // The carrier deletes its copy when the value expires there, which may be a little earlier.
    (winner.head().deleted || winner.head().expires <= cx.now + TURN)
        && carried.is_none_or(is_same_write)
        && !is_published(cx, winner)
}

/// Whether any member, present or departed, has a copy of this version.
fn is_published(cx: &Context, version: &Entry) -> bool {
    let copies = cx.store.shared_copies(version.key());
    copies.iter().any(|copy| carried_rank(copy, cx.now) == Some(rank(version)))
}
