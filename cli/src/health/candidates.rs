//! Finds elections that can have two leaders, or none.

use std::time::{Duration, Instant};

use cluster_gossip::{Election, ErrorKind, JobFailure, LeaderOptions, Member, Node};

use super::finding::{Finding, NAMES_MAX, names};
use crate::failure::Outcome;
use crate::output::count_of;
use crate::output::elections::{common_options, lease_range, options_text, rules_text};

/// Time that a healthy election may take beyond one lease.
const VOTING_TIME: Duration = Duration::from_secs(1);

/// Interval at which an election in progress is read again.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A job that has failed more recently may still be backing off, which takes up to 30 s.
const BACKOFF_TIME: Duration = Duration::from_secs(35);

/// Reads the elections. Waits up to `timeout` for those in progress, so that a normal failover is
/// not reported as a problem.
pub fn settled(node: &Node, timeout: Duration) -> Outcome<Vec<Election>> {
    let start = Instant::now();
    let is_in_progress = |election: &Election| {
        let (waited, needed) = (start.elapsed(), election_time(election));
        election.leader.is_none()
            && misconfiguration(election).is_none()
            && waited < needed.min(timeout)
            // Waiting is pointless if the candidates will still be too new to judge.
            && uptime(election).saturating_add(timeout - waited) >= needed
    };
    loop {
        let elections = or_empty(node.elections())?;
        if !elections.iter().any(is_in_progress) {
            return Ok(elections);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// A cluster in which no member is synced has no elections or shared values, but needs a diagnosis.
pub fn or_empty<T>(result: cluster_gossip::Result<Vec<T>>) -> Outcome<Vec<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotReady => Ok(Vec::new()),
        result => Ok(result?),
    }
}

pub fn election_time(election: &Election) -> Duration {
    lease_range(election).1 + VOTING_TIME
}

/// How long the oldest candidate has been alive.
fn uptime(election: &Election) -> Duration {
    election.candidates.iter().map(|(member, _)| member.status_age()).max().unwrap_or_default()
}

/// The problem of an election, if it has one. `why` is a candidate's reason for not leading.
pub fn examine(
    election: &Election,
    why: Option<String>,
    failures: &[JobFailure],
) -> Option<Finding> {
    let has_failed = failures.iter().any(|it| it.name == election.name && it.age < BACKOFF_TIME);
    misconfiguration(election).or_else(|| missing_leader(election, why, has_failed))
}

fn missing_leader(election: &Election, why: Option<String>, has_failed: bool) -> Option<Finding> {
    if election.leader.is_some() || uptime(election) < election_time(election) {
        return None;
    }
    let (name, count, rules) = (&election.name, election.candidates.len(), rules_text(election));
    let says = |text: &str| why.as_ref().is_some_and(|why| why.contains(text));
    let remedy = match common_options(election)?.is_auto_quorum() {
        _ if has_failed || says("its job has failed") => {
            "Its job has failed, and the candidates are waiting to retry it. Fix the cause of that \
             failure."
        }
        _ if says("it is drained") => {
            "Its candidates are drained. Undrain one of them, or start another candidate."
        }
        _ if says("its application is not ready") => {
            "The application hangs, or the work of its last term has not returned. Take a stack \
             dump, and restart it."
        }
        true => {
            "A majority of the voters must respond. Repair the network to the silent voters, or \
             `retire` them if they are gone for good."
        }
        false => "Resume paused candidates, and repair the network between them.",
    };
    let why = why.map(|why| format!("; {why}")).unwrap_or_default();
    let candidates = count_of(count as u64, "candidate");
    let text = format!("\"{name}\" has {candidates} but no leader ({rules}){why}");
    Some(Finding::new("leaderless", "Election has no leader", name, text, remedy))
}

fn misconfiguration(election: &Election) -> Option<Finding> {
    let (name, count) = (&election.name, election.candidates.len());
    let candidates = count_of(count as u64, "candidate");
    let stand = |quorum| format!("\"{name}\" has quorum {quorum} and {candidates}");
    let (kind, title, text, remedy) = match common_options(election).map(|options| options.quorum) {
        None => (
            "options",
            "Candidates use different options",
            format!("the candidates for \"{name}\" use different options: {}", sides(election)),
            "Give all candidates the same quorum and lease. To change them, use a new name.".into(),
        ),
        Some(LeaderOptions::QUORUM_AUTO) => return None,
        Some(quorum) if count < quorum => (
            "quorum",
            "Election has no quorum",
            format!("{}, so no leader can be elected", stand(quorum)),
            format!(
                "Start {}, or repair the network.",
                count_of((quorum - count) as u64, "more candidate")
            ),
        ),
        Some(quorum) if quorum > 0 && count >= 2 * quorum => (
            "surplus",
            "Quorum is too small",
            format!("{}, so a partition can produce two leaders", stand(quorum)),
            format!(
                "Run at most {}, or use a new name with quorum auto or {}.",
                2 * quorum - 1,
                count / 2 + 1
            ),
        ),
        Some(_) => return None,
    };
    Some(Finding::new(kind, title, name, text, remedy))
}

/// The first sets of options, each with its candidates.
fn sides(election: &Election) -> String {
    let mut sides: Vec<(LeaderOptions, Vec<Member>)> = Vec::new();
    for (member, options) in &election.candidates {
        match sides.iter_mut().find(|(known, _)| known == options) {
            Some((_, members)) => members.push(member.clone()),
            None => sides.push((*options, vec![member.clone()])),
        }
    }
    let side = |(options, members): &(_, Vec<_>)| {
        format!("{} at {}", options_text(*options), names(members))
    };
    sides.iter().take(NAMES_MAX).map(side).collect::<Vec<_>>().join("; ")
}
