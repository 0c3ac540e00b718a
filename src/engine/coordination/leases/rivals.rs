//! Keeps a node from leading while another side of a partition may have elected a leader without
//! this node's voters. With a registry, the registry decides instead.
//!
//! Suppose that A, B and C are the seeds, and that C restarts while it is cut off. It knows no
//! voters, exactly as at a first start. Only the silence of A and B tells the two apart. So a term
//! without a majority of the voters needs [`excludes_rival`] to hold for each list of hosts that
//! the other side may go by.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use super::peers::Peers;
use super::voter::Voter;
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::members::hosts::rule::{
    Presence, covers_seeds, excludes_rival, is_live_majority,
};
use crate::engine::members::hosts::{EVIDENCE_TTL, Host};
use crate::model::{Claim, LifeId, MemberStatus, Voters};
use crate::store::leaders::Candidate;
use crate::time::Time;
use crate::wire::proto::cluster_gossip::{SavedVoters, VoterHost};

/// Maximum number of hosts in a message, so that it stays a line of a log.
const SHOWN_MAX: usize = 8;

/// A list of hosts by which another side may start an election.
#[derive(Debug)]
pub(super) struct HostList {
    name: &'static str,
    hosts: Vec<(Host, Presence)>,
}

impl HostList {
    pub(super) fn presences(&self) -> Vec<Presence> {
        self.hosts.iter().map(|(_, presence)| *presence).collect()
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
            self.name,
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
    let presence = |host| cx.members.hosts.lasting_presence(host, cx.now.back(age));
    hosts.into_iter().map(|host| (host.clone(), presence(host))).collect()
}

/// For each other seed host with live members: the one that was heard last, and when.
fn last_contacts(cx: &Context) -> BTreeMap<Host, (Time, LifeId)> {
    let own = cx.members.local().claim.address.ip();
    let mut contacts = BTreeMap::<Host, (Time, LifeId)>::new();
    for (life, member) in cx.members.others() {
        let (ip, contact) = (member.claim.address.ip(), (member.peer.contact().heard, life));
        if member.claim.status == MemberStatus::Alive
            && ip != own
            && cx.members.hosts.seeds.binary_search(&Host::Ip(ip)).is_ok()
        {
            let last = contacts.entry(Host::Ip(ip)).or_insert(contact);
            *last = contact.max(*last);
        }
    }
    contacts
}

/// The states of the seed hosts, of which those without a recent packet count as hidden. The
/// member list alone can show a host for many seconds after a partition has taken it away.
fn verified_seeds(cx: &Context, age: Duration) -> Vec<Presence> {
    let contacts = last_contacts(cx);
    let verify = |host| match contacts.get(host) {
        Some((heard, _)) if *heard + EVIDENCE_TTL <= cx.now => Presence::Hidden,
        _ => cx.members.hosts.presence(host, cx.now.back(age)),
    };
    cx.members.hosts.seeds.iter().map(verify).collect()
}

/// The addresses of the participants that have not terminated.
fn participants(peers: &Peers) -> impl Iterator<Item = SocketAddr> {
    let running = peers.iter().filter(|(_, peer)| peer.participates() || peer.is_unreachable());
    running.filter_map(|(_, peer)| Some(peer.identity.as_ref()?.address))
}

impl Voter {
    /// Notes which seed hosts have voters, and when the election becomes
    /// [established](Voter::is_established).
    pub(super) fn review_seed_hosts(&mut self, cx: &Context) {
        let (hosts, peers) = (&cx.members.hosts, &self.peers);
        let voters = self.machine.voters().iter();
        self.voters_by_seed.extend(voters.filter_map(|it| Some((peers.address(it)?.ip(), it))));
        self.voters_by_seed.retain(|ip, life| {
            let has_ended = peers.has_terminated(*life).unwrap_or(hosts.is_live(*ip))
                || cx.members.claim(*life).is_some_and(Claim::has_exited);
            !has_ended
                && !hosts.retired.contains(ip)
                && hosts.seeds.binary_search(&Host::Ip(*ip)).is_ok()
        });
        if !self.is_established && !self.machine.voters().is_empty() {
            let seeds = verified_seeds(cx, self.peers.lease_max());
            // After a reunion, other members may speak of the voters of another side.
            let issuer = self.machine.voters().version.leader;
            let vouches = |it: &Candidate| it.life() == issuer && !it.history.is_provisional;
            self.is_established = self.field.holders.iter().any(vouches)
                || seeds.is_empty()
                || is_live_majority(&seeds);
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

    /// The seed hosts, if even a majority of the voters depends on them. Hosts must have been found
    /// for `age`. `is_new`: this node has not watched them for that long, so it may have missed a
    /// reunion, and they count as hidden.
    ///
    /// Suppose that A starts alone, and the seeds B and C refuse connections. They can start behind
    /// a partition at any time, and are then a majority. So A must stop when they fall silent.
    pub(super) fn uncovered_seeds(
        &self,
        cx: &Context,
        age: Duration,
        is_new: bool,
    ) -> Vec<Presence> {
        let count = cx.members.hosts.seeds.len();
        if is_new && count > 1 && self.depends_on_seeds(cx, false) {
            vec![Presence::Hidden; count]
        } else if self.depends_on_seeds(cx, self.machine.round().is_some()) {
            verified_seeds(cx, age)
        } else {
            Vec::new()
        }
    }

    /// Whether a majority of the seed hosts may know nothing of the voters. `is_counting`: the
    /// voters have been asked, so only those that respond count.
    fn depends_on_seeds(&self, cx: &Context, is_counting: bool) -> bool {
        let seeds = &cx.members.hosts.seeds;
        let address = |life| self.peers.address(life).unwrap_or(cx.members.local().claim.address);
        let host = |life| Host::Ip(address(life).ip());
        let is_heard = |life| {
            cx.members.get(life).is_some_and(|it| cx.now < it.peer.contact().heard + EVIDENCE_TTL)
        };
        let responds = |life: &LifeId| {
            *life == cx.me() || self.peers.is_present(*life) && !is_counting || is_heard(*life)
        };
        let all: BTreeSet<Host> = self.machine.voters().iter().map(host).collect();
        let reached: BTreeSet<Host> =
            self.machine.voters().iter().filter(responds).map(host).collect();
        let former = self.voters_by_seed.keys().map(|ip| Host::Ip(*ip)).collect();
        !(self.is_established && covers_seeds(seeds, &all, &former, &reached))
    }

    /// Probes the seed hosts that this node depends on, and has not heard for a third of
    /// [`EVIDENCE_TTL`]. Returns whether there were any.
    pub(super) fn probe_seed_hosts(&self, cx: &mut Context) -> bool {
        if !self.depends_on_seeds(cx, self.machine.round().is_some()) {
            return false;
        }
        let mut contacts = last_contacts(cx);
        contacts.retain(|_, (heard, _)| *heard + EVIDENCE_TTL / 3 <= cx.now);
        contacts.values().for_each(|(_, life)| cx.effects.push(Effect::NeedsProbe(*life)));
        !contacts.is_empty()
    }

    /// The lists that a term without a majority of the voters depends on.
    ///
    /// A host that was hidden less than a lease ago may have a leader whose entry has not arrived.
    pub(super) fn host_lists(&self, cx: &Context) -> Vec<HostList> {
        if cx.settings.has_registry() {
            return Vec::new();
        }
        let age = self.peers.lease_max();
        let addresses = participants(&self.peers).chain([cx.members.local().claim.address]);
        let candidates: BTreeSet<Host> = addresses.map(|at| Host::Ip(at.ip())).collect();
        let mut lists = vec![
            HostList { name: "the seed hosts", hosts: states(cx, &cx.members.hosts.seeds, age) },
            HostList { name: "the candidates' hosts", hosts: states(cx, &candidates, age) },
        ];
        let saved = self.newest_saved().into_iter().flat_map(|it| [&it.current, &it.next]);
        lists.extend(saved.map(|set| HostList {
            name: "the hosts of the voters before the restart",
            hosts: set.iter().filter_map(|host| self.saved_state(cx, host, age)).collect(),
        }));
        lists
    }

    /// The first list that leaves room for another side, for the `no_leader` warning.
    pub(super) fn doubt_of_recovery(&self, cx: &Context) -> Option<HostList> {
        self.host_lists(cx).into_iter().find(|list| !excludes_rival(&list.presences()))
    }

    /// The addresses of the present participants that this node has not heard lately, in words.
    /// Other members may still reach them.
    pub(super) fn silent_participants(&self, cx: &Context) -> Option<String> {
        let present = self.peers.iter().filter(|(_, peer)| peer.participates());
        let silent = present
            .filter_map(|(life, _)| cx.members.get(life))
            .filter(|member| member.peer.contact().heard + EVIDENCE_TTL <= cx.now);
        let shown = Vec::from_iter(silent.take(SHOWN_MAX).map(|it| it.claim.address.to_string()));
        (!shown.is_empty()).then(|| shown.join(", "))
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
            false => cx.members.hosts.lasting_presence(&host, cx.now.back(age)),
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
