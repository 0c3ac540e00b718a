//! Estimates how many replicas a workload was meant to have when one of them died.

use super::history::{DETECTION_TIME, Run, Seconds, State};
use super::workload::revision;

/// A rollout or reload starts a replica up to this long before or after it stops the old replica.
/// This covers readiness probes and the termination grace period.
pub(super) const ROLLOUT_TIME: Seconds = 120.0;

/// The runs of one workload, ordered by their start.
pub(super) struct Replicas<'a>(pub Vec<&'a Run>);

impl<'a> Replicas<'a> {
    pub(super) fn serving(&self) -> usize {
        self.0.iter().filter(|run| run.state == State::Serving).count()
    }

    pub(super) fn left_since(&self, time: Seconds) -> usize {
        self.0.iter().filter(|run| run.state == State::Left && run.until > time).count()
    }

    /// Splits the runs into those that `dead` cannot be replaced by, and those that came after it.
    pub(super) fn split(&self, dead: &Run) -> (Vec<&'a Run>, Vec<&'a Run>) {
        // Replicas that start together do not replace each other, even if one crashes at once. This
        // cannot be assumed right after another death, because a crash loop looks the same.
        let just_before = dead.started - ROLLOUT_TIME..dead.started;
        let is_restart =
            self.0.iter().any(|run| run.has_died() && just_before.contains(&run.last_alive()));
        let starts_together = |run: &Run| {
            !is_restart
                && run.started < dead.until.min(dead.started + DETECTION_TIME)
                && run.address != dead.address
        };
        // A pod that ignores SIGTERM dies long after its successor has started.
        let old = revision(&dead.name);
        let is_next_revision = |run: &Run| {
            run.started > dead.started.max(dead.until - ROLLOUT_TIME)
                && revision(&run.name).zip(old).is_some_and(|(new, old)| new != old)
        };
        self.0.iter().partition(|run| {
            (run.started <= dead.last_alive() || starts_together(run)) && !is_next_revision(run)
        })
    }

    /// The replica count just before the death. `ended` tells until when a run held its place.
    ///
    /// Suppose that B stops for a restart, and A dies before the new B starts. The count must
    /// include B, or else the new B would hide the crash of A.
    pub(super) fn desired(&self, dead: &Run, ended: impl Fn(&Run) -> Seconds) -> usize {
        let (earlier, _) = self.split(dead);
        let recently = dead.last_alive() - ROLLOUT_TIME..=dead.until;
        let (left, others): (Vec<&Run>, Vec<&Run>) = earlier
            .iter()
            .partition(|run| run.state == State::Left && recently.contains(&run.until));
        let running = others.iter().filter(|run| ended(run) >= dead.last_alive()).count();
        running + vacancies(&left, &earlier)
    }
}

/// How many of the members that have `left` lack a successor among `runs`.
fn vacancies(left: &[&Run], runs: &[&Run]) -> usize {
    let earliest_successor =
        |run: &&Run| (run.started + DETECTION_TIME).clamp(run.until - ROLLOUT_TIME, run.until);
    let mut bounds: Vec<Seconds> = left.iter().map(earliest_successor).collect();
    bounds.sort_by(Seconds::total_cmp);
    let mut unused = runs.iter();
    bounds.into_iter().filter(|bound| !unused.any(|run| run.started > *bound)).count()
}
