//! Reduces a failing run: less time, fewer members, fewer kinds of fault, fewer settings.
//!
//! A smaller run draws other random numbers, so it may pass although it contains the bug. Each
//! candidate therefore runs with several seeds.
#![allow(clippy::disallowed_methods)] // the limit is wall time

use std::time::{Duration, Instant};

use super::adversary::{self, Adversary};
use crate::world::pool;

/// Number of seeds that must pass before a candidate counts as too small.
const SEEDS: u64 = 8;

/// A run that fails.
#[derive(Clone, Debug)]
pub struct Failing {
    pub seed: u64,
    pub how: Adversary,
    /// Text of the error. It begins with the name of the check that failed.
    pub why: String,
}

/// Returns the smallest run that fails the same check, found within `limit` of wall time.
pub fn minimize(failing: Failing, limit: Duration) -> Failing {
    minimize_by(failing, limit, |seed, how| adversary::run(seed, how).map(|_| ()))
}

fn minimize_by(
    failing: Failing,
    limit: Duration,
    run: impl Fn(u64, &Adversary) -> Result<(), String> + Sync,
) -> Failing {
    let start = Instant::now();
    let mut smallest = failing;
    loop {
        let check = check_name(&smallest.why).to_owned();
        let smaller = candidates(&smallest.how).into_iter().find_map(|how| {
            let left = limit.checked_sub(start.elapsed())?;
            // A failure of another check is another bug.
            let same = |seed| {
                run(seed, &how)
                    .or_else(|why| if check_name(&why) == check { Err(why) } else { Ok(()) })
            };
            let found = pool::seeds(smallest.seed, SEEDS, 1, Some(left), same).failures;
            let found = found.into_iter().find(|failure| check_name(&failure.why) == check)?;
            Some(Failing { seed: found.seed, how, why: found.why })
        });
        match smaller {
            Some(smaller) => smallest = smaller,
            None => return smallest,
        }
    }
}

fn check_name(why: &str) -> &str {
    why.split(':').next().unwrap_or_default()
}

/// Smaller runs, the most promising first.
fn candidates(how: &Adversary) -> Vec<Adversary> {
    let mut all = Vec::new();
    if how.faults > 1 {
        all.push(Adversary { faults: how.faults / 2, time: how.time / 2, ..how.clone() });
    }
    for members in [how.members / 2, how.members * 3 / 4, how.members - 1] {
        if (2..how.members).contains(&members) {
            all.push(Adversary { members, ..how.clone() });
        }
    }
    all.extend(
        without_some(&how.kinds()).into_iter().map(|only| Adversary { only, ..how.clone() }),
    );
    all.extend(
        without_some(&how.settings)
            .into_iter()
            .map(|settings| Adversary { settings, ..how.clone() }),
    );
    all.extend(
        without_some(&how.workloads)
            .into_iter()
            .map(|workloads| Adversary { workloads, ..how.clone() }),
    );
    if how.small {
        all.push(Adversary { small: false, only: how.kinds(), ..how.clone() });
    }
    if !how.settings.is_empty() {
        all.push(Adversary { settings: Vec::new(), ..how.clone() });
    }
    all
}

/// Returns the items without one half, without one quarter, and so on down to without one item. No
/// result is empty.
fn without_some<T: Clone>(items: &[T]) -> Vec<Vec<T>> {
    let mut all = Vec::new();
    let mut size = items.len() / 2;
    while size > 0 {
        for start in (0..items.len()).step_by(size) {
            let end = (start + size).min(items.len());
            all.push([&items[..start], &items[end..]].concat());
        }
        size /= 2;
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::Fault;

    #[test]
    fn failing_run_is_reduced_to_its_cause() {
        // Fails at every third seed, if the run has two kinds of fault, one setting, 5 members and
        // 20 faults.
        let run = |seed: u64, how: &Adversary| {
            let needed = |fault| how.only.is_empty() || how.only.contains(&fault);
            let rumors_off =
                how.settings.iter().any(|(name, value)| name == "rumors" && value.contains("off"));
            if how.members < 3 {
                return Err("panic: another bug".into());
            }
            let fails = needed(Fault::Ban)
                && needed(Fault::Twin)
                && rumors_off
                && how.members >= 5
                && how.faults >= 20;
            if fails && seed % 3 == 1 { Err(format!("lost: seed {seed}")) } else { Ok(()) }
        };
        let settings = [("gossip_fanout", "1"), ("rumors", "on|off"), ("lifeguard", "off")];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
        let failing = Failing {
            seed: 1,
            how: Adversary { settings, ..Adversary::default() },
            why: "lost: x".into(),
        };
        let smallest = minimize_by(failing, Duration::from_secs(60), run);
        assert_eq!((smallest.how.members, smallest.how.faults), (5, 25));
        assert_eq!(smallest.how.only, [Fault::Twin, Fault::Ban]);
        assert_eq!(smallest.how.settings, [("rumors".to_owned(), "on|off".to_owned())]);
        assert!(smallest.why.starts_with("lost"));
    }
}
