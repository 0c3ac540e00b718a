//! Routine operations: what operators and orchestrators do to a cluster every day.
//!
//! An operation runs to its end before the next fault is drawn, while earlier faults go on. If it
//! begins on a healthy cluster, it must finish and lose no shared value. A reload or a full restart
//! must keep only the values that are in a `shared_file`.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::RngExt;
use rand::seq::SliceRandom;

use super::Fault;
use super::adversary::Run;
use super::inject::Undo;
use crate::checks::durability::{self, Files, Versions};
use crate::checks::journals::KEEP;
use crate::run::MS;
use crate::world::{Latency, Start, World};

/// Time after which an orchestrator gives up waiting for a process to become ready or to exit.
const DEADLINE: Duration = Duration::from_secs(120);

/// Interval of readiness probes. It is short, so that a premature "synced" has consequences.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// How an operation stops processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stop {
    /// The application writes once more, and then leaves.
    Leave,
    Kill,
    /// The address vanishes with the process, like that of a pod.
    LoseHost,
}

impl Run<'_> {
    /// Performs an operation. Returns `false` if it is not possible now.
    pub(super) fn operate(&mut self, operation: Fault) -> bool {
        let (is_healthy, exclusions) = (self.is_healthy(), self.workloads.exclusions);
        let is_restart = matches!(operation, Fault::Reload | Fault::FullRestart);
        let mut promised = match is_restart {
            true => durability::saved_versions(&self.world),
            false => durability::common_versions(&self.world),
        };
        let files = Files::of(&self.world);
        self.take_handed_off();
        let result = match operation {
            Fault::Rollout => self.rollout(),
            Fault::Reload => self.reload(),
            Fault::FullRestart => self.full_restart(),
            Fault::ScaleUp => self.scale_up(),
            Fault::ScaleDown => self.scale_down(),
            Fault::CleanExit => self.clean_exit(),
            Fault::SlowLink => self.slow_link(),
            _ => unreachable!("{operation:?} is of another group"),
        };
        self.wait(|world| !world.nodes.iter().any(|node| node.running() && node.leaving));
        if !is_restart {
            durability::unite(&mut promised, self.take_handed_off());
        }
        // Members that the roster excludes stop without waiting for a successor.
        if is_healthy && exclusions == self.workloads.exclusions {
            let name = format!("{operation:?}");
            let finished = result.clone().map_err(|why| format!("operations: {name}: {why}"));
            let checked =
                finished.and_then(|_| durability::survived(&self.world, &promised, &files, &name));
            self.world.violations.extend(checked.err());
        }
        result.unwrap_or(true)
    }

    fn take_handed_off(&mut self) -> Versions {
        let durability = self.world.durability.as_mut();
        durability.map(|checks| std::mem::take(&mut checks.handed_off)).unwrap_or_default()
    }

    /// Whether no fault lasts, and all members are synced and list each other.
    fn is_healthy(&self) -> bool {
        let (world, members) = (&self.world, self.world.members());
        let is_routine = |undo: &Undo| matches!(undo, Undo::SlowLink | Undo::Replenish);
        let lists_all = |n: usize| {
            let listed =
                |other: &usize| world.nodes[n].store.members.get(world.nodes[*other].nonce);
            members.iter().all(|other| listed(other).is_some_and(|m| m.status.is_present()))
        };
        let is_ready = |n: usize| world.nodes[n].store.is_synced() && !world.is_paused(n);
        self.undo.iter().all(|(_, undo)| is_routine(undo))
            && members.iter().all(|n| is_ready(*n) && lists_all(*n))
    }

    /// Runs until `done`, for at most [`DEADLINE`] after slow links have drained. Returns
    /// whether it is done.
    fn wait(&mut self, done: impl Fn(&World) -> bool) -> bool {
        let began = self.world.now;
        let is_late = |world: &World| {
            began + DEADLINE <= world.now && world.links_drained() + DEADLINE <= world.now
        };
        while !done(&self.world) && !is_late(&self.world) {
            self.advance(PROBE_INTERVAL);
            if !self.world.members().is_empty() {
                self.end_faults();
            }
        }
        done(&self.world)
    }

    fn await_synced(&mut self, nodes: &[usize]) -> Result<bool, String> {
        let is_ready = |world: &World| nodes.iter().all(|n| !is_starting(world, *n));
        self.wait(is_ready).then_some(true).ok_or(format!("not synced after {DEADLINE:?}"))
    }

    fn draw_stop(&mut self) -> Stop {
        [Stop::Leave, Stop::Leave, Stop::Kill, Stop::LoseHost][self.draw(4)]
    }

    fn stop(&mut self, node: usize, how: Stop) {
        if !self.world.nodes[node].takes_part() {
            return;
        }
        if how != Stop::Leave {
            return self.end(node, how == Stop::LoseHost);
        }
        // A paused process handles the signal when it wakes.
        self.wait(|world| !world.is_paused(node));
        if self.world.nodes[node].takes_part() {
            let size = [8, 5000, 60_000][self.draw(3)];
            self.share(node, size);
            self.world.append(node, KEEP, size);
            self.send_messages(node);
            self.world.leave(node);
        }
    }

    /// Starts a process on the same side of a partition as `old`, with `old` among its seeds.
    fn start_successor(&mut self, old: usize) -> usize {
        let seeds = vec![self.world.nodes[old].address.to_string()];
        let node = self.join_from(Start { seeds, ..Start::default() });
        self.world.cuts.put(node, self.world.cuts.side(old));
        node
    }

    /// Updates the DNS name of the seeds, unless the name server is down.
    pub(super) fn update_name(&mut self) {
        if !self.world.dns.down {
            self.name();
        }
    }

    /// Replaces all members in batches. Each stops as soon as its successor reports synced.
    fn rollout(&mut self) -> Result<bool, String> {
        let (old, how) = (self.world.members(), self.draw_stop());
        let surge = [1, 2, old.len()][self.draw(3)];
        for batch in old.chunks(surge) {
            let mut pairs: Vec<(usize, usize)> =
                batch.iter().map(|old| (*old, self.start_successor(*old))).collect();
            self.update_name();
            if self.world.rng.random_bool(0.3) {
                self.stall(batch);
            }
            while !pairs.is_empty() {
                let ready = |world: &World| pairs.iter().position(|p| !is_starting(world, p.1));
                self.wait(|world| ready(world).is_some());
                let index = ready(&self.world).ok_or(format!("not synced after {DEADLINE:?}"))?;
                let (old, new) = pairs.swap_remove(index);
                if self.world.nodes[new].takes_part() {
                    self.stop(old, how);
                }
            }
        }
        self.update_name();
        Ok(true)
    }

    /// Pauses members in the middle of a join, as when starting processes take all of the CPU.
    fn stall(&mut self, nodes: &[usize]) {
        let (after, pause) = (MS * self.draw(20) as u32, MS * self.draw(2000) as u32);
        self.advance(after);
        nodes.iter().for_each(|node| self.world.pause(*node, pause));
    }

    /// Starts new workers and stops the old ones without waiting, as gunicorn does on SIGHUP.
    fn reload(&mut self) -> Result<bool, String> {
        let old = self.world.members();
        let mut new = Vec::new();
        for old in &old {
            self.workloads.sibling = Some(*old);
            new.push(self.start_successor(*old));
        }
        let overlap = MS * self.draw(30) as u32;
        self.advance(overlap);
        old.iter().for_each(|node| self.stop(*node, Stop::Leave));
        self.update_name();
        self.await_synced(&new)
    }

    /// Stops all members, and starts them again in any order.
    fn full_restart(&mut self) -> Result<bool, String> {
        let (mut old, how) = (self.world.members(), self.draw_stop());
        old.iter().for_each(|node| self.stop(*node, how));
        self.wait(|world| old.iter().all(|node| !world.nodes[*node].running()));
        old.shuffle(&mut self.world.rng);
        let mut ids = BTreeSet::new();
        for node in old {
            let gap = MS * self.draw(1000) as u32;
            self.advance(gap);
            if ids.insert(self.world.nodes[node].id.clone()) {
                self.again(node, true, 0);
                self.update_name();
            }
        }
        self.await_synced(&self.world.members())
    }

    fn scale_up(&mut self) -> Result<bool, String> {
        let room = (self.how.members * 3 / 2).saturating_sub(self.world.members().len());
        if room == 0 {
            return Ok(false);
        }
        let new: Vec<usize> = (0..=self.draw(room)).map(|_| self.join()).collect();
        self.update_name();
        self.await_synced(&new)
    }

    /// Stops any number of members at once, but not the last synced one.
    fn scale_down(&mut self) -> Result<bool, String> {
        let mut members = self.world.members();
        members.retain(|node| self.world.nodes[*node].store.is_synced());
        if members.len() < 2 {
            return Ok(false);
        }
        members.shuffle(&mut self.world.rng);
        let staying = 1 + self.draw(members.len() - 1);
        members[staying..].iter().for_each(|node| self.stop(*node, Stop::Leave));
        self.update_name();
        self.later(1000, 20_000, Undo::Replenish);
        Ok(true)
    }

    /// A short-lived process, such as a script, joins, writes and exits at once.
    fn clean_exit(&mut self) -> Result<bool, String> {
        let seed = self.any();
        let node = self.start_successor(seed);
        let result = self.await_synced(&[node]);
        self.stop(node, Stop::Leave);
        result
    }

    /// Gives all links the latency and bandwidth of a poor WAN.
    fn slow_link(&mut self) -> Result<bool, String> {
        let base = MS * self.world.rng.random_range(10..60);
        self.world.net.latency = Latency::exponential(base, base / 4);
        self.world.net.bandwidth = self.world.rng.random_range(20e3..500e3);
        self.world.net.shared = true;
        self.world.disturb_all();
        self.later(5000, 30_000, Undo::SlowLink);
        Ok(true)
    }
}

fn is_starting(world: &World, node: usize) -> bool {
    world.nodes[node].takes_part() && !world.nodes[node].store.is_synced()
}
