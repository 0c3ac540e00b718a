//! The members, the state of a node among them, and bans.

use std::net::SocketAddr;

use super::Node;
use crate::error::Result;
use crate::model::keys::key;
use crate::model::{Ban, BanOptions, NodeState};
use crate::runtime::api::member::Member;
use crate::runtime::host::clock;
use crate::store::SetRequest;

/// The cluster.
impl Node {
    /// Id of this member.
    pub fn id(&self) -> &str {
        &self.shared().member
    }

    /// Name of this node for people; see [`Config::name`](crate::Config::name).
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn name(&self) -> Result<String> {
        Ok(self.me()?.name().to_owned())
    }

    /// Address that this node advertises. Others can use it as a seed.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn address(&self) -> Result<SocketAddr> {
        Ok(self.me()?.address())
    }

    /// This node as a member. An observer is none, and not in [`Node::members`].
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn me(&self) -> Result<Member> {
        Ok(Member::new(self.own_view()?, clock::now()))
    }

    /// Present members, this node included, ordered by id.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn members(&self) -> Result<Vec<Member>> {
        self.list_members(false)
    }

    /// Members as in [`Node::members`], and dead, left or banned ones as long as this node keeps
    /// their state.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn all_members(&self) -> Result<Vec<Member>> {
        self.list_members(true)
    }

    fn list_members(&self, departed: bool) -> Result<Vec<Member>> {
        let views = self.current_store(departed)?.members.list(departed);
        let now = clock::now();
        Ok(views.into_iter().map(|view| Member::new(view, now)).collect())
    }

    /// State of this node; the last one if it was closed, and `Failed` in the child of a `fork`.
    pub fn state(&self) -> NodeState {
        match self.shared().check_process() {
            Ok(()) => self.shared().store.state(),
            Err(_) => NodeState::Failed,
        }
    }

    /// Bans a member id from the cluster, also after restarts, until any member lifts the ban.
    ///
    /// # Errors
    /// `InvalidArgument`: not a member id, or the id of this node. Those of [`Node::set`].
    pub fn ban(&self, member: &str) -> Result<()> {
        self.open_shared()?.with_engine(|engine, now| engine.ban(now, member))?
    }

    /// [`Node::ban`] with a reason or a duration. Replaces this node's earlier ban of the id.
    ///
    /// # Errors
    /// Those of [`Node::ban`]. `InvalidArgument`: an option is out of range.
    pub fn ban_with(&self, member: &str, mut options: BanOptions) -> Result<()> {
        options.duration.take_if(|duration| duration.is_zero());
        self.open_shared()?.with_engine(|engine, now| engine.ban_with(now, member, options))?
    }

    /// Lifts all bans of a member id, no matter which member has set them.
    ///
    /// # Errors
    /// Those of [`Node::ban`].
    pub fn unban(&self, member: &str) -> Result<()> {
        self.open_shared()?.with_engine(|engine, now| engine.unban(now, member))?
    }

    /// Bans in force, ordered by member id.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn bans(&self) -> Result<Vec<Ban>> {
        self.open_shared()?.with_engine(|engine, _| engine.bans())
    }

    /// Removes a member that is dead or has left, with its entries, before `departed_grace` is
    /// over. Affects only this node, and the member can return. Does nothing for an unknown id.
    ///
    /// # Errors
    /// `InvalidArgument`: the member is present. `Observer`. Those of [`Node::get`].
    pub fn forget(&self, member: &str) -> Result<()> {
        self.open_shared()?.with_engine(|engine, now| engine.forget(now, member))?
    }

    /// Makes all members count these dead members as having left. Returns a sequence number for
    /// [`Node::wait_held`]. For `cluster-gossip retire`.
    ///
    /// # Errors
    /// `InvalidArgument`: not a member ID, or the member is present. All errors of [`Node::set`].
    #[doc(hidden)]
    pub fn retire(&self, members: &[String]) -> Result<u64> {
        self.open_shared()?.with_engine(|engine, now| engine.retire(now, members))?
    }

    /// Asks these members to save this node's writes so far, and to publish the result under
    /// `token` in their entry `cluster:saved`. For the CLI, which has no disk of its own.
    ///
    /// # Errors
    /// Those of [`Node::set`].
    #[doc(hidden)]
    pub fn request_save(&self, token: &str, members: &[String]) -> Result<u64> {
        let value = format!("{token}\0{}", members.join("\0"));
        self.store()?.set_reserved(clock::now(), key::SAVE, SetRequest::bytes(value.as_bytes()))
    }

    /// Publishes a number that all members can read in the heartbeat of this node (key
    /// `cluster:heartbeat`, message `cluster.MemberHeartbeat`). `None` removes it. Sent at most
    /// once in the setting `heartbeat_interval`.
    ///
    /// # Errors
    /// `InvalidArgument`, `Limit`.
    pub fn set_statistic(&self, name: &str, value: Option<i64>) -> Result<()> {
        self.store()?.set_statistic(name, value)
    }
}
