//! The verdict of a search: its failures, its guards, and what each configuration has run.

use std::fmt;

use super::guards::Verdict;
use super::state::State;
use super::table::Configuration;

/// The text form ends with `N passed, N failed, N skipped`, which counts both seeds and guards.
#[derive(Debug, Default)]
pub struct Summary {
    lines: Vec<String>,
    pub passed: u64,
    pub failed: u64,
    pub skipped: u64,
}

impl Summary {
    /// Judges the guards, and counts the results.
    pub fn of(table: &[Configuration], state: &State) -> Summary {
        let mut summary = Summary::default();
        for configuration in table {
            let position = state.0.get(configuration.name).cloned().unwrap_or_default();
            let (passed, failed) = (position.passed, position.failures.len() as u64);
            let (name, seconds) = (configuration.name, position.seconds);
            summary.lines.push(format!("{name}: {} seeds in {seconds:.0} CPU s", passed + failed));
            summary.passed += passed;
            summary.failed += failed;
            for guard in configuration.guards.iter().copied().flatten() {
                summary.add(guard.judge(passed, &position.counts));
            }
        }
        summary.lines.extend(state.failures().cloned());
        summary.lines.push(format!("searched for {:.1} CPU s", state.seconds()));
        summary
    }

    fn add(&mut self, verdict: Verdict) {
        let (count, label, text) = match verdict {
            Verdict::Passed(text) => (&mut self.passed, "ok", text),
            Verdict::Failed(text) => (&mut self.failed, "FAILED", text),
            Verdict::Skipped(text) => (&mut self.skipped, "skipped", text),
        };
        *count += 1;
        self.lines.push(format!("  {label}: {text}"));
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Summary { lines, passed, failed, skipped } = self;
        write!(f, "{}\n{passed} passed, {failed} failed, {skipped} skipped", lines.join("\n"))
    }
}
