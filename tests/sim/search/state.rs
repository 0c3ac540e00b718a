//! The position and the results of a search, and the file that stores them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fs, io};

use serde_json::{Value, json};

use super::guards::Counts;

/// What one configuration has done. Its runs are numbered from 0.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Position {
    /// The CPU time of the finished runs.
    pub seconds: f64,
    /// The number of runs that have started, and those of them that have no result yet.
    pub started: u64,
    pub unfinished: BTreeSet<u64>,
    pub passed: u64,
    /// The sum over the runs that have passed.
    pub counts: Counts,
    /// The message of each failed run, with its replay command.
    pub failures: Vec<String>,
}

impl Position {
    /// Stores the result of a run.
    pub(super) fn finish(&mut self, run: u64, seconds: f64, result: Result<Counts, String>) {
        self.unfinished.remove(&run);
        self.seconds += seconds;
        match result {
            Ok(counts) => {
                self.passed += 1;
                for (name, count) in counts {
                    *self.counts.entry(name).or_default() += count;
                }
            }
            Err(message) => self.failures.push(message),
        }
    }
}

/// The position of each configuration, by its name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct State(pub BTreeMap<String, Position>);

impl State {
    /// The CPU time of all finished runs.
    pub fn seconds(&self) -> f64 {
        self.0.values().map(|position| position.seconds).sum()
    }

    /// The messages of all failed runs.
    pub fn failures(&self) -> impl Iterator<Item = &String> {
        self.0.values().flat_map(|position| &position.failures)
    }

    /// Reads a stored state. A missing or damaged file gives `None`, so the search starts again.
    pub(super) fn load(file: &Path) -> Option<State> {
        let rows: BTreeMap<String, Value> = serde_json::from_slice(&fs::read(file).ok()?).ok()?;
        let position = |mut row: Value| {
            Some(Position {
                seconds: row.get("seconds")?.as_f64()?,
                started: row.get("started")?.as_u64()?,
                unfinished: serde_json::from_value(row.get_mut("unfinished")?.take()).ok()?,
                passed: row.get("passed")?.as_u64()?,
                counts: serde_json::from_value(row.get_mut("counts")?.take()).ok()?,
                failures: serde_json::from_value(row.get_mut("failures")?.take()).ok()?,
            })
        };
        let positions = rows.into_iter().map(|(name, row)| Some((name, position(row)?)));
        positions.collect::<Option<_>>().map(State)
    }

    /// Replaces the file atomically, so that an interruption leaves the previous state.
    pub(super) fn save(&self, file: &Path) -> io::Result<()> {
        let row =
            |Position { seconds, started, unfinished, passed, counts, failures }: &Position| {
                json!({
                    "seconds": seconds, "started": started, "unfinished": unfinished,
                    "passed": passed, "counts": counts, "failures": failures,
                })
            };
        let rows: BTreeMap<_, _> = self.0.iter().map(|(name, it)| (name, row(it))).collect();
        file.parent().map_or(Ok(()), fs::create_dir_all)?;
        let temporary = file.with_extension(format!("{}.tmp", std::process::id()));
        fs::write(&temporary, serde_json::to_vec(&rows)?)?;
        fs::rename(temporary, file)
    }
}
