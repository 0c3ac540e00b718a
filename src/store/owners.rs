//! The owners of keys, as hosts ask for them. `members/owners.rs` has the ranking.

use crate::error::{Error, Result, Status};
use crate::store::Store;
use crate::store::members::MemberView;
use crate::store::members::owners::{Choice, check_tag};

impl Store {
    /// Fails until the node is synced, because it may know only a part of its cluster.
    pub(crate) fn check_synced(&self) -> Result<()> {
        if self.is_synced() {
            return Ok(());
        }
        let text = "this node is not synced with its cluster yet; wait until it is";
        Err(Error::new(Status::NotReady, text))
    }

    /// Checks a question for owners. Returns the number of members that an answer needs.
    fn check_choice(&self, choice: &Choice<'_>) -> Result<usize> {
        if choice.count == 0 {
            let text = "the owner count is 0; ask for at least 1";
            return Err(Error::new(Status::InvalidArgument, text));
        }
        choice.tag.map(check_tag).transpose()?;
        self.check_synced()?;
        Ok(self.settings.read().owners_min)
    }

    /// The owners of a key, the first one first.
    ///
    /// # Errors
    /// `InvalidArgument`. `NotReady`: the node is not synced, or knows fewer than `owners_min`.
    pub fn owners(&self, key: &[u8], choice: &Choice<'_>) -> Result<Vec<MemberView>> {
        self.members.owners(key, choice, self.check_choice(choice)?)
    }

    /// This node's place among the owners of a key, from 1.
    ///
    /// # Errors
    /// Those of [`Store::owners`].
    pub fn owns(&self, key: &[u8], choice: &Choice<'_>) -> Result<Option<usize>> {
        self.members.owns(key, choice, self.check_choice(choice)?)
    }
}
