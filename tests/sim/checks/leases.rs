//! No two leases overlap, and terms grow. The world looks after each call of an engine, so the
//! check knows every promise that a host could have read.

use std::collections::BTreeMap;

use cluster_gossip::time::Time;

use super::auto_quorum::Exceptions;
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

/// The last promise under each name.
#[derive(Debug, Default)]
pub struct Leases {
    last: BTreeMap<String, Promise>,
    /// Number of terms that have begun.
    pub terms: u64,
    pub exceptions: Exceptions,
}

impl Leases {
    /// Notes and checks a promise that holds at `now`.
    pub fn note(&mut self, now: Time, name: &str, new: Promise) -> Result<(), String> {
        let old = self.last.insert(name.to_owned(), new);
        let is_new = old.is_none_or(|old| (old.node, old.term) != (new.node, new.term));
        self.terms += u64::from(is_new);
        match old.filter(|_| is_new && !(name == AUTO && self.exceptions.applies())) {
            Some(old) if old.node != new.node && now < old.until => Err(format!(
                "leases: {} leads {name:?}, but {} does until {:.3} s",
                new.node,
                old.node,
                seconds(old.until)
            )),
            Some(old) if new.term <= old.term => {
                Err(format!("terms: {name:?} has gone from {} to {}", old.term, new.term))
            }
            _ => Ok(()),
        }
    }

    /// Notes that a host has stopped its work, and resigns.
    pub fn resign(&mut self, now: Time, name: &str, node: usize) {
        if let Some(last) = self.last.get_mut(name).filter(|last| last.node == node) {
            last.until = last.until.min(now);
        }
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
}
