//! No two leases overlap, and terms grow. The world looks after each call of an engine, so the
//! check knows every promise that a host could have read.

use std::collections::BTreeMap;

use cluster_gossip::time::Time;

use super::auto_quorum::Exceptions;
use super::lineage::Term;
use crate::world::seconds;

/// The names of the elections in adversarial runs.
pub const ELECTIONS: [&str; 3] = ["cron", "cache", AUTO];

/// The one with an automatic quorum.
pub const AUTO: &str = "auto";

/// The election of the job that members run with `run_if_elected` during a drill.
pub const JOB: &str = "job";

/// What a host was told: it leads in a term until a time of the world.
#[derive(Clone, Copy, Debug)]
pub struct Promise {
    pub node: usize,
    pub term: u64,
    pub until: Time,
}

impl Promise {
    fn id(self) -> Term {
        Term { number: self.term, node: self.node }
    }
}

#[derive(Debug, Default)]
pub struct Leases {
    /// The last promise of each term under each name, with the most recent promise at the end.
    promises: BTreeMap<String, Vec<Promise>>,
    pub exceptions: Exceptions,
}

impl Leases {
    /// Notes a promise that holds at `now`, and checks it against those of all other terms.
    pub fn note(&mut self, now: Time, name: &str, new: Promise) -> Result<(), String> {
        let promises = self.promises.entry(name.to_owned()).or_default();
        if let Some(last) = promises.last_mut().filter(|last| last.id() == new.id()) {
            *last = new;
            return Ok(());
        }
        promises.retain(|old| old.id() != new.id());
        let lineage = &self.exceptions.lineage;
        let result = promises.iter().rev().try_for_each(|old| {
            let is_excused = |_: &String| name == AUTO && lineage.separates(old.id(), new.id());
            violation(now, name, *old, new).filter(|why| !is_excused(why)).map_or(Ok(()), Err)
        });
        promises.push(new);
        result
    }

    /// Number of terms that have begun under a name.
    pub fn terms(&self, name: &str) -> usize {
        self.promises.get(name).map_or(0, Vec::len)
    }

    /// Notes that a host has stopped its work, and resigns.
    pub fn resign(&mut self, now: Time, name: &str, node: usize) {
        let promises = self.promises.get_mut(name).into_iter().flatten();
        for promise in promises.filter(|promise| promise.node == node) {
            promise.until = promise.until.min(now);
        }
    }
}

fn violation(now: Time, name: &str, old: Promise, new: Promise) -> Option<String> {
    if old.node != new.node && now < old.until {
        let until = seconds(old.until);
        Some(format!(
            "leases: {} leads {name:?}, but {} does until {until:.3} s",
            new.node, old.node
        ))
    } else if new.term <= old.term {
        Some(format!("terms: {name:?} has gone from {} to {}", old.term, new.term))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlap_and_falling_term_are_found() {
        let (mut leases, at) = (Leases::default(), Time::from_micros);
        let promise = |node, term, until| Promise { node, term, until: at(until) };
        assert!(leases.note(at(0), "a", promise(0, 5, 10)).is_ok());
        assert!(leases.note(at(9), "a", promise(1, 6, 20)).unwrap_err().starts_with("leases"));
        assert!(leases.note(at(20), "a", promise(0, 6, 30)).unwrap_err().starts_with("terms"));
        leases.resign(at(21), "a", 0);
        assert!(leases.note(at(21), "a", promise(1, 7, 40)).is_ok());
    }

    /// Term 2 is a second leader under an exception. It must not hide that term 3 overlaps term 1.
    #[test]
    fn exception_excuses_no_overlap_within_a_branch() {
        let mut leases = Leases::default();
        let now = Time::from_micros(0);
        let [first, rival, successor] = [1, 2, 3].map(|term| Promise {
            node: term as usize,
            term,
            until: Time::from_micros(10),
        });
        leases.exceptions.lineage.begin(first.id(), None, false);
        leases.exceptions.lineage.begin(rival.id(), None, true);
        leases.exceptions.lineage.begin(successor.id(), Some(first.id()), false);
        assert!(leases.note(now, AUTO, first).is_ok());
        assert!(leases.note(now, AUTO, rival).is_ok());
        assert!(leases.note(now, AUTO, successor).unwrap_err().starts_with("leases: 3 leads"));
    }
}
