//! Why a call of the Rust API failed.

use std::io;

use super::Status;

/// Why a call failed. [`Error::kind`](crate::Error::kind) returns it.
///
/// ```
/// # use cluster_gossip::{Config, ErrorKind, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let error = node.set("", 1).unwrap_err();
/// assert_eq!(error.kind(), ErrorKind::InvalidKey);
/// assert_eq!(error.to_string(), "the key is empty; a key is 1 to 255 bytes of UTF-8");
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// An argument is out of range.
    InvalidArgument,
    /// The node was closed before or during the call.
    Closed,
    /// What the call waited for did not happen in time.
    Timeout,
    /// There is no such entry or subscription.
    NotFound,
    /// No setting has that name.
    UnknownSetting,
    /// A value is out of range for its setting, or contradicts another setting.
    BadSetting,
    /// The setting cannot change while the node is open.
    NotLive,
    /// The key begins with `cluster:`, and is reserved for the library.
    ReservedKey,
    /// The key does not have 1 to 255 bytes.
    InvalidKey,
    /// The value is larger than the setting `max_value_size`.
    ValueTooLarge,
    /// The call would exceed a limit of this node; the message names the limit.
    Limit,
    /// The call would wait for the callback that makes it. Its `_nowait` twin does not.
    WouldDeadlock,
    /// The node belongs to the process that this one was forked from.
    Forked,
    /// An address could not be bound.
    Bind,
    /// The node found no address to advertise; set `advertise`.
    Advertise,
    /// A later process has taken over the member id of this node.
    IdTaken,
    /// The node has left the cluster.
    Left,
    /// The node is banned from the cluster.
    Banned,
    /// The value has another type, or is a number that the type cannot hold exactly.
    WrongType,
    /// The node is an observer, and cannot change the state of the cluster.
    Observer,
    /// Memory, threads or file descriptors are used up.
    NoResources,
    /// The task of the node has died. Close the node and open a new one.
    Failed,
    /// A bug of this library.
    Internal,
    /// The node is not in the roster, and cannot return.
    Excluded,
    /// The node is not synced yet, or knows fewer owners than `owners_min`. Try again later.
    NotReady,
    /// The handler of a request returned an error. The message ends with its reason.
    RequestFailed,
}

impl ErrorKind {
    pub(super) fn for_io(self) -> io::ErrorKind {
        match self {
            ErrorKind::Timeout => io::ErrorKind::TimedOut,
            ErrorKind::NotFound => io::ErrorKind::NotFound,
            ErrorKind::WrongType => io::ErrorKind::InvalidData,
            ErrorKind::InvalidArgument
            | ErrorKind::UnknownSetting
            | ErrorKind::BadSetting
            | ErrorKind::ReservedKey
            | ErrorKind::InvalidKey
            | ErrorKind::ValueTooLarge => io::ErrorKind::InvalidInput,
            _ => io::ErrorKind::Other,
        }
    }

    pub(super) fn of(status: Status) -> ErrorKind {
        match status {
            Status::InvalidArgument => ErrorKind::InvalidArgument,
            Status::Closed => ErrorKind::Closed,
            Status::Timeout => ErrorKind::Timeout,
            Status::NotFound => ErrorKind::NotFound,
            Status::UnknownSetting => ErrorKind::UnknownSetting,
            Status::BadSetting => ErrorKind::BadSetting,
            Status::NotLive => ErrorKind::NotLive,
            Status::ReservedKey => ErrorKind::ReservedKey,
            Status::InvalidKey => ErrorKind::InvalidKey,
            Status::ValueTooLarge => ErrorKind::ValueTooLarge,
            Status::Limit => ErrorKind::Limit,
            Status::WouldDeadlock => ErrorKind::WouldDeadlock,
            Status::Forked => ErrorKind::Forked,
            Status::Bind => ErrorKind::Bind,
            Status::Advertise => ErrorKind::Advertise,
            Status::IdTaken => ErrorKind::IdTaken,
            Status::Left => ErrorKind::Left,
            Status::Banned => ErrorKind::Banned,
            Status::WrongType => ErrorKind::WrongType,
            Status::Observer => ErrorKind::Observer,
            Status::Excluded => ErrorKind::Excluded,
            Status::NotReady => ErrorKind::NotReady,
            Status::RequestFailed => ErrorKind::RequestFailed,
            Status::NoResources => ErrorKind::NoResources,
            Status::Failed => ErrorKind::Failed,
            // Only the C ABI has handles and queues that fail with these.
            Status::Ok
            | Status::InvalidHandle
            | Status::Busy
            | Status::NotSupported
            | Status::Panic
            | Status::Interrupted => ErrorKind::Internal,
        }
    }
}
