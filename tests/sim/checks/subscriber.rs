//! Checks each event of one subscriber: in order, no duplicates, no return of deleted entries, and
//! only what an owner wrote. Also compares the sum of all events with the store.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use cluster_gossip::model::event::kind;
use cluster_gossip::model::{LifeId, MemberStatus};
use cluster_gossip::store::Store;
use cluster_gossip::store::events::Event;
use cluster_gossip::time::Time;

use super::Oracle;
use super::events::Viewer;

/// Generation, nonce, sequence number.
pub type Version = (u64, LifeId, u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Seen,
    Deleted,
    /// Hidden with its member. The same version may come again.
    Hidden,
}

#[derive(Clone, Copy, Debug)]
struct Slot {
    version: Version,
    fate: Fate,
    expires: Time,
}

/// A life, as the events describe it.
#[derive(Clone, Copy, Debug)]
struct Known {
    nonce: LifeId,
    joined: bool,
    status: MemberStatus,
    ban: Told,
}

/// Whether a member is banned, as the events say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Told {
    /// Unknown: the last of several conflated changes does not show it.
    Unsure,
    No,
    Yes,
}

/// A status change of a member that an event reported.
#[derive(Clone, Debug)]
pub struct Change {
    pub at: Time,
    pub id: String,
    pub nonce: LifeId,
    pub kind: u32,
}

/// State of one subscriber, built from its events.
#[derive(Default)]
pub struct Subscriber {
    slots: HashMap<String, HashMap<String, Slot>>,
    members: HashMap<String, Known>,
    /// Lives that events reported as removed. True: after they had left.
    removed: HashMap<LifeId, bool>,
    /// Lives that were banned when the subscription began. It gets their entries only while they
    /// are present.
    pub owed: Vec<LifeId>,
    /// Changes of members since the caller last took them.
    pub changes: Vec<Change>,
    pub events: u64,
    /// An observer follows its server, also back to a former life of an id.
    pub is_observer: bool,
    /// The same host's view, from its first take on.
    pub viewer: Option<Viewer>,
    /// State of the current take. `hidden` has an error text for each member with an entry event
    /// that no earlier member event allows, as during a ban. `merged` has the members with
    /// conflated changes, whose entry events may belong before or after any of these changes.
    hidden: BTreeMap<String, String>,
    merged: HashSet<String>,
}

impl Subscriber {
    /// Ends a take. Fails if an entry event came from a member that was banned at that time.
    pub fn taken(&mut self) -> Result<(), String> {
        let merged = std::mem::take(&mut self.merged);
        let hidden = std::mem::take(&mut self.hidden);
        hidden.into_iter().find(|(id, _)| !merged.contains(id)).map_or(Ok(()), |(_, why)| Err(why))
    }

    /// Checks an event and adds it to the state.
    pub fn check(&mut self, event: &Event, oracle: &Oracle, now: Time) -> Result<(), String> {
        self.events += 1;
        self.entry(event, oracle, now)?;
        self.member(event, oracle, now)
    }

    fn entry(&mut self, event: &Event, oracle: &Oracle, now: Time) -> Result<(), String> {
        let Some(view) = &event.entry else { return Ok(()) };
        let (entry, head) = (&view.entry, view.entry.head());
        let id = head.life.id.as_str();
        let version = entry.version();
        let Some(known) = self.members.get(id).filter(|m| m.joined) else {
            return Err(format!("order: an entry {:?} of {id} came before it joined", entry.key()));
        };
        if known.ban == Told::Yes {
            let why = format!("bans: an entry {:?} of {id} was told, which is banned", entry.key());
            self.hidden.entry(id.to_owned()).or_insert(why);
        }
        oracle.has(entry, now).map_err(|e| format!("resurrection: {e}"))?;
        let deleted = event.kind == kind::ENTRY_DELETED;
        if !deleted {
            oracle.timely(entry).map_err(|e| format!("ages: {e} ({id})"))?;
        }
        let fate = if deleted { Fate::Deleted } else { Fate::Seen };
        let slot = Slot { version, fate, expires: head.expires };
        let slots = match self.slots.get_mut(id) {
            Some(slots) => slots,
            None => self.slots.entry(id.to_owned()).or_default(),
        };
        let Some(old) = slots.get_mut(entry.key()) else {
            slots.insert(entry.key().to_owned(), slot);
            return Ok(());
        };
        let right = match old.fate {
            // An entry that expires is reported as deleted, with the number of its set.
            Fate::Seen => version > old.version || version == old.version && deleted,
            Fate::Deleted => version > old.version,
            Fate::Hidden => version >= old.version,
        };
        if !right {
            let what = if deleted { "deleted" } else { "set" };
            let rule = if old.fate == Fate::Deleted && !deleted { "resurrection" } else { "order" };
            let key = entry.key();
            let why =
                format!("{rule}: {key:?} of {id} as {what} with {version:?} came after {old:?}");
            if !self.is_observer || version.1 == old.version.1 {
                return Err(why);
            }
            // The event of its return to a former life may have been conflated with a later one.
            self.hidden.entry(id.to_owned()).or_insert(why);
        }
        *old = slot;
        Ok(())
    }

    fn member(&mut self, event: &Event, oracle: &Oracle, now: Time) -> Result<(), String> {
        let Some(member) = &event.member else { return Ok(()) };
        if event.kind == kind::ENTRY_REFUSED {
            return Ok(());
        }
        let (id, nonce) = (member.life.id.as_str(), member.life.nonce);
        if oracle.node(nonce).is_none() {
            return Err(format!("members: {id} with nonce {nonce:?} never lived"));
        }
        self.changes.push(Change { at: now, id: id.to_owned(), nonce, kind: event.kind });
        let known = self.members.get(id).copied();
        let joined = known.is_some_and(|k| k.joined);
        match event.kind {
            kind::MEMBER_JOINED if joined => return Err(format!("members: {id} joined twice")),
            kind::MEMBER_JOINED | kind::MEMBER_RESTARTED => {
                if let Some(left) = self.removed.get(&nonce).filter(|left| **left) {
                    return Err(format!("members: {id} came back after it had left ({left})"));
                }
                if event.kind == kind::MEMBER_RESTARTED {
                    self.hide(id);
                }
                if let Some(slots) = self.slots.get_mut(id).filter(|_| self.is_observer) {
                    slots.retain(|_, slot| slot.fate == Fate::Seen || slot.version.1 == nonce);
                }
            }
            kind::MEMBER_REMOVED => {
                self.hide(id);
                self.removed.insert(nonce, member.status == MemberStatus::Left);
            }
            _ if !joined => {
                return Err(format!(
                    "members: event {:#x} of {id}, which is not joined",
                    event.kind
                ));
            }
            kind::MEMBER_ALIVE
                if known.is_some_and(|k| k.status == MemberStatus::Left && k.nonce == nonce) =>
            {
                return Err(format!("members: {id} is alive after it had left"));
            }
            _ => {}
        }
        let before = known.filter(|k| k.joined).map_or(Told::Unsure, |k| k.ban);
        let ban = ban(event, id, member.status, before)?;
        if event.conflated > 1 {
            self.merged.insert(id.to_owned());
        }
        let joined = event.kind != kind::MEMBER_REMOVED;
        self.members.insert(id.to_owned(), Known { nonce, joined, status: member.status, ban });
        Ok(())
    }

    fn hide(&mut self, id: &str) {
        for slot in self.slots.get_mut(id).into_iter().flat_map(HashMap::values_mut) {
            if slot.fate == Fate::Seen {
                slot.fate = Fate::Hidden;
            }
        }
    }

    /// Whether an event reported this life as removed.
    pub fn has_removed(&self, nonce: LifeId) -> bool {
        self.removed.contains_key(&nonce)
    }

    /// Checks that events reported the end of every time to live that ended before `before`.
    pub fn ends(&self, before: Time) -> Result<(), String> {
        for (id, keys) in &self.slots {
            if self.members.get(id).is_some_and(|known| known.ban == Told::Yes) {
                continue; // reported after the ban is lifted
            }
            let over =
                keys.iter().filter(|(_, slot)| slot.fate == Fate::Seen && slot.expires < before);
            if let Some((key, slot)) = over.min_by_key(|(key, _)| *key) {
                return Err(format!(
                    "ends: {key:?} of {id} has expired, and that was not told: {slot:?}"
                ));
            }
        }
        Ok(())
    }

    /// Compares the state with the store. Call it after all events are taken. Skips members in
    /// `banned`, because their changes are reported only after the ban is lifted.
    pub fn mirror(
        &self,
        store: &Store,
        now: Time,
        banned: &BTreeSet<String>,
    ) -> Result<(), String> {
        let mut members: Vec<_> = self.members.iter().filter(|(_, known)| known.joined).collect();
        members.sort_by_key(|(id, _)| *id);
        for (id, known) in members {
            let told = known.ban == Told::Yes;
            if known.ban != Told::Unsure && told != banned.contains(id) {
                let not = if told { "not " } else { "" };
                return Err(format!("bans: {id} is {not}banned, and events said {:?}", known.ban));
            }
        }
        let mut seen = 0;
        for view in store.get_prefix(now, None, "", true) {
            let (id, key) = (view.entry.head().life.id.as_str(), view.entry.key());
            if banned.contains(id) {
                continue;
            }
            let slot = self.slots.get(id).and_then(|slots| slots.get(key));
            match slot {
                // Ignore the generation, because a newcomer may have raised its own. The entries
                // stay the same.
                Some(slot)
                    if slot.fate == Fate::Seen
                        && same_write(slot.version, view.entry.version()) =>
                {
                    seen += 1
                }
                None if !view.status.is_present()
                    && self.owed.contains(&view.entry.head().life.nonce) => {}
                _ => {
                    let version = view.entry.version();
                    return Err(format!(
                        "mirror: the store has {key:?} of {id} {version:?}, events said {slot:?}"
                    ));
                }
            }
        }
        let lives = |slot: &&Slot| slot.fate == Fate::Seen && slot.expires > now;
        let shown = || self.slots.iter().filter(|(id, _)| !banned.contains(*id));
        let told = shown().flat_map(|(_, keys)| keys.values()).filter(lives).count();
        if told > seen {
            let gone =
                shown().flat_map(|(id, keys)| keys.iter().map(move |(key, slot)| (id, key, slot)));
            let gone = gone
                .filter(|(_, _, slot)| lives(slot))
                .find(|(id, key, _)| store.get(now, Some(id), key, true).is_empty());
            return Err(format!(
                "mirror: events told of {told} entries, the store has {seen}: {gone:?} is not there"
            ));
        }
        Ok(())
    }
}

/// Whether two versions are the same write. The nonce and the sequence number identify a write.
fn same_write(a: Version, b: Version) -> bool {
    (a.1, a.2) == (b.1, b.2)
}

/// Returns what is known about a ban after an event of the member `id` with this `status`.
fn ban(event: &Event, id: &str, status: MemberStatus, before: Told) -> Result<Told, String> {
    let late = event.conflated > 1;
    let begins = kind::MEMBER_JOINED | kind::MEMBER_RESTARTED | kind::MEMBER_REMOVED;
    let was = before == Told::Yes;
    let (ban, told) = match event.kind {
        kind::MEMBER_BANNED if status.is_present() => {
            return Err(format!("bans: {id} is banned, and {} all the same", status.word()));
        }
        kind::MEMBER_UNBANNED if status == MemberStatus::Banned => {
            return Err(format!("bans: {id} is no longer banned, and has that status"));
        }
        kind::MEMBER_BANNED if was && !late => return Err(format!("bans: {id} was banned twice")),
        kind::MEMBER_UNBANNED if before == Told::No && !late => {
            return Err(format!("bans: {id} is no longer banned, and was not"));
        }
        kind::MEMBER_BANNED => (Told::Yes, true),
        kind::MEMBER_UNBANNED => (Told::No, true),
        kind::MEMBER_REMOVED => (Told::Unsure, true),
        _ if status == MemberStatus::Banned => (Told::Yes, before != Told::No),
        _ if status.is_present() => (Told::No, !was),
        // The status of a departed member does not show whether it is banned.
        _ if late || event.kind & begins != 0 => (Told::Unsure, true),
        _ => (before, true),
    };
    if !told && !late && event.kind & begins == 0 {
        let word = status.word();
        return Err(format!(
            "bans: {id} is {word} by the event {:#x}, after {before:?}",
            event.kind
        ));
    }
    Ok(ban)
}
