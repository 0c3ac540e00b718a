//! The liveness phase of an adversarial run, after TigerBeetle's simulator: the faults stop, lost
//! hosts stay lost, nothing is restarted, and the survivors must make progress by a deadline.
//!
//! | File | Job |
//! | --- | --- |
//! | this one | Waits for each progress check, and records its verdicts |
//! | [`elections`] | Describes the elections for their check |
//! | [`drills`] | Single incidents on a healthy cluster, for which the manual promises more |
//! | [`streams`] | The drill that measures latency |

mod drills;
mod elections;
mod streams;

use std::collections::BTreeSet;
use std::time::Duration;

use cluster_gossip::To;
use cluster_gossip::time::Time;
use rand::RngExt;

use super::Workload;
use super::adversary::Run;
use super::workloads::POLL_INTERVAL;
use crate::checks;
use crate::checks::membership::Bounds;
use crate::checks::progress::joining::Joiner;
use crate::checks::progress::requests::Call;
use crate::checks::progress::{Case, Check};
use crate::run::SECOND;
use crate::world::World;
pub use drills::{Drill, Ending, HostDrill, Role};
use elections::ElectionWatch;
pub use streams::{Disturbance, StreamDrill};

/// Timeout of the requests that test progress. It covers many round trips between any two regions.
const REQUEST_TIMEOUT: Duration = SECOND;

/// Time for the survivors of any faults to find each other, and to detect who is gone.
fn recovery_time(world: &World) -> Duration {
    let bounds = Bounds::of(world);
    bounds.back + bounds.gone
}

/// The members that must make progress: all that run and are not banned.
fn survivors(world: &World) -> BTreeSet<usize> {
    let members = world.members();
    let is_banned = |node: usize| {
        let life = world.nodes[node].nonce;
        members.iter().any(|other| world.nodes[*other].store.members.is_banned(life))
    };
    members.iter().copied().filter(|node| !is_banned(*node)).collect()
}

fn synced_survivors(world: &World) -> BTreeSet<usize> {
    survivors(world).into_iter().filter(|node| world.nodes[*node].store.is_synced()).collect()
}

fn describe_joiner(world: &World, number: usize, synced: &BTreeSet<usize>) -> Joiner {
    let node = &world.nodes[number];
    let addresses = node.settings.seeds.iter().filter_map(|seed| world.dns.resolve(seed).ok());
    let seeds: Vec<usize> = addresses.flatten().filter_map(|seed| world.at(seed)).collect();
    let is_contact = |other: &usize| {
        seeds.contains(other) || node.store.members.status(world.nodes[*other].nonce).is_present()
    };
    let has_synced_contact = synced.iter().any(is_contact);
    Joiner { node: number, is_synced: node.store.is_synced(), has_synced_contact }
}

impl Run<'_> {
    /// In half of the runs with workloads, a partition that is open at the end never heals. To the
    /// larger side, that is the same as the loss of all other hosts.
    pub(super) fn lose_minority(&mut self) {
        let mut sides = [Vec::new(), Vec::new()];
        for node in self.world.members() {
            sides[usize::from(self.world.cuts.side(node) != 0)].push(node);
        }
        sides.sort_by_key(Vec::len);
        let is_split = !self.how.workloads.is_empty() && !sides[0].is_empty();
        if is_split && self.world.rng.random_bool(0.5) {
            sides[0].iter().for_each(|node| self.world.lose_host(*node));
        }
    }

    /// Requires progress from the survivors of the faults, which have just stopped.
    pub(super) fn check_progress(&mut self) -> Result<(), String> {
        self.world.log(format_args!("liveness: the faults have stopped"));
        let deadline = self.world.now + recovery_time(&self.world);
        self.require_progress(deadline, ElectionWatch::new(&self.world))
    }

    fn require_progress(&mut self, deadline: Time, mut watch: ElectionWatch) -> Result<(), String> {
        self.require_joining(deadline)?;
        self.require_replies(deadline)?;
        self.require_leaders(deadline, &mut watch)?;
        self.require_messages(deadline)
    }

    /// Runs the applications and the safety checks for `time`, without new faults.
    fn idle(&mut self, time: Duration) -> Result<(), String> {
        self.advance(time);
        self.bury();
        self.end_faults();
        checks::order(&mut self.world)?;
        self.check_workloads()
    }

    /// Waits until none of the cases that `observe` returns is violated, or until the deadline.
    /// Records their verdicts, and returns them.
    fn require<C: Case>(
        &mut self,
        deadline: Time,
        mut observe: impl FnMut(&mut Self) -> Vec<C>,
    ) -> Result<Vec<C>, String> {
        loop {
            let cases = observe(self);
            if self.world.now >= deadline || !cases.iter().any(Case::is_violated) {
                cases.iter().try_for_each(|case| self.record(case))?;
                return Ok(cases);
            }
            self.idle(SECOND)?;
        }
    }

    fn record(&mut self, case: &impl Case) -> Result<(), String> {
        if case.is_violated() {
            self.world.log(format_args!("liveness: {:?}: {case:?}", case.verdict()));
        }
        self.report.progress.record(case).map_err(|why| {
            self.world.describe();
            format!("{why} (at {:.3} s)", self.world.seconds())
        })
    }

    fn require_joining(&mut self, deadline: Time) -> Result<(), String> {
        let mut joiners = BTreeSet::new();
        let observe = |run: &mut Self| {
            let survivors = survivors(&run.world);
            let synced = synced_survivors(&run.world);
            joiners.extend(survivors.difference(&synced).copied());
            let running = joiners.intersection(&survivors);
            running.map(|node| describe_joiner(&run.world, *node, &synced)).collect()
        };
        self.require(deadline, observe).map(drop)
    }

    fn require_replies(&mut self, deadline: Time) -> Result<(), String> {
        if self.how.workloads.contains(&Workload::Requests) {
            self.require(deadline, Self::call_handlers)?;
        }
        Ok(())
    }

    /// Lets each survivor send a request to all handlers, and another request to any one handler.
    fn call_handlers(&mut self) -> Vec<Call> {
        let Some(apps) = &mut self.workloads.messengers else { return Vec::new() };
        let mut callers = synced_survivors(&self.world);
        callers.retain(|node| !self.world.is_paused(*node));
        let handlers: Vec<usize> = callers.iter().copied().filter(|n| apps.listens(*n)).collect();
        let mut calls = Vec::new();
        for caller in callers.into_iter().filter(|_| !handlers.is_empty()) {
            let mut ask = |to: To<'_>| {
                // A call that fails has no outcome, which the check reports.
                let _ = apps.request(&mut self.world, caller, to, (8, REQUEST_TIMEOUT));
                apps.last_number()
            };
            let to_all = ask(To::All);
            calls.extend(handlers.iter().map(|handler| (to_all, caller, Some(*handler))));
            calls.push((ask(To::Any), caller, None));
        }
        self.advance(REQUEST_TIMEOUT + POLL_INTERVAL);
        let Some(apps) = &self.workloads.messengers else { return Vec::new() };
        let mut cases = Vec::new();
        for (number, caller, handler) in calls {
            let range = (number, handler.unwrap_or(0))..=(number, handler.unwrap_or(usize::MAX));
            let outcome = apps.history.outcomes.range(range).next().map(|(_, status)| *status);
            cases.push(Call { caller, handler, outcome });
        }
        cases
    }

    fn require_messages(&mut self, deadline: Time) -> Result<(), String> {
        let judged = self.require(deadline, |run| {
            let Some(apps) = &run.workloads.messengers else { return Vec::new() };
            apps.history.missing(&run.world, &apps.ledger, &survivors(&run.world))
        })?;
        if let Some(apps) = &mut self.workloads.messengers {
            self.report.progress.add_held(Check::Messages, apps.history.close(&judged));
        }
        Ok(())
    }
}
