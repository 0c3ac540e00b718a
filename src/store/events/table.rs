//! The subscriptions of a node, with an index by what they name.
//!
//! A change of an entry visits only the subscriptions that may want it, so that its cost does not
//! grow with the others.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry as Slot;
use std::sync::Arc;

use crate::collections::hash::{HashMap, HashSet};
use crate::model::LifeId;
use crate::model::event::kind;
use crate::model::keys::is_visible_to;
use crate::store::entries::entry::Entry;
use crate::store::entries::journals::Appended;
use crate::store::events::filter::{CHANGES, Filter, Subject};
use crate::store::events::queue::{End, Queue, Ticket};
use crate::store::events::topics::{Audience, Topics};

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

    pub(super) fn wants_entry(&self, entry: &Entry, own_id: &str) -> bool {
        let key = entry.key_bytes();
        self.filter.kinds & CHANGES != 0
            && !self.filter.is_shared()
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

/// Serial numbers of subscriptions, ascending, by a name that their filters have.
#[derive(Default)]
struct Named(HashMap<Box<[u8]>, Vec<u64>>);

impl Named {
    fn get(&self, name: &[u8]) -> &[u64] {
        if self.0.is_empty() { &[] } else { self.0.get(name).map_or(&[], Vec::as_slice) }
    }

    fn add(&mut self, name: &[u8], serial: u64) {
        self.0.entry(name.into()).or_default().push(serial);
    }

    /// Returns whether the subscription was there.
    fn remove(&mut self, name: &[u8], serial: u64) -> bool {
        let Some(serials) = self.0.get_mut(name) else { return false };
        let Ok(at) = serials.binary_search(&serial) else { return false };
        serials.remove(at);
        if serials.is_empty() {
            self.0.remove(name);
        }
        true
    }
}

#[derive(Default)]
pub(super) struct SubTable {
    /// By serial number, so that subscriptions of one queue get a change in the order of their age.
    subs: BTreeMap<u64, Sub>,
    /// Serial numbers by id.
    serials: HashMap<u64, u64>,
    next: u64,
    by_key: Named,
    /// The empty prefix stands for all keys.
    by_prefix: Named,
    /// Number of subscriptions for each length of a prefix.
    prefix_lengths: BTreeMap<usize, usize>,
    /// Those with a member and no key.
    by_member: Named,
    by_watch: Named,
    by_topic: Topics,
    /// Number of subscriptions that want the kind with this bit.
    wanting: [usize; u32::BITS as usize],
    pub(super) closed: bool,
    /// The node has left or failed, so that only lines come any more.
    pub(super) over: Option<End>,
}

impl SubTable {
    pub(super) fn len(&self) -> usize {
        self.subs.len()
    }

    /// All subscriptions, oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Sub> {
        self.subs.values()
    }

    pub(super) fn get(&self, id: u64) -> Option<&Sub> {
        self.subs.get(self.serials.get(&id)?)
    }

    /// The lives whose entries are owed to a subscription.
    pub(super) fn owed_mut(&mut self, id: u64) -> Option<&mut HashSet<LifeId>> {
        Some(&mut self.subs.get_mut(self.serials.get(&id)?)?.owed)
    }

    /// All kinds that any subscription wants.
    pub(super) fn wanted(&self) -> u32 {
        let bits = (0..).zip(&self.wanting).filter(|(_, count)| **count > 0 && !self.closed);
        bits.fold(0, |all, (bit, _)| all | 1 << bit)
    }

    pub(super) fn insert(&mut self, sub: Sub) {
        self.next += 1;
        let (serial, filter) = (self.next, &sub.filter);
        if let Subject::Watch(watch) = filter.subject {
            self.by_watch.add(&watch.to_le_bytes(), serial);
        } else if let (Some(topic), Subject::Topic(options)) = (&filter.key, filter.subject) {
            self.by_topic.add(topic, options, serial);
        } else if filter.kinds & (kind::ENTRIES | kind::APPENDED) != 0 {
            match (&filter.key, &filter.member) {
                (Some(key), _) if !filter.prefix => self.by_key.add(key.as_bytes(), serial),
                (None, Some(id)) => self.by_member.add(id.as_bytes(), serial),
                (prefix, _) => {
                    let prefix = prefix.as_deref().unwrap_or("");
                    self.by_prefix.add(prefix.as_bytes(), serial);
                    *self.prefix_lengths.entry(prefix.len()).or_default() += 1;
                }
            }
        }
        bits(filter.kinds).for_each(|bit| self.wanting[bit] += 1);
        self.serials.insert(sub.id, serial);
        self.subs.insert(serial, sub);
    }

    pub(super) fn remove(&mut self, id: u64) -> Option<Sub> {
        let serial = self.serials.remove(&id)?;
        let sub = self.subs.remove(&serial)?;
        let filter = &sub.filter;
        let key = filter.key.as_deref().unwrap_or("").as_bytes();
        self.by_key.remove(key, serial);
        self.by_topic.remove(filter.key.as_deref().unwrap_or(""), serial);
        self.by_member.remove(filter.member.as_deref().unwrap_or("").as_bytes(), serial);
        if let Subject::Watch(watch) = filter.subject {
            self.by_watch.remove(&watch.to_le_bytes(), serial);
        }
        if self.by_prefix.remove(key, serial)
            && let Slot::Occupied(mut count) = self.prefix_lengths.entry(key.len())
        {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        bits(filter.kinds).for_each(|bit| self.wanting[bit] -= 1);
        Some(sub)
    }

    /// Ends a subscription unless it wants lines, which come until the node is closed.
    pub(super) fn end_without_lines(&mut self, id: u64, end: &End) {
        let Some(&serial) = self.serials.get(&id) else { return };
        let Some(sub) = self.subs.get_mut(&serial) else { return };
        if sub.filter.kinds & (kind::WARNING | kind::LOG) == 0 {
            sub.queue.end(sub.ticket, end);
            self.by_topic.remove(sub.filter.key.as_deref().unwrap_or(""), serial);
            // It stays in the table, so that the host can end it before the last event was taken.
            bits(std::mem::take(&mut sub.filter.kinds)).for_each(|bit| self.wanting[bit] -= 1);
        }
    }

    /// The listeners of a topic, oldest first.
    pub(super) fn of_topic(&self, topic: &str, audience: Audience) -> impl Iterator<Item = &Sub> {
        self.by_topic.listeners(topic, audience).filter_map(|serial| self.subs.get(&serial))
    }

    /// Chooses a listener of a topic, round robin.
    pub(super) fn choose_listener(&self, topic: &str, audience: Audience) -> Option<&Sub> {
        self.subs.get(&self.by_topic.choose(topic, audience)?)
    }

    /// The topics that have a listener, in any order.
    pub(super) fn topics(&self) -> impl Iterator<Item = &str> {
        self.by_topic.names()
    }

    /// The subscriptions to a watch, oldest first.
    pub(super) fn of_watch(&self, watch: u64) -> impl Iterator<Item = &Sub> {
        self.by_watch.get(&watch.to_le_bytes()).iter().filter_map(|serial| self.subs.get(serial))
    }

    /// Visits the subscriptions that may want an entry or journal of `member` under `key`, oldest
    /// first.
    pub(super) fn each_of_key(&self, member: &str, key: &[u8], visit: impl FnMut(&Sub)) {
        let lengths = self.prefix_lengths.keys().take_while(|length| **length <= key.len());
        let mut lists = lengths
            .map(|length| self.by_prefix.get(&key[..*length]))
            .chain([self.by_key.get(key), self.by_member.get(member.as_bytes())])
            .filter(|serials| !serials.is_empty());
        let Some(mut serials) = lists.next() else { return };
        let mut merged: Vec<u64> = lists.flatten().copied().collect();
        if !merged.is_empty() {
            merged.extend(serials);
            merged.sort_unstable();
            serials = &merged;
        }
        serials.iter().filter_map(|serial| self.subs.get(serial)).for_each(visit);
    }
}

fn bits(kinds: u32) -> impl Iterator<Item = usize> {
    (0..u32::BITS as usize).filter(move |bit| kinds >> bit & 1 == 1)
}
