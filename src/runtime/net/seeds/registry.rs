//! Looks up the registry. Unlike the addresses of a seed, an incomplete answer is useless.

use std::net::SocketAddr;

use super::list::List;
use super::names::Names;
use super::{Finder, list_of};
use crate::config::address::{Host, HostPort};
use crate::config::ports::Ports;
use crate::config::seed::SeedSource;
use crate::model::{Endpoint, Listing, plain};
use crate::runtime::host::blocking::Outcome;

/// Stands for the ports of a host that is listed without any. No seed can have port 0.
const WHOLE_HOST: Ports = Ports::one(0);

impl Finder {
    /// Everything that the registry lists, or why a part of it may be missing. Also returns a
    /// warning that the application has not had recently.
    pub(crate) async fn list_registry(&self, registry: &str) -> (Outcome<Listing>, Option<String>) {
        let mut warning = None;
        let listing = self.listing(registry, &mut warning).await;
        (listing, self.registry_warning.lock().news(warning))
    }

    async fn listing(&self, registry: &str, warning: &mut Option<String>) -> Outcome<Listing> {
        let mut expected = self.ports;
        let list = match SeedSource::parse(registry)? {
            SeedSource::Host(HostPort { host: Host::Name(name), ports }) => {
                expected = ports.unwrap_or(expected);
                self.hosts_of(name, warning).await
            }
            source => with_records(list_of(registry, &source).await?).await,
        };
        let mut names = Names::default();
        names.start(&list, self.family).await;
        names.ended().await;
        let (hosts, fault) = names.hosts(&list, WHOLE_HOST, self.family);
        if let Some(why) = fault {
            return Err(why);
        }
        let endpoints = hosts.into_iter().map(|(host, ports)| endpoint(host, ports, expected));
        Ok(Listing { endpoints: endpoints.collect(), ttl: list.ttl })
    }

    #[cfg_attr(windows, allow(unused_variables, reason = "only the system's resolver is used"))]
    async fn hosts_of(&self, name: String, warning: &mut Option<String>) -> List {
        #[cfg(not(windows))]
        if let Some((list, text)) = super::hosts::of_registry(&name).await {
            *warning = text;
            return list;
        }
        List::of(HostPort { host: Host::Name(name), ports: None })
    }
}

/// Resolves the names in a list. A file has no TTL, but takes time to reach all members too.
#[cfg_attr(windows, allow(unused_mut, reason = "only the system's resolver is used"))]
async fn with_records(mut list: List) -> List {
    let own_ttl = list.ttl.unwrap_or(Listing::TTL_ASSUMED);
    #[cfg(not(windows))]
    super::hosts::resolve_members(&mut list, super::names::BATCH).await;
    List { ttl: list.ttl.map(|ttl| ttl.max(own_ttl)), ..list }
}

fn endpoint(host: SocketAddr, ports: Ports, expected: Ports) -> Endpoint {
    let listed = Some(ports).filter(|ports| *ports != WHOLE_HOST);
    let mut address = plain(host);
    address.set_port(listed.unwrap_or(expected).first());
    Endpoint { address, last_port: listed.map(|ports| *ports.all().end()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Family;

    #[tokio::test]
    async fn file_lists_hosts_and_ports_and_fails_as_a_whole() {
        let path = std::env::temp_dir().join(format!("gossip-registry-{}", std::process::id()));
        let registry = format!("file+{}", path.display());
        let finder = Finder::new(Ports::one(7), Family::V4, 7);
        std::fs::write(&path, "127.0.0.1\n127.0.0.2:8-9\n").unwrap();
        let listing = finder.list_registry(&registry).await.0.unwrap();
        let members = ["127.0.0.1:1", "127.0.0.2:9", "127.0.0.2:7", "127.0.0.3:7"];
        let listed = members.map(|address| listing.contains(address.parse().unwrap()));
        assert_eq!(listed, [true, true, false, false]);
        for text in ["127.0.0.1\n127.0.0.2:\n", ""] {
            std::fs::write(&path, text).unwrap();
            finder.list_registry(&registry).await.0.unwrap_err();
        }
        std::fs::remove_file(&path).unwrap();
    }
}
