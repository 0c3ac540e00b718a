//! The endpoints of services, and their states.

use std::net::IpAddr;
use std::ops::Range;
use std::time::Duration;

use crate::error::{Error, Result, Status, shown};

/// Maximum length of an endpoint in bytes, so that its entry fits in a datagram.
const ENDPOINT_MAX: usize = 512;

/// How long an application's report of its health is valid. It is longer than a check that times
/// out and the intervals around it, so that a single failure withdraws nothing.
pub(crate) const HEALTH_TTL: Duration = Duration::from_secs(10);

/// The state of one member's endpoint. Clients prefer the earlier variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum EndpointState {
    /// The application has confirmed its health recently.
    Healthy,
    /// The application responds, but its check fails.
    Failing,
    /// The application, or its check, hangs.
    Unresponsive,
    /// The endpoint has not accepted a connection yet, or has not been checked.
    Starting,
    /// The application has withdrawn the endpoint, and is shutting down.
    Stopping,
    /// An operator has drained its member.
    Drained,
}

impl EndpointState {
    /// All states.
    pub const ALL: [EndpointState; 6] = [
        Self::Healthy,
        Self::Failing,
        Self::Unresponsive,
        Self::Starting,
        Self::Stopping,
        Self::Drained,
    ];

    /// The name in entries, metrics and the CLI.
    pub fn word(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Failing => "failing",
            Self::Unresponsive => "unresponsive",
            Self::Starting => "starting",
            Self::Stopping => "stopping",
            Self::Drained => "drained",
        }
    }
}

/// An endpoint as the application has written it: a URL, `host:port`, or any other text.
#[derive(Clone, Debug)]
pub struct ServiceAddress {
    text: String,
    /// Where `text` has the host, if it has the form of a URL or of `host:port`.
    host: Option<Range<usize>>,
    /// The port at which it accepts TCP connections.
    tcp_port: Option<u16>,
}

impl ServiceAddress {
    /// # Errors
    /// `InvalidArgument`: the text is empty, too long or has a control character.
    pub fn parse(text: &str) -> Result<ServiceAddress> {
        if !(1..=ENDPOINT_MAX).contains(&text.len()) || text.contains(char::is_control) {
            let message = format!(
                "the endpoint {} must be 1 to {ENDPOINT_MAX} bytes on one line, such as \
                 \"http://:8080\"",
                shown(text)
            );
            return Err(Error::new(Status::InvalidArgument, message));
        }
        let (scheme, rest) = text.split_once("://").unwrap_or(("", text));
        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        let host_port = authority.rsplit('@').next().unwrap_or_default();
        let start = text.len() - rest.len() + authority.len() - host_port.len();
        let explicit =
            host_port.rsplit_once(':').and_then(|(h, port)| Some((h, port.parse().ok()?)));
        let scheme = scheme.to_ascii_lowercase();
        let (host, port) = match (explicit, scheme.as_str()) {
            (Some((host, port)), _) => (host, Some(port)),
            (None, "http" | "ws") => (host_port, Some(80)),
            (None, "https" | "wss") => (host_port, Some(443)),
            (None, _) => (host_port, None),
        };
        Ok(ServiceAddress {
            text: text.to_owned(),
            host: port.map(|_| start..start + host.len()),
            tcp_port: port.filter(|_| !matches!(scheme.as_str(), "udp" | "quic")),
        })
    }

    /// The host without brackets. `None` if it stands for this node's address.
    fn explicit_host(&self) -> Option<&str> {
        let host = self.text[self.host.clone()?].trim_matches(['[', ']']);
        let is_wildcard =
            host.is_empty() || host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified());
        (!is_wildcard).then_some(host)
    }

    /// The text for clients. `own` replaces an empty or wildcard host.
    pub fn published(&self, own: IpAddr) -> String {
        let mut text = self.text.clone();
        if let Some(host) = self.host.clone().filter(|_| self.explicit_host().is_none()) {
            let own = if own.is_ipv6() { format!("[{own}]") } else { own.to_string() };
            text.replace_range(host, &own);
        }
        text
    }

    /// The host and port to which clients connect, if the endpoint names them.
    pub fn tcp_target(&self, own: IpAddr) -> Option<(String, u16)> {
        Some((self.explicit_host().map_or_else(|| own.to_string(), str::to_owned), self.tcp_port?))
    }

    /// Whether clients on another host would reach their own host.
    pub fn is_loopback(&self) -> bool {
        self.explicit_host().is_some_and(|host| {
            host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoint_gets_the_own_address_and_names_its_tcp_target() {
        let own = "10.0.0.7".parse().unwrap();
        for (text, published, target) in [
            ("http://:8080/v1", "http://10.0.0.7:8080/v1", Some(("10.0.0.7", 8080))),
            ("HTTP://0.0.0.0", "HTTP://10.0.0.7", Some(("10.0.0.7", 80))),
            ("[::]:9", "10.0.0.7:9", Some(("10.0.0.7", 9))),
            ("https://a:b@web1?x=:1", "https://a:b@web1?x=:1", Some(("web1", 443))),
            ("grpc://[fd00::1]:50", "grpc://[fd00::1]:50", Some(("fd00::1", 50))),
            ("http://[fd00::1]", "http://[fd00::1]", Some(("fd00::1", 80))),
            ("udp://:53", "udp://10.0.0.7:53", None),
            ("unix:///run/web.sock", "unix:///run/web.sock", None),
            ("queue-7", "queue-7", None),
        ] {
            let address = ServiceAddress::parse(text).unwrap();
            assert_eq!(address.published(own), published);
            let target = target.map(|(host, port)| (host.to_owned(), port));
            assert_eq!(address.tcp_target(own), target, "{text}");
        }
        let address = ServiceAddress::parse("http://:80").unwrap();
        assert_eq!(address.published("fd00::1".parse().unwrap()), "http://[fd00::1]:80");
    }

    #[test]
    fn endpoint_must_be_one_line() {
        for text in ["", "http://a\n", &"x".repeat(ENDPOINT_MAX + 1)] {
            ServiceAddress::parse(text).unwrap_err();
        }
    }
}
