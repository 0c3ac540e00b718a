//! The drains of a cluster, for the CLI and the dashboard.

use crate::engine::Accusation;
use crate::error::Result;
use crate::model::{Cause, MemberStatus};
use crate::runtime::api::node::Node;
use crate::runtime::host::clock;
use crate::store::drains::{DrainState, DrainStatus, matches_target};

impl Node {
    /// The drains that are in force, ordered by target.
    #[doc(hidden)]
    pub fn drains(&self) -> Result<Vec<DrainStatus>> {
        Ok(self.current_store(false)?.drains(clock::now()))
    }

    /// The IDs and states of the present members that a drain of `target` names or would name.
    #[doc(hidden)]
    pub fn drain_members(&self, target: &str) -> Result<Vec<(String, DrainState)>> {
        Ok(self.current_store(false)?.drain_members(clock::now(), target))
    }

    /// The dead members that `target` names, and that may be running behind a partition.
    #[doc(hidden)]
    pub fn cut_off_drain_members(&self, target: &str) -> Result<Vec<Accusation>> {
        // An observer's member list lacks the members that died before it arrived.
        let (mut accused, present, bans) = (self.accusations()?, self.members()?, self.bans()?);
        accused.retain(|it| {
            it.status == MemberStatus::Dead
                && !matches!(it.cause, Cause::Refused | Cause::Replaced)
                && matches_target(target, &it.member, &it.name, it.address.ip())
                && !bans.iter().any(|ban| ban.member == it.member)
                && !present.iter().any(|successor| successor.address() == it.address)
        });
        Ok(accused)
    }
}
