//! Somebody leads whenever docs/leader.md promises it. Otherwise each candidate has warned.

use super::{Case, Check, Excuse, Verdict};

/// Number of hosts from which an election must survive the loss of any one.
pub const HOSTS_MIN: usize = 3;

/// What has become of a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Voter {
    Running,
    /// It has exited cleanly, and other members have acknowledged that.
    Left,
    /// The same, but it began to leave before another voter vanished, which may be its delegate.
    LeftBeforeLoss,
    /// It has stopped unannounced, but the others can find that out: its host refuses connections,
    /// it is banned, another member has its ID, or the registry has dropped it.
    Crashed,
    /// Its address is silent.
    Vanished,
}

/// The quorum of an election.
#[derive(Clone, Debug)]
pub enum Quorum {
    /// This many candidates; 0 for an election without a quorum.
    Fixed(usize),
    /// The newest voter set that a survivor knows, or both sets during a change. The first voter of
    /// a set breaks a tie.
    Auto(Vec<Vec<Voter>>),
}

/// The loss of a single host from an election that was healthy until then.
#[derive(Clone, Copy, Debug)]
pub struct HostLoss {
    /// Number of hosts with candidates, and of candidates, before the loss.
    pub hosts: usize,
    pub candidates: usize,
    pub candidates_lost: usize,
}

/// An election with at least one running candidate.
#[derive(Clone, Debug)]
pub struct Election {
    pub name: &'static str,
    pub quorum: Quorum,
    /// Its candidates call `run_if_elected` with a job that returns at once.
    pub is_short_job: bool,
    /// Somebody holds a lease that was granted after the last fault, or has run the job since.
    pub has_leader: bool,
    pub candidates: usize,
    /// The candidates that have not reported the missing leader.
    pub silent_candidates: Vec<usize>,
    pub host_loss: Option<HostLoss>,
    /// All candidates wait for silent hosts that really have no member.
    pub lacks_hosts: bool,
}

/// Whether the voters that `counts` selects are more than half of a set, or half with the first.
fn is_majority(set: &[Voter], counts: impl Fn(Voter) -> bool) -> bool {
    let count = set.iter().filter(|voter| counts(**voter)).count();
    2 * count + usize::from(set.first().is_some_and(|first| counts(*first))) > set.len()
}

fn excuse_of_set(set: &[Voter]) -> Option<Excuse> {
    if !is_majority(set, |voter| voter != Voter::Vanished) {
        return Some(Excuse::MostVotersVanished);
    }
    let is_blocked = set.contains(&Voter::Vanished)
        && !is_majority(set, |voter| matches!(voter, Voter::Running | Voter::Left));
    let is_deserted = set.contains(&Voter::Vanished) && !set.contains(&Voter::Running);
    is_blocked
        .then_some(Excuse::VotersVanishedAndCrashed)
        .or(is_deserted.then_some(Excuse::NoVoterRemains))
}

impl Election {
    /// Why the manual does not promise a leader. `None` if it does.
    fn excuse(&self) -> Option<Excuse> {
        match &self.quorum {
            Quorum::Fixed(size) => (self.candidates < *size).then_some(Excuse::TooFewCandidates),
            Quorum::Auto(_) if self.lacks_hosts => Some(Excuse::HostsVanished),
            // This promise ignores the voters, or a poor choice of voters would excuse itself.
            Quorum::Auto(_) if self.host_loss.is_some_and(|loss| loss.hosts >= HOSTS_MIN) => None,
            Quorum::Auto(sets) => sets.iter().find_map(|set| excuse_of_set(set)),
        }
    }
}

impl Case for Election {
    const CHECK: Check = Check::Elections;

    fn verdict(&self) -> Verdict {
        if self.has_leader {
            return Verdict::Held;
        }
        match self.excuse() {
            None => Verdict::Violated("nobody leads".to_owned()),
            Some(excuse) if self.silent_candidates.is_empty() => Verdict::Excused(excuse),
            Some(_) => Verdict::Violated("nobody leads, and a candidate has not warned".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Voter::{Crashed, Left, Running, Vanished};
    use super::*;

    fn leaderless(voters: &[Voter]) -> Election {
        Election {
            name: "test",
            quorum: Quorum::Auto(vec![voters.to_vec()]),
            is_short_job: false,
            has_leader: false,
            candidates: 2,
            silent_candidates: Vec::new(),
            host_loss: None,
            lacks_hosts: false,
        }
    }

    #[test]
    fn fixed_quorum_needs_a_leader_once_enough_candidates_run() {
        let fixed = |size| Election { quorum: Quorum::Fixed(size), ..leaderless(&[]) };
        assert!(fixed(0).is_violated());
        assert!(fixed(2).is_violated());
        assert_eq!(fixed(3).verdict(), Verdict::Excused(Excuse::TooFewCandidates));
        assert_eq!(Election { has_leader: true, ..fixed(2) }.verdict(), Verdict::Held);
    }

    #[test]
    fn automatic_quorum_needs_a_leader_unless_vanished_voters_block_it() {
        assert!(leaderless(&[Vanished, Running, Running]).is_violated());
        assert!(leaderless(&[Crashed, Crashed, Running]).is_violated());
        assert!(leaderless(&[Left, Vanished, Running]).is_violated());
        assert!(leaderless(&[Running, Vanished]).is_violated());
        let verdict = |voters| leaderless(voters).verdict();
        assert_eq!(verdict(&[Left, Vanished, Left]), Verdict::Excused(Excuse::NoVoterRemains));
        assert_eq!(verdict(&[Vanished, Running]), Verdict::Excused(Excuse::MostVotersVanished));
        assert_eq!(
            verdict(&[Crashed, Vanished, Running]),
            Verdict::Excused(Excuse::VotersVanishedAndCrashed)
        );
    }

    #[test]
    fn loss_of_one_of_three_hosts_has_no_excuse() {
        let after_loss = |hosts| Election {
            host_loss: Some(HostLoss { hosts, candidates: 3, candidates_lost: 1 }),
            ..leaderless(&[Vanished])
        };
        assert!(after_loss(3).is_violated());
        assert!(!after_loss(2).is_violated());
    }

    #[test]
    fn excused_election_fails_if_a_candidate_has_not_warned() {
        assert!(Election { silent_candidates: vec![1], ..leaderless(&[Vanished]) }.is_violated());
    }
}
