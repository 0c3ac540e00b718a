//! Applications that run leader jobs.

use std::sync::Arc;

use cluster_gossip::model::JobOptions;
use cluster_gossip::store::leaders::Seat;
use cluster_gossip::{LeaderOptions, Result, Status};

use super::World;

/// A watch ID that no other seat has.
const WATCH: u64 = 1 << 31;

impl World {
    /// Starts a call of `run_as_leader`. The caller takes its terms from the returned seat.
    pub fn start_job(&mut self, node: usize, name: &str, options: JobOptions) -> Arc<Seat> {
        let (seat, election) = (Arc::new(Seat::for_job(1, name, options)), options.election);
        let clocks = self.nodes[node].clocks(self.now);
        self.nodes[node].seats.push((seat.clone(), election));
        let result =
            self.call(node, |engine, now| engine.stand((now, clocks), seat.clone(), election));
        result.expect("a running member can campaign");
        seat
    }

    /// Starts a call of `run_if_elected` with a job that returns at once, unless the node's
    /// previous call is still waiting.
    pub fn try_job(&mut self, node: usize, name: &str, election: LeaderOptions) -> Result<()> {
        if self.nodes[node].job.is_some() {
            return Ok(());
        }
        let mut options = JobOptions::new().once();
        options.election = election;
        let seat = Arc::new(Seat::for_job(WATCH, name, options));
        let clocks = self.nodes[node].clocks(self.now);
        self.call(node, |engine, now| engine.stand((now, clocks), seat.clone(), election))?;
        self.nodes[node].job = Some(seat);
        self.poll_job(node);
        Ok(())
    }

    /// Runs the job if the node has won, and ends the call once it is decided. The runtime wakes
    /// the caller within the engine step, so the job returns before any further packet arrives.
    pub(super) fn poll_job(&mut self, number: usize) {
        let node = &mut self.nodes[number];
        let Some(seat) = node.job.as_ref().filter(|_| node.running()) else { return };
        let Some(term) = node.store.take_term(node.clocks(self.now).steady, seat) else { return };
        if matches!(term, Ok(Some(_))) {
            node.job_runs.push(self.now);
        }
        self.cancel_job(number);
    }

    /// Ends a node's call of `run_if_elected`, if it has one.
    pub fn cancel_job(&mut self, number: usize) {
        let node = &mut self.nodes[number];
        let Some(seat) = node.job.take().filter(|_| node.running()) else { return };
        node.store.finish_work(node.clocks(self.now).steady, &seat, None);
        self.call(number, |engine, now| engine.resign(now, &seat, &Status::Closed.into()));
    }
}
