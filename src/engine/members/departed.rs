//! Lives whose state is gone. They are remembered, so that no old packet brings them back.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::collections::roster::{HasClaim, Roster};
use crate::engine::log::Known;
use crate::model::{Claim, ClaimRef, LifeId};
use crate::time::Time;

/// A departed life.
#[derive(Clone, Debug)]
pub(crate) struct DepartedLife {
    /// The last claim about it.
    pub claim: ClaimRef,
    /// What was known of its entries.
    pub known: Known,
    /// Whether it was a member here, so that its address is proven. Others may have made it up.
    pub is_proven: bool,
}

impl HasClaim for DepartedLife {
    fn claim(&self) -> &ClaimRef {
        &self.claim
    }
}

/// Why a departed life is remembered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DepartedRole {
    /// The latest life of its id, which was a member here.
    Member,
    /// The latest life of its id, known only by reports of its departure.
    Reported,
    /// A later life of its id is known, which outranks it.
    Former,
}

/// All departed lives. Bounded by [`Departed::insert`].
#[derive(Debug, Default)]
pub(crate) struct Departed {
    /// The latest life of each id is marked if it was a member here.
    lives: Roster<DepartedLife>,
    /// The next lives to evict if none is spare, the oldest last. They may be outdated.
    oldest: Vec<(Time, LifeId)>,
    /// No life has departed before this time.
    first: Time,
    /// Lives that were no members here, or are outranked, by time of departure. Evicted first.
    spare: BTreeSet<(Time, LifeId)>,
}

impl Departed {
    /// A departed life.
    pub(crate) fn get(&self, life: LifeId) -> Option<&DepartedLife> {
        self.lives.get(life)
    }

    /// The latest departed life of an id that was a member here.
    pub(crate) fn latest(&self, id: &str) -> Option<LifeId> {
        self.lives.latest(id).map(|claim| claim.nonce)
    }

    /// The claims about all lives, in no order.
    pub(crate) fn claims(&self) -> impl Iterator<Item = &Claim> {
        self.lives.values().map(|departed| &*departed.claim)
    }

    /// The claims about lives that were members here.
    pub(super) fn proven_claims(&self) -> impl Iterator<Item = &Claim> {
        self.lives.values().filter(|d| d.is_proven).map(|d| &*d.claim)
    }

    /// Number of lives.
    pub(crate) fn len(&self) -> usize {
        self.lives.len()
    }

    /// Remembers a life. `is_proven`: it was a member here.
    pub(crate) fn insert(
        &mut self,
        claim: ClaimRef,
        known: Known,
        role: DepartedRole,
        is_proven: bool,
    ) {
        let (life, since) = (claim.nonce, claim.since);
        let before = self.lives.get(life);
        let higher = before.filter(|before| before.known.highest > known.highest);
        let known = higher.map_or(known, |before| before.known.clone());
        let is_same =
            |before: &DepartedLife| before.is_proven && before.claim.address == claim.address;
        let is_proven = is_proven || before.is_some_and(is_same);
        let was_member =
            before.is_some_and(|before| !self.spare.remove(&(before.claim.since, life)));
        self.first = self.first.min(since);
        if role == DepartedRole::Former || role == DepartedRole::Reported && !was_member {
            self.spare.insert((since, life));
        }
        let former = self.lives.latest(claim.life.id.as_str()).map(|c| (c.since, c.nonce));
        self.lives.insert(DepartedLife { claim, known, is_proven });
        // Anybody can report a life that was never here. It must not outrank another one.
        if role == DepartedRole::Member {
            self.lives.mark_latest(life);
            self.spare.extend(former.filter(|(_, former)| *former != life));
        }
    }

    /// Forgets a life if there are more than `max`: a spare one, otherwise the one that departed
    /// first. Returns it, and whether it was a spare one.
    pub(crate) fn evict(&mut self, max: usize) -> Option<(DepartedLife, bool)> {
        if self.lives.len() <= max {
            return None;
        }
        let spare = self.spare.first().copied();
        let (_, life) = spare.or_else(|| self.pop_oldest())?;
        self.remove(life).map(|departed| (departed, spare.is_some()))
    }

    /// One of the lives that departed first. One search serves an eighth of all lives.
    fn pop_oldest(&mut self) -> Option<(Time, LifeId)> {
        loop {
            if self.oldest.is_empty() {
                let mut all: Vec<_> =
                    self.claims().map(|claim| (claim.since, claim.nonce)).collect();
                all.sort_unstable();
                self.oldest.extend(all[..all.len().div_ceil(8)].iter().rev());
            }
            let (since, life) = self.oldest.pop()?;
            if self.get(life).is_some_and(|departed| departed.claim.since == since) {
                return Some((since, life));
            }
        }
    }

    /// Forgets a life. Returns what was remembered of it.
    pub(crate) fn remove(&mut self, life: LifeId) -> Option<DepartedLife> {
        let departed = self.lives.remove(life)?;
        self.spare.remove(&(departed.claim.since, life));
        Some(departed)
    }

    /// Forgets and returns the lives that departed at least `kept` ago.
    pub(crate) fn take_due(&mut self, now: Time, kept: Duration) -> Vec<LifeId> {
        if self.first + kept > now {
            return Vec::new();
        }
        let due: Vec<_> =
            self.claims().filter(|c| c.since + kept <= now).map(|c| c.nonce).collect();
        due.iter().for_each(|life| _ = self.remove(*life));
        self.first = self.claims().map(|claim| claim.since).min().unwrap_or(Time::NEVER);
        due
    }

    /// Forgets all lives.
    pub(crate) fn clear(&mut self) {
        *self = Departed::default();
    }

    /// Checks the indexes against the table.
    pub(crate) fn check_invariants(&self) -> Result<(), String> {
        if self.claims().any(|claim| claim.since < self.first) {
            return Err("a life has departed before the first one".to_owned());
        }
        if !self
            .spare
            .iter()
            .all(|(at, life)| self.get(*life).is_some_and(|d| d.claim.since == *at))
        {
            return Err("a life may be evicted first that is not remembered".to_owned());
        }
        Ok(())
    }
}
