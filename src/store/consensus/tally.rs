//! The members that count for a check, by their value. A change costs the work for one member.

use std::collections::BTreeMap;

use crate::collections::hash::HashMap;
use crate::error::shown;
use crate::model::LifeId;
use crate::store::consensus::equality::{Hashed, Print, common};
use crate::store::entries::entry::Entry;
use crate::store::members::MemberView;

/// Maximum number of members that an explanation names for one reason.
const NAMED_MAX: usize = 5;

/// What a member has under one key of a check.
#[derive(Clone, Debug)]
pub(super) enum Slot {
    /// No entry.
    Missing,
    /// An entry without the part that must agree.
    Partless(Entry),
    /// An entry whose part the host must compute.
    Asked(Entry),
    /// An entry, and the part that must agree.
    Value(Entry, Hashed),
}

impl Slot {
    /// The entry, if there is one.
    pub(super) fn entry(&self) -> Option<&Entry> {
        match self {
            Slot::Missing => None,
            Slot::Partless(entry) | Slot::Asked(entry) | Slot::Value(entry, _) => Some(entry),
        }
    }
}

/// A member that counts.
#[derive(Debug)]
pub(super) struct Row {
    /// The member.
    pub member: MemberView,
    /// One for each key of the check.
    pub slots: Vec<Slot>,
}

impl Row {
    /// The value that the member has under each key, if it is the same under all.
    fn value(&self) -> Option<Vec<Print>> {
        let parts = self.slots.iter().map(|slot| match slot {
            Slot::Value(_, part) => Some(part),
            _ => None,
        });
        let is_shared = |part: &&Hashed| parts.clone().flatten().all(|other| part.equals(other));
        parts.clone().map(|part| Some(part.filter(is_shared)?.print)).collect()
    }

    /// Why the member has no value; `None` if it has one.
    fn defect(&self, keys: &[&str]) -> Option<String> {
        let under = |slot: usize| keys.get(slot).map_or_else(String::new, |key| shown(key));
        let odd = self.slots.iter().enumerate().find_map(|(at, slot)| match slot {
            Slot::Missing => Some(format!("no entry {}", under(at))),
            Slot::Partless(_) => Some(format!("an entry {} without that part", under(at))),
            Slot::Asked(_) => {
                Some(format!("an entry {} whose part this application must compute", under(at)))
            }
            Slot::Value(..) => None,
        });
        odd.or_else(|| self.value().is_none().then(|| "keys that differ from each other".into()))
    }
}

/// The members that count, by their value.
#[derive(Debug, Default)]
pub(super) struct Tally {
    rows: HashMap<LifeId, Row>,
    /// Number of members with each value. One value may be there in several encodings.
    values: HashMap<Vec<Print>, usize>,
    /// Number of members without a value.
    without: usize,
}

impl Tally {
    /// Number of members that count.
    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    /// The value that all members have, if at least one counts.
    pub(super) fn agreed(&self) -> Option<Vec<Print>> {
        let mut values = self.values.keys();
        let first = values.next().filter(|_| self.without == 0)?;
        values.try_fold(first.clone(), |all, value| common(&all, value))
    }

    /// Adds or replaces a member.
    pub(super) fn put(&mut self, row: Row) {
        self.count(row.value());
        if let Some(old) = self.rows.insert(row.member.life.nonce, row) {
            self.uncount(old.value());
        }
    }

    /// Removes a member, if it counts.
    pub(super) fn remove(&mut self, life: LifeId) {
        if let Some(old) = self.rows.remove(&life) {
            self.uncount(old.value());
        }
    }

    /// Replaces what a member has under the key with this index, if the member counts.
    pub(super) fn set(&mut self, life: LifeId, key: usize, slot: Slot) {
        let Some(row) = self.rows.get_mut(&life) else { return };
        let before = row.value();
        if let Some(place) = row.slots.get_mut(key) {
            *place = slot;
        }
        let after = row.value();
        self.count(after);
        self.uncount(before);
    }

    /// What a member has under the key with this index, if the member counts.
    pub(super) fn get(&self, life: LifeId, key: usize) -> Option<&Slot> {
        self.rows.get(&life)?.slots.get(key)
    }

    /// The entry under the first key: of the member `own` if it counts, otherwise of the first
    /// member by id.
    pub(super) fn sample(&self, own: LifeId) -> Option<&Entry> {
        let first = || self.rows.values().min_by(|a, b| a.member.life.id.cmp(&b.member.life.id));
        self.rows.get(&own).or_else(first)?.slots.first()?.entry()
    }

    /// The entries whose parts the host must compute.
    pub(super) fn asked(&self) -> Vec<Entry> {
        let slots = self.rows.values().flat_map(|row| &row.slots);
        let asked = slots.filter_map(|slot| match slot {
            Slot::Asked(entry) => Some(entry.clone()),
            _ => None,
        });
        let mut asked: Vec<Entry> = asked.collect();
        asked.sort_by(|a, b| {
            (&a.head().life.id, a.key_bytes()).cmp(&(&b.head().life.id, b.key_bytes()))
        });
        asked
    }

    /// The members that prevent agreement, and why. `own` is this node.
    pub(super) fn explain(&self, keys: &[&str], own: LifeId) -> String {
        let most = self.values.values().max().copied().unwrap_or(0);
        let is_usual = |value: &Vec<Print>| self.values.get(value) == Some(&most);
        let of_own = self.rows.get(&own).and_then(Row::value).filter(is_usual);
        let usual = of_own.or_else(|| self.values.keys().filter(|v| is_usual(v)).min().cloned());
        let has_usual = |row: &Row| common(usual.as_ref()?, &row.value()?);
        // Each of two encodings may equal the usual one, although they differ from each other.
        let is_ambiguous = self.without == 0
            && self.agreed().is_none()
            && self.rows.values().all(|row| has_usual(row).is_some());
        let mut reasons: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for row in self.rows.values() {
            let has = match row.defect(keys) {
                Some(defect) => defect,
                None if row.value() == usual => continue,
                None if has_usual(row).is_some() && !is_ambiguous => continue,
                None => "a different value".to_owned(),
            };
            reasons.entry(has).or_default().push(row.member.label());
        }
        let mut all = Vec::new();
        for (has, mut names) in reasons {
            let (count, verb) = (names.len(), if names.len() == 1 { "has" } else { "have" });
            names.sort();
            let more = count.saturating_sub(NAMED_MAX);
            names.truncate(NAMED_MAX);
            let mut names = names.join(", ");
            if more > 0 {
                names.push_str(&format!(" and {more} more"));
            }
            all.push(format!("{count} of {} {verb} {has}: {names}", self.len()));
        }
        all.join("; ")
    }

    fn count(&mut self, value: Option<Vec<Print>>) {
        match value {
            Some(value) => *self.values.entry(value).or_default() += 1,
            None => self.without += 1,
        }
    }

    fn uncount(&mut self, value: Option<Vec<Print>>) {
        let Some(value) = value else {
            self.without -= 1;
            return;
        };
        if let Some(count) = self.values.get_mut(&value) {
            *count -= 1;
            if *count == 0 {
                self.values.remove(&value);
            }
        }
    }
}
