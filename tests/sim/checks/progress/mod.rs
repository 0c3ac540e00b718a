//! Progress (liveness) checks: once the faults have stopped, the cluster must do its job again.
//!
//! The other checkers ask whether something wrong has happened, so a cluster that elects nobody
//! passes them. Each check here is a function over plain data that describes what applications
//! have observed. `faults/liveness` collects that data, and sets the deadlines.

pub mod elections;
pub mod joining;
pub mod latency;
pub mod messages;
pub mod requests;

use std::collections::BTreeMap;
use std::fmt;

/// The progress checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Check {
    Elections,
    Messages,
    Requests,
    Joining,
    Latency,
}

/// A situation in which the manual promises no progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Excuse {
    /// Fewer candidates run than the fixed quorum requires.
    TooFewCandidates,
    /// Most voters have vanished, which the others cannot tell from a partition.
    MostVotersVanished,
    /// Some voters have vanished, and so many others have stopped unannounced that no majority is
    /// left. They may have handed the election to the vanished voters.
    VotersVanishedAndCrashed,
    /// Some voters have vanished, and all others have left. Only a voter can be a delegate.
    NoVoterRemains,
    /// Seeds or candidates have vanished with so many hosts that the host rule allows no leader.
    HostsVanished,
    /// A sender has crashed, so its last messages can be lost without a gap.
    SenderCrashed,
    /// A sender has left while it was cut off from all survivors, to which that looks like a crash.
    SenderLeftUnheard,
    /// A node neither lists a synced member nor has one among its seeds.
    NoSyncedContact,
}

impl Excuse {
    /// The check whose cases this excuse applies to.
    pub const fn check(self) -> Check {
        match self {
            Excuse::TooFewCandidates
            | Excuse::MostVotersVanished
            | Excuse::NoVoterRemains
            | Excuse::HostsVanished
            | Excuse::VotersVanishedAndCrashed => Check::Elections,
            Excuse::SenderCrashed | Excuse::SenderLeftUnheard => Check::Messages,
            Excuse::NoSyncedContact => Check::Joining,
        }
    }
}

/// The result of a check for one case, such as one election or one message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Held,
    Excused(Excuse),
    /// The text describes what is missing.
    Violated(String),
}

/// The plain data that one check judges.
pub trait Case: fmt::Debug {
    const CHECK: Check;

    fn verdict(&self) -> Verdict;

    fn is_violated(&self) -> bool {
        matches!(self.verdict(), Verdict::Violated(_))
    }
}

/// Counts the verdicts of one run, or of many.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// All cases, including the excused cases.
    pub cases: BTreeMap<Check, u64>,
    pub excused: BTreeMap<Excuse, u64>,
}

impl Tally {
    /// Counts cases that have held.
    pub fn add_held(&mut self, check: Check, count: u64) {
        *self.cases.entry(check).or_default() += count;
    }

    /// Counts the final verdict on a case. Fails for a violation.
    pub fn record<C: Case>(&mut self, case: &C) -> Result<(), String> {
        *self.cases.entry(C::CHECK).or_default() += 1;
        match case.verdict() {
            Verdict::Held => {}
            Verdict::Excused(excuse) => *self.excused.entry(excuse).or_default() += 1,
            Verdict::Violated(why) => {
                let name = format!("{:?}", C::CHECK).to_lowercase();
                return Err(format!("progress of {name}: {why}: {case:?}"));
            }
        }
        Ok(())
    }

    pub fn sum<'a>(tallies: impl IntoIterator<Item = &'a Tally>) -> Tally {
        fn add<K: Copy + Ord>(sum: &mut BTreeMap<K, u64>, counts: &BTreeMap<K, u64>) {
            for (key, count) in counts {
                *sum.entry(*key).or_default() += count;
            }
        }
        let mut sum = Tally::default();
        for tally in tallies {
            add(&mut sum.cases, &tally.cases);
            add(&mut sum.excused, &tally.excused);
        }
        sum
    }

    /// The share of its check's cases that an excuse has covered, from 0 to 1.
    pub fn share(&self, excuse: Excuse) -> f64 {
        let excused = self.excused.get(&excuse).copied().unwrap_or(0);
        excused as f64 / self.cases.get(&excuse.check()).copied().unwrap_or(0).max(1) as f64
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "progress: cases checked: {:?}", self.cases)?;
        for (excuse, count) in &self.excused {
            let percent = 100.0 * self.share(*excuse);
            write!(f, "\nprogress: excused: {excuse:?} in {count} cases ({percent:.1}%)")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::joining::Joiner;
    use super::*;

    #[test]
    fn tally_counts_excuses_and_fails_for_a_violation() {
        let joiner =
            |is_synced, has_synced_contact| Joiner { node: 0, is_synced, has_synced_contact };
        let mut tally = Tally::default();
        tally.record(&joiner(true, true)).unwrap();
        tally.record(&joiner(false, false)).unwrap();
        assert_eq!(Tally::sum([&tally, &tally]).share(Excuse::NoSyncedContact), 0.5);
        assert!(tally.record(&joiner(false, true)).unwrap_err().starts_with("progress of joining"));
    }
}
