//! When a node stops searching for a cluster and bootstraps a new one.
//!
//! [`addresses`] records what is at each address, [`facts`] adds the seeds and the members, and
//! [`decision`] returns "bootstrap", or "wait until T, because R". This module acts on the result.
//! A lone node follows its decision, and a member of a group casts it as a [vote](super::ballot).
//! The node keeps trying its seeds afterwards, so two clusters merge when they reach each other.

pub(in crate::engine) mod addresses;
mod decision;
mod facts;
mod reason;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::time::Duration;

use rand::seq::IndexedRandom;

use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::{Seed, present};
use crate::engine::link::outbox::Target;
use crate::engine::membership::update;
use crate::error::Status;
use crate::model::NodeState;
use crate::model::event::Level;
use crate::time::Time;
use crate::wire::frame::Search;
use addresses::{AddressTable, ProbeEvent, State, is_local};
use decision::{Decision, Facts, decide};
use reason::Reason;

/// Time for which the seeds may answer over UDP first, so that a usual start opens no connection.
const PROBE_DELAY: Duration = Duration::from_millis(500);

/// Maximum number of seed addresses that one search probes. The rest count as silent, so that a
/// very long or ever changing list does not prevent a bootstrap.
const SEED_PROBES_MAX: usize = 512;

/// Maximum wait for a paused worker, which may be another program. It is twice the adapters' send
/// timeout, so that a script fails with an error first.
const WORKER_WAIT: Duration = Duration::from_secs(30);

/// Two of the intervals at which members probe a listed address that has no member.
const CONTACT_WAIT: Duration = Duration::from_secs(2);

/// Interval between decisions, for facts that change without an event, such as a first listener.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Whether this node is looking for a cluster, and may bootstrap one. Observers never do.
/// A banned member searches like any other, because its group cannot bootstrap without its vote.
pub(super) fn is_searching(cx: &Context) -> bool {
    cx.members.role().joins()
        && match cx.store.state() {
            NodeState::Starting => true,
            NodeState::Joined | NodeState::Banned => {
                !cx.store.is_synced() && cx.members.synced_peers() == 0
            }
            NodeState::Alone | NodeState::Leaving | NodeState::Left | NodeState::Failed => false,
        }
}

/// The search of a node that knows no synced member.
#[derive(Debug, Default)]
pub(super) struct Bootstrap {
    pub table: AddressTable,
    /// The latest decision; `None` while the node is not searching.
    decision: Option<Decision>,
    started: Time,
    /// See [`Facts::since`].
    since: Option<Time>,
    /// See [`Facts::search_end`].
    search_end: Time,
    /// When the probes of seed addresses begin.
    seed_probes_from: Option<Time>,
    seed_probes: usize,
    has_warned_of_worker: bool,
}

impl Bootstrap {
    pub(super) fn new(now: Time, search_end: Time) -> Bootstrap {
        Bootstrap { started: now, search_end, ..Bootstrap::default() }
    }

    /// Does not bootstrap before a search for members has ended.
    pub(super) fn await_search(&mut self, end: Time) {
        self.search_end = self.search_end.max(end);
    }

    /// Restarts `bootstrap_timeout`, because some seeds have had no chance to answer so far.
    pub(super) fn restart_timeout(&mut self) {
        self.since = None;
    }

    /// Starts over after an absence, which has outdated all probes.
    pub(super) fn restart(&mut self) {
        self.table.retain(|_| false);
        self.since = None;
        self.seed_probes_from = None;
        self.seed_probes = 0;
    }

    /// Decides, probes, and bootstraps if this node is alone and may. Returns when to call again.
    /// `growth_end`: until when the group is still growing, so that probes would be wasted.
    pub(super) fn advance(&mut self, cx: &mut Context, seeds: &[Seed], growth_end: Time) -> Time {
        if !is_searching(cx) {
            self.decision = None;
            return Time::NEVER;
        }
        let facts = self.facts(cx, seeds);
        let decision = self.decision.insert(decide(&facts)).clone();
        if let Decision::Wait { reason: Reason::NotASeed | Reason::Disabled, .. } = decision {
            self.restart_timeout();
            return Time::NEVER;
        }
        let seeds_from = growth_end.max(*self.seed_probes_from.get_or_insert(cx.now + PROBE_DELAY));
        // A lone node first sends a datagram to every address.
        let is_sweeping = !cx.members.has_company() && seeds.iter().any(Seed::is_in_first_try);
        self.probe_unknown(cx, facts, seeds_from <= cx.now && !is_sweeping);

        let Decision::Wait { until, reason } = &decision else {
            if !cx.members.has_company() {
                self.finish(cx, seeds, decision.vote());
            }
            return Time::NEVER;
        };
        // These waits end with the process at the address.
        match *reason {
            Reason::PausedWorker(at) | Reason::TcpOnly(at) => _ = self.table.probe(cx, at),
            Reason::Responding(at) if is_local(cx, at) || self.table.is_unverified(at) => {
                self.table.probe(cx, at);
            }
            _ => {}
        }
        let deadlines = [*until, seeds_from, self.search_end].into_iter().filter(|at| *at > cx.now);
        deadlines.fold(cx.now + POLL_INTERVAL, Time::min)
    }

    fn facts(&mut self, cx: &Context, seeds: &[Seed]) -> Facts {
        let members = present(cx);
        // A node that stops responding gets the whole timeout to come back.
        self.since = self.since.or(Some(cx.now)).max(self.table.expire(cx, &members));
        let may_probe = self.seed_probes < SEED_PROBES_MAX;
        let unprobed = if may_probe { State::Unknown } else { State::Silent };
        let is_publisher = cx.settings.backplane && cx.store.listeners(cx.now, None).is_empty();
        Facts {
            now: cx.now,
            since: self.since.unwrap_or(cx.now),
            timeout: cx.settings.bootstrap_timeout,
            position: facts::position(cx, seeds, &members),
            search_end: self.search_end.max(self.contact_end(cx)),
            worker_deadline: is_publisher.then(|| self.worker_deadline(cx)),
            unresolved: facts::unresolved(seeds),
            addresses: facts::addresses(cx, seeds, &members, &self.table, unprobed),
        }
    }

    /// Until when running members may contact this node. Suppose that the only pod A is replaced by
    /// B, and that C then gets A's address. The cached answer tells C that it is alone.
    fn contact_end(&self, cx: &Context) -> Time {
        if cx.settings.has_registry() { self.started + CONTACT_WAIT } else { self.started }
    }

    /// A group shares the deadline of its oldest member, or each newcomer would extend the wait.
    fn worker_deadline(&self, cx: &Context) -> Time {
        let peers = cx.members.others().filter(|(_, member)| member.is_present());
        peers.map(|(_, peer)| peer.claim.since).fold(self.started, Time::min) + WORKER_WAIT
    }

    fn probe_unknown(&mut self, cx: &mut Context, facts: Facts, are_seeds_due: bool) {
        let mut due = facts.addresses;
        due.retain(|address| match address.state {
            State::Unknown if self.table.is_probing(address.at) => false,
            State::Unknown if address.is_seed => are_seeds_due,
            State::Unknown => facts.search_end <= facts.now && !address.is_udp_closed,
            _ => false,
        });
        // If the list is too long, each seed still gets its share.
        for address in due.sample(&mut cx.rng, self.table.room()) {
            let is_started = self.table.probe(cx, address.at);
            self.seed_probes += usize::from(is_started && address.is_seed);
        }
    }

    /// This node's vote in a group.
    pub(super) fn vote(&self) -> Search {
        self.decision.as_ref().map_or(Search::Expecting, Decision::vote)
    }

    /// Makes this node the first synced member. `result`: its own vote, or its group's result.
    pub(super) fn finish(&mut self, cx: &mut Context, seeds: &[Seed], result: Search) {
        let doubt = match self.decision.take() {
            Some(Decision::BootstrapDespite(reason) | Decision::Wait { reason, .. }) => {
                Some(reason)
            }
            Some(Decision::Bootstrap) | None => None,
        };
        let why = if result == Search::TimedOut {
            "no synced member has answered"
        } else if cx.members.has_company() || !seeds.iter().all(Seed::is_self) {
            "no seed has a synced member"
        } else if cx.settings.lan_ports().is_empty() {
            "this node is its only seed"
        } else {
            "no member answers beacons; the network must support multicast"
        };
        if cx.store.state() == NodeState::Starting {
            cx.set_state(NodeState::Alone, why);
        } else {
            cx.log(Level::Info, || format!("this node bootstraps a new cluster: {why}"));
        }
        update::become_synced(cx);
        reason::warn_of_bootstrap(cx, doubt, result);
    }

    /// Why this node does not bootstrap, for a timeout or a warning.
    pub(super) fn explain(&self, cx: &Context) -> Option<String> {
        Some(match self.decision.as_ref().filter(|_| is_searching(cx))? {
            Decision::Wait { until: Time::NEVER, reason } => {
                format!("this node does not bootstrap a cluster, because {reason}")
            }
            Decision::Wait { until, reason } => {
                let left = until.since(cx.now).as_secs_f64();
                format!("this node waits another {left:.1} s to bootstrap, because {reason}")
            }
            _ => "this node waits for the other members to agree on a bootstrap".to_owned(),
        })
    }

    /// Notes a response of a node that is not a member. It repeats within `interval`.
    pub(super) fn on_response(&mut self, cx: &Context, from: Target, interval: Duration) {
        if !cx.members.get(from.nonce).is_some_and(|member| member.is_present()) {
            self.table.on_response(cx.now, from, cx.now + interval * 2);
        }
    }

    /// Notes that this node's own packets come from an address, including any that it rejected.
    pub(super) fn on_own_packet(&mut self, from: SocketAddr) {
        if self.table.is_unverified(from) {
            self.table.forget(from);
        }
    }

    /// Handles an event of any TCP connection.
    pub(super) fn on_probe_event(&mut self, cx: &Context, to: SocketAddr, event: ProbeEvent) {
        if !self.table.is_probing(to) {
            return;
        }
        self.table.on_probe_event(cx, to, event);
        // A node with listeners has already bootstrapped at this point.
        let is_paused = self.table.state(to) == State::Paused && !self.table.is_udp_closed(to);
        let is_news = cx.settings.backplane && !self.has_warned_of_worker;
        if is_paused && is_news && !present(cx).contains(&to) {
            self.has_warned_of_worker = true;
            let reason = Reason::PausedWorker(to);
            let text = format!("{reason}. This node cannot send to its clients until it resumes");
            cx.warn_now("silent_port", Status::Timeout, text);
        }
    }

    /// Notes that no process has the UDP port of an address.
    pub(super) fn on_udp_closed(&mut self, cx: &Context, seeds: &[Seed], address: SocketAddr) {
        if is_searching(cx) && is_listed(cx, seeds, address) {
            self.table.on_udp_closed(address);
        }
    }

    /// Forgets the addresses that the seeds no longer have.
    pub(super) fn on_seeds_changed(&mut self, cx: &Context, seeds: &[Seed]) {
        self.table.retain(|address| is_listed(cx, seeds, address));
    }
}

fn is_listed(cx: &Context, seeds: &[Seed], address: SocketAddr) -> bool {
    seeds.iter().any(|seed| seed.has(address)) || facts::worker_ports(cx).any(|at| at == address)
}
