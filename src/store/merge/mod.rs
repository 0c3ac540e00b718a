//! Merges the values that the members have under one key into one result.
//!
//! Each change of a member costs a look-up, not a walk over all members: values are counted, so
//! that a member's former value can be taken out again.
//!
//! [`Values`] notes what changes, which takes no longer for large values, because writers wait for
//! it. [`Merged`] reads and counts the values when a host takes the result.

mod exact_sum;
pub(super) mod strays;
mod version;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::Bound;

use xxhash_rust::xxh3::Xxh3;

use crate::collections::hash::{HashMap, HashSet};
use crate::model::{LifeRef, MemberId};
use crate::store::entries::entry::Entry;
use crate::store::members::Members;
use crate::wire::json;
use crate::wire::value::{Plain, encode, read};
use exact_sum::ExactSum;
use version::Version;

/// How the values of all members under one key become one value. There is no result while the node
/// is not [synced](crate::Node::wait_synced).
///
/// ```
/// # use cluster_gossip::{Config, Merge, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// node.set("requests", 40)?;
/// assert_eq!(node.merged("requests", Merge::Sum)?, Some(40.into()));
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Merge {
    /// Every distinct item of the members' JSON lists, compared by value. Another value counts as a
    /// list of one item.
    Union,
    /// The highest number.
    Max,
    /// The lowest number.
    Min,
    /// The sum of all numbers. A sum of integers is exact. With a fraction among them, it is a
    /// floating-point number that is rounded only once, so all nodes get the same result.
    Sum,
    /// Number of members that have a number.
    Count,
    /// The lowest version by Semantic Versioning, once every present member has one.
    Version,
    /// The highest finite number, as a floating-point number.
    MaxReal,
    /// The lowest finite number, as a floating-point number.
    MinReal,
    /// The sum of all finite numbers, as a floating-point number. It is rounded only once, so all
    /// nodes get the same result.
    SumReal,
}

impl Merge {
    /// The kinds for lists, numbers and versions, by their number in the C header from 1.
    /// [`Merge::REAL`] has the others.
    pub const ALL: [Merge; 6] =
        [Merge::Union, Merge::Max, Merge::Min, Merge::Sum, Merge::Count, Merge::Version];

    /// The kinds whose result is always a float, which follow [`Merge::ALL`] in the C header.
    pub const REAL: [Merge; 3] = [Merge::MaxReal, Merge::MinReal, Merge::SumReal];

    /// What a value contributes.
    fn items(self, value: Plain<'_>) -> Vec<Item> {
        match self {
            Merge::Union => {
                let items = match value {
                    Plain::Json(text) => json::items(text),
                    _ => as_json(value).map_or_else(Vec::new, |text| json::items(&text)),
                };
                items.into_iter().map(Item::Json).collect()
            }
            Merge::Version => {
                let version = match value {
                    Plain::Text(text) => Version::parse(text),
                    _ => value.as_int().and_then(|number| Version::parse(&number.to_string())),
                };
                version.map(Item::Version).into_iter().collect()
            }
            Merge::MaxReal | Merge::MinReal | Merge::SumReal => {
                Real::of(value).map(Item::Real).into_iter().collect()
            }
            Merge::Max | Merge::Min | Merge::Sum | Merge::Count => {
                let integer = value.as_int().map(Item::Number);
                integer.or_else(|| Real::of(value).map(Item::Real)).into_iter().collect()
            }
        }
    }
}

/// A text, boolean or number as JSON, which has no infinity and no NaN.
fn as_json(value: Plain<'_>) -> Option<String> {
    match (value, value.as_int()) {
        (Plain::Text(text), _) => Some(json::quoted(text)),
        (Plain::Bool(value), _) => Some(value.to_string()),
        (Plain::Int(number), _) => Some(number.to_string()),
        // With all digits, because the shortest form of a large one is another integer.
        (Plain::Double(_), Some(number)) => Some(format!("{number}.0")),
        (Plain::Double(number), None) if number.is_finite() => Some(format!("{number:?}")),
        _ => None,
    }
}

/// A finite number other than -0.0, so that `==` agrees with the total order.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Real(f64);

impl Real {
    fn of(value: Plain<'_>) -> Option<Real> {
        match value {
            Plain::Int(number) => Some(Real(number as f64)),
            Plain::Double(number) if number.is_finite() => Some(Real(number + 0.0)),
            _ => None,
        }
    }
}

impl Eq for Real {}

impl Ord for Real {
    fn cmp(&self, other: &Real) -> Ordering {
        self.0.total_cmp(&other.0)
    }
}

impl PartialOrd for Real {
    fn partial_cmp(&self, other: &Real) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// A part of a member's value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Item {
    Number(i64),
    Real(Real),
    Json(json::Item),
    Version(Version),
}

impl Item {
    fn as_number(&self) -> Option<Plain<'static>> {
        match *self {
            Item::Number(number) => Some(Plain::Int(number)),
            Item::Real(Real(number)) => Some(Plain::Double(number)),
            Item::Json(_) | Item::Version(_) => None,
        }
    }
}

/// Orders numbers exactly. Large integers can round to the same float, so they break the tie.
fn compare_numbers(a: &Plain<'_>, b: &Plain<'_>) -> Ordering {
    let rank =
        |number: Plain<'_>| (Real::of(number), number.as_int().map_or(i128::MAX, i128::from));
    rank(*a).cmp(&rank(*b))
}

/// What one member has under the key.
#[derive(Debug)]
struct Part {
    life: LifeRef,
    /// Sequence number of the entry, and whether it has ended.
    version: (u64, bool),
    /// `None` once it has ended.
    entry: Option<Entry>,
    is_present: bool,
}

/// The newest entry of each member under one key.
#[derive(Debug, Default)]
pub struct Values {
    parts: HashMap<MemberId, Part>,
    /// Members that may contribute something else than at the last [`Values::take_changes`].
    changed: HashSet<MemberId>,
}

impl Values {
    /// Notes the newest version of a member's entry. `is_visible`: it is neither deleted nor
    /// expired.
    pub fn set(&mut self, entry: &Entry, is_visible: bool, is_present: bool) {
        let (life, version) = (&entry.head().life, (entry.seq(), !is_visible));
        // An initial entry may be older than a change that has come meanwhile.
        let is_older = |part: &Part| match part.life.nonce == life.nonce {
            // Entries adopt a raised generation one after the other.
            true => part.version > version,
            false => part.life.rank() > life.rank(),
        };
        if !self.parts.get(&life.id).is_some_and(is_older) {
            let entry = is_visible.then(|| entry.clone());
            let part = Part { life: life.clone(), version, entry, is_present };
            self.parts.insert(life.id.clone(), part);
            self.changed.insert(life.id.clone());
        }
    }

    /// Notes whether a life is present. A later life replaces the values of a former one.
    pub fn set_present(&mut self, life: &LifeRef, is_present: bool) {
        let Some(part) = self.parts.get_mut(&life.id) else { return };
        if part.life.nonce == life.nonce {
            part.is_present = is_present;
        } else if part.life.rank() < life.rank() {
            self.parts.remove(&life.id);
        }
        self.changed.insert(life.id.clone());
    }

    /// Forgets a life, whose entries are gone.
    pub fn remove(&mut self, life: &LifeRef) {
        if self.parts.get(&life.id).is_some_and(|part| part.life.nonce == life.nonce) {
            self.parts.remove(&life.id);
            self.changed.insert(life.id.clone());
        }
    }

    /// The members that have changed since the last call, with the entry that counts now.
    pub fn take_changes(&mut self) -> Vec<(MemberId, Option<Entry>)> {
        let changed = std::mem::take(&mut self.changed).into_iter();
        let part = |id: &MemberId| self.parts.get(id).filter(|part| part.is_present);
        changed.map(|id| (id.clone(), part(&id).and_then(|part| part.entry.clone()))).collect()
    }
}

/// The values of all members, merged.
#[derive(Debug)]
pub struct Merged {
    merge: Merge,
    /// What each member contributes.
    values: HashMap<MemberId, Vec<Item>>,
    /// All items, with the number of members that have them.
    items: BTreeMap<Item, usize>,
    /// The sum of the integers.
    sum: i128,
    /// The sum of all other numbers.
    real_sum: ExactSum,
    /// Entries that were skipped since the last [`Merged::take_strays`].
    strays: Vec<Entry>,
}

impl Merged {
    /// Nothing yet.
    pub fn new(merge: Merge) -> Merged {
        let (values, items, real_sum) = Default::default();
        Merged { merge, values, items, sum: 0, real_sum, strays: Vec::new() }
    }

    /// Replaces what a member contributes; `None`: nothing.
    pub fn set(&mut self, member: &MemberId, entry: Option<&Entry>) {
        let value = |entry: &Entry| {
            self.merge.items(read(entry.type_url(), entry.value(), entry.head().deleted))
        };
        let new = entry.map_or_else(Vec::new, value);
        if self.merge != Merge::Union && new.is_empty() {
            self.strays.extend(entry.cloned());
        }
        let old = self.values.remove(member).unwrap_or_default();
        // Mostly a few items of a list change.
        let is_same = |(a, b): &(&Item, &Item)| a == b;
        let start = new.iter().zip(&old).take_while(is_same).count();
        let end = new[start..].iter().rev().zip(old[start..].iter().rev());
        let end = end.take_while(is_same).count();
        self.add(&new[start..new.len() - end]);
        self.subtract(&old[start..old.len() - end]);
        if !new.is_empty() {
            self.values.insert(member.clone(), new);
        }
    }

    /// The kind of merge, and the entries that it has skipped since the last call.
    pub fn take_strays(&mut self) -> (Merge, Vec<Entry>) {
        (self.merge, std::mem::take(&mut self.strays))
    }

    /// Whether the result needs a value of each present member, and one is missing. The counts that
    /// [`Merged::result`] compares also match if a member has just gone whose value still counts.
    pub fn lacks_one_of(&self, members: &Members) -> bool {
        self.merge == Merge::Version
            && members.list(false).iter().any(|member| !self.values.contains_key(&member.life.id))
    }

    /// A hash of a union that is the same however its numbers are spelled.
    pub fn hash_of_union(&self) -> Option<u128> {
        (self.merge == Merge::Union).then(|| {
            let mut hasher = Xxh3::new();
            for item in self.distinct() {
                hasher.update(item.normal.as_bytes());
                hasher.update(b",");
            }
            hasher.digest128()
        })
    }

    /// The items of a union: of each value the first spelling.
    fn distinct(&self) -> impl Iterator<Item = &json::Item> {
        let mut last = None;
        self.items.keys().filter_map(move |item| match item {
            Item::Json(item) if last.replace(&item.normal) != Some(&item.normal) => Some(item),
            _ => None,
        })
    }

    fn add(&mut self, items: &[Item]) {
        for item in items {
            match item {
                Item::Number(number) => self.sum += i128::from(*number),
                Item::Real(Real(number)) => self.real_sum.add(*number),
                Item::Json(_) | Item::Version(_) => {}
            }
            *self.items.entry(item.clone()).or_default() += 1;
        }
    }

    fn subtract(&mut self, items: &[Item]) {
        for item in items {
            match item {
                Item::Number(number) => self.sum -= i128::from(*number),
                Item::Real(Real(number)) => self.real_sum.add(-number),
                Item::Json(_) | Item::Version(_) => {}
            }
            if let Some(count) = self.items.get_mut(item) {
                *count -= 1;
                if *count == 0 {
                    self.items.remove(item);
                }
            }
        }
    }

    /// The lowest and the highest integer, followed by the same for the other numbers.
    fn extremes(&self) -> impl Iterator<Item = &Item> {
        let last_integer = Item::Number(i64::MAX);
        let integers = self.items.range(..=&last_integer);
        let reals = self.items.range((Bound::Excluded(&last_integer), Bound::Unbounded));
        let ends = [integers, reals].map(|mut range| [range.next(), range.next_back()]);
        ends.into_iter().flatten().flatten().map(|(item, _)| item)
    }

    fn total(&self) -> Plain<'static> {
        let has_real = matches!(self.items.last_key_value(), Some((Item::Real(_), _)));
        match i64::try_from(self.sum) {
            Ok(sum) if !has_real => Plain::Int(sum),
            _ => Plain::Double(self.real_sum.rounded_with(self.sum)),
        }
    }

    /// Type URL and value of the result; `None` if there is none. `present`: number of present
    /// members.
    pub fn result(&self, present: usize) -> Option<(&'static str, Vec<u8>)> {
        let numbers = || self.extremes().filter_map(Item::as_number);
        match self.merge {
            _ if self.values.is_empty() => None,
            Merge::Max | Merge::MaxReal => numbers().max_by(compare_numbers).map(encode),
            Merge::Min | Merge::MinReal => numbers().min_by(compare_numbers).map(encode),
            Merge::Sum | Merge::SumReal => Some(encode(self.total())),
            Merge::Count => Some(encode(Plain::Int(self.values.len() as i64))),
            Merge::Union => {
                let texts = self.distinct().map(json::Item::text);
                let list = format!("[{}]", texts.collect::<Vec<_>>().join(","));
                Some(encode(Plain::Json(&list)))
            }
            Merge::Version => match self.items.first_key_value() {
                Some((Item::Version(version), _)) if self.values.len() >= present => {
                    Some(encode(Plain::Text(&version.text)))
                }
                _ => None,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::model::{Life, LifeId};
    use crate::store::entries::entry::{EntryHead, Origin, TypeUrl};
    use crate::time::Time;

    fn entry(id: &str, generation: u64, seq: u64, value: Plain<'_>) -> Entry {
        let (id, nonce) = (MemberId::new(id).unwrap(), LifeId(generation));
        let (type_url, value) = encode(value);
        let head = EntryHead {
            life: LifeRef::new(Life { id, generation, nonce }),
            type_url: TypeUrl::new(type_url),
            seq,
            received: Time::from_micros(1),
            origin: Origin::received(Time::from_micros(1)),
            expires: Time::NEVER,
            key_len: 1,
            deleted: false,
        };
        Entry::new(head, "k", &value)
    }

    /// Merges the changes. Returns the result as it is written in JSON; texts without quotes.
    fn shown(values: &mut Values, merged: &mut Merged, present: usize) -> String {
        for (member, entry) in values.take_changes() {
            merged.set(&member, entry.as_ref());
        }
        let Some((type_url, value)) = merged.result(present) else { return "none".into() };
        match read(type_url, &value, false) {
            Plain::Int(number) => number.to_string(),
            Plain::Text(text) | Plain::Json(text) => text.to_owned(),
            other => format!("{other:?}"),
        }
    }

    fn merge(merge: Merge, values: &[Plain<'_>]) -> String {
        let mut all = Values::default();
        for (value, id) in values.iter().zip(["a", "b", "c", "d"]) {
            all.set(&entry(id, 1, 1, *value), true, true);
        }
        shown(&mut all, &mut Merged::new(merge), values.len())
    }

    #[test]
    fn values_merge_by_their_rule() {
        let numbers = [Plain::Int(3), Plain::Double(-2.0), Plain::Text("x"), Plain::Int(3)];
        let results =
            [Merge::Max, Merge::Min, Merge::Sum, Merge::Count].map(|m| merge(m, &numbers));
        assert_eq!(results, ["3", "-2", "4", "3"]);
        let huge = [Plain::Int(i64::MAX), Plain::Int(i64::MAX)];
        assert_eq!(merge(Merge::Sum, &huge), "Double(1.8446744073709552e19)");
        let sets = [Plain::Json(r#"["b", 1]"#), Plain::Json(r#"["a","b"]"#), Plain::Text("c")];
        assert_eq!(merge(Merge::Union, &sets), r#"["a","b","c",1]"#);
        let versions = [Plain::Text("1.10"), Plain::Text("v1.9.2"), Plain::Int(2)];
        assert_eq!(merge(Merge::Version, &versions), "v1.9.2");
        assert_eq!(merge(Merge::Version, &[Plain::Text("1"), Plain::Text("new")]), "none");
        assert!(Merge::ALL.iter().all(|m| merge(*m, &[]) == "none"));
    }

    #[test]
    fn fractions_count_and_integers_stay_exact() {
        let all = |values: &[Plain<'_>]| {
            [Merge::Sum, Merge::Min, Merge::Max, Merge::Count].map(|rule| merge(rule, values))
        };
        let loads = [0.2, 1.0, 7.5].map(Plain::Double);
        assert_eq!(all(&loads), ["Double(8.7)", "Double(0.2)", "Double(7.5)", "3"]);
        let large = [Plain::Int(i64::MAX - 1), Plain::Int(i64::MAX), Plain::Double(0.5)];
        assert_eq!(merge(Merge::Max, &large), i64::MAX.to_string());
        assert_eq!(merge(Merge::Min, &large[..2]), (i64::MAX - 1).to_string());
        let beyond = [Plain::Int(i64::MAX), Plain::Double((1u64 << 63) as f64)];
        assert_eq!(merge(Merge::Min, &beyond), i64::MAX.to_string());
        // Rounding the integer first would give 2^53.
        let close = [Plain::Int((1 << 53) + 1), Plain::Double(0.5)];
        assert_eq!(merge(Merge::Sum, &close), "Double(9007199254740994.0)");
        let negative = [Plain::Int(-3), Plain::Double(0.5), Plain::Double(f64::NAN)];
        assert_eq!(all(&negative), ["Double(-2.5)", "-3", "Double(0.5)", "2"]);
    }

    #[test]
    fn sum_is_an_integer_again_when_the_fraction_is_gone() {
        let (mut values, mut merged) = (Values::default(), Merged::new(Merge::Sum));
        values.set(&entry("a", 1, 1, Plain::Int((1 << 53) + 1)), true, true);
        values.set(&entry("b", 1, 1, Plain::Double(0.1)), true, true);
        shown(&mut values, &mut merged, 2);
        values.set(&entry("b", 1, 2, Plain::Int(2)), true, true);
        assert_eq!(shown(&mut values, &mut merged, 2), "9007199254740995");
    }

    #[test]
    fn union_has_each_value_once_whoever_has_which_spelling() {
        let lists = [
            Plain::Json(r#"[{"b":1.0,"a":"\u00e9"}, 2.0, 9007199254740993]"#),
            Plain::Json(r#"[{"a":"é","b":1}, 9007199254740992, 5e-1]"#),
            Plain::Double(0.5),
            Plain::Int(2),
        ];
        let expected = r#"[0.5,2,9007199254740992,9007199254740993,{"a":"é","b":1}]"#;
        assert_eq!(merge(Merge::Union, &lists), expected);
        assert_eq!(merge(Merge::Union, &[lists[3], lists[2], lists[1], lists[0]]), expected);
        let floats = [3.0, 1e-7, f64::NAN, f64::INFINITY].map(Plain::Double);
        assert_eq!(merge(Merge::Union, &floats), "[1e-7,3.0]");
        let large = [Plain::Double((1u64 << 60) as f64), Plain::Int(1 << 60)];
        assert_eq!(merge(Merge::Union, &large), "[1152921504606846976]");
    }

    #[test]
    fn departed_and_replaced_values_fall_out() {
        let (mut values, mut merged) = (Values::default(), Merged::new(Merge::Max));
        let mut shown = |values: &mut Values, present| shown(values, &mut merged, present);
        let (a, b) = (entry("a", 1, 5, Plain::Int(9)), entry("b", 1, 1, Plain::Int(2)));
        values.set(&a, true, true);
        values.set(&b, true, true);
        values.set(&entry("a", 1, 4, Plain::Int(50)), true, true);
        assert_eq!(shown(&mut values, 2), "9", "an older version changes nothing");
        values.set_present(&a.head().life, false);
        assert_eq!(shown(&mut values, 1), "2");
        values.set_present(&a.head().life, true);
        assert_eq!(shown(&mut values, 2), "9");
        values.set_present(&entry("a", 2, 1, Plain::Int(0)).head().life, true);
        assert_eq!(shown(&mut values, 2), "2", "a new life has none of the old values");
        values.set(&a, true, true);
        values.set(&a, false, true);
        values.set(&a, true, true);
        assert_eq!(shown(&mut values, 2), "2", "an entry that has ended does not return");
        values.remove(&b.head().life);
        assert_eq!(shown(&mut values, 1), "none");
    }

    #[test]
    fn lists_are_counted_by_their_differences() {
        let (mut values, mut merged) = (Values::default(), Merged::new(Merge::Union));
        let lists = ["[1,2,3]", "[1,3]", "[1,1,3]", "[1,3,1]", "[]", "[2,1,3]", "[2]", "[2,2]"];
        for (list, seq) in lists.into_iter().zip(1..) {
            values.set(&entry("a", 1, seq, Plain::Json(list)), true, true);
            let distinct: BTreeSet<char> = list.chars().filter(char::is_ascii_digit).collect();
            let distinct: Vec<String> = distinct.into_iter().map(String::from).collect();
            let expected = format!("[{}]", distinct.join(","));
            let expected = if distinct.is_empty() { "none" } else { &expected };
            assert_eq!(shown(&mut values, &mut merged, 1), expected, "{list}");
        }
    }
}
