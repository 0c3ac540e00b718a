//! Spreads the voters over hosts and zones, so that the loss of any one leaves a majority.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::model::{Contact, LifeId, VOTERS_MAX, ZONE_TAG};

/// The smallest number of voters, hosts or zones that survives the loss of any one.
pub(super) const REDUNDANCY: usize = 3;

/// Members that can fail together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Domain<'a> {
    Host(IpAddr),
    Zone(&'a str),
}

#[derive(Clone, Copy, Debug)]
enum Level {
    Host,
    Zone,
}

const LEVELS: [Level; 2] = [Level::Host, Level::Zone];

/// A current or former candidate that could be a voter.
#[derive(Clone, Copy, Debug)]
pub(super) struct Nominee<'a> {
    pub life: LifeId,
    is_candidate: bool,
    host: IpAddr,
    zone: Option<&'a str>,
}

impl<'a> Nominee<'a> {
    pub(super) fn new(contact: &'a Contact, is_candidate: bool) -> Nominee<'a> {
        let zone = contact.tags.get(ZONE_TAG).map(String::as_str);
        Nominee { life: contact.life.nonce, is_candidate, host: contact.address.ip(), zone }
    }

    fn domain(&self, level: Level) -> Domain<'a> {
        match (level, self.zone) {
            (Level::Zone, Some(zone)) => Domain::Zone(zone),
            _ => Domain::Host(self.host),
        }
    }
}

/// Orders the nominees so that the domains take turns, with former candidates last.
fn interleave(nominees: &mut [Nominee<'_>], level: Level) {
    let mut counts = BTreeMap::new();
    let mut turns = BTreeMap::new();
    for nominee in nominees.iter() {
        let count = counts.entry(nominee.domain(level)).or_insert(0);
        *count += 1;
        turns.insert(nominee.life, *count);
    }
    nominees.sort_by_key(|nominee| (!nominee.is_candidate, turns[&nominee.life]));
}

/// Takes the leader followed by the others in order of age, and returns the best voters in order.
///
/// Former candidates fill the list up to three voters, hosts and zones. Nodes that campaign only
/// while a job is due would otherwise leave a single voter.
pub(super) fn shortlist(mut nominees: Vec<Nominee<'_>>) -> Vec<Nominee<'_>> {
    nominees.sort_by_key(|nominee| !nominee.is_candidate);
    for level in LEVELS {
        interleave(&mut nominees, level);
    }
    let mut essential = BTreeSet::new();
    for level in LEVELS {
        let mut domains = BTreeSet::new();
        let firsts = nominees.iter().filter(|nominee| domains.insert(nominee.domain(level)));
        essential.extend(firsts.take(REDUNDANCY).map(|nominee| nominee.life));
    }
    nominees.sort_by_key(|nominee| !essential.contains(&nominee.life));
    let is_wanted =
        |nominee: &&Nominee<'_>| nominee.is_candidate || essential.contains(&nominee.life);
    let wanted = nominees.iter().filter(is_wanted).count();
    nominees.truncate(wanted.clamp(REDUNDANCY, VOTERS_MAX));
    nominees
}

/// The position of the last nominee of a domain that has at least half of the votes. With fewer
/// than three domains, one of them always has.
fn surplus(nominees: &[Nominee<'_>], level: Level) -> Option<usize> {
    let mut counts = BTreeMap::new();
    for nominee in nominees {
        *counts.entry(nominee.domain(level)).or_insert(0) += 1;
    }
    let is_crowded = |nominee: &Nominee<'_>| 2 * counts[&nominee.domain(level)] >= nominees.len();
    nominees.iter().rposition(is_crowded).filter(|_| counts.len() >= REDUNDANCY)
}

/// Drops nominees until no host or zone has half of the votes. For example, hosts with 4, 1 and 1
/// workers get one voter each. The first nominee always stays.
pub(super) fn balance(mut nominees: Vec<Nominee<'_>>) -> Vec<LifeId> {
    while let Some(at) = LEVELS.into_iter().find_map(|level| surplus(&nominees, level)) {
        nominees.remove(at);
    }
    nominees.iter().map(|nominee| nominee.life).collect()
}
