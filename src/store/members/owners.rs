//! Owners: ranks the eligible members for a key, by rendezvous hashing.
//!
//! The formula is frozen, because members of all versions must agree: docs/owners.md has it.

use std::cmp::Reverse;
use std::ops::Range;

use xxhash_rust::xxh64::xxh64;

use crate::error::{Error, Result, Status, shown};
use crate::model::{ClaimRef, Contact, LifeId, MemberStatus, ZONE_TAG};

/// The multiplier of xorshift64*.
const MULTIPLIER: u64 = 2_685_821_657_736_338_717;

/// The shifts of xorshift64*. They are linear, so key and name can each be shifted in advance.
pub(in crate::store) fn shifted(bytes: &[u8]) -> u64 {
    let mut x = xxh64(bytes, 0);
    x ^= x >> 12;
    x ^= x << 25;
    x ^ x >> 27
}

/// The score of a name for a key, from their [`shifted`] hashes. The highest wins.
pub(in crate::store) fn score_shifted(key: u64, name: u64) -> u64 {
    (key ^ name).wrapping_mul(MULTIPLIER)
}

/// The shifted hashes of the names of a member: one for each unit of its weight.
fn names(id: &str, weight: u8) -> impl Iterator<Item = u64> {
    (0..weight).map(move |n| match n {
        0 => shifted(id.as_bytes()),
        _ => shifted(format!("{id}\0{n}").as_bytes()),
    })
}

/// The score of a member for a key; the highest wins. `None` with the weight 0.
pub fn score(key: &[u8], id: &str, weight: u8) -> Option<u64> {
    let key = shifted(key);
    names(id, weight).map(|name| score_shifted(key, name)).max()
}

/// Whether a member with this status and contact may own keys among those with `tag`.
pub(in crate::store) fn is_eligible(
    status: MemberStatus,
    contact: &Contact,
    tag: Option<&str>,
) -> bool {
    let has = |(name, value)| contact.tags.get(name).is_some_and(|tag| tag == value);
    matches!(status, MemberStatus::Alive | MemberStatus::Suspect)
        && contact.weight() > 0
        && tag.is_none_or(|tag| tag.split_once('=').is_some_and(has))
}

/// Checks a tag that selects members.
pub fn check_tag(tag: &str) -> Result<()> {
    if tag.split_once('=').is_none_or(|(name, _)| name.is_empty()) {
        let text =
            format!("the tag {} is not of the form name=value, such as \"role=web\"", shown(tag));
        return Err(Error::new(Status::InvalidArgument, text));
    }
    Ok(())
}

/// Which owners of a key a host wants.
#[derive(Clone, Copy, Debug)]
pub struct Choice<'a> {
    /// Number of owners.
    pub count: usize,
    /// Only members with this tag, as `role=web`.
    pub tag: Option<&'a str>,
    /// A zone gets a further owner only when all zones that have members left have as many.
    pub zones: bool,
}

#[derive(Debug)]
struct Rival {
    row: ClaimRef,
    /// Its part of [`Ranking::names`].
    names: Range<usize>,
    /// Its place in the order of ids.
    order: usize,
}

/// The eligible members with one tag, prepared for ranking.
#[derive(Debug)]
pub(super) struct Ranking {
    tag: Option<Box<str>>,
    /// Zone by zone.
    rivals: Vec<Rival>,
    /// The parts of `rivals`.
    zones: Vec<Range<usize>>,
    names: Vec<u64>,
    /// Index of this node in `rivals`.
    own: Option<usize>,
}

/// Orders the members for one key; the highest comes first.
type Standing = (u64, Reverse<usize>);

impl Ranking {
    pub(super) fn new<'a>(
        rows: impl Iterator<Item = &'a ClaimRef>,
        own: LifeId,
        tag: Option<&str>,
    ) -> Ranking {
        let eligible = rows.filter(|row| is_eligible(row.status, &row.contact, tag));
        let mut rows: Vec<&ClaimRef> = eligible.collect();
        rows.sort_by(|a, b| (&a.life.id, a.life.rank()).cmp(&(&b.life.id, b.life.rank())));
        let mut rows: Vec<(usize, &ClaimRef)> = rows.into_iter().enumerate().collect();
        rows.sort_by(|a, b| a.1.tags.get(ZONE_TAG).cmp(&b.1.tags.get(ZONE_TAG)));
        let (mut rivals, mut zones, mut all) = (Vec::new(), Vec::new(), Vec::new());
        for zone in rows.chunk_by(|a, b| a.1.tags.get(ZONE_TAG) == b.1.tags.get(ZONE_TAG)) {
            zones.push(rivals.len()..rivals.len() + zone.len());
            for &(order, row) in zone {
                let first = all.len();
                all.extend(names(row.life.id.as_str(), row.contact.weight()));
                rivals.push(Rival { row: row.clone(), names: first..all.len(), order });
            }
        }
        let own = rivals.iter().position(|rival| rival.row.nonce == own);
        Ranking { tag: tag.map(Box::from), rivals, zones, names: all, own }
    }

    pub(super) fn tag(&self) -> Option<&str> {
        self.tag.as_deref()
    }

    /// Number of members.
    pub(super) fn len(&self) -> usize {
        self.rivals.len()
    }

    fn standing(&self, key: u64, rival: &Rival) -> Standing {
        let scores = self.names[rival.names.clone()].iter();
        let best = scores.fold(0, |best, name| best.max(score_shifted(key, *name)));
        (best, Reverse(rival.order))
    }

    /// The best owner that `accepts` allows.
    pub(super) fn best(&self, key: &[u8], accepts: impl Fn(LifeId) -> bool) -> Option<LifeId> {
        let key = shifted(key);
        let accepted = self.rivals.iter().filter(|rival| accepts(rival.row.nonce));
        accepted.max_by_key(|rival| self.standing(key, rival)).map(|rival| rival.row.nonce)
    }

    /// The first owners, the best one first.
    pub(super) fn first(&self, key: &[u8], choice: &Choice<'_>) -> Vec<LifeId> {
        let key = shifted(key);
        let ranked = |rival| (0, Reverse(self.standing(key, rival)), rival);
        let mut all: Vec<(usize, Reverse<Standing>, &Rival)> =
            self.rivals.iter().map(ranked).collect();
        for zone in self.zones.iter().filter(|_| choice.zones) {
            let zone = &mut all[zone.clone()];
            zone.sort_unstable_by_key(|(_, standing, _)| *standing);
            zone.iter_mut().enumerate().for_each(|(turn, one)| one.0 = turn);
        }
        if choice.count < all.len() {
            all.select_nth_unstable_by_key(choice.count, |(turn, standing, _)| (*turn, *standing));
            all.truncate(choice.count);
        }
        all.sort_unstable_by_key(|(turn, standing, _)| (*turn, *standing));
        all.into_iter().map(|(_, _, rival)| rival.row.nonce).collect()
    }

    /// This node's place among the first owners, from 1. Allocates nothing.
    pub(super) fn place(&self, key: &[u8], choice: &Choice<'_>) -> Option<usize> {
        let (at, key) = (self.own?, shifted(key));
        let own = self.standing(key, &self.rivals[at]);
        let above = |part: &Range<usize>, most: usize| {
            let rivals = self.rivals[part.clone()].iter();
            rivals.filter(|rival| self.standing(key, rival) > own).take(most).count()
        };
        let before = if choice.zones {
            // Each zone has an owner in each earlier turn, and maybe a better one in this turn.
            let turn = above(self.zones.iter().find(|zone| zone.contains(&at))?, choice.count);
            let of_zone = |zone: &Range<usize>| zone.len().min(turn).max(above(zone, turn + 1));
            self.zones.iter().map(of_zone).sum()
        } else {
            above(&(0..self.rivals.len()), choice.count)
        };
        (before < choice.count).then_some(before + 1)
    }
}
