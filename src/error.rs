//! Statuses and errors. C constants, documentation and the errors of all bindings come from one
//! table.

mod kind;

use std::convert::Infallible;
use std::ffi::CStr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::{fmt, io};

pub use kind::ErrorKind;

/// A row of the status table.
struct StatusRow {
    name: &'static CStr,
    text: &'static CStr,
    can_retry: bool,
}

macro_rules! statuses {
    ($($variant:ident = $code:literal, $name:literal, $retry:literal, $text:literal;)*) => {
        /// The result of a call. The numbers are those of the C header: never reused, never
        /// changed.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[repr(i32)]
        #[non_exhaustive]
        #[allow(missing_docs)] // `Status::text` documents each
        pub enum Status { $($variant = $code,)* }

        impl Status {
            /// All statuses, in the order of the table.
            pub const ALL: &'static [Status] = &[$(Status::$variant,)*];

            fn row(self) -> StatusRow {
                match self {
                    $(Status::$variant => {
                        StatusRow { name: $name, text: $text, can_retry: $retry }
                    })*
                }
            }
        }
    };
}

// Numbers and names are part of the ABI. Add new codes to `Code`.
statuses! {
    Ok = 0, c"GOSSIP_OK", false,
        c"The call succeeded.";
    InvalidArgument = -1, c"GOSSIP_ERR_INVALID_ARGUMENT", false,
        c"A required argument is NULL, or an argument is not valid UTF-8 or is out of range.";
    InvalidHandle = -2, c"GOSSIP_ERR_INVALID_HANDLE", false,
        c"The handle is 0, belongs to a different kind of object, or never existed.";
    Closed = -3, c"GOSSIP_ERR_CLOSED", false,
        c"The object was closed before or during the call.";
    Timeout = -4, c"GOSSIP_ERR_TIMEOUT", true,
        c"The call timed out.";
    NotFound = -5, c"GOSSIP_ERR_NOT_FOUND", false,
        c"The entry, listener or object was not found.";
    UnknownSetting = -6, c"GOSSIP_ERR_UNKNOWN_SETTING", false,
        c"The setting does not exist.";
    BadSetting = -7, c"GOSSIP_ERR_BAD_SETTING", false,
        c"The value is invalid for this setting, or conflicts with another setting.";
    NotLive = -8, c"GOSSIP_ERR_NOT_LIVE", false,
        c"The setting cannot change while the node is open.";
    ReservedKey = -9, c"GOSSIP_ERR_RESERVED_KEY", false,
        c"Keys that begin with \"cluster:\" are reserved for the library.";
    InvalidKey = -10, c"GOSSIP_ERR_INVALID_KEY", false,
        c"A key must be 1 to 255 bytes of UTF-8.";
    ValueTooLarge = -11, c"GOSSIP_ERR_VALUE_TOO_LARGE", false,
        c"The value is larger than max_value_size, or the message is larger than 4 MiB.";
    Limit = -12, c"GOSSIP_ERR_LIMIT", true,
        c"A size or count limit would be exceeded; the error message names the limit.";
    Busy = -13, c"GOSSIP_ERR_BUSY", true,
        c"Another thread is reading from this queue.";
    WouldDeadlock = -14, c"GOSSIP_ERR_WOULD_DEADLOCK", false,
        c"This blocking call would deadlock inside a callback; use the non-blocking variant.";
    Forked = -15, c"GOSSIP_ERR_FORKED", false,
        c"The handle was created before this process was forked.";
    Bind = -16, c"GOSSIP_ERR_BIND", true,
        c"The address could not be bound.";
    Advertise = -17, c"GOSSIP_ERR_ADVERTISE", false,
        c"The node found no address to advertise to other members; set advertise.";
    IdTaken = -18, c"GOSSIP_ERR_ID_TAKEN", false,
        c"A newer process has taken over this node's member id.";
    Left = -19, c"GOSSIP_ERR_LEFT", false,
        c"The node has left the cluster.";
    Banned = -20, c"GOSSIP_ERR_BANNED", true,
        c"The node is banned from the cluster.";
    WrongType = -21, c"GOSSIP_ERR_WRONG_TYPE", false,
        c"The value does not have the requested type.";
    NotSupported = -22, c"GOSSIP_ERR_NOT_SUPPORTED", false,
        c"This platform or build does not support the call.";
    NoResources = -23, c"GOSSIP_ERR_NO_RESOURCES", true,
        c"Memory, threads or file descriptors are exhausted.";
    Panic = -24, c"GOSSIP_ERR_PANIC", false,
        c"The library hit an internal error; please report this bug.";
    Failed = -25, c"GOSSIP_ERR_FAILED", false,
        c"The node's task has died, or a newer process took its id; close the node and \
          open a new one.";
    Interrupted = -26, c"GOSSIP_ERR_INTERRUPTED", true,
        c"The wait was interrupted by another call.";
    Observer = -27, c"GOSSIP_ERR_OBSERVER", false,
        c"The node is an observer: it reads the state of the cluster, but cannot change it.";
    Excluded = -28, c"GOSSIP_ERR_EXCLUDED", false,
        c"This node is permanently excluded from the roster; stop all work that depends on \
          the roster.";
    NotReady = -29, c"GOSSIP_ERR_NOT_READY", true,
        c"The node is not synced yet, or knows fewer owners than owners_min; try again later.";
    RequestFailed = -30, c"GOSSIP_ERR_REQUEST_FAILED", false,
        c"The handler of the request returned an error.";
}

impl Status {
    /// The number in the C header.
    pub const fn code(self) -> i32 {
        self as i32
    }

    /// The status with this number.
    pub fn from_code(code: i32) -> Option<Status> {
        Status::ALL.iter().copied().find(|s| s.code() == code)
    }

    /// Name of the C constant.
    pub fn c_name(self) -> &'static CStr {
        self.row().name
    }

    /// Name of the C constant.
    pub fn name(self) -> &'static str {
        self.row().name.to_str().unwrap_or("")
    }

    /// Meaning, as a sentence.
    pub fn c_text(self) -> &'static CStr {
        self.row().text
    }

    /// Meaning, as a sentence.
    pub fn text(self) -> &'static str {
        self.row().text.to_str().unwrap_or("")
    }

    /// Whether the same call may succeed later, without a change by the caller.
    pub fn can_retry(self) -> bool {
        self.row().can_retry
    }
}

/// A failure: its kind, and a message that names the wrong value and the remedy.
///
/// ```
/// # use cluster_gossip::{Config, ErrorKind};
/// let error = Config::new().set("gossip_interval", "soon").unwrap_err();
/// assert_eq!(error.kind(), ErrorKind::BadSetting);
/// assert!(error.message().contains("soon"));
/// ```
///
/// If an error of the system or of a decoder is the cause, `source` returns it.
#[derive(Clone)]
pub struct Error {
    status: Status,
    message: String,
    source: Option<Arc<Source>>,
}

/// Nothing changes a cause, so a panic cannot leave it half changed.
type Source = AssertUnwindSafe<Box<dyn std::error::Error + Send + Sync>>;

/// The error of calls to a closed node.
pub(crate) fn node_closed() -> Error {
    Error::new(Status::Closed, "the node was closed")
}

impl Error {
    /// An error with a message of one or two sentences.
    #[doc(hidden)]
    pub fn new(status: Status, message: impl Into<String>) -> Error {
        Error { status, message: message.into(), source: None }
    }

    /// The number that the C API returns for this error.
    pub(crate) fn code(&self) -> i32 {
        self.status.code()
    }

    /// The same error with its cause. The message must be complete without it, for the C ABI.
    pub(crate) fn caused_by(self, cause: impl std::error::Error + Send + Sync + 'static) -> Error {
        Error { source: Some(Arc::new(AssertUnwindSafe(Box::new(cause)))), ..self }
    }

    /// The same error, with the place of the failure before its message.
    pub(crate) fn within(self, place: impl fmt::Display) -> Error {
        Error { message: format!("{place}: {}", self.message), ..self }
    }

    /// Kind of the failure.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::of(self.status)
    }

    /// Status that the C ABI returns for this error. [`Error::kind`] suits Rust programs better.
    pub fn status(&self) -> Status {
        self.status
    }

    /// Whether the same call may succeed later, without a change by the caller.
    pub fn can_retry(&self) -> bool {
        self.status.can_retry()
    }

    /// The message: one or two sentences.
    pub fn message(&self) -> &str {
        &self.message
    }
}

#[doc(hidden)]
impl From<Status> for Error {
    fn from(status: Status) -> Error {
        Error::new(status, status.text())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.status, self.message)
    }
}

/// Compares kind and message.
impl PartialEq for Error {
    fn eq(&self, other: &Error) -> bool {
        self.status == other.status && self.message == other.message
    }
}

impl Eq for Error {}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&*self.source.as_ref()?.0)
    }
}

/// Lets [`Node::set`](crate::Node::set) take the types whose conversion cannot fail.
impl From<Infallible> for Error {
    fn from(never: Infallible) -> Error {
        match never {}
    }
}

/// Lets `?` work in a function that returns `io::Result`.
impl From<Error> for io::Error {
    fn from(error: Error) -> io::Error {
        let cause = std::error::Error::source(&error).and_then(|e| e.downcast_ref::<io::Error>());
        let kind = cause.map_or_else(|| error.kind().for_io(), io::Error::kind);
        io::Error::new(kind, error)
    }
}

/// Quotes a text of the host for an error message. Escapes the text, and cuts it if it is long, so
/// that the whole message fits a buffer of 512 bytes.
pub(crate) fn shown(text: &str) -> String {
    const MAX: usize = 100;
    let mut out = String::from("\"");
    for c in text.chars() {
        let before = out.len();
        match c {
            // `escape_debug` would escape an apostrophe.
            '\'' => out.push(c),
            _ => out.extend(c.escape_debug()),
        }
        if out.len() > MAX {
            out.truncate(before);
            return out + "\"...";
        }
    }
    out + "\""
}

/// Result of the calls of this crate.
pub type Result<T> = std::result::Result<T, Error>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shown_quotes_escapes_and_cuts() {
        assert_eq!(shown(""), "\"\"");
        assert_eq!(shown("it's 5 µs"), "\"it's 5 µs\"");
        assert_eq!(shown("a\0\"\n"), "\"a\\0\\\"\\n\"");
        assert_eq!(shown(&"x".repeat(99)), format!("\"{}\"", "x".repeat(99)));
        assert_eq!(shown(&"x".repeat(100)), format!("\"{}\"...", "x".repeat(99)));
        for wide in ["\u{1}", "\u{e0001}", "é", "\u{10ffff}"] {
            assert!(shown(&wide.repeat(1000)).len() < 110);
        }
    }
}
