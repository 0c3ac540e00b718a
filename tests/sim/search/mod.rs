//! The seed search: divides a CPU budget among the configurations of a weighted [`table`], and runs
//! new seeds of each. It stores its position after every seed, so an interrupted search continues.

mod cpu;
pub mod guards;
pub mod seeds;
pub mod state;
pub mod summary;
pub mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::mpsc;
use std::time::Duration;

use crate::faults::adversary::{self, Adversary};
use crate::world::pool;
use guards::Counts;
use state::State;
use table::Configuration;

/// The time without any result after which the running seeds count as endless loops. The slowest
/// seed takes a few CPU minutes.
const HANG_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// Runs one seed. Returns its result and its CPU seconds.
pub type Runner = fn(u64, &Adversary) -> (Result<Counts, String>, f64);

/// The [`Runner`] that simulates a cluster.
pub fn simulate(seed: u64, how: &Adversary) -> (Result<Counts, String>, f64) {
    let (result, seconds) = cpu::measure(|| pool::catch_panic(|| adversary::run(seed, how)));
    (result.map(|report| guards::count(&report)), seconds)
}

/// A configuration's index in the table, and the number of one of its runs.
type RunId = (usize, u64);

/// The parameters of a search.
#[derive(Clone, Debug)]
pub struct Search {
    pub table: &'static [Configuration],
    pub runner: Runner,
    /// Decides the seeds; see [`seeds::hash_sources`].
    pub hash: u64,
    /// The budget in CPU seconds, including the time that a resumed search has already used.
    pub seconds: f64,
    /// The number of threads.
    pub jobs: usize,
    /// Starts no further seed after a failure.
    pub stops_at_failure: bool,
    /// Stores the state. Its name must identify both the seeds and the program that runs them.
    pub file: PathBuf,
    /// Continues from the state in that file.
    pub resumes: bool,
}

impl Search {
    /// Runs seeds until the budget is used, and prints each failure at once.
    pub fn run(&self) -> io::Result<State> {
        let stored = self.resumes.then(|| State::load(&self.file)).flatten();
        if let Some(state) = &stored {
            println!("reusing {:.0} CPU s from {}", state.seconds(), self.file.display());
        }
        let mut state = stored.unwrap_or_default();
        let (sender, results) = mpsc::channel();
        let mut running = BTreeSet::new();
        loop {
            while running.len() < self.jobs
                && let Some(id) = self.start_next(&mut state, &running)
            {
                running.insert(id);
                let ((seed, how), runner, sender) = (self.plan(id), self.runner, sender.clone());
                std::thread::spawn(move || sender.send((id, runner(seed, &how))));
            }
            state.save(&self.file)?;
            if running.is_empty() {
                return Ok(state);
            }
            let Ok((id, (result, seconds))) = results.recv_timeout(HANG_TIMEOUT) else {
                let hung = running.iter().map(|id| self.describe(*id, "the run does not end"));
                return Err(io::Error::other(hung.collect::<Vec<_>>().join("\n")));
            };
            running.remove(&id);
            let result = result.map_err(|why| self.describe(id, &why));
            if let Err(message) = &result {
                println!("{message}");
            }
            let position = state.0.entry(self.table[id.0].name.to_owned()).or_default();
            position.finish(id.1, seconds, result);
        }
    }

    /// Chooses the next run, and notes it as started. Interrupted runs go first.
    fn start_next(&self, state: &mut State, running: &BTreeSet<RunId>) -> Option<RunId> {
        if self.stops_at_failure && state.failures().next().is_some() {
            return None;
        }
        let (mut committed, mut turns) = (0.0, Vec::new());
        for (index, row) in self.table.iter().enumerate() {
            let position = state.0.entry(row.name.to_owned()).or_default();
            let mut unfinished = position.unfinished.iter().map(|run| (index, *run));
            if let Some(interrupted) = unfinished.find(|id| !running.contains(id)) {
                return Some(interrupted);
            }
            // Weighted fair queuing: the configuration goes next that has the least time per
            // weight after one more run.
            let seconds = position.seconds + row.cost * position.unfinished.len() as f64;
            turns.push(((seconds + row.cost) / f64::from(row.weight), index));
            committed += seconds;
        }
        if committed >= self.seconds {
            return None;
        }
        let (_, index) = turns.into_iter().min_by(|a, b| a.0.total_cmp(&b.0))?;
        let position = state.0.get_mut(self.table[index].name)?;
        position.unfinished.insert(position.started);
        position.started += 1;
        Some((index, position.started - 1))
    }

    /// The seed and the parameters of a run.
    fn plan(&self, (index, run): RunId) -> (u64, Adversary) {
        let seed = seeds::first_seed(self.hash, self.table[index].name) + run;
        (seed, (self.table[index].adversary)(seed))
    }

    fn describe(&self, id: RunId, why: &str) -> String {
        let (name, (seed, how)) = (self.table[id.0].name, self.plan(id));
        format!("{name}: seed {seed}: {why}\nrepeat with: {}", how.command(seed))
    }
}
