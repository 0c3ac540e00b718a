//! Addressing, options and results of messages and requests.

/// Which of a topic's listeners receive a message or a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum To<'a> {
    /// All listeners, including those of this node.
    All,
    /// The listeners of all other members.
    Others,
    /// One listener, round robin. Members that are suspected or slow are used last.
    Any,
    /// Like [`To::Any`], but never a listener of this node.
    AnyOther,
    /// The listeners of the member with this ID.
    Member(&'a str),
    /// One listener of the member that owns this routing key. The owner is chosen among the topic's
    /// listening members by the hash and weights of [`Node::owners`](crate::Node::owners). If it
    /// stops listening before it has started a request, the request goes to the next owner.
    Key(&'a [u8]),
    /// Like [`To::Key`], but as if this node did not listen.
    OtherByKey(&'a [u8]),
    /// Like [`To::Member`], but a message or request is queued for a dead member within its
    /// `message_grace`, even with `backplane=on`.
    MemberWithGrace(&'a str),
    /// Like [`To::All`], but a request also waits for dead members within their `message_grace`.
    AllWithGrace,
    /// Like [`To::AllWithGrace`], but never a listener of this node.
    OthersWithGrace,
}

impl<'a> To<'a> {
    /// [`To::Key`] for a string or bytes.
    pub fn key(key: &'a (impl AsRef<[u8]> + ?Sized)) -> To<'a> {
        To::Key(key.as_ref())
    }

    pub(crate) fn member(self) -> Option<&'a str> {
        match self {
            To::Member(id) | To::MemberWithGrace(id) => Some(id),
            _ => None,
        }
    }

    pub(crate) fn routing_key(self) -> Option<&'a [u8]> {
        match self {
            To::Key(key) | To::OtherByKey(key) => Some(key),
            _ => None,
        }
    }

    pub(crate) fn excludes_self(self) -> bool {
        matches!(self, To::Others | To::OthersWithGrace | To::AnyOther | To::OtherByKey(_))
    }

    pub(crate) fn is_broadcast(self) -> bool {
        matches!(self, To::All | To::Others | To::AllWithGrace | To::OthersWithGrace)
    }

    pub(crate) fn is_with_grace(self) -> bool {
        matches!(self, To::MemberWithGrace(_) | To::AllWithGrace | To::OthersWithGrace)
    }
}

/// How a new listener deals with the time that other members need to learn of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ListenStart {
    /// The call waits for their confirmation.
    #[default]
    Wait,
    /// They report a gap if they have broadcast meanwhile.
    NoWait,
    /// The application waits for their confirmation itself.
    WaitLater,
}

/// Options of [`Node::listen`](crate::Node::listen).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct ListenOptions {
    pub(crate) no_self: bool,
    pub(crate) replies: bool,
    pub(crate) start: ListenStart,
}

impl ListenOptions {
    /// Receives the messages of all members, and no requests.
    pub fn new() -> ListenOptions {
        ListenOptions::default()
    }

    /// Skips what this node sends itself.
    pub fn no_self(self) -> ListenOptions {
        ListenOptions { no_self: true, ..self }
    }

    /// Also receives requests, which the application must answer.
    pub fn replies(self) -> ListenOptions {
        ListenOptions { replies: true, ..self }
    }

    /// Returns without waiting until the other members know the listener. It gets a gap if it
    /// misses a broadcast meanwhile. For event loops; inside a tokio runtime it is the default.
    pub fn no_wait(self) -> ListenOptions {
        ListenOptions { start: ListenStart::NoWait, ..self }
    }

    /// Like [`ListenOptions::no_wait`], without that gap. Call
    /// [`Node::wait_listening`](crate::Node::wait_listening) before you rely on the listener.
    pub fn wait_later(self) -> ListenOptions {
        ListenOptions { start: ListenStart::WaitLater, ..self }
    }
}

/// A member that listens on a topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Listener {
    /// The topic.
    pub topic: String,
    /// The member's ID.
    pub member: String,
    /// Whether the member answers requests on this topic.
    pub replies: bool,
}

/// The outcome of a request at one member. The numbers are those of the C header.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(i32)]
#[non_exhaustive]
pub enum ReplyStatus {
    /// The handler replied with a value.
    Ok = 0,
    // 1 is skipped, because packed records use the same field for the gap flag.
    /// The handler returned an error.
    Failed = 2,
    /// No handler saw the request, so it is safe to retry.
    Refused = 3,
    /// The member left, died or was banned before it replied. It may have handled the request.
    Departed = 4,
    /// No reply arrived by the deadline. The member may have handled the request.
    Silent = 5,
}

impl ReplyStatus {
    /// The name in lower case, for logs and labels.
    pub fn name(self) -> &'static str {
        match self {
            ReplyStatus::Ok => "ok",
            ReplyStatus::Failed => "failed",
            ReplyStatus::Refused => "refused",
            ReplyStatus::Departed => "departed",
            ReplyStatus::Silent => "silent",
        }
    }
}
