//! Statuses of members and of this node, with the numbers of the C header.

/// The status of a member, as this node sees it. The numbers are those of the C header.
///
/// ```
/// # use cluster_gossip::{Config, MemberStatus, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// for member in node.members()? {
///     assert_eq!(member.status(), MemberStatus::Alive);
/// }
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
#[non_exhaustive]
pub enum MemberStatus {
    /// It answers, or no member suspects it.
    Alive = 1,
    /// It did not answer; other members are probing it too.
    Suspect = 2,
    /// The cluster has declared it dead. It did not announce that it leaves.
    Dead = 3,
    /// It is about to leave. Reserved: this version does not report it.
    Leaving = 4,
    /// It has left, which is final for this life.
    Left = 5,
    /// A member has banned it.
    Banned = 6,
}

impl MemberStatus {
    /// The number in the C header.
    pub fn code(self) -> i32 {
        self as i32
    }

    /// Whether the member takes part in the cluster: reads show its entries.
    pub fn is_present(self) -> bool {
        matches!(self, MemberStatus::Alive | MemberStatus::Suspect | MemberStatus::Leaving)
    }

    /// Whether the status is a claim of other members, which the member can refute.
    pub fn is_accused(self) -> bool {
        matches!(self, MemberStatus::Suspect | MemberStatus::Dead)
    }

    /// The lower-case word for it.
    pub fn word(self) -> &'static str {
        match self {
            MemberStatus::Alive => "alive",
            MemberStatus::Suspect => "suspect",
            MemberStatus::Dead => "dead",
            MemberStatus::Leaving => "leaving",
            MemberStatus::Left => "left",
            MemberStatus::Banned => "banned",
        }
    }
}

/// Why a member is suspected or dead: the result of a connection to it after it did not answer
/// probes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
#[non_exhaustive]
pub enum Cause {
    /// It is not accused, or the reason is unknown.
    #[default]
    None = 0,
    /// Neither it nor its host answers.
    Silent = 1,
    /// Its host accepts connections but the process does not answer: it is stopped or throttled, or
    /// its UDP is blocked.
    Stalled = 2,
    /// Its host refuses connections: the process is gone.
    Refused = 3,
    /// Another process answers at its address.
    Replaced = 4,
}

impl Cause {
    /// The number on the wire.
    pub(crate) fn code(self) -> i32 {
        self as i32
    }

    /// The cause with this number on the wire. Unknown numbers of later versions count as silent,
    /// which gives the member time to refute.
    pub(crate) fn from_code(code: u8) -> Cause {
        match code {
            0 => Cause::None,
            2 => Cause::Stalled,
            3 => Cause::Refused,
            4 => Cause::Replaced,
            _ => Cause::Silent,
        }
    }

    /// The cause in words, for log lines and `describe`.
    pub fn text(self) -> &'static str {
        match self {
            Cause::None => "for an unknown reason",
            Cause::Silent => "neither the process nor its host answers",
            Cause::Stalled => "its host accepts connections, but the process does not answer",
            Cause::Refused => "its host refuses connections: the process is gone",
            Cause::Replaced => "its process has ended, or another one has its address",
        }
    }
}

/// State of this node, with the numbers of the C header.
///
/// ```
/// # use cluster_gossip::{Config, Node, NodeState};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let is_ready = matches!(node.state(), NodeState::Joined | NodeState::Alone);
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(i32)]
#[non_exhaustive]
pub enum NodeState {
    /// Open, and contacting its seeds.
    Starting = 1,
    /// Has met at least one other member.
    Joined = 2,
    /// Has no seeds except itself, or has founded a cluster: a cluster of one so far.
    Alone = 3,
    /// Leaving; waits until other members have acknowledged it.
    Leaving = 4,
    /// Has left.
    Left = 5,
    /// Banned by a member.
    Banned = 6,
    /// Cannot continue: another process took over its id, or its task died.
    Failed = 7,
}

impl NodeState {
    /// The lower-case word for it.
    pub fn word(self) -> &'static str {
        match self {
            NodeState::Starting => "starting",
            NodeState::Joined => "joined",
            NodeState::Alone => "alone",
            NodeState::Leaving => "leaving",
            NodeState::Left => "left",
            NodeState::Banned => "banned",
            NodeState::Failed => "failed",
        }
    }
}
