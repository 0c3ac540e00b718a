//! An answer of the registry.

use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

/// A host, or some of its ports, where the registry says that members run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Endpoint {
    /// The IP address, and the first port at which a member is expected.
    pub address: SocketAddr,
    /// The end of the port range. `None` if the whole host is listed.
    pub last_port: Option<u16>,
}

impl Endpoint {
    /// Whether a member with this address is listed here.
    pub fn covers(&self, member: SocketAddr) -> bool {
        let has_port = |last| (self.address.port()..=last).contains(&member.port());
        self.address.ip() == member.ip() && self.last_port.is_none_or(has_port)
    }

    /// Whether a text is this endpoint as it is displayed, or its IP address.
    pub fn is_named(&self, text: &str) -> bool {
        text == self.to_string() || text.parse() == Ok(self.address.ip())
    }

    fn lowest(ip: IpAddr) -> Endpoint {
        Endpoint { address: SocketAddr::new(ip, 0), last_port: None }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.last_port {
            None => write!(f, "{}", self.address.ip()),
            Some(last) if last == self.address.port() => write!(f, "{}", self.address),
            Some(last) => write!(f, "{}-{last}", self.address),
        }
    }
}

/// A complete answer of the registry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Listing {
    /// Where members run.
    pub endpoints: BTreeSet<Endpoint>,
    /// The highest TTL of its DNS records. `None` if the source states none.
    pub ttl: Option<Duration>,
}

impl Listing {
    /// The TTL of a source that states none. It is the default of CoreDNS.
    pub(crate) const TTL_ASSUMED: Duration = Duration::from_secs(5);

    /// The endpoints that list a member with this address.
    pub fn covering(&self, member: SocketAddr) -> impl Iterator<Item = &Endpoint> {
        self.endpoints
            .range(Endpoint::lowest(member.ip())..)
            .take_while(move |endpoint| endpoint.address.ip() == member.ip())
            .filter(move |endpoint| endpoint.covers(member))
    }

    /// Whether a member with this address is listed.
    pub fn contains(&self, member: SocketAddr) -> bool {
        self.covering(member).next().is_some()
    }
}
