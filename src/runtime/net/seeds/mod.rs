//! Finds the addresses of a seed, whatever its form.
//!
//! Each form gives a [`List`] of hosts: the seed itself, the lines of a [`mod@file`], or the
//! targets of [`srv`] records. [`names`] looks up those that are names. Only calls of
//! `host::blocking` block.

#![allow(clippy::disallowed_methods, reason = "waits for look-ups, and repeats warnings")]

#[cfg(not(windows))]
mod dns;
mod file;
#[cfg(not(windows))]
mod hosts;
mod list;
mod names;
mod registry;
#[cfg(not(windows))]
mod srv;
#[cfg(windows)]
#[allow(unsafe_code)] // DnsQuery
mod srv_windows;

#[cfg(windows)]
use srv_windows as srv;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use crate::config::ports::Ports;
use crate::config::seed::SeedSource;
use crate::lock::Mutex;
use crate::model::Family;
use crate::runtime::host::blocking::{Jobs, Outcome};
use crate::runtime::host::interfaces;
use crate::runtime::net::resolve::{literal, reachable, with_ports};
use list::List;
use names::Names;

/// Time for which the known addresses of a list wait for its slow names. A name server that works
/// answers sooner.
const PATIENCE: Duration = Duration::from_millis(500);

/// Interval at which an unchanged fault of a list is reported again.
const REPORT_INTERVAL: Duration = Duration::from_secs(600);

/// Maximum number of seeds whose state is kept. The settings may name other ones at any time.
const SEEDS_MAX: usize = 64;

static FILES: Jobs<List> = Jobs::new();
static RECORDS: Jobs<List> = Jobs::new();

/// Finds the addresses of the seeds of one node.
#[derive(Debug)]
pub(crate) struct Finder {
    /// The ports of seeds that name none.
    ports: Ports,
    family: Family,
    /// The port of this node.
    own_port: u16,
    /// By the text of the seed. Taken out during a search.
    states: Mutex<BTreeMap<String, State>>,
    registry_warning: Mutex<Reported>,
}

/// What one search for a seed leaves for the next.
#[derive(Debug, Default)]
struct State {
    names: Names,
    reported: Reported,
}

/// The last fault that the application was told of, and when.
#[derive(Debug, Default)]
struct Reported(Option<(String, Instant)>);

/// The result of a search.
#[derive(Debug)]
pub(crate) struct Found {
    /// The addresses that the node can reach, or a sentence that begins with the seed.
    pub addresses: Outcome<Vec<SocketAddr>>,
    /// Why a part of a list is not among the addresses.
    pub missing: Option<String>,
    /// The same as a sentence, if the host does not know it yet.
    pub warning: Option<String>,
}

impl Finder {
    /// For a node at `own_port` that reaches `family`. `ports` are for seeds that name none.
    pub(crate) fn new(ports: Ports, family: Family, own_port: u16) -> Finder {
        Finder {
            ports,
            family,
            own_port,
            states: Mutex::default(),
            registry_warning: Mutex::default(),
        }
    }

    /// The addresses of a seed that needs no search.
    pub(crate) fn known(&self, seed: &str) -> Option<Outcome<Vec<SocketAddr>>> {
        Some(literal(seed, self.ports)?.and_then(|all| reachable(seed, all, self.family)))
    }

    /// Searches for the addresses of a seed, for as long as the system takes.
    pub(crate) async fn find(&self, seed: &str) -> Found {
        let mut state = self.states.lock().remove(seed).unwrap_or_default();
        let found = match self.search(seed, &mut state.names).await {
            Ok((addresses, fault)) => {
                let text = |fault| format!("seed {seed}: {fault}; its other addresses are used");
                let warning = state.reported.news(fault.clone()).map(text);
                Found { addresses: Ok(addresses), missing: fault, warning }
            }
            Err(why) => Found { addresses: Err(why), missing: None, warning: None },
        };
        let mut states = self.states.lock();
        if states.len() >= SEEDS_MAX {
            states.pop_first();
        }
        states.insert(seed.to_owned(), state);
        found
    }

    /// The addresses of a seed, and why others are missing.
    async fn search(
        &self,
        seed: &str,
        names: &mut Names,
    ) -> Outcome<(Vec<SocketAddr>, Option<String>)> {
        let source = SeedSource::parse(seed)
            .map_err(|why| format!("{seed} is not a valid seed: it {why}"))?;
        let is_single = matches!(source, SeedSource::Host(_));
        let mut list = list_of(seed, &source).await?;
        names.expire();
        loop {
            names.start(&list, self.family).await;
            if is_single {
                names.ended().await;
            }
            let is_whole = timeout(PATIENCE, names.ended()).await.is_ok();
            let (hosts, fault) = names.hosts(&list, self.ports, self.family);
            let addresses = reachable(seed, with_ports(&hosts), self.family);
            match (addresses, fault) {
                (Ok(all), fault) if is_whole || self.has_other(&all) => return Ok((all, fault)),
                (Err(_), Some(why)) if is_whole && is_single => {
                    let why = why.split_once(' ').map_or("", |(_name, rest)| rest);
                    return Err(format!("{seed} {why}"));
                }
                (Err(_), Some(why)) if is_whole => return Err(format!("{seed}: {why}")),
                (Err(why), None) if is_whole => return Err(why),
                _ => {}
            }
            // Somebody may mend the file while its names hang.
            if matches!(source, SeedSource::File(_)) {
                list = list_of(seed, &source).await?;
            }
        }
    }

    /// Whether an address is not this node's. With its own alone, it would found a cluster.
    fn has_other(&self, addresses: &[SocketAddr]) -> bool {
        let host = interfaces::addresses();
        let is_here = |a: &SocketAddr| a.ip().is_loopback() || host.iter().any(|h| h.ip == a.ip());
        addresses.iter().any(|a| a.port() != self.own_port || !is_here(a))
    }
}

/// The hosts that a seed stands for now.
async fn list_of(seed: &str, source: &SeedSource) -> Outcome<List> {
    match source {
        SeedSource::Host(host) => Ok(List::of(host.clone())),
        SeedSource::File(path) => {
            FILES.join(path, file::read).ended().await.map_err(|why| format!("{seed} {why}"))
        }
        SeedSource::Srv { name, ports } => {
            let list = RECORDS.join(name, srv::look_up).ended().await;
            let mut list = list.map_err(|why| format!("{seed} cannot be resolved: {why}"))?;
            list.hosts.iter_mut().for_each(|h| h.host.ports = ports.or(h.host.ports));
            Ok(list)
        }
        SeedSource::Lan(_) => Err(format!("{seed} has no addresses to look up")),
    }
}

impl Reported {
    /// Returns `fault`, unless the application has had it recently.
    fn news(&mut self, fault: Option<String>) -> Option<String> {
        let (last, fault) = (self.0.take(), fault?);
        self.0 = last.filter(|(text, at)| *text == fault && at.elapsed() < REPORT_INTERVAL);
        if self.0.is_some() {
            return None;
        }
        self.0 = Some((fault.clone(), Instant::now()));
        Some(fault)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn file_is_read_at_each_search_and_a_fault_reported_once() {
        let path = std::env::temp_dir().join(format!("gossip-seeds-{}", std::process::id()));
        let seed = format!("file+{}", path.display());
        let finder = Finder::new(Ports::one(7), Family::V4, 7);
        let error = finder.find(&seed).await.addresses.unwrap_err();
        assert!(error.starts_with(&format!("{seed} cannot be read")), "{error}");

        std::fs::write(&path, "localhost\n127.0.0.2:8-9\nno seed\n[::1]:1\n").unwrap();
        let found = finder.find(&seed).await;
        assert_eq!(format!("{:?}", found.addresses), "Ok([127.0.0.1:7, 127.0.0.2:8, 127.0.0.2:9])");
        assert!(found.warning.unwrap().contains("line 3 contains \"no seed\""));
        let again = finder.find(&seed).await;
        assert!(again.warning.is_none() && again.missing.is_some());

        std::fs::write(&path, "tcp://db1\n").unwrap();
        assert!(
            finder.find(&seed).await.addresses.unwrap_err().contains("line 1 contains the URL")
        );
        std::fs::write(&path, "[::1]:1\n").unwrap();
        assert!(finder.find(&seed).await.addresses.unwrap_err().contains("IPv6 addresses only"));
        std::fs::remove_file(&path).unwrap();
    }
}
