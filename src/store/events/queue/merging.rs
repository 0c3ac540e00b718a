//! What a subscription keeps of merged values, and the merging itself.
//!
//! The thread that takes an event merges what has changed, without the queue's lock: large lists
//! take long, and writers must not wait for that.

use std::sync::{Arc, Weak};

use crate::lock::Mutex;
use crate::model::{Life, LifeId, LifeRef, MemberId, MemberStatus};
use crate::store::entries::entry::{Entry, EntryHead, EntryView, Origin, TypeUrl};
use crate::store::members::Members;
use crate::store::merge::strays::Warner;
use crate::store::merge::{Merge, Merged, Values};
use crate::time::Time;

/// Type URL and value of a result; `None` if there is none.
type Outcome = Option<(&'static str, Vec<u8>)>;

/// The values of a subscription that reports how they merge.
pub(super) struct MergedView {
    pub(super) values: Values,
    /// Whether a mark waits.
    pub(super) marked: bool,
    merging: Arc<Mutex<Merging>>,
}

impl MergedView {
    pub(super) fn new(merge: Merge) -> MergedView {
        let merging =
            Merging { merged: Merged::new(merge), delivered: None, union: None, count: 0 };
        MergedView {
            values: Values::default(),
            marked: false,
            merging: Arc::new(Mutex::new(merging)),
        }
    }

    /// What has changed since the last call. A node that is not synced has no result, so its
    /// changes wait.
    pub(super) fn take_changes(&mut self, source: Source) -> Unmerged {
        Unmerged {
            changes: if source.is_synced { self.values.take_changes() } else { Vec::new() },
            merging: self.merging.clone(),
            present: source.members.present(),
            source,
        }
    }
}

/// The node and the key whose values are merged.
pub(super) struct Source {
    pub members: Arc<Members>,
    pub is_synced: bool,
    pub warner: Weak<dyn Warner>,
    /// The node's own member id.
    pub own: Box<str>,
    pub key: Box<str>,
}

/// The merged values, and what was delivered of them. Only the thread that takes events locks it.
struct Merging {
    merged: Merged,
    delivered: Option<Outcome>,
    /// [`Merged::hash_of_union`] of the delivered result.
    union: Option<u128>,
    /// Number of delivered results.
    count: u64,
}

/// Changes that are still to be merged for an event.
pub(super) struct Unmerged {
    changes: Vec<(MemberId, Option<Entry>)>,
    merging: Arc<Mutex<Merging>>,
    /// Number of present members.
    present: usize,
    source: Source,
}

/// A result as an entry of the member at which it was merged.
pub(in crate::store) fn entry_of(
    life: &LifeRef,
    key: &str,
    seq: u64,
    now: Time,
    outcome: &Outcome,
) -> Entry {
    let (type_url, value) = outcome.as_ref().map_or(("", &[][..]), |(url, value)| (*url, value));
    let head = EntryHead {
        life: life.clone(),
        type_url: TypeUrl::new(type_url),
        seq,
        received: now,
        origin: Origin::received(now),
        expires: Time::NEVER,
        key_len: key.len() as u8,
        deleted: outcome.is_none(),
    };
    Entry::new(head, key, value)
}

impl Unmerged {
    /// Bytes of the changed values.
    pub(super) fn size(&self) -> usize {
        self.changes.iter().flat_map(|(_, entry)| entry).map(|entry| entry.value().len()).sum()
    }

    /// Merges the changes. Returns the result, or `None` if it is as before. Takes long for large
    /// lists.
    pub(super) fn merge(self, now: Time) -> Option<EntryView> {
        let mut merging = self.merging.lock();
        for (member, entry) in &self.changes {
            merging.merged.set(member, entry.as_ref());
        }
        let Source { members, is_synced, warner, own, key } = &self.source;
        let (merge, strays) = merging.merged.take_strays();
        if let Some(warner) = warner.upgrade() {
            warner.name_strays(merge, &strays);
        }
        let mut outcome = if *is_synced { merging.merged.result(self.present) } else { None };
        let is_new = |outcome: &Outcome| merging.delivered.as_ref() != Some(outcome);
        if outcome.is_some() && is_new(&outcome) && merging.merged.lacks_one_of(members) {
            outcome = None;
        }
        if !is_new(&outcome) {
            return None;
        }
        let union = outcome.as_ref().and_then(|_| merging.merged.hash_of_union());
        if std::mem::replace(&mut merging.union, union) == union && union.is_some() {
            return None;
        }
        // An observer is no member.
        let me = members.by_id(own).map(|member| member.life.clone());
        let me = me.or_else(|| {
            let id = MemberId::new(own)?;
            Some(LifeRef::new(Life { id, generation: 0, nonce: LifeId::NONE }))
        })?;
        merging.count += 1;
        let entry = entry_of(&me, key, merging.count, now, &outcome);
        merging.delivered = Some(outcome);
        Some(EntryView { entry, status: MemberStatus::Left, read_at: now, gap: false })
    }
}
