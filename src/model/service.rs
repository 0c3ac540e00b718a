//! The endpoints of services, and their states.

use std::net::{IpAddr, Ipv6Addr};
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
    /// `InvalidArgument`: the text is empty or too long, has a control character, or has an invalid
    /// host or port.
    pub fn parse(text: &str) -> Result<ServiceAddress> {
        if !(1..=ENDPOINT_MAX).contains(&text.len()) || text.contains(char::is_control) {
            let message = format!(
                "the endpoint {} must be 1 to {ENDPOINT_MAX} bytes on one line, such as \
                 \"http://:8080\"",
                shown(text)
            );
            return Err(Error::new(Status::InvalidArgument, message));
        }
        let (scheme, start, host_port) = split_url(text);
        let problem = if !scheme.is_empty() {
            // A database URL may list several servers.
            host_port.split(',').find_map(problem_of)
        } else {
            looks_like_address(host_port).then(|| problem_of(host_port)).flatten()
        };
        if let Some(problem) = problem {
            let message = format!("the endpoint {} is invalid: {problem}", shown(text));
            return Err(Error::new(Status::InvalidArgument, message));
        }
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
        (!is_wildcard(host)).then_some(host)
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
        is_loopback_endpoint(&self.text)
    }
}

/// The scheme, which may be empty, and the offset and text of `host:port`.
fn split_url(text: &str) -> (&str, usize, &str) {
    let (scheme, rest) = text.split_once("://").unwrap_or(("", text));
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let host_port = authority.rsplit('@').next().unwrap_or_default();
    (scheme, text.len() - rest.len() + authority.len() - host_port.len(), host_port)
}

fn split_port(host_port: &str) -> (&str, Option<&str>) {
    match host_port.rsplit_once(':') {
        Some((host, port)) if !port.contains(']') => (host, Some(port)),
        _ => (host_port, None),
    }
}

fn ip_of(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']']).parse().ok()
}

fn is_wildcard(host: &str) -> bool {
    host.is_empty() || ip_of(host).is_some_and(|ip| ip.is_unspecified())
}

fn is_loopback_host(host: &str) -> bool {
    let last_label = host.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
    last_label.eq_ignore_ascii_case("localhost")
        || ip_of(host).is_some_and(|ip| ip.to_canonical().is_loopback())
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Tells `host:port` without a scheme from free text such as `queue:orders`.
fn looks_like_address(host_port: &str) -> bool {
    let (host, Some(port)) = split_port(host_port) else { return false };
    let is_name = |host: &str| !host.contains([':', ' ']);
    host.is_empty()
        || ip_of(host).is_some()
        || is_loopback_host(host)
        || (is_name(host) && is_number(port))
}

/// Why no client could connect to `host:port`.
fn problem_of(host_port: &str) -> Option<String> {
    let (host, port) = split_port(host_port);
    let is_port = |port: &&str| is_number(port) && port.parse().is_ok_and(|it: u16| it > 0);
    if let Some(port) = port.filter(|port| !is_port(port)) {
        return Some(format!("the port must be a number from 1 to 65535, got {}", shown(port)));
    }
    let bracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    let without_zone = bracketed.and_then(|host| host.split('%').next());
    if is_wildcard(host) || without_zone.is_some_and(|ip| ip.parse::<Ipv6Addr>().is_ok()) {
        None
    } else if bracketed.is_none() && host.contains(':') {
        Some("an IPv6 address needs brackets, as in \"http://[fd00::7]:8000\"".to_owned())
    } else if host.contains([' ', '[', ']', '{', '}', '<', '>', '"', '\\']) {
        Some(format!("the host must be a name or an IP address, got {}", shown(host)))
    } else {
        None
    }
}

/// Whether a published endpoint leads every client to the client's own host.
pub(crate) fn is_loopback_endpoint(text: &str) -> bool {
    let (scheme, _, host_port) = split_url(text);
    let (host, port) = split_port(host_port);
    (!scheme.is_empty() || port.is_some()) && is_loopback_host(host)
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
    fn invalid_host_or_port_is_refused_with_its_reason() {
        for (text, reason) in [
            ("http://fd00::7:8000", "needs brackets"),
            ("http://fd00::7", "needs brackets"),
            ("fd00::7:8000", "needs brackets"),
            ("grpc://:None", "got \"None\""),
            ("http://web1:undefined/v1", "got \"undefined\""),
            ("http://web1:", "got \"\""),
            ("http://:0", "1 to 65535"),
            ("http://:+80", "1 to 65535"),
            (":80000", "got \"80000\""),
            ("web1:80000", "got \"80000\""),
            ("10.0.0.7:None", "got \"None\""),
            ("http://{host}:8000", "got \"{host}\""),
            ("http://web1 :8000", "the host must be"),
            ("http://[web1]:8000", "the host must be"),
        ] {
            let error = ServiceAddress::parse(text).unwrap_err();
            assert!(error.message().contains(reason), "{text}: {error}");
        }
    }

    #[test]
    fn unusual_endpoints_stay_valid() {
        for text in [
            "queue:orders",
            "arn:aws:sqs:eu-west-1:123456789012",
            "mongodb://a:27017,b:27017/shop",
            "http://[fe80::1%25eth0]:80",
            "http://:::8000",
            "dns:///web:50051",
        ] {
            ServiceAddress::parse(text).unwrap();
        }
    }

    #[test]
    fn loopback_is_recognized_in_every_spelling() {
        let loopback = "localhost:5000 http://LocalHost grpc://localhost http://a.localhost.:1 \
                        127.0.1.1:1 http://u:p@[::1]/v1 http://[::ffff:127.0.0.1]:1";
        for text in loopback.split(' ') {
            assert!(is_loopback_endpoint(text), "{text}");
        }
        for text in ["http://:80", "http://localhost.example:1", "10.0.0.7:1", "localhost"] {
            assert!(!is_loopback_endpoint(text), "{text}");
        }
    }

    #[test]
    fn endpoint_must_be_one_line() {
        for text in ["", "http://a\n", &"x".repeat(ENDPOINT_MAX + 1)] {
            ServiceAddress::parse(text).unwrap_err();
        }
    }
}
