//! Members in the Rust API.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use crate::model::{JoinStage, MemberStatus, SealMode};
use crate::store::members::MemberView;
use crate::time::Time;

/// A member of the cluster, as it stood when it was read. Cheap to clone.
///
/// ```
/// # use cluster_gossip::{Config, MemberStatus, Node};
/// let node = Node::open(&Config::new().bind("127.0.0.1:0").tag("role", "db"))?;
/// let me = node.me()?;
/// assert_eq!((me.id(), me.status()), (node.id(), MemberStatus::Alive));
/// assert_eq!(me.tags()["role"], "db");
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone)]
pub struct Member {
    view: MemberView,
    read_at: Time,
}

impl Member {
    pub(in crate::runtime) fn new(view: MemberView, read_at: Time) -> Member {
        Member { view, read_at }
    }

    /// Member id.
    pub fn id(&self) -> &str {
        self.view.id()
    }

    /// Name for people, for example `db1/4242`; see [`Config::name`](crate::Config::name). Not
    /// unique, and may be empty.
    pub fn name(&self) -> &str {
        &self.view.name
    }

    /// Generation: a restart of the same id has a higher one.
    pub fn generation(&self) -> u64 {
        self.view.life.generation
    }

    /// Address that the member advertises, for UDP and TCP.
    pub fn address(&self) -> SocketAddr {
        self.view.address
    }

    /// Tags that the member publishes, name to value.
    pub fn tags(&self) -> &BTreeMap<String, String> {
        &self.view.tags
    }

    /// Status, as this node sees it.
    pub fn status(&self) -> MemberStatus {
        self.view.status
    }

    /// Time for which the member had this status when it was read.
    pub fn status_age(&self) -> Duration {
        self.read_at.since(self.view.since)
    }

    /// Whether the member has received the cluster's state.
    pub fn is_synced(&self) -> bool {
        self.view.stage == JoinStage::Synced
    }

    /// Smoothed round-trip time, if one was measured.
    pub fn rtt(&self) -> Option<Duration> {
        self.view.rtt_us.map(|us| Duration::from_micros(us.into()))
    }

    /// Whether the member seals its packets: its setting `seal`.
    pub fn seal(&self) -> SealMode {
        self.view.sealing.mode
    }

    /// Whether the member has keys to open sealed packets.
    pub fn has_keys(&self) -> bool {
        !self.view.sealing.keys.as_slice().is_empty()
    }

    /// Whether this member is the node that returned it.
    pub fn is_self(&self) -> bool {
        self.view.is_self
    }
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Member")
            .field("id", &self.id())
            .field("name", &self.name())
            .field("address", &self.address())
            .field("status", &self.status())
            .finish_non_exhaustive()
    }
}
