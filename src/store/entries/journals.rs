//! Journals: bounded lists to which a member only appends.
//!
//! Each appended entry is an ordinary entry of its owner, under a key of its own: a *slot*. A
//! journal that keeps ten entries has ten slots, and each further entry overwrites the oldest. So
//! the engine sends only new entries, and has no rule for journals.
//!
//! The value in a slot begins with the sequence number of the entry before it. Readers thus notice
//! that entries between were cut off. This index gives them the entries in order. It hides an entry
//! until all earlier ones of its owner have arrived, because packets may overtake each other.
//!
//! Its locks are the last in the store's order: that of the lives, then one of the others.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

use crate::collections::hash::HashMap;
use crate::collections::recent::Recent;
use crate::collections::seq_map::SeqMap;
use crate::lock::{Mutex, RwLock};
use crate::model::keys::journal_of;
use crate::model::{LifeId, LifeRef};
use crate::store::entries::ends::{End, Ends};
use crate::store::entries::entry::{Entry, EntryHead, TypeUrl};
use crate::store::entries::questions::Questions;
use crate::store::news::{Inbox, News};
use crate::time::Time;
use crate::wire::codec::Reader;

/// Bits of a position that hold the sequence number. The others tell the lives of a member apart,
/// so that a position of a former life is not taken for one of the present life. 2^40 writes are 34
/// years at a thousand a second, but a broken member can make an owner skip numbers; see
/// [`seq_after`].
const SEQ_BITS: u32 = 40;
const SEQ_MASK: u64 = (1 << SEQ_BITS) - 1;

/// Number of entries that a reader may have seen at another member, and that this one still lacks.
const AHEAD_MAX: u64 = 1 << 20;

/// Maximum number of member IDs for which an incomplete instance is remembered.
const INCOMPLETE_MAX: usize = 1024;

/// The position of an entry: what a reader keeps to continue behind it. Below 2^63.
pub fn position(life: LifeId, seq: u64) -> u64 {
    (life.0 >> (SEQ_BITS + 1)) << SEQ_BITS | seq & SEQ_MASK
}

/// Whether a position is one of this life.
pub fn is_of(life: LifeId, at: u64) -> bool {
    position(life, at) == at
}

/// The sequence number behind which a reader of this life continues. 0 if the position is of
/// another life, whose entries are gone.
///
/// A position has only the low bits of the number. Of all numbers with these bits, the highest
/// counts that is not far above `newest`, the number of the journal's newest entry.
pub fn seq_after(life: LifeId, at: u64, newest: u64) -> u64 {
    let low = at & SEQ_MASK;
    if !is_of(life, at) {
        return 0;
    }
    let highest = newest.saturating_add(AHEAD_MAX);
    highest.checked_sub(highest.wrapping_sub(low) & SEQ_MASK).unwrap_or(low)
}

/// Splits the value of a slot: the sequence number of the entry before, and the appended value.
/// Total, because another member may have written anything.
fn split(value: &[u8]) -> (u64, &[u8]) {
    let mut reader = Reader::new(value);
    match reader.varint() {
        Ok(before) => (before, &value[value.len() - reader.len()..]),
        Err(_) => (0, value),
    }
}

/// New entries in a journal, of which readers must be notified.
#[derive(Clone, Debug)]
pub struct Appended {
    /// Life of the owner.
    pub life: LifeRef,
    /// Key of the journal.
    pub journal: Arc<str>,
    /// Sequence number of the last entry of which readers were notified before; 0 if there is none.
    pub before: u64,
}

/// Where a reader continues.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::store) struct Start {
    /// Sequence number behind which it continues.
    pub after: u64,
    /// It has missed entries of a former life, or may have.
    pub has_missed: bool,
}

/// One journal of one life. Never empty.
struct Journal {
    entries: SeqMap<Entry>,
    /// Number of the entries.
    count: usize,
    /// Their size, as `max_state_size_per_member` counts it.
    bytes: usize,
    /// Sequence number of the last entry of which readers were notified.
    notified: u64,
}

/// The journals of one life.
#[derive(Default)]
struct OfLife {
    /// Everything up to this sequence number has arrived, so readers may see it.
    complete: u64,
    /// Ordered, so that a follower finds its journals without a look at the others.
    journals: BTreeMap<Arc<str>, Journal>,
    /// Journals by the number of a new entry of which readers were not notified yet.
    news: SeqMap<Arc<str>>,
    questions: Questions,
}

impl OfLife {
    fn remove(&mut self, journal: &str, seq: u64) {
        self.news.remove(&seq);
        if let Some(Journal { entries, count, bytes, .. }) = self.journals.get_mut(journal) {
            if let Some(removed) = entries.remove(&seq) {
                (*count, *bytes) = (*count - 1, *bytes - removed.size());
            }
            if entries.is_empty() {
                self.journals.remove(journal);
            }
        }
    }

    fn visible(&self, journal: &str, after: u64) -> Option<impl Iterator<Item = (&u64, &Entry)>> {
        let to = self.complete.max(after);
        Some(self.journals.get(journal)?.entries.range((Excluded(after), Included(to))))
    }

    /// The journals with entries that readers see, from the key `first` on while `goes_on` holds.
    fn list(&self, first: &str, goes_on: impl Fn(&str) -> bool) -> impl Iterator<Item = Appended> {
        let journals = self.journals.range::<str, _>((Included(first), Unbounded));
        journals.take_while(move |(journal, _)| goes_on(journal)).filter_map(|(journal, kept)| {
            let (_, entry) = self.visible(journal, 0)?.next()?;
            let life = entry.head().life.clone();
            Some(Appended { life, journal: journal.clone(), before: kept.notified })
        })
    }
}

/// The entries of all journals, in order.
#[derive(Default)]
pub struct Journals {
    lives: RwLock<HashMap<LifeId, OfLife>>,
    ends: Mutex<Ends>,
    /// The latest instances that were replaced before this node was sure to have all their entries.
    incomplete: Mutex<Recent<(LifeRef, Time), INCOMPLETE_MAX>>,
    /// Lives with questions that the engine has not taken.
    questioned: Mutex<Vec<LifeId>>,
    /// The store's news for the engine.
    pub(in crate::store) news: Arc<Inbox>,
}

impl Journals {
    /// Notes that `entry` has replaced `old` in the store. Ignores entries of no journal.
    pub(in crate::store) fn put(&self, entry: &Entry, old: Option<&Entry>) {
        let Some(journal) = journal_of(entry.key()) else { return };
        if entry.head().deleted {
            return old.into_iter().for_each(|old| self.forget(old));
        }
        let (life, mut lives) = (&entry.head().life, self.lives.write());
        let of_life = lives.entry(life.nonce).or_default();
        let known = of_life.journals.get_key_value(journal).map(|(journal, _)| journal.clone());
        let name = known.unwrap_or_else(|| journal.into());
        let new = || {
            let notified = self.ends.lock().seq(life, journal).unwrap_or(0);
            Journal { entries: SeqMap::new(), count: 0, bytes: 0, notified }
        };
        let kept = of_life.journals.entry(name.clone()).or_insert_with(new);
        let replaced = kept.entries.get(&entry.seq()).map(Entry::size);
        kept.count += usize::from(replaced.is_none());
        kept.bytes = kept.bytes + entry.size() - replaced.unwrap_or(0);
        kept.entries.insert(entry.seq(), entry.clone());
        if old.is_none_or(|old| old.seq() != entry.seq()) {
            of_life.news.insert(entry.seq(), name);
            old.into_iter().for_each(|old| of_life.remove(journal, old.seq()));
        }
    }

    /// Notes that an entry has left the store.
    pub(in crate::store) fn forget(&self, entry: &Entry) {
        let Some(journal) = journal_of(entry.key()) else { return };
        let (life, mut lives) = (&entry.head().life, self.lives.write());
        let Some(of_life) = lives.get_mut(&life.nonce) else { return };
        // With the first entry that goes, because the others may take a while.
        let kept = of_life.journals.get(journal);
        if let Some(last) = kept.and_then(|kept| kept.entries.last_key()) {
            self.ends.lock().note(life, journal, last);
        }
        of_life.remove(journal, entry.seq());
        if of_life.journals.is_empty() {
            lives.remove(&life.nonce);
        }
    }

    /// Shows readers the entries of a life up to `to`, because all of them have arrived. Returns
    /// the journals that have new ones.
    pub(in crate::store) fn complete(&self, life: &LifeRef, to: u64) -> Vec<Appended> {
        let mut found = Vec::<Appended>::new();
        let is_known = |of_life: &OfLife| of_life.complete >= to && of_life.news.is_empty();
        if self.lives.read().get(&life.nonce).is_none_or(is_known) {
            return found;
        }
        let mut lives = self.lives.write();
        let Some(of_life) = lives.get_mut(&life.nonce) else { return found };
        of_life.complete = of_life.complete.max(to);
        while of_life.news.range(..=of_life.complete).next().is_some()
            && let Some((seq, journal)) = of_life.news.pop_first()
        {
            let Some(kept) = of_life.journals.get_mut(&journal) else { continue };
            let before = kept.notified;
            kept.notified = before.max(seq);
            if found.last().is_none_or(|last| last.journal != journal) {
                found.push(Appended { life: life.clone(), journal, before });
            }
        }
        found
    }

    /// All journals with entries that readers see, of one life or of all.
    pub(in crate::store) fn list(&self, life: Option<LifeId>) -> Vec<Appended> {
        let Some(life) = life else { return self.find("", |_| true) };
        let lives = self.lives.read();
        lives.get(&life).into_iter().flat_map(|of_life| of_life.list("", |_| true)).collect()
    }

    /// Like [`Journals::list`] of all lives, from the key `first` on while `goes_on` holds.
    pub(in crate::store) fn find(
        &self,
        first: &str,
        goes_on: impl Fn(&str) -> bool,
    ) -> Vec<Appended> {
        let lives = self.lives.read();
        let mut found: Vec<Appended> =
            lives.values().flat_map(|of_life| of_life.list(first, &goes_on)).collect();
        found.sort_by(|a, b| (&a.life.id, &a.journal).cmp(&(&b.life.id, &b.journal)));
        found
    }

    /// Where a reader continues whose last position of this member is `at`. `None` while it is open
    /// whether that position is of a later life; see [`Questions`]. `is_own`: the life is this
    /// node's, which runs.
    pub(in crate::store) fn start(
        &self,
        life: &LifeRef,
        journal: &str,
        at: u64,
        is_own: bool,
    ) -> Option<Start> {
        if at == 0 || is_of(life.nonce, at) {
            let after = seq_after(life.nonce, at, self.newest(life.nonce, journal));
            return Some(Start { after, has_missed: false });
        }
        let former = self.former(life, journal);
        let Some(read) = former.iter().position(|end| is_of(end.life.nonce, at)) else {
            let is_former = is_own || self.ask(life.nonce, at);
            return is_former.then_some(Start { after: 0, has_missed: true });
        };
        let End { life, seq } = &former[read];
        // A reader that is ahead of this node may have missed entries too.
        let has_missed = position(life.nonce, *seq) != at
            || read + 1 < former.len()
            || self.incomplete(life).is_some_and(|(other, _)| other.rank() >= life.rank());
        Some(Start { after: 0, has_missed })
    }

    /// Notes that a replaced instance may have appended entries that this node will never get.
    pub(crate) fn note_incomplete(&self, life: &LifeRef, now: Time) {
        let mut incomplete = self.incomplete.lock();
        incomplete.retain(|(other, _)| other.id != life.id);
        incomplete.push((life.clone(), now));
    }

    /// The latest such instance with the ID of `life`, and when it was replaced.
    pub(in crate::store) fn incomplete(&self, life: &LifeRef) -> Option<(LifeRef, Time)> {
        self.incomplete.lock().iter().find(|(other, _)| other.id == life.id).cloned()
    }

    /// Whether this node has dropped a journal of this instance.
    pub(crate) fn has_dropped(&self, life: LifeId) -> bool {
        self.ends.lock().has_any(life)
    }

    /// The sequence number of an instance's last entry in any journal, or 0.
    pub(crate) fn last_append(&self, life: LifeId) -> u64 {
        let lives = self.lives.read();
        let journals = lives.get(&life).into_iter().flat_map(|of_life| of_life.journals.values());
        journals.filter_map(|journal| journal.entries.last_key()).max().unwrap_or(0)
    }

    /// The ends of a journal in the lives of its member before `life`, the oldest first.
    pub(in crate::store) fn former(&self, life: &LifeRef, journal: &str) -> Vec<End> {
        let is_former = |end: &&End| end.life.nonce != life.nonce && end.life.rank() < life.rank();
        self.ends.lock().of(life, journal).iter().filter(is_former).cloned().collect()
    }

    /// Whether a journal is here, or its end is remembered.
    pub(in crate::store) fn is_known(&self, life: &LifeRef, journal: &str) -> bool {
        self.newest(life.nonce, journal) > 0 || self.ends.lock().seq(life, journal).is_some()
    }

    /// Whether a position is confirmed to be of a life before `life`. Asks the engine if not.
    fn ask(&self, life: LifeId, at: u64) -> bool {
        let mut lives = self.lives.write();
        let Some(OfLife { questions, .. }) = lives.get_mut(&life) else { return false };
        let bits = at >> SEQ_BITS;
        if let Some(is_former) = questions.is_former(bits) {
            return is_former;
        }
        questions.add(bits);
        self.questioned.lock().push(life);
        self.news.add(News::JOURNAL_QUESTIONS);
        false
    }

    /// Whether a reader of `life` has named the unknown life of this position.
    pub(in crate::store) fn is_asked(&self, life: LifeId, at: u64) -> bool {
        let lives = self.lives.read();
        lives.get(&life).is_some_and(|of| of.questions.is_former(at >> SEQ_BITS).is_some())
    }

    /// Takes the lives of which readers must know whether they are the latest of their member.
    pub(in crate::store) fn take_questions(&self) -> Vec<LifeId> {
        let mut lives = self.lives.write();
        let questioned = std::mem::take(&mut *self.questioned.lock());
        for life in &questioned {
            lives.get_mut(life).into_iter().for_each(|of_life| of_life.questions.on_asked());
        }
        questioned
    }

    /// Answers the questions about a life that were taken: it is the latest.
    pub(in crate::store) fn confirm(&self, life: LifeId) {
        if let Some(of_life) = self.lives.write().get_mut(&life) {
            of_life.questions.on_confirmed();
        }
    }

    /// The lives that have journals here.
    pub(in crate::store) fn owners(&self) -> Vec<LifeId> {
        self.lives.read().keys().copied().collect()
    }

    /// The entry behind the sequence number `after`, as it is stored.
    pub(in crate::store) fn next(&self, life: LifeId, journal: &str, after: u64) -> Option<Entry> {
        let lives = self.lives.read();
        lives.get(&life)?.visible(journal, after)?.next().map(|(_, entry)| entry.clone())
    }

    /// Up to `max` entries behind the sequence number `after`, as they are stored.
    pub(in crate::store) fn read(
        &self,
        life: LifeId,
        journal: &str,
        after: u64,
        max: usize,
    ) -> Vec<Entry> {
        let lives = self.lives.read();
        let entries = lives.get(&life).and_then(|of_life| of_life.visible(journal, after));
        entries.into_iter().flatten().take(max).map(|(_, entry)| entry.clone()).collect()
    }

    /// The sequence number of the newest entry; 0 if there is none.
    pub(in crate::store) fn newest(&self, life: LifeId, journal: &str) -> u64 {
        let lives = self.lives.read();
        let newest = |of: &OfLife| of.journals.get(journal)?.entries.last_key_to(of.complete);
        lives.get(&life).and_then(newest).unwrap_or(0)
    }

    /// Number of entries in a journal, and the oldest that are more than `keep`.
    pub(in crate::store) fn surplus(
        &self,
        life: LifeId,
        journal: &str,
        keep: usize,
    ) -> (usize, Vec<Entry>) {
        let lives = self.lives.read();
        let entries = lives.get(&life).and_then(|of_life| of_life.journals.get(journal));
        let Some(Journal { entries, count, .. }) = entries else { return (0, Vec::new()) };
        let surplus = count.saturating_sub(keep);
        (*count, entries.values().take(surplus).cloned().collect())
    }

    /// The oldest entries whose removal frees `keys` and `bytes` for a write to `key`; `None` if
    /// there are too few. If `key` is a slot, its own journal gives way first. Then the other
    /// journals do, the largest first. Each keeps its newest entry, which shows readers the gap.
    pub(in crate::store) fn evictable(
        &self,
        life: LifeId,
        key: &str,
        (keys, bytes): (usize, usize),
    ) -> Option<Vec<Entry>> {
        let (lives, name) = (self.lives.read(), journal_of(key));
        let journals = &lives.get(&life)?.journals;
        let own = name.and_then(|name| journals.get(name));
        let own = own.into_iter().flat_map(|own| own.entries.values()).filter(|e| e.key() != key);
        // Lazy, because a full journal usually makes its own room.
        let others = std::iter::once_with(|| {
            let others = journals.iter().filter(|(other, _)| Some(&***other) != name);
            let mut others: Vec<&Journal> = others.map(|(_, journal)| journal).collect();
            others.sort_by_key(|other| Reverse(if keys > 0 { other.count } else { other.bytes }));
            others
        });
        let others =
            others.flatten().flat_map(|other| other.entries.values().take(other.count - 1));
        let (mut candidates, mut victims, mut freed) = (own.chain(others), Vec::new(), 0);
        while victims.len() < keys || freed < bytes {
            let victim = candidates.next()?;
            freed += victim.size();
            victims.push(victim.clone());
        }
        Some(victims)
    }
}

/// Whether entries between the sequence number `after` and a stored entry were cut off.
pub fn has_gap(entry: &Entry, after: u64) -> bool {
    split(entry.value()).0 > after
}

/// A stored entry as hosts see it: under the journal's key, with its position as sequence number.
pub fn shown(entry: &Entry) -> Entry {
    let head = entry.head();
    let journal = journal_of(entry.key()).unwrap_or_default();
    let (_, value) = split(entry.value());
    let shown = EntryHead {
        life: head.life.clone(),
        type_url: TypeUrl::clone(&head.type_url),
        seq: position(head.life.nonce, head.seq),
        key_len: journal.len() as u8,
        ..*head
    };
    Entry::new(shown, journal, value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn position_continues_only_in_its_own_life() {
        let (life, other) = (LifeId(0x1234_5678_9abc_def0), LifeId(0xfedc_ba98_7654_3210));
        let at = position(life, 77);
        assert!(at < 1 << 63);
        let after = |life, at| seq_after(life, at, 100);
        assert_eq!((after(life, at), after(other, at), after(life, 0)), (77, 0, 0));
    }

    #[test]
    fn position_stands_for_latest_number_with_its_bits() {
        const LAP: u64 = 1 << SEQ_BITS;
        let life = LifeId(0x1234_5678_9abc_def0);
        let cases = [
            // A node that lacks the entries which the reader has seen elsewhere.
            (77, 0),
            (LAP - 1, 0),
            (LAP + 3, LAP - 5),
            (LAP + 9, LAP + 3),
            // Entries that have come since.
            (LAP - 5, LAP + 3),
            (5 * LAP + 7, 5 * LAP + 7),
            (5 * LAP + 7, 6 * LAP - AHEAD_MAX),
        ];
        for (seq, newest) in cases {
            assert_eq!(seq_after(life, position(life, seq), newest), seq, "newest {newest}");
        }
    }

    #[test]
    fn split_reads_any_bytes() {
        assert_eq!(split(&[0x85, 1, b'v']), (133, &b"v"[..]));
        assert_eq!(split(b""), (0, &b""[..]));
        assert_eq!(split(&[0xff; 3]), (0, &[0xff; 3][..]));
    }
}
