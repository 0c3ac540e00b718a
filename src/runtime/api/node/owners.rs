//! The owners of keys, read at a node.

use super::Node;
use crate::error::Result;
use crate::runtime::api::member::Member;
use crate::runtime::api::owners::OwnerOptions;
use crate::runtime::host::clock;

/// Owners.
impl Node {
    /// The first `count` owners of a key. Nodes that see the same members get the same answer, in
    /// each language. While their views differ, a key may have two owners or none.
    ///
    /// # Errors
    /// `NotReady`: the node is not synced, or knows fewer owners than
    /// [`owners_min`](crate::Config::owners_min). `InvalidArgument`: `count` is 0. Those of
    /// [`Node::get`].
    pub fn owners(&self, key: impl AsRef<[u8]>, count: usize) -> Result<Vec<Member>> {
        self.owners_with(key, &OwnerOptions::new().count(count))
    }

    /// [`Node::owners`] among the members with a tag, or over zones.
    ///
    /// # Errors
    /// Those of [`Node::owners`].
    pub fn owners_with(
        &self,
        key: impl AsRef<[u8]>,
        options: &OwnerOptions,
    ) -> Result<Vec<Member>> {
        let views = self.current_store(false)?.owners(key.as_ref(), &options.choice())?;
        let now = clock::now();
        Ok(views.into_iter().map(|view| Member::new(view, now)).collect())
    }

    /// Whether this node is the first owner of a key.
    ///
    /// # Errors
    /// Those of [`Node::owners`].
    pub fn owns(&self, key: impl AsRef<[u8]>) -> Result<bool> {
        Ok(self.owner_place(key, &OwnerOptions::new())?.is_some())
    }

    /// This node's place among the owners of a key, from 1; `None` if it is no owner.
    ///
    /// # Errors
    /// Those of [`Node::owners`].
    pub fn owner_place(
        &self,
        key: impl AsRef<[u8]>,
        options: &OwnerOptions,
    ) -> Result<Option<usize>> {
        self.current_store(false)?.owns(key.as_ref(), &options.choice())
    }
}
