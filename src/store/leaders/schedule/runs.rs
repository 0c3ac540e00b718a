//! The recent runs in the record of a schedule.

use crate::store::alerts::one_line;
use crate::wire::schedule::{RunRecord, ScheduleRecord};

/// Number of latest runs that the record keeps, and also of earlier runs that an operator may look
/// for. The record of a healthy schedule then fits in a datagram.
const KEPT: usize = 5;

/// Maximum number of characters of a run's error.
const ERROR_MAX: usize = 120;

pub(super) fn add(record: &mut ScheduleRecord, run: RunRecord) {
    let runs = &mut record.runs;
    runs.push(run);
    let latest = runs.split_off(runs.len().saturating_sub(KEPT));
    runs.retain(|run| run.is_requested() || run.outcome != RunRecord::SUCCEEDED);
    runs.drain(..runs.len().saturating_sub(KEPT));
    runs.extend(latest);
}

/// Drops old runs until the record has at most `size_max` bytes, or only its latest run. A record
/// that is too large to share would repeat slots.
pub(super) fn trim(record: &mut ScheduleRecord, size_max: usize) {
    while record.runs.len() > 1 && record.clone().encode().len() > size_max {
        record.runs.remove(0);
    }
}

/// Sets the outcome of the open run of `slot`.
pub(super) fn end(record: &mut ScheduleRecord, slot: i64, error: Option<&str>, now: i64) {
    if let Some(run) = record.runs.iter_mut().rfind(|run| run.is_open() && run.slot == slot) {
        let outcome = if error.is_some() { RunRecord::FAILED } else { RunRecord::SUCCEEDED };
        (run.outcome, run.ended) = (outcome.to_owned(), now);
        run.error = one_line(error.unwrap_or_default(), ERROR_MAX);
    }
}

/// Notes that the attempt that the record shows as running will never report an outcome.
///
/// Otherwise a job whose process is killed in every run would look healthy forever.
pub(super) fn interrupt(record: &mut ScheduleRecord) {
    let open = record.runs.last().filter(|run| run.is_open());
    if record.term != 0 && !open.is_some_and(RunRecord::is_requested) {
        let place = open.map(|run| format!(" (on {})", run.member)).unwrap_or_default();
        // The end is unknown, and the present time would add to the backoff.
        record.failed = record.started.max(record.succeeded.saturating_add(1));
        record.error = format!("the run was interrupted, as its process or lease ended{place}");
    }
    for run in record.runs.iter_mut().filter(|run| run.is_open()) {
        run.outcome = RunRecord::INTERRUPTED.to_owned();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_and_requested_runs_outlast_successes_within_a_bound() {
        let mut record = ScheduleRecord::default();
        let mut run = |slot, by: &str, error| {
            let outcome = RunRecord::RUNNING.into();
            add(&mut record, RunRecord { slot, by: by.into(), outcome, ..RunRecord::default() });
            end(&mut record, slot, error, slot);
        };
        (1..=20).for_each(|slot| run(slot, "", Some("no database")));
        run(21, "ann@ops", None);
        (22..=40).for_each(|slot| run(slot, "", None));
        let slots = Vec::from_iter(record.runs.iter().map(|run| run.slot));
        assert_eq!(slots, [17, 18, 19, 20, 21, 36, 37, 38, 39, 40]);
        trim(&mut record, 400);
        assert!(record.runs.last().unwrap().slot == 40 && record.encode().len() <= 400);
    }
}
