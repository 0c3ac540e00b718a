//! What monitoring needs to know about the shared values.

use std::collections::BTreeSet;

use crate::error::Result;
use crate::model::metric::Reading;
use crate::model::{LifeId, MemberStatus};
use crate::store::Store;
use crate::store::entries::entry::EntryView;
use crate::store::shared::snapshot;
use crate::time::Time;

impl Store {
    /// The winning version of every key, including deletions.
    pub(crate) fn shared_versions(&self, now: Time) -> Result<Vec<EntryView>> {
        self.check_synced()?;
        let versions = snapshot::versions(&self.shared.index.read());
        let view =
            |entry| EntryView { entry, status: MemberStatus::Left, read_at: now, gap: false };
        Ok(versions.into_iter().map(view).collect())
    }

    /// The members that wrote the winning versions.
    pub(crate) fn shared_writers(&self) -> BTreeSet<LifeId> {
        self.shared.index.read().find("", true).map(|version| version.head().life.nonce).collect()
    }

    pub(crate) fn shared_readings(&self) -> Vec<Reading> {
        let is_failing = self.save_failure().is_some();
        let index = self.shared.index.read();
        let (count, bytes) = index.value_size();
        vec![
            Reading::gauge("shared_values", "Shared values that this node holds", count as u64),
            Reading::gauge(
                "shared_values_permanent",
                "Shared values without a TTL that this node holds",
                index.permanent as u64,
            ),
            Reading::gauge(
                "shared_bytes",
                "Size of the shared values in bytes; limited by max_shared_size",
                bytes as u64,
            ),
            Reading::gauge(
                "shared_file_failing",
                "1 while this node cannot save the shared values, for example on a full disk",
                is_failing.into(),
            ),
        ]
    }
}
