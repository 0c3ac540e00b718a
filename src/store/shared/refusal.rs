//! Versions that this node's limits refuse. Readers get no value rather than an outdated one.
//!
//! Node A overwrites a key with a value that is too large for node B. B must stop serving the old
//! value, and must not republish it when A leaves. So B keeps a placeholder for the new version.

use crate::model::LifeRef;
use crate::model::keys::SHARED_PREFIX;
use crate::store::Store;
use crate::store::entries::entry::{Entry, EntryHead};
use crate::store::shared::carrying::writer_of;
use crate::store::shared::draft::Draft;
use crate::store::shared::index::{
    Index, PLACEHOLDER, carried_rank, is_placeholder, rank, yields_to,
};
use crate::time::Time;
use crate::wire::shared::Head;

impl Store {
    /// Notes that an entry of `carrier` was refused. `start` is its value, or the first bytes of
    /// it. Does nothing unless the entry carries a newer version of a shared value.
    pub(crate) fn note_refused(&self, now: Time, carrier: &LifeRef, key: &str, start: &[u8]) {
        let Some(key) = key.strip_prefix(SHARED_PREFIX).filter(|key| !key.is_empty()) else {
            return;
        };
        let Ok((head, _)) = Head::split(start) else { return };
        let Ok(writer) = writer_of(&head, carrier) else { return };
        if self.members.is_banned(carrier.nonce) || self.members.orphans.contains(carrier.nonce) {
            return;
        }
        let mut index = self.shared.index.write();
        if yields_to(index.get(key), (head.stamp, writer.nonce, head.is_deleted)) {
            self.put_placeholder(&mut index, now, key, (head.stamp, &writer));
        }
    }

    /// Notes that a carrier has replaced `copy` by an entry that a peer has refused, so that it
    /// cannot reach this node. The rank of the new version is unknown.
    pub(crate) fn note_outdated(&self, now: Time, copy: &Entry) {
        let Some(key) = copy.key().strip_prefix(SHARED_PREFIX) else { return };
        let mut index = self.shared.index.write();
        let winner = index.get(key).filter(|one| Some(rank(one)) == carried_rank(copy, now));
        if let Some(winner) = winner.filter(|winner| !winner.head().deleted).cloned() {
            self.put_placeholder(&mut index, now, key, (winner.seq(), &winner.head().life));
        }
    }

    /// Replaces the winner of a key by a placeholder for the version with this stamp and writer.
    pub(super) fn put_placeholder(
        &self,
        index: &mut Index,
        now: Time,
        key: &str,
        (stamp, writer): (u64, &LifeRef),
    ) {
        let (writer, expires) = (writer.clone(), now + self.settings().record_time());
        let draft = Draft { key, writer, stamp, value: None, written: now, expires };
        let head = EntryHead { type_url: self.type_url(PLACEHOLDER), ..self.head_of(now, &draft) };
        let placeholder = Entry::new(head, key, &[]);
        let former = index.put(placeholder.clone());
        if former.as_ref().is_some_and(|former| !is_placeholder(former)) {
            // This node may carry the outdated version.
            self.note_shared(key);
        }
        self.report_forgotten(now, former);
        self.trim_tombstones(index, now, Some(&placeholder));
    }
}
