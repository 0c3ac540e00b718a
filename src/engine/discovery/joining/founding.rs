//! When a node that nobody admits founds a cluster.
//!
//! The first member of a cluster cannot tell seeds that have not started from seeds behind a
//! partition. If it is one of the seeds, it stops waiting after `bootstrap_timeout`. It goes on
//! trying the others, so two clusters merge as soon as they reach each other.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::Seed;
use crate::error::Status;
use crate::model::NodeState;
use crate::time::Time;

/// The wait of a node that is among its own seeds.
#[derive(Debug, Default)]
pub(in crate::engine::discovery) struct Founding {
    /// Start of the wait.
    since: Option<Time>,
    /// Until when another node that has shown itself counts as being there.
    there_until: Time,
    /// Until when hints or beacons may lead to members.
    searches_until: Time,
}

impl Founding {
    /// Begins the wait anew, because some seeds had no chance to answer so far.
    pub(in crate::engine::discovery) fn restart(&mut self) {
        self.since = None;
    }

    /// Founds no cluster before a search for members has ended.
    pub(in crate::engine::discovery) fn await_search(&mut self, end: Time) {
        self.searches_until = self.searches_until.max(end);
    }

    /// Notes that there is a cluster, although it has not admitted this node. If it stays, it shows
    /// itself again about every `interval`.
    pub(in crate::engine::discovery) fn on_sign(&mut self, now: Time, interval: Duration) {
        self.there_until = self.there_until.max(now + interval * 2);
    }

    /// Ends the state starting if its time has come. Returns when to call again.
    pub(in crate::engine::discovery) fn advance(
        &mut self,
        cx: &mut Context,
        seeds: &[Seed],
    ) -> Time {
        // An observer is no cluster by itself.
        if cx.store.state() != NodeState::Starting || !cx.members.role().joins() {
            self.restart();
            return Time::NEVER;
        }
        if cx.now < self.searches_until {
            return self.searches_until;
        }
        if seeds.iter().all(Seed::is_self) {
            let why = match cx.settings.lan_ports().is_empty() {
                true => "there is no seed but this node itself",
                false => "nobody answers beacons; multicast needs a network that carries it",
            };
            found(cx, why);
            return Time::NEVER;
        }
        let timeout = cx.settings.bootstrap_timeout;
        if timeout.is_zero() || !seeds.iter().any(Seed::includes_self) {
            self.restart();
            return Time::NEVER;
        }
        let since = *self.since.get_or_insert(cx.now);
        if !seeds.iter().all(Seed::seems_empty) {
            return Time::NEVER;
        }
        let due = since.max(self.there_until) + timeout;
        if due > cx.now {
            return due;
        }
        found(cx, "this node is one of its seeds, and no other one has answered");
        let text = format!(
            "no other seed has answered within {:.1} s (bootstrap_timeout), so this node founds a \
             cluster. That is right if it is the first member. It goes on trying its seeds, and \
             merges with any cluster that it finds",
            timeout.as_secs_f64()
        );
        cx.warn_now("founded", Status::Timeout, text);
        Time::NEVER
    }

    /// What a warning about silent seeds adds: what this node will do about them.
    pub(in crate::engine::discovery) fn outlook(cx: &Context, seeds: &[Seed]) -> &'static str {
        let is_candidate = cx.store.state() == NodeState::Starting
            && cx.members.role().joins()
            && seeds.iter().any(Seed::includes_self);
        match (is_candidate, cx.settings.bootstrap_timeout.is_zero()) {
            (false, _) => "",
            (true, true) => {
                ". This node is one of the seeds, but founds no cluster with bootstrap_timeout=0"
            }
            (true, false) => {
                ". This node is one of the seeds: if no member shows itself, it founds a cluster \
                 after bootstrap_timeout"
            }
        }
    }
}

fn found(cx: &mut Context, why: &str) {
    cx.set_state(NodeState::Alone, why);
    cx.store.set_synced();
}
