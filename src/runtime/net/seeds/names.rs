//! Looks up the names in a list side by side, and keeps late answers for the next search.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::timeout;

use crate::config::address::Host;
use crate::config::ports::Ports;
use crate::model::Family;
use crate::runtime::host::blocking::Job;
use crate::runtime::net::resolve::{address_of, look_up};
use crate::runtime::net::seeds::list::{List, Listed};

/// Maximum number of names in one list. Each has a thread for as long as it hangs.
const NAMES_MAX: usize = 512;

/// Number of look-ups that start together, and the time after which the next ones start although
/// these have not ended. So a long list needs few threads, and slow names starve no others.
pub(super) const BATCH: usize = 16;
const BATCH_TIME: Duration = Duration::from_millis(50);

/// The look-ups of the names in a list.
#[derive(Debug, Default)]
pub(super) struct Names(BTreeMap<String, Name>);

#[derive(Debug, Default)]
struct Name {
    job: Option<Job<Vec<SocketAddr>>>,
    /// The answer of the look-up before, which stands in while the job runs.
    former: Vec<SocketAddr>,
}

impl Names {
    /// Lets [`Names::start`] repeat the look-ups that have ended.
    pub(super) fn expire(&mut self) {
        for name in self.0.values_mut() {
            if let Some(outcome) = name.job.as_ref().and_then(Job::outcome) {
                *name = Name { job: None, former: outcome.unwrap_or_default() };
            }
        }
    }

    /// Starts the missing look-ups of a list, and forgets all other names.
    pub(super) async fn start(&mut self, list: &List, family: Family) {
        let mut before = std::mem::take(&mut self.0);
        for text in list.hosts.iter().filter_map(|listed| name_of(listed, family)) {
            if self.0.len() < NAMES_MAX && !self.0.contains_key(text) {
                self.0.insert(text.clone(), before.remove(text).unwrap_or_default());
            }
        }
        let mut missing: Vec<_> = self.0.iter_mut().filter(|(_, n)| n.job.is_none()).collect();
        for batch in missing.chunks_mut(BATCH) {
            batch.iter_mut().for_each(|(text, name)| name.job = Some(look_up(text)));
            let _ = timeout(BATCH_TIME, ended(batch.iter().map(|(_, n)| &**n).collect())).await;
        }
    }

    /// Waits for all look-ups.
    pub(super) async fn ended(&self) {
        ended(self.0.values().collect()).await;
    }

    /// The addresses of a list as far as they are known, and why others are missing. The reason for
    /// a name begins with it. `ports` are for hosts that name none.
    pub(super) fn hosts(
        &self,
        list: &List,
        ports: Ports,
        family: Family,
    ) -> (Vec<(SocketAddr, Ports)>, Option<String>) {
        let (mut hosts, mut faults) = (Vec::new(), list.faults.clone());
        for listed in &list.hosts {
            let found = match (name_of(listed, family), address_of(&listed.host.host)) {
                (Some(text), _) => match self.0.get(text) {
                    Some(name) => (name.job.as_ref().and_then(Job::outcome))
                        .unwrap_or_else(|| Ok(name.former.clone()))
                        .map_err(|why| format!("{text} cannot be resolved: {why}")),
                    None => {
                        Err(format!("{text} is skipped: a list can have at most {NAMES_MAX} names"))
                    }
                },
                (None, Some(address)) => address.map(|address| vec![address]),
                (None, None) => Ok(listed.ips.iter().map(|ip| SocketAddr::new(*ip, 0)).collect()),
            };
            let ports = listed.host.ports.unwrap_or(ports);
            match found {
                Ok(found) => hosts.extend(found.into_iter().map(|address| (address, ports))),
                Err(why) => faults.add(why),
            }
        }
        (hosts, faults.text())
    }
}

/// The name of a host, if it needs a look-up.
fn name_of(listed: &Listed, family: Family) -> Option<&String> {
    let Host::Name(name) = &listed.host.host else { return None };
    // A name server may have had room for the addresses of one IP version only.
    let is_known = listed.ips.iter().any(|ip| family.reaches(SocketAddr::new(*ip, 0)));
    (!is_known).then_some(name)
}

async fn ended(names: Vec<&Name>) {
    for name in names {
        if let Some(job) = &name.job {
            let _ = job.ended().await;
        }
    }
}
