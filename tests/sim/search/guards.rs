//! Checks on the sum of many runs. The checkers pass a run in which nothing happens, or in which
//! every case is excused. These guards fail if the faults stop provoking what the checkers judge.

use std::collections::BTreeMap;

use crate::checks::progress::{Check, Excuse};
use crate::faults::adversary::Report;

/// Something that a run counts.
#[derive(Clone, Copy, Debug)]
pub enum Counter {
    Faults,
    /// Terms of the election with a fixed quorum.
    FixedTerms,
    /// Terms of the election with the automatic quorum, and those of them that were excused.
    AutoTerms,
    ExcusedTerms,
    /// Runs in which the roster excluded some members and kept others.
    RosterDecisions,
    /// Shared values that changed their holder.
    InheritedValues,
    ScheduledRuns,
    /// The cases of a progress check, and those that an excuse covered.
    Cases(Check),
    Excused(Excuse),
}

/// Counters by name, summed over runs.
pub type Counts = BTreeMap<String, u64>;

/// The name under which the squares of a counter are summed, to estimate its sampling error.
fn squares_of(counter: Counter) -> String {
    format!("{counter:?}^2")
}

/// The counters of one run.
pub fn count(report: &Report) -> Counts {
    let [checked, excused] = report.auto_terms;
    let counts = [
        (Counter::Faults, report.faults.values().sum::<usize>() as u64),
        (Counter::FixedTerms, report.fixed_terms as u64),
        (Counter::AutoTerms, checked + excused),
        (Counter::ExcusedTerms, excused),
        (Counter::RosterDecisions, u64::from(report.exclusions > 0 && report.survivors > 0)),
        (Counter::InheritedValues, report.coverage.count("shared_inherited")),
        (Counter::ScheduledRuns, report.scheduled_runs as u64),
    ];
    let cases = report.progress.cases.iter().map(|(check, n)| (Counter::Cases(*check), *n));
    let excuses = report.progress.excused.iter().map(|(excuse, n)| (Counter::Excused(*excuse), *n));
    let all = counts.into_iter().chain(cases).chain(excuses);
    all.flat_map(|(of, n)| [(format!("{of:?}"), n), (squares_of(of), n * n)]).collect()
}

/// A bound on the sum of a configuration's runs.
#[derive(Clone, Copy, Debug)]
pub enum Guard {
    /// The minimum mean of a counter per run. It applies from a number of runs at which chance
    /// cannot violate it.
    Minimum { counter: Counter, mean: f64, runs_min: u64 },
    /// The maximum share that a counter has of another counter, from 0 to 1.
    Cap { counter: Counter, whole: Counter, share: f64 },
}

/// A cap fails only if it is exceeded by this many standard errors. Each search draws other seeds,
/// and a single run can excuse many cases, so an exact comparison would fail at random.
const STANDARD_ERRORS: f64 = 3.0;

/// The result of a guard, with a description of what was measured.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Passed(String),
    Failed(String),
    Skipped(String),
}

impl Guard {
    /// Judges the summed counters of `runs` runs.
    pub fn judge(&self, runs: u64, counts: &Counts) -> Verdict {
        let sum = |name: String| counts.get(&name).copied().unwrap_or(0) as f64;
        let value = |counter: Counter| sum(format!("{counter:?}"));
        let (holds, text) = match *self {
            Guard::Minimum { counter, runs_min, .. } if runs < runs_min => {
                return Verdict::Skipped(format!("{counter:?} needs {runs_min} seeds"));
            }
            Guard::Minimum { counter, mean: min, .. } => {
                let mean = value(counter) / runs as f64;
                (mean >= min, format!("{counter:?} is {mean:.2} per seed (minimum {min})"))
            }
            Guard::Cap { counter, whole, share } => {
                // The root of the summed squares is an upper estimate of the sum's standard error.
                let margin = STANDARD_ERRORS * sum(squares_of(counter)).sqrt();
                let percent = 100.0 * value(counter) / value(whole).max(1.0);
                let cap = 100.0 * share;
                let text = format!("{counter:?} is {percent:.1}% of {whole:?} (cap {cap:.0}%)");
                (value(counter) - margin <= share * value(whole), text)
            }
        };
        if holds { Verdict::Passed(text) } else { Verdict::Failed(text) }
    }
}

/// The number of runs from which a minimum applies, unless every single run must reach it.
const MANY_RUNS: u64 = 40;

const fn minimum(counter: Counter, mean: f64) -> Guard {
    Guard::Minimum { counter, mean, runs_min: MANY_RUNS }
}

/// The cap on the share of its check's cases that an excuse covers.
const fn cap(excuse: Excuse) -> Guard {
    let share = match excuse {
        Excuse::TooFewCandidates | Excuse::MostVotersVanished | Excuse::NoSyncedContact => 0.1,
        Excuse::VotersVanishedAndCrashed | Excuse::NoVoterRemains | Excuse::HostsVanished => 0.03,
        Excuse::SenderCrashed => 0.05,
        Excuse::SenderLeftUnheard => 0.01,
    };
    Guard::Cap { counter: Counter::Excused(excuse), whole: Counter::Cases(excuse.check()), share }
}

/// The schedule runs during the faults too, and not only once after them.
pub(super) const SCHEDULES: &[Guard] = &[minimum(Counter::ScheduledRuns, 4.0)];

/// Leaders change, and few terms escape the checks under an exception.
pub(super) const TERMS: &[Guard] = &[
    minimum(Counter::FixedTerms, 2.0),
    minimum(Counter::AutoTerms, 2.0),
    Guard::Cap { counter: Counter::ExcusedTerms, whole: Counter::AutoTerms, share: 0.1 },
];

/// Leaders change in a history that has no exceptions.
pub(super) const TURNS: &[Guard] = &[minimum(Counter::AutoTerms, 2.0)];

/// Elections must have a leader after the faults, with few excuses.
pub(super) const LEADERS: &[Guard] = &[
    minimum(Counter::Cases(Check::Elections), 1.0),
    cap(Excuse::TooFewCandidates),
    cap(Excuse::MostVotersVanished),
    cap(Excuse::VotersVanishedAndCrashed),
    cap(Excuse::NoVoterRemains),
    cap(Excuse::HostsVanished),
];

pub(super) const MESSAGES: &[Guard] = &[
    minimum(Counter::Cases(Check::Messages), 1.0),
    minimum(Counter::Cases(Check::Requests), 1.0),
    cap(Excuse::SenderCrashed),
    cap(Excuse::SenderLeftUnheard),
];

pub(super) const DEPARTURES: &[Guard] =
    &[minimum(Counter::Cases(Check::Messages), 1.0), cap(Excuse::SenderLeftUnheard)];

pub(super) const JOINING: &[Guard] =
    &[minimum(Counter::Cases(Check::Joining), 0.1), cap(Excuse::NoSyncedContact)];

pub(super) const LATENCY: &[Guard] = &[minimum(Counter::Cases(Check::Latency), 0.1)];

pub(super) const INHERITANCE: &[Guard] = &[minimum(Counter::InheritedValues, 1.0)];

pub(super) const ROSTER: &[Guard] = &[minimum(Counter::RosterDecisions, 0.01)];

/// A rollout replaces every holder of a shared value.
pub(super) const ROLLOUT: &[Guard] =
    &[Guard::Minimum { counter: Counter::InheritedValues, mean: 1.0, runs_min: 1 }];

/// A run with all the usual fault types injects its full number of faults.
pub(super) const ALL_FAULTS: &[Guard] =
    &[Guard::Minimum { counter: Counter::Faults, mean: 200.0, runs_min: 1 }];

#[cfg(test)]
mod tests {
    use super::*;

    /// Sums 1,000 runs.
    fn judge(guard: Guard, report: impl Fn(u64) -> Report) -> Verdict {
        let mut sum = Counts::new();
        for (name, count) in (0..1000).flat_map(|run| count(&report(run))) {
            *sum.entry(name).or_default() += count;
        }
        guard.judge(1000, &sum)
    }

    fn elections(cases: u64, excused: u64) -> Report {
        let mut report = Report::default();
        report.progress.cases.insert(Check::Elections, cases);
        report.progress.excused.insert(Excuse::TooFewCandidates, excused);
        report
    }

    #[test]
    fn cap_fails_if_many_runs_exceed_it() {
        let verdict = |excused| judge(cap(Excuse::TooFewCandidates), |_| elections(100, excused));
        assert!(matches!(verdict(10), Verdict::Passed(_)));
        assert!(matches!(verdict(12), Verdict::Failed(_)));
    }

    #[test]
    fn cap_tolerates_one_run_with_many_excuses() {
        let report = |run| if run == 0 { elections(500, 500) } else { elections(1, 0) };
        assert!(matches!(judge(cap(Excuse::TooFewCandidates), report), Verdict::Passed(_)));
    }

    #[test]
    fn excused_terms_count_against_all_terms() {
        let verdict = |auto_terms| judge(TERMS[2], |_| Report { auto_terms, ..Report::default() });
        assert!(matches!(verdict([89, 11]), Verdict::Passed(_)));
        assert!(matches!(verdict([88, 12]), Verdict::Failed(_)));
    }

    #[test]
    fn minimum_fails_if_nothing_happens_in_enough_runs() {
        assert!(matches!(judge(LEADERS[0], |_| elections(1, 0)), Verdict::Passed(_)));
        assert!(matches!(judge(LEADERS[0], |_| Report::default()), Verdict::Failed(_)));
        assert!(matches!(LEADERS[0].judge(1, &Counts::new()), Verdict::Skipped(_)));
    }
}
