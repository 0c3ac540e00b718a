//! Consensus checks: whether all members have the same value under a key, or the same part of it.
//!
//! A check keeps one row for each member that counts, and updates it with each change. So it costs
//! nothing while nothing changes, and an own `set` ends an agreement before it returns. The result
//! is this node's view of one moment: other members may see another one.
//!
//! May use the store's entries and members. The store calls it after each change, also under the
//! lock of the writer. Locks: the table of checks, then one check; under it those of members,
//! shards and subscriptions, one at a time. No timer.

mod equality;
mod table;
mod tally;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::error::shown;
use crate::lock::Mutex;
use crate::model::event::{agreement, kind};
use crate::model::{LifeId, MemberStatus, NodeState};
use crate::store::Store;
use crate::store::entries::entry::Entry;
use crate::store::entries::entry::EntryView;
use crate::store::events::queue::{Note, Queue};
use crate::store::members::MemberView;
use crate::time::Time;
use crate::wire::fields::{self, FieldPath};
use equality::{Hashed, Print};
use tally::{Row, Slot, Tally};

/// The part of a value that must agree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// Type and bytes; of JSON, the value.
    Whole,
    /// A field of a protobuf message.
    Field(FieldPath),
    /// The result of the host's own function.
    Host,
}

/// A key whose value, or part of it, must be the same at all members.
#[derive(Clone, Debug)]
pub struct KeyPart {
    /// Key.
    pub key: String,
    /// Part of the value.
    pub part: Part,
}

/// The members that count for a check.
#[derive(Clone, Debug, Default)]
pub struct Voters {
    /// Minimum number of members; with fewer there is no agreement.
    pub min: usize,
    /// Only members with this tag: name and value.
    pub tag: Option<(String, String)>,
}

impl Voters {
    /// Members that leave do not count: they take part in nothing new.
    fn include(&self, member: &MemberView) -> bool {
        matches!(member.status, MemberStatus::Alive | MemberStatus::Suspect)
            && self.tag.as_ref().is_none_or(|(name, value)| member.tags.get(name) == Some(value))
    }
}

/// The agreement of all members on a value.
#[derive(Debug)]
struct Agreed {
    /// The value under each key.
    value: Vec<Print>,
    /// Number of the agreement: each new one has a higher number.
    round: u64,
}

#[derive(Debug)]
struct State {
    keys: Vec<KeyPart>,
    tally: Tally,
    agreed: Option<Agreed>,
    /// Number of agreements so far.
    rounds: u64,
    /// Version of the members, and the value that names them; for checks of the topology.
    topology: Option<(u64, u128)>,
}

/// A check, from [`Store::add_check`].
#[derive(Debug)]
pub struct Check {
    /// Events of the check go to the subscriptions that name this number.
    id: u64,
    voters: Voters,
    /// The members must also agree on the members that this node sees.
    is_topology: bool,
    has_ended: AtomicBool,
    /// Number of the last agreement that the host has read.
    read: AtomicU64,
    state: Mutex<State>,
}

/// All checks of a node.
pub(super) type Checks = table::Table<Check>;

impl Store {
    /// Adds a check, whose events carry `id`. With `is_topology` the members must also agree on the
    /// members that this node sees; the first key is then the one of the topology.
    pub fn add_check(
        &self,
        now: Time,
        id: u64,
        voters: Voters,
        key: KeyPart,
        is_topology: bool,
    ) -> Arc<Check> {
        let name = key.key.clone();
        let state = State {
            keys: vec![key],
            tally: Tally::default(),
            agreed: None,
            rounds: 0,
            topology: None,
        };
        let check = Arc::new(Check {
            id,
            voters,
            is_topology,
            has_ended: AtomicBool::new(false),
            read: AtomicU64::new(0),
            state: Mutex::new(state),
        });
        self.checks.add(&check, &name);
        check.recount(self, now);
        check
    }

    /// Removes a check. Its subscriptions get a last event, so that readers look again.
    pub fn remove_check(&self, check: &Arc<Check>) {
        self.checks.remove(check);
        // Under the lock, so that no change that is being counted reports an agreement afterwards.
        let mut state = check.state.lock();
        check.has_ended.store(true, Ordering::Release);
        state.agreed = None;
        check.report(self, kind::CONSENSUS, agreement::LOST, None);
    }

    /// Updates the checks after a change of an entry.
    pub(super) fn check_entry(&self, entry: &Entry, now: Time) {
        for check in self.checks.of_key(entry.key_bytes()) {
            check.on_entry(self, entry, now);
        }
    }

    /// Makes a change of the members with these lives, and updates the checks. All checks are
    /// locked meanwhile, so that none answers or decides with a part of the change.
    pub(super) fn check_members(
        &self,
        lives: impl Iterator<Item = LifeId> + Clone,
        now: Time,
        change: impl FnOnce(),
    ) {
        self.checks.with_all(|checks| {
            let states: Vec<_> = checks.iter().map(|check| check.state.lock()).collect();
            change();
            for (check, mut state) in checks.iter().zip(states) {
                let asks = |asks, life| check.count_life(self, &mut state, life, now) || asks;
                let asks = lives.clone().fold(false, asks);
                check.decide(self, &mut state, asks);
            }
        });
    }

    /// Updates the checks after a change of this node's state.
    pub(super) fn check_state(&self) {
        for check in self.checks.all() {
            check.decide(self, &mut check.state.lock(), false);
        }
    }

    /// Whether this node's view can show an agreement: it takes part, and its view is complete.
    /// Otherwise a node that has just started would agree with itself.
    fn has_view(&self) -> bool {
        // The table has the ban of this node before its state has.
        matches!(self.state(), NodeState::Starting | NodeState::Joined | NodeState::Alone)
            && self.is_synced()
            && !self.members.is_banned(self.own)
    }
}

impl Check {
    /// Adds a key that must agree with the others.
    pub fn add_key(self: &Arc<Self>, store: &Store, now: Time, key: KeyPart) {
        store.checks.add_key(self, &key.key);
        self.state.lock().keys.push(key);
        self.recount(store, now);
    }

    /// The present agreement, if its number is higher than `after`: its number, and an entry with
    /// the agreed value.
    pub fn agreement(&self, store: &Store, now: Time, after: u64) -> Option<(u64, EntryView)> {
        let state = self.state.lock();
        let round = state.agreed.as_ref().map(|agreed| agreed.round).filter(|n| *n > after)?;
        let entry = state.tally.sample(store.own)?.clone();
        drop(state);
        let status = store.members.status(entry.head().life.nonce);
        Some((round, EntryView { entry, status, read_at: now, gap: false }))
    }

    /// Notes that the host has received the agreement with this number. Noted then, not when it
    /// asks for the next one, so that it misses none between two calls.
    pub fn note_read(&self, round: u64) {
        self.read.fetch_max(round, Ordering::Relaxed);
    }

    /// For [`Check::agreement`]: with `next`, only an agreement that the host has not received yet.
    pub fn after(&self, next: bool) -> u64 {
        if next { self.read.load(Ordering::Relaxed) } else { 0 }
    }

    /// Whether the check was removed.
    pub fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }

    /// Whether the members must agree on the members that this node sees.
    pub fn is_topology(&self) -> bool {
        self.is_topology
    }

    /// Whether the host computes parts of values when it takes events from `queue`.
    pub fn is_computed_by(&self, store: &Store, queue: &Arc<Queue>) -> bool {
        let has_part = self.state.lock().keys.iter().any(|key| key.part == Part::Host);
        has_part && store.hub.delivers(self.id, kind::ASKED, queue)
    }

    /// The keys whose values must agree.
    pub fn keys(&self) -> Vec<String> {
        self.state.lock().keys.iter().map(|key| key.key.clone()).collect()
    }

    /// Why there is no agreement, or no `next` one, in words.
    pub fn explain(&self, store: &Store, next: bool) -> String {
        let after = self.after(next);
        if !store.has_view() {
            return "this node is not synced with another member".to_owned();
        }
        let state = self.state.lock();
        let present = state.tally.len();
        if state.agreed.as_ref().is_some_and(|agreed| agreed.round <= after) {
            return format!("the {present} members still agree on the same value");
        }
        if present < self.voters.min.max(1) {
            let tag = self.voters.tag.as_ref();
            let tag = tag.map_or_else(String::new, |(name, value)| {
                format!(" with the tag {}", shown(&format!("{name}={value}")))
            });
            return format!("{present} of {} members{tag} are present", self.voters.min.max(1));
        }
        let keys: Vec<&str> = state.keys.iter().map(|key| key.key.as_str()).collect();
        match state.tally.explain(&keys, store.own) {
            reasons if reasons.is_empty() => {
                "the members agree on a different topology from the one that this node sees"
                    .to_owned()
            }
            reasons => reasons,
        }
    }

    /// The entries whose parts the host must compute, ordered by member id.
    pub fn asked(&self, now: Time) -> Vec<EntryView> {
        let view =
            |entry| EntryView { entry, status: MemberStatus::Alive, read_at: now, gap: false };
        self.state.lock().tally.asked().into_iter().map(view).collect()
    }

    /// Reports again that the host must compute parts, to subscriptions that have just begun.
    pub fn ask_again(&self, store: &Store) {
        if !self.state.lock().tally.asked().is_empty() {
            self.report(store, kind::ASKED, 0, None);
        }
    }

    /// Takes the host's answer for an entry: the part that must agree, or `None` if the entry has
    /// no such part. Does nothing if the entry has changed meanwhile.
    pub fn answer(&self, store: &Store, entry: &Entry, part: Option<&[u8]>) {
        let mut state = self.state.lock();
        let life = entry.head().life.nonce;
        for at in 0..state.keys.len() {
            let is_asked =
                matches!(state.tally.get(life, at), Some(Slot::Asked(e)) if e.same(entry));
            if is_asked {
                let slot = match part {
                    Some(part) => Slot::Value(entry.clone(), Hashed::whole("", part)),
                    None => Slot::Partless(entry.clone()),
                };
                state.tally.set(life, at, slot);
            }
        }
        self.decide(store, &mut state, false);
    }

    /// Counts all members anew.
    fn recount(&self, store: &Store, now: Time) {
        let mut state = self.state.lock();
        let mut asks = false;
        for member in store.members.list(false) {
            asks |= self.count(store, &mut state, member, now);
        }
        self.decide(store, &mut state, asks);
    }

    /// Counts a member, or removes it if it does not count any more. Returns whether the host must
    /// compute a part.
    fn count(&self, store: &Store, state: &mut State, member: MemberView, now: Time) -> bool {
        let life = member.life.nonce;
        if !self.voters.include(&member) {
            state.tally.remove(life);
            return false;
        }
        let slots: Vec<Slot> =
            (0..state.keys.len()).map(|at| slot(store, state, at, life, now)).collect();
        let asks = slots.iter().any(|slot| matches!(slot, Slot::Asked(_)));
        state.tally.put(Row { member, slots });
        asks
    }

    /// Reads an entry anew, if it is under a key of this check. What is stored counts, not `entry`,
    /// because a newer version may be there already.
    fn on_entry(&self, store: &Store, entry: &Entry, now: Time) {
        let mut state = self.state.lock();
        let life = entry.head().life.nonce;
        let (mut is_concerned, mut asks) = (false, false);
        for at in 0..state.keys.len() {
            if state.keys[at].key == entry.key() && state.tally.get(life, at).is_some() {
                let slot = slot(store, &state, at, life, now);
                asks |= matches!(slot, Slot::Asked(_));
                state.tally.set(life, at, slot);
                is_concerned = true;
            }
        }
        if is_concerned {
            self.decide(store, &mut state, asks);
        }
    }

    /// Like [`Check::count`], for a life that may be removed.
    fn count_life(&self, store: &Store, state: &mut State, life: LifeId, now: Time) -> bool {
        let Some(member) = store.members.get(life) else {
            state.tally.remove(life);
            return false;
        };
        self.count(store, state, member, now)
    }

    /// Compares the present agreement with the last one, and reports a difference. `asks`: reports
    /// also that the host must compute parts. Does nothing after the end of the check.
    fn decide(&self, store: &Store, state: &mut State, asks: bool) {
        if self.has_ended() {
            return;
        }
        if asks {
            self.report(store, kind::ASKED, 0, None);
        }
        let value = self.value(store, state);
        let code = match (&mut state.agreed, &value) {
            (None, None) => return,
            (Some(agreed), Some(value)) if equality::common(&agreed.value, value).is_some() => {
                // The same value, perhaps in another encoding.
                return agreed.value.clone_from(value);
            }
            (_, None) => agreement::LOST,
            (None, _) => agreement::REACHED,
            _ => agreement::CHANGED,
        };
        state.rounds += u64::from(value.is_some());
        state.agreed = value.map(|value| Agreed { value, round: state.rounds });
        let entry = state.agreed.as_ref().and_then(|_| state.tally.sample(store.own).cloned());
        self.report(store, kind::CONSENSUS, code, entry);
    }

    /// The value on which all members agree at present.
    fn value(&self, store: &Store, state: &mut State) -> Option<Vec<Print>> {
        let value = state.tally.agreed()?;
        if state.tally.len() < self.voters.min || !store.has_view() {
            return None;
        }
        if self.is_topology {
            let version = store.members.version();
            let known = state.topology.filter(|(of, _)| *of == version).map(|(_, value)| value);
            let seen =
                known.unwrap_or_else(|| fields::hash_of_integer(store.members.digest().hash));
            state.topology = Some((version, seen));
            return value.first()?.is(seen).then_some(value);
        }
        Some(value)
    }

    fn report(&self, store: &Store, kind: u32, code: i32, entry: Option<Entry>) {
        store.hub.watch(self.id, &Note { kind, code, entry, ..Note::default() });
        store.waker.progress();
    }
}

/// Reads what a member has under the key with this index.
fn slot(store: &Store, state: &State, at: usize, life: LifeId, now: Time) -> Slot {
    let KeyPart { key, part } = &state.keys[at];
    let Some(entry) = store.entry(key, life).filter(|entry| entry.is_visible(now)) else {
        return Slot::Missing;
    };
    let known = state.tally.get(life, at);
    if let Some(known) = known.filter(|slot| slot.entry().is_some_and(|e| e.same(&entry))) {
        // Neither hashed nor asked again.
        return known.clone();
    }
    let hashed = match part {
        Part::Whole => Hashed::whole(entry.type_url(), entry.value()),
        Part::Field(path) => match Hashed::field(path, entry.type_url(), entry.value()) {
            Some(hashed) => hashed,
            None => return Slot::Partless(entry),
        },
        Part::Host => return Slot::Asked(entry),
    };
    Slot::Value(entry, hashed)
}
