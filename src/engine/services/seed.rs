//! A seed: a `host:port` of the settings through which a node finds its cluster.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::Reached;
use crate::engine::outbox::Target;
use crate::time::Time;
use crate::wire::frame::Challenge;

/// Answer of a seed to a newcomer that has left. The token of a real challenge is never 0.
pub(super) const DEPARTURE_ACK: Challenge = Challenge { token: 0, generation: 0, padding: 0 };

/// A seed that may have admitted this node, because this node has answered its challenge.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Admission {
    /// The seed.
    pub to: Target,
    /// Token of its challenge.
    pub token: u64,
    /// Time of the answer.
    pub at: Time,
}

/// A seed and the state of its tries.
#[derive(Debug)]
pub(super) struct Seed {
    /// Its `host:port`, as in the settings.
    pub name: String,
    /// Its addresses, once the name is resolved.
    pub addresses: Vec<SocketAddr>,
    /// Time of its last answer.
    pub answered: Option<Time>,
    /// Those of its addresses that belong to this node.
    pub own_addresses: Vec<SocketAddr>,
    /// Number of tries.
    pub tries: u32,
    /// Pause after the next try.
    pub backoff: Duration,
    /// Time of the next try.
    pub next: Time,
    /// It is tried at `seed_interval`.
    pub is_periodic: bool,
    /// Its name is being resolved.
    pub is_resolving: bool,
    /// Reason why it does not answer, in words.
    pub error: Option<String>,
    /// What a TCP connection to it has shown.
    pub connection: Option<Reached>,
    /// It has sent notice that it cannot reach this node, for this reason.
    pub notice: Option<String>,
    /// The host was warned of it.
    pub is_reported: bool,
    /// Number of its challenges that may get a larger answer, because this node has sent it a
    /// `JOIN`.
    pub expected_challenges: usize,
}

impl Seed {
    /// A seed that is tried at once.
    pub(super) fn new(name: &str, now: Time, backoff: Duration) -> Seed {
        Seed {
            name: name.to_owned(),
            addresses: Vec::new(),
            answered: None,
            own_addresses: Vec::new(),
            tries: 0,
            backoff,
            next: now,
            is_periodic: false,
            is_resolving: false,
            error: None,
            connection: None,
            notice: None,
            is_reported: false,
            expected_challenges: 0,
        }
    }

    /// When to try it next.
    pub(super) fn next_timeout(&self) -> Time {
        if self.is_resolving { Time::NEVER } else { self.next }
    }

    /// Whether the seed is this node itself.
    pub(super) fn is_self(&self) -> bool {
        !self.addresses.is_empty() && self.addresses.iter().all(|a| self.own_addresses.contains(a))
    }

    /// Notes that an address is this node's own, if the seed has it.
    pub(super) fn add_own_address(&mut self, address: SocketAddr) {
        if self.addresses.contains(&address) && !self.own_addresses.contains(&address) {
            self.own_addresses.push(address);
        }
    }

    /// Whether it was tried without an answer.
    pub(super) fn is_silent(&self) -> bool {
        self.tries > 0 && self.answered.is_none() && !self.addresses.is_empty() && !self.is_self()
    }

    /// Whether its name was looked up without a result.
    pub(super) fn is_unresolved(&self) -> bool {
        self.addresses.is_empty() && self.error.is_some()
    }

    /// Why it does not answer, as far as its notice and the connection have shown.
    pub(super) fn silence(&self) -> String {
        if let Some(notice) = &self.notice {
            return notice.clone();
        }
        let text = match self.connection {
            None => "no answer",
            Some(Reached::Silent) => {
                "no answer, nor to a TCP connection: the host is not there, or a firewall is \
                 between"
            }
            Some(Reached::Refused) => {
                "no answer, and a TCP connection is refused: no process listens there"
            }
            Some(Reached::Accepted) => {
                "no answer over UDP, though it accepts TCP connections: UDP is blocked on the \
                 way, the process is stopped, or it has another version"
            }
            Some(Reached::Other) => {
                "no answer, and another program accepts TCP connections there, or a member of \
                 another cluster"
            }
        };
        text.to_owned()
    }

    /// Its name, and why it does not answer.
    pub(super) fn fault(&self) -> String {
        let why = self.error.clone().unwrap_or_else(|| self.silence());
        // Errors of look-ups begin with the name.
        if why.starts_with(&self.name) {
            return format!("seed {why} ({} tries)", self.tries);
        }
        format!("seed {}: {why} ({} tries)", self.name, self.tries)
    }

    /// Its name, and the result of the tries so far.
    pub(super) fn summary(&self, now: Time) -> String {
        if self.answered.is_some() || self.is_self() {
            return format!("seed {}: {}", self.name, self.result(now));
        }
        self.fault()
    }

    fn result(&self, now: Time) -> String {
        match (&self.answered, &self.error) {
            _ if self.is_self() => "this node itself".to_owned(),
            (Some(at), _) => format!("answered {:.1} s ago", now.since(*at).as_secs_f64()),
            (None, Some(error)) => error.clone(),
            (None, None) => "no answer yet".to_owned(),
        }
    }

    /// One line for people.
    pub(super) fn describe(&self, now: Time) -> String {
        let addresses: Vec<String> = self.addresses.iter().map(ToString::to_string).collect();
        let known =
            if addresses.is_empty() { "not resolved".to_owned() } else { addresses.join(" ") };
        let (result, next) = (self.result(now), self.next.since(now).as_secs_f64());
        format!("{} ({known}): {result}; {} tries, next in {next:.1} s", self.name, self.tries)
    }
}
