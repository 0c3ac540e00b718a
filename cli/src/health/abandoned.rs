//! Remembers the elections that have lost their last candidate, because the cluster does not.
//!
//! For example, a scheduler fails on A, then on its standby B, and both `lead` commands leave
//! cleanly. No member is dead and no election exists, but the scheduler runs nowhere. A cron job's
//! election ends in the same way after every run, so only one that had a standby is a warning.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use cluster_gossip::{Election, Member, ScheduleStatus};

use super::candidates::election_time;
use super::finding::{Finding, Severity, names};
use crate::output::time;

/// Bounds the findings if an application uses a new election name for each task.
const ENDED_MAX: usize = 32;

#[derive(Default)]
struct Seen {
    candidates: Vec<Member>,
    /// Since when a candidate has been waiting behind a leader.
    standby_since: Option<Instant>,
    /// Whether that has lasted longer than `lead --once` needs to notice the leader and exit.
    had_standby: bool,
}

#[derive(Default)]
pub(super) struct Abandoned {
    running: BTreeMap<String, Seen>,
    /// Those that had a standby come first, and then the most recent ones.
    ended: VecDeque<(String, Seen, Instant)>,
}

impl Abandoned {
    /// Takes the current elections, and drops the notices that are older than `keep`.
    pub(super) fn update(&mut self, elections: &[Election], keep: Duration) {
        let (mut before, now) = (std::mem::take(&mut self.running), Instant::now());
        for election in elections {
            // A service in a restart loop stays a service, although it has no standby any more.
            let resumed = self.ended.iter().position(|(name, ..)| *name == election.name);
            let resumed = resumed.and_then(|at| self.ended.remove(at)).map(|(_, seen, _)| seen);
            let mut seen = before.remove(&election.name).or(resumed).unwrap_or_default();
            seen.candidates = election.candidates.iter().map(|(m, _)| m.clone()).collect();
            let has_standby = election.leader.is_some() && seen.candidates.len() > 1;
            seen.standby_since = has_standby.then(|| seen.standby_since.unwrap_or(now));
            seen.had_standby |=
                seen.standby_since.is_some_and(|since| now - since >= election_time(election));
            self.running.insert(election.name.clone(), seen);
        }
        for (name, seen) in before {
            self.ended.push_front((name, Seen { standby_since: None, ..seen }, now));
        }
        self.ended.retain(|(_, seen, at)| seen.had_standby || now - *at < keep);
        // Notices must not push out a warning.
        self.ended.make_contiguous().sort_by_key(|(_, seen, _)| !seen.had_standby);
        self.ended.truncate(ENDED_MAX);
    }

    /// Forgets the elections of schedules, which have a status of their own. Their records may be
    /// deleted later, and nothing would then show what these elections were for.
    pub(super) fn forget(&mut self, schedules: &[ScheduleStatus]) {
        let is_job = |name: &String| schedules.iter().all(|schedule| schedule.name != *name);
        self.running.retain(|name, _| is_job(name));
        self.ended.retain(|(name, ..)| is_job(name));
    }

    pub(super) fn findings(&self, keep: Duration) -> impl Iterator<Item = Finding> {
        self.ended.iter().map(move |(name, seen, at)| {
            let (age, last) = (time(at.elapsed()), names(&seen.candidates));
            let text = format!("\"{name}\" has had no candidates for {age}; last seen on {last}");
            let end = match seen.had_standby {
                true => "restart the dashboard to clear this".to_owned(),
                false => format!("this clears after {}", time(keep)),
            };
            let remedy = format!(
                "If its job should be running, check the candidates' logs and restart them. \
                 Otherwise {end}."
            );
            Finding::new("abandoned", "Election has no candidates", name, text, remedy)
                .with_severity(if seen.had_standby { Severity::Warning } else { Severity::Notice })
        })
    }
}
