//! Resolves the names of a registry: in `/etc/hosts`, and at the name servers. Blocks.
//!
//! The system's resolver hides the TTL, and may hide a truncation. It gets only the names that
//! neither source knows.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::list::{List, Listed};
use super::srv::look_up_addresses;
use crate::config::address::{Host, HostPort};
use crate::runtime::host::blocking::{Jobs, Outcome};

const HOSTS_FILE: &str = "/etc/hosts";

static LOCAL: Jobs<BTreeSet<IpAddr>> = Jobs::new();
static NAMES: Jobs<List> = Jobs::new();
static MEMBERS: Jobs<List> = Jobs::new();

/// The addresses that the text of a hosts file has for a name.
fn addresses_in(text: &str, name: &str) -> BTreeSet<IpAddr> {
    let address = |line: &str| {
        let mut fields = line.split('#').next()?.split_whitespace();
        let ip = fields.next()?;
        fields
            .any(|it| it.eq_ignore_ascii_case(name.trim_end_matches('.')))
            .then(|| ip.parse().ok())?
    };
    text.lines().filter_map(address).collect()
}

fn look_up_locally(name: &str) -> Outcome<BTreeSet<IpAddr>> {
    let bytes = std::fs::read(HOSTS_FILE).map_err(|error| error.to_string())?;
    Ok(addresses_in(&String::from_utf8_lossy(&bytes), name))
}

fn addresses_of(list: &List) -> impl Iterator<Item = IpAddr> {
    list.hosts.iter().filter_map(|listed| match listed.host.host {
        Host::Ip(ip) => Some(ip),
        _ => None,
    })
}

/// The hosts that the registry's own name stands for, and a warning if the two sources disagree.
pub(super) async fn of_registry(name: &str) -> Option<(List, Option<String>)> {
    let local = LOCAL.join(name, look_up_locally);
    let records = NAMES.join(name, look_up_addresses).ended().await.ok()?;
    let local = local.ended().await.unwrap_or_default();
    if local.is_empty() || local == addresses_of(&records).collect() {
        return Some((records, None));
    }
    let warning = format!(
        "the registry {name} has other addresses in {HOSTS_FILE} than in DNS, and this node uses \
         {HOSTS_FILE}; remove the name from one of them"
    );
    let listed =
        |ip| Listed { host: HostPort { host: Host::Ip(ip), ports: None }, ips: Vec::new() };
    let from_file = List { hosts: local.into_iter().map(listed).collect(), ..List::default() };
    Some((from_file, Some(warning)))
}

/// Adds the DNS records, and their TTL, to the host names in a list.
pub(super) async fn resolve_members(list: &mut List, batch: usize) {
    fn look_up(name: &str) -> Outcome<List> {
        match look_up_locally(name) {
            Ok(local) if !local.is_empty() => Ok(List::default()),
            _ => look_up_addresses(name),
        }
    }
    for hosts in list.hosts.chunks_mut(batch) {
        let start = |listed: &Listed| match &listed.host.host {
            Host::Name(name) if listed.ips.is_empty() => Some(MEMBERS.join(name, look_up)),
            _ => None,
        };
        let jobs: Vec<_> = hosts.iter().map(start).collect();
        for (listed, job) in hosts.iter_mut().zip(jobs) {
            if let Some(job) = job
                && let Ok(records) = job.ended().await
            {
                listed.ips = addresses_of(&records).collect();
                list.ttl = list.ttl.max(records.ttl);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_file_has_aliases_comments_and_several_lines_per_name() {
        let text =
            "10.0.0.1\tweb1 Shop\r\n# 10.0.0.2 shop\n10.0.0.3 db # shop\nfd00::4 shop\nx shop";
        assert_eq!(format!("{:?}", addresses_in(text, "shop.")), "{10.0.0.1, fd00::4}");
    }
}
