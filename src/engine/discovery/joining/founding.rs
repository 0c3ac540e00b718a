//! When a node stops searching for a cluster and bootstraps a new one.
//!
//! The first member of a cluster cannot tell seeds that have not started from seeds behind a
//! partition, so it waits for `bootstrap_timeout`. It need not wait if every seed address is
//! accounted for. It keeps trying its seeds afterwards, so two clusters merge as soon as they reach
//! each other. A lone node decides here; a group decides in [`super::ballot`].

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::{Seed, present};
use crate::engine::discovery::joining::signs::Signs;
use crate::engine::discovery::joining::silent_ports::SilentPorts;
use crate::engine::membership::update;
use crate::error::Status;
use crate::model::NodeState;
use crate::model::event::Level;
use crate::time::Time;
use crate::wire::frame::Search;

/// The wait of a group that spans several hosts if `bootstrap_timeout` is 0: the setting's default.
const GROUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The search of a node that knows no synced member.
#[derive(Debug, Default)]
pub(in crate::engine::discovery) struct Founding {
    /// Start of the wait.
    since: Option<Time>,
    pub(super) signs: Signs,
    /// Until when hints or beacons may lead to members.
    searches_until: Time,
    pub(super) silent_ports: SilentPorts,
    /// The time of the next check, while this node waits for silent ports.
    next_port_check: Option<Time>,
}

/// Whether this node is looking for a cluster, and may bootstrap one. Observers never do.
pub(in crate::engine::discovery) fn is_searching(cx: &Context) -> bool {
    cx.members.role().joins()
        && match cx.store.state() {
            NodeState::Starting => true,
            NodeState::Joined => !cx.store.is_synced() && cx.members.synced_peers() == 0,
            _ => false,
        }
}

impl Founding {
    /// Restarts the wait, because some seeds have had no chance to answer so far.
    pub(in crate::engine::discovery) fn restart(&mut self) {
        self.since = None;
    }

    /// Does not bootstrap before a search for members has ended.
    pub(in crate::engine::discovery) fn await_search(&mut self, end: Time) {
        self.searches_until = self.searches_until.max(end);
    }

    /// Bootstraps if this node is alone and its time has come. Returns when to call again.
    pub(in crate::engine::discovery) fn advance(
        &mut self,
        cx: &mut Context,
        seeds: &[Seed],
    ) -> Time {
        if !is_searching(cx) {
            return Time::NEVER;
        }
        if self.searches_until <= cx.now {
            self.next_port_check = self.silent_ports.advance(cx, seeds);
        }
        if cx.members.has_company() {
            return Time::NEVER;
        }
        if cx.now < self.searches_until {
            return self.searches_until;
        }
        if let Some(next) = self.next_port_check {
            // The wait counts toward `bootstrap_timeout`.
            self.since.get_or_insert(cx.now);
            return next;
        }
        if seeds.iter().all(Seed::is_self) {
            let why = match cx.settings.lan_ports().is_empty() {
                true => "this node is its only seed",
                false => "no member answers beacons; the network must support multicast",
            };
            bootstrap(cx, why);
            return Time::NEVER;
        }
        if cx.settings.bootstrap_timeout.is_zero() || !seeds.iter().any(Seed::includes_self) {
            self.restart();
            return Time::NEVER;
        }
        let (search, due) = self.search(cx, seeds);
        match search {
            Search::Exhausted => bootstrap(cx, "all seeds are on this host, and none is running"),
            Search::TimedOut if seeds.iter().all(Seed::seems_empty) => bootstrap_after_timeout(cx),
            Search::TimedOut => {}
            Search::Expecting | Search::Waiting => return due,
        }
        Time::NEVER
    }

    /// The result of the search so far, and when time alone will change it.
    pub(in crate::engine::discovery) fn search(
        &mut self,
        cx: &Context,
        seeds: &[Seed],
    ) -> (Search, Time) {
        let since = *self.since.get_or_insert(cx.now);
        let last_sign = self.signs.end(cx);
        let expects_until =
            last_sign.max(self.searches_until).max(self.next_port_check.unwrap_or_default());
        if cx.now < expects_until || !is_searching(cx) {
            return (Search::Expecting, expects_until);
        }
        let own = cx.members.local().claim.address.ip();
        let is_remote = |at: SocketAddr| at.ip() != own;
        let spans_hosts =
            cx.members.others().any(|(_, m)| m.is_present() && is_remote(m.claim.address));
        if are_accounted_for(cx, seeds, spans_hosts) {
            return (Search::Exhausted, Time::NEVER);
        }
        let due = match cx.settings.bootstrap_timeout {
            // Workers of one host have no evidence that their host reaches the network at all.
            Duration::ZERO if !spans_hosts => Time::NEVER,
            Duration::ZERO => since.max(last_sign) + GROUP_TIMEOUT,
            timeout => since.max(last_sign) + timeout,
        };
        if due <= cx.now { (Search::TimedOut, Time::NEVER) } else { (Search::Waiting, due) }
    }

    /// What a warning about silent seeds adds: what this node will do about them.
    pub(in crate::engine::discovery) fn outlook(cx: &Context, seeds: &[Seed]) -> &'static str {
        let is_candidate = cx.store.state() == NodeState::Starting
            && cx.members.role().joins()
            && seeds.iter().any(Seed::includes_self);
        match (is_candidate, cx.settings.bootstrap_timeout.is_zero()) {
            (false, _) => "",
            (true, true) => {
                ". This node is one of the seeds, but does not bootstrap a cluster with \
                 bootstrap_timeout=0"
            }
            (true, false) => {
                ". This node is one of the seeds: if no member answers, it bootstraps a new \
                 cluster after bootstrap_timeout"
            }
        }
    }
}

/// Whether each seed address is this node, is a member, or has no process.
///
/// A refused connection proves the last on this host. From another host it could also be a firewall
/// that cuts this host off, so it counts only if the group `spans_hosts`.
fn are_accounted_for(cx: &Context, seeds: &[Seed], spans_hosts: bool) -> bool {
    let (own, present) = (cx.members.local().claim.address, present(cx));
    seeds.iter().all(|seed| {
        let is_empty = |at: SocketAddr| {
            let is_local = seed.is_local(at, own.ip());
            seed.vacant.get(&at) == Some(&true) && (is_local || spans_hosts)
                || is_local && !cx.outbox.routes.family.reaches(at)
        };
        let is_known = |at: &SocketAddr| {
            seed.own_addresses.contains(at) || seed.is_taken(*at, own.ip(), &present)
        };
        let is_whole = !seed.addresses.is_empty() && seed.missing.is_none();
        is_whole && seed.addresses.iter().all(|at| *at == own || is_known(at) || is_empty(*at))
    })
}

/// Makes this node the first synced member of a new cluster.
pub(super) fn bootstrap(cx: &mut Context, why: &str) {
    if cx.store.state() == NodeState::Starting {
        cx.set_state(NodeState::Alone, why);
    } else {
        cx.log(Level::Info, || format!("this node bootstraps a new cluster: {why}"));
    }
    update::become_synced(cx);
}

/// Like [`bootstrap`], although a silent seed may have a cluster. Warns the application.
pub(super) fn bootstrap_after_timeout(cx: &mut Context) {
    bootstrap(cx, "no synced member has answered");
    let timeout = Some(cx.settings.bootstrap_timeout).filter(|timeout| !timeout.is_zero());
    let text = format!(
        "no synced member has answered within {:.1} s (bootstrap_timeout), so this node bootstraps \
         a new cluster. That is expected at the first start. It keeps trying its seeds, and merges \
         with any cluster that it finds",
        timeout.unwrap_or(GROUP_TIMEOUT).as_secs_f64()
    );
    cx.warn_now("founded", Status::Timeout, text);
}
