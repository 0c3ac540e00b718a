//! Why a node does not bootstrap yet, in the words that timeouts and warnings quote.

use std::fmt;
use std::net::SocketAddr;

use crate::engine::context::Context;
use crate::error::Status;
use crate::wire::frame::Search;

/// A reason to wait. If several apply, the first variant is reported.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reason {
    NotASeed,
    Disabled,
    PausedWorker(SocketAddr),
    Responding(SocketAddr),
    TcpOnly(SocketAddr),
    Searching,
    Unresolved(String),
    Silent(SocketAddr),
    Refused(SocketAddr),
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::NotASeed => write!(f, "it is not in its own seed list"),
            Reason::Disabled => write!(f, "it is alone and has bootstrap_timeout=0"),
            Reason::PausedWorker(at) => {
                write!(f, "{at} does not respond, and may be a paused worker")
            }
            Reason::Responding(at) => write!(f, "a node runs at {at}, but has not admitted it"),
            Reason::TcpOnly(at) => write!(f, "a node runs at {at}, but answers only over TCP"),
            Reason::Searching => write!(f, "the search for members has not finished"),
            Reason::Unresolved(name) => write!(f, "the addresses of {name} are not all known"),
            Reason::Silent(at) => write!(f, "no member answers at {at}"),
            Reason::Refused(at) => {
                write!(f, "{at} refuses connections, which a firewall in front of a member may do")
            }
        }
    }
}

/// Warns of a bootstrap, unless it is certain that no cluster exists.
/// `result`: the vote that has passed.
pub(super) fn warn_of_bootstrap(cx: &Context, doubt: Option<Reason>, result: Search) {
    let circumstances = match (doubt, result) {
        (Some(reason @ Reason::PausedWorker(_)), _) => {
            let text = format!("{reason}. This node bootstraps now, so its messages may be lost");
            return cx.warn_now("silent_port", Status::Timeout, text);
        }
        (Some(reason), Search::TimedOut) => format!("after bootstrap_timeout, although {reason}"),
        (None, Search::TimedOut) => "after another member's bootstrap_timeout".to_owned(),
        _ => return,
    };
    let text = format!(
        "this node bootstraps a new cluster {circumstances}. That is expected at the first start. \
         It keeps trying its seeds, and merges with any cluster that it finds"
    );
    cx.warn_now("founded", Status::Timeout, text);
}
