//! Keeps a node from leading while another side of a partition may have elected a leader without
//! this node's voters. With a registry, the registry decides instead.
//!
//! Suppose that A, B and C are the seeds, and that C restarts while it is cut off. It knows no
//! voters, exactly as at a first start. Only the silence of A and B tells the two apart. So a term
//! without a majority of the voters needs [`excludes_rival`] to hold for each list of hosts that
//! the other side may go by.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use super::peers::Peers;
use super::voter::Voter;
use crate::engine::context::Context;
use crate::engine::members::hosts::Host;
use crate::engine::members::hosts::rule::{
    Presence, excludes_rival, is_live_majority, keeps_rival_out,
};
use crate::model::{VOTERS_MAX, Voters};
use crate::time::Time;
use crate::wire::proto::cluster_gossip::{SavedVoters, VoterHost};

/// Maximum number of hosts in a message, so that it stays a line of a log.
const SHOWN_MAX: usize = 8;

/// A list of hosts on which another side may lead.
#[derive(Debug)]
pub(super) struct Doubt {
    list: &'static str,
    hosts: Vec<(Host, Presence)>,
}

impl Doubt {
    fn of(list: &'static str, hosts: Vec<(Host, Presence)>) -> Option<Doubt> {
        (!excludes_rival(&presences(&hosts))).then_some(Doubt { list, hosts })
    }

    /// The cause and the remedy, in words.
    pub(super) fn explain(&self) -> String {
        let hidden = self.hosts.iter().filter(|(_, presence)| *presence == Presence::Hidden);
        let hidden: BTreeSet<&Host> = hidden.map(|(host, _)| host).collect();
        let shown: Vec<String> = hidden.iter().take(SHOWN_MAX).map(ToString::to_string).collect();
        format!(
            "it cannot reach a majority of {}, and {}{} may have another leader; if they are gone \
             for good, pass their IP addresses to `cluster-gossip retire`, and remove them from \
             the seeds",
            self.list,
            shown.join(", "),
            if hidden.len() > SHOWN_MAX { " and others" } else { "" }
        )
    }
}

fn states<'a>(
    cx: &Context,
    hosts: impl IntoIterator<Item = &'a Host>,
    age: Duration,
) -> Vec<(Host, Presence)> {
    let presence = |host| cx.members.hosts.presence(host, cx.now.back(age));
    hosts.into_iter().map(|host| (host.clone(), presence(host))).collect()
}

fn presences(hosts: &[(Host, Presence)]) -> Vec<Presence> {
    hosts.iter().map(|(_, presence)| *presence).collect()
}

/// The addresses of the participants that have not terminated.
fn participants(peers: &Peers) -> impl Iterator<Item = SocketAddr> {
    let running = peers.iter().filter(|(_, peer)| peer.participates() || peer.is_unreachable());
    running.filter_map(|(_, peer)| Some(peer.identity.as_ref()?.address))
}

impl Voter {
    /// Notes when the election becomes [established](Voter::is_established).
    pub(super) fn review_seed_hosts(&mut self, cx: &Context) {
        if !self.is_established && !self.machine.voters().is_empty() {
            let seeds = states(cx, &cx.members.hosts.seeds, self.peers.lease_max());
            self.is_established = self.field.holders.iter().any(|it| !it.history.is_provisional)
                || seeds.is_empty()
                || is_live_majority(&presences(&seeds));
        }
    }

    /// The addresses whose hosts this election depends on, besides the seeds.
    pub(super) fn watched_addresses(&self) -> impl Iterator<Item = SocketAddr> {
        let saved =
            self.newest_saved().into_iter().flat_map(|it| it.current.iter().chain(&it.next));
        participants(&self.peers).chain(saved.filter_map(|host| host.address.parse().ok()))
    }

    /// Before a bootstrap: the latest voters that any candidate has saved.
    fn newest_saved(&self) -> Option<&SavedVoters> {
        let others = self.field.others.iter().map(|other| &other.history.saved_voters);
        let all = others.chain([&self.saved]).flatten();
        all.filter(|_| self.machine.voters().is_empty()).max_by_key(|it| (it.term, it.changes))
    }

    /// Whether even a majority of the voters is not enough. Hosts must have been found for `age`.
    ///
    /// Suppose that A starts alone, and the seeds B and C refuse connections. They can start behind
    /// a partition at any time, and are then a majority. So A must stop when they fall silent.
    pub(super) fn may_be_outvoted(&self, cx: &Context, age: Duration) -> bool {
        let seeds = &cx.members.hosts.seeds;
        let address = |life| self.peers.address(life).unwrap_or(cx.members.local().claim.address);
        let hosts: BTreeSet<_> = self.machine.voters().iter().map(|it| address(it).ip()).collect();
        let is_settled = self.is_established && 2 * hosts.len() >= seeds.len().min(VOTERS_MAX);
        !is_settled && !keeps_rival_out(&presences(&states(cx, seeds, age)))
    }

    /// Why this node may not start a term without a majority of the voters, if it may not.
    ///
    /// A host that was hidden less than a lease ago may have a leader whose entry has not arrived.
    pub(super) fn doubt_of_recovery(&self, cx: &Context) -> Option<Doubt> {
        if cx.settings.has_registry() {
            return None;
        }
        let age = self.peers.lease_max();
        let of_candidates = || {
            let addresses = participants(&self.peers).chain([cx.members.local().claim.address]);
            let hosts: BTreeSet<Host> = addresses.map(|at| Host::Ip(at.ip())).collect();
            Doubt::of("the candidates' hosts", states(cx, &hosts, age))
        };
        let of_saved = || {
            let saved = self.newest_saved()?;
            [&saved.current, &saved.next].into_iter().find_map(|set| {
                let hosts = set.iter().filter_map(|host| self.saved_state(cx, host, age));
                Doubt::of("the hosts of the voters before the restart", hosts.collect())
            })
        };
        let of_seeds = Doubt::of("the seed hosts", states(cx, &cx.members.hosts.seeds, age));
        of_seeds.or_else(of_candidates).or_else(of_saved)
    }

    fn saved_state(
        &self,
        cx: &Context,
        saved: &VoterHost,
        age: Duration,
    ) -> Option<(Host, Presence)> {
        let host = Host::Ip(saved.address.parse::<SocketAddr>().ok()?.ip());
        let mut disks = self.field.alive_others().map(|other| other.history.disk_id);
        let has_moved_here = saved.disk_id != 0
            && (saved.disk_id == cx.members.hosts.disk_id || disks.any(|id| id == saved.disk_id));
        let presence = match has_moved_here {
            true => Presence::Live,
            false => cx.members.hosts.presence(&host, cx.now.back(age)),
        };
        Some((host, presence))
    }

    /// When the next host will have been found for a lease, by the steady clock.
    pub(super) fn next_host_found(&self, cx: &Context) -> Option<Time> {
        let since = cx.now.back(self.peers.lease_max());
        Some(cx.clocks.steady + cx.members.hosts.found_after(since)?.since(since))
    }

    /// The hosts of the current voters, for the state directory.
    pub(super) fn voters_to_save(&self, cx: &Context) -> SavedVoters {
        let host = |life: &_| {
            let (address, disk_id) = match *life == cx.me() {
                true => (Some(cx.members.local().claim.address), cx.members.hosts.disk_id),
                false => (self.peers.address(*life), self.peers.disk_id(*life)),
            };
            VoterHost { address: address.map(|at| at.to_string()).unwrap_or_default(), disk_id }
        };
        let Voters { version, current, next } = self.machine.voters();
        SavedVoters {
            term: version.term,
            changes: version.changes,
            current: current.iter().map(host).collect(),
            next: next.iter().map(host).collect(),
        }
    }
}
