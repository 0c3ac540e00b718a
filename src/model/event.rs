//! Kinds of event and log levels, with the numbers of the C header.

/// Kinds of event, one bit each, as in the C header.
pub mod kind {
    #![allow(missing_docs)] // the C header documents the constant with the same value
    pub const ENTRY_CHANGED: u32 = 0x1;
    pub const ENTRY_DELETED: u32 = 0x2;
    pub const ENTRY_REFUSED: u32 = 0x4;
    pub const MESSAGE: u32 = 0x8;
    pub const MEMBER_JOINED: u32 = 0x10;
    pub const MEMBER_SUSPECTED: u32 = 0x20;
    pub const MEMBER_ALIVE: u32 = 0x40;
    pub const MEMBER_DEAD: u32 = 0x80;
    pub const MEMBER_LEFT: u32 = 0x100;
    pub const MEMBER_RESTARTED: u32 = 0x200;
    pub const MEMBER_UPDATED: u32 = 0x400;
    pub const MEMBER_BANNED: u32 = 0x800;
    pub const MEMBER_UNBANNED: u32 = 0x1000;
    pub const MEMBER_REMOVED: u32 = 0x2000;
    pub const SERVICE: u32 = 0x8000;
    pub const NODE_STATE: u32 = 0x1_0000;
    pub const SYNCED: u32 = 0x2_0000;
    pub const CONSENSUS: u32 = 0x4_0000;
    pub const TOPOLOGY: u32 = 0x8_0000;
    pub const WARNING: u32 = 0x10_0000;
    pub const LOG: u32 = 0x20_0000;
    pub const APPENDED: u32 = 0x40_0000;
    pub const MERGED: u32 = 0x80_0000;
    pub const HELD: u32 = 0x100_0000;
    pub const ASKED: u32 = 0x200_0000;
    pub const OWNERS: u32 = 0x400_0000;
    pub const LEADER: u32 = 0x800_0000;
    pub const INITIAL_DONE: u32 = 0x1000_0000;
    pub const CLOSED: u32 = 0x2000_0000;
    pub const READY: u32 = 0x4000_0000;

    /// A process has started under the id of a departed one. Reported as `MEMBER_RESTARTED`, or as
    /// `MEMBER_JOINED` to subscriptions without that kind: they were notified of the departure.
    pub const MEMBER_RETURNED: u32 = MEMBER_JOINED | MEMBER_RESTARTED;

    pub const ENTRIES: u32 = 0x7;
    pub const MEMBERS: u32 = 0x3ff0;
    pub const NODE: u32 = 0xf_0000;
    /// All kinds that a filter may name. `INITIAL_DONE` and `CLOSED` are always delivered.
    pub const VALID: u32 = ENTRIES | MEMBERS | NODE | WARNING | LOG | APPENDED;
    /// Kinds that only subscriptions to a watch get.
    pub const WATCH: u32 = CONSENSUS | HELD | ASKED | LEADER;
}

/// Codes of `CONSENSUS` events.
pub mod agreement {
    #![allow(missing_docs)] // as above
    pub const REACHED: i32 = 1;
    pub const CHANGED: i32 = 2;
    pub const LOST: i32 = 3;
}

/// Codes of `LEADER` events.
pub mod leadership {
    #![allow(missing_docs)] // as above
    pub const BEGUN: i32 = 1;
    pub const ENDED: i32 = 2;
}

/// Codes of the events of entries in a view.
pub mod view_change {
    #![allow(missing_docs)] // as above
    pub const ADDED: i32 = 1;
    pub const CHANGED: i32 = 2;
    pub const REMOVED: i32 = 3;
}

/// Levels of log lines, as in the C header.
///
/// ```
/// # use cluster_gossip::{Config, Level};
/// let config = Config::new().log_level(Level::Debug);
/// assert!(Level::Error < Level::Debug);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i32)]
#[non_exhaustive]
pub enum Level {
    /// A failure that the host should know of.
    Error = 1,
    /// A problem that the node can work with.
    Warn = 2,
    /// A milestone: opened, joined, left.
    Info = 3,
    /// A decision of the protocol.
    Debug = 4,
    /// A packet.
    Trace = 5,
}
