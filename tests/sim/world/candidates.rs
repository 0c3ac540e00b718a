//! Simulated hosts as candidates, and their clocks.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::{Clocks, LeaderOptions};
use cluster_gossip::store::leaders::Seat;
use cluster_gossip::time::Time;
use cluster_gossip::wire::proto::cluster_gossip::SavedElections;
use cluster_gossip::{Result, Status};

use super::{START, SimNode, World};
use crate::checks::leases::{AUTO, Promise};
use crate::checks::lineage::Term;

/// The wall clock at the start of a world, in milliseconds.
pub(super) const WALL_START_MS: u64 = 1_700_000_000_000;

impl SimNode {
    /// Its clocks at a time of the world.
    pub fn clocks(&self, now: Time) -> Clocks {
        let passed = now.since(START);
        let wall_us = (WALL_START_MS - self.back_ms) * 1000 + passed.as_micros() as u64;
        Clocks { steady: START + passed.mul_f64(self.clock_rate), wall_us }
    }

    /// Gives the engine its clocks, as a driver does before each input.
    pub(super) fn note_clocks(&mut self, now: Time) {
        if self.running() && self.engine.reads_clocks() {
            let clocks = self.clocks(now);
            self.engine.get_mut().into_iter().for_each(|engine| engine.set_clocks(clocks));
        }
    }

    /// The term in which it leads under a name, and the time that its host is promised.
    pub fn leads(&self, now: Time, name: &str) -> Option<(u64, Duration)> {
        let (seat, _) = self.seats.iter().find(|(seat, _)| seat.name == name)?;
        seat.leads(|| self.clocks(now).steady).ok()?.filter(|_| self.running())
    }
}

impl World {
    /// Gives a new process a state directory: that of the process `former`, or else an empty one.
    pub fn mount(&mut self, node: usize, former: Option<usize>) {
        let empty = SavedElections { disk_id: self.nodes[node].nonce.0, ..Default::default() };
        let saved = former.map_or(empty, |former| self.nodes[former].elections.clone());
        self.nodes[node].elections = saved.clone();
        self.call(node, |engine, _| engine.restore_elections(saved));
    }

    /// Stands as a candidate, as the host of a node.
    pub fn stand(&mut self, node: usize, name: &str, options: LeaderOptions) -> Result<()> {
        let (seat, clocks) = (
            Arc::new(Seat::for_candidate(1 << 30, name, options)),
            self.nodes[node].clocks(self.now),
        );
        self.nodes[node].seats.push((seat.clone(), options));
        let result = self.call(node, |engine, now| engine.stand((now, clocks), seat, options));
        result.inspect_err(|_| drop(self.nodes[node].seats.pop()))
    }

    /// Stops the work under a name and resigns, as the host of a node.
    pub fn resign(&mut self, node: usize, name: &str) {
        let seats = &self.nodes[node].seats;
        let Some(at) = seats.iter().position(|(seat, _)| seat.name == name) else { return };
        let seat = seats[at].0.clone();
        self.leases.resign(self.now, name, node);
        self.call(node, |engine, now| engine.resign(now, &seat, &Status::Closed.into()));
        drop(self.nodes[node].seats.remove(at));
    }

    /// The nodes whose hosts read that they lead under a name.
    pub fn leaders(&self, name: &str) -> Vec<usize> {
        (0..self.nodes.len()).filter(|n| self.nodes[*n].leads(self.now, name).is_some()).collect()
    }

    /// Checks what the host of a node can read of its leases with a quorum.
    pub(super) fn check_leases(&mut self, number: usize) {
        let node = &self.nodes[number];
        for (seat, options) in node.seats.iter().filter(|(_, options)| options.quorum > 0) {
            let Some((term, left)) = node.leads(self.now, &seat.name) else { continue };
            if seat.name == AUTO {
                let mut exceptions = std::mem::take(&mut self.leases.exceptions);
                exceptions.on_lead(self, Term { number: term, node: number }, options.lease);
                self.leases.exceptions = exceptions;
            }
            let promise =
                Promise { node: number, term, until: self.now + left.div_f64(node.clock_rate) };
            if let Err(why) = self.leases.note(self.now, &seat.name, promise) {
                self.violations.push(format!("{why} (at {:.3} s)", super::seconds(self.now)));
            }
        }
        self.leases.exceptions.after_step(number, node);
        if let Some(log) = self.voter_log.as_mut().filter(|_| node.running()) {
            node.engine.voters(log.election).into_iter().for_each(|it| log.note(self.now, it));
        }
    }
}
