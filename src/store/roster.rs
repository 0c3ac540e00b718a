//! The roster as hosts read it. The engine decides who is in it.

use crate::error::{Error, Result, Status};
use crate::store::Store;
use crate::store::entries::entry::{Entry, EntryView};
use crate::time::Time;

/// The latest list, or why there is none any more.
#[derive(Debug, Default)]
pub(super) struct Shown {
    /// 0 until this node is admitted.
    version: u64,
    /// Ordered by member id.
    entries: Vec<Entry>,
    exclusion: Option<String>,
}

impl Store {
    /// The version of the roster.
    ///
    /// # Errors
    /// `BadSetting`: the node has no roster. `Banned`, `Excluded`.
    pub fn roster_version(&self) -> Result<u64> {
        if self.settings().roster_key.is_empty() {
            let text = "this node has no roster; open it with the roster_key setting";
            return Err(Error::new(Status::BadSetting, text));
        }
        // The exclusion follows a ban at once, and must not change the error from call to call.
        if let Some(error) = self.why_over().filter(|error| error.status() == Status::Banned) {
            return Err(error);
        }
        let shown = self.roster.lock();
        shown
            .exclusion
            .as_ref()
            .map_or(Ok(shown.version), |why| Err(Error::new(Status::Excluded, why.as_str())))
    }

    /// The version of the roster, and the entries of its members.
    ///
    /// # Errors
    /// Those of [`Store::roster_version`].
    pub fn roster(&self, now: Time) -> Result<(u64, Vec<EntryView>)> {
        self.roster_version()?;
        let (version, entries) = {
            let shown = self.roster.lock();
            (shown.version, shown.entries.clone())
        };
        let view = |entry: Entry| {
            let status = self.members.status(entry.head().life.nonce);
            EntryView { entry, status, read_at: now, gap: false }
        };
        Ok((version, entries.into_iter().map(view).collect()))
    }

    /// Shows hosts the next version of the roster.
    pub(crate) fn set_roster(&self, mut entries: Vec<Entry>) {
        entries.sort_by(|a, b| a.head().life.id.cmp(&b.head().life.id));
        {
            let mut shown = self.roster.lock();
            (shown.version, shown.entries) = (shown.version + 1, entries);
        }
        self.check_goals();
    }

    /// Ends the roster at this node.
    pub(crate) fn exclude(&self, why: String) {
        self.roster.lock().exclusion = Some(why);
        self.check_goals();
    }
}
