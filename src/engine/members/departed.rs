//! Lives whose state is gone. They are remembered, so that no old packet brings them back.

use std::collections::BTreeSet;

use crate::collections::hash::HashMap;
use crate::engine::members::claim::Claim;
use crate::model::{LifeId, MemberId};
use crate::time::Time;

/// A departed life.
#[derive(Clone, Debug)]
pub(crate) struct DepartedLife {
    /// The last claim about it.
    pub claim: Claim,
    /// Highest sequence number that was known of its entries.
    pub known: u64,
    /// It was a member here, so its address is proven. Others may have made up the life.
    pub is_proven: bool,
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
    lives: HashMap<LifeId, DepartedLife>,
    /// The same by time of departure.
    order: BTreeSet<(Time, LifeId)>,
    /// Lives that were no members here, or are outranked. Evicted first.
    spare: BTreeSet<(Time, LifeId)>,
    /// The latest life of each id that was a member here.
    by_id: HashMap<MemberId, LifeId>,
}

impl Departed {
    /// A departed life.
    pub(crate) fn get(&self, life: LifeId) -> Option<&DepartedLife> {
        self.lives.get(&life)
    }

    /// The latest departed life of an id that was a member here.
    pub(crate) fn latest(&self, id: &str) -> Option<LifeId> {
        self.by_id.get(id).copied()
    }

    /// The claims about all lives, the latest departure first.
    pub(crate) fn newest_first(&self) -> impl Iterator<Item = &Claim> {
        self.order.iter().rev().filter_map(|(_, life)| Some(&self.get(*life)?.claim))
    }

    /// Number of lives.
    pub(crate) fn len(&self) -> usize {
        self.lives.len()
    }

    /// Remembers a life. `is_proven`: it was a member here.
    pub(crate) fn insert(&mut self, claim: Claim, known: u64, role: DepartedRole, is_proven: bool) {
        let (life, since) = (claim.life.nonce, claim.since);
        let before = self.lives.remove(&life);
        let known = known.max(before.as_ref().map_or(0, |before| before.known));
        let is_same =
            |before: &DepartedLife| before.is_proven && before.claim.address == claim.address;
        let is_proven = is_proven || before.as_ref().is_some_and(is_same);
        let was_member = before.is_some_and(|before| !self.forget_order(life, before.claim.since));
        self.order.insert((since, life));
        if role == DepartedRole::Former || role == DepartedRole::Reported && !was_member {
            self.spare.insert((since, life));
        }
        // Anybody can report a life that was never here. It must not outrank another one.
        if role == DepartedRole::Member
            && let Some(former) = self.by_id.insert(claim.life.id.clone(), life)
            && let Some(at) = self.get(former).map(|former| former.claim.since)
        {
            self.spare.insert((at, former));
        }
        self.lives.insert(life, DepartedLife { claim, known, is_proven });
    }

    /// Removes a life from the orders. Returns whether it was a spare one.
    fn forget_order(&mut self, life: LifeId, since: Time) -> bool {
        self.order.remove(&(since, life));
        self.spare.remove(&(since, life))
    }

    /// Forgets a life if there are more than `max`: a spare one, otherwise the one that departed
    /// first. Returns it, and whether it was a spare one.
    pub(crate) fn evict(&mut self, max: usize) -> Option<(DepartedLife, bool)> {
        if self.lives.len() <= max {
            return None;
        }
        let spare = self.spare.first();
        let (_, life) = *spare.or(self.order.first())?;
        let is_spare = spare.is_some();
        self.remove(life).map(|departed| (departed, is_spare))
    }

    /// Forgets a life. Returns what was remembered of it.
    pub(crate) fn remove(&mut self, life: LifeId) -> Option<DepartedLife> {
        let departed = self.lives.remove(&life)?;
        self.forget_order(life, departed.claim.since);
        let id = departed.claim.life.id.as_str();
        if self.latest(id) == Some(life) {
            self.by_id.remove(id);
        }
        if self.lives.len() * 8 < self.lives.capacity() {
            self.lives.shrink_to_fit();
            self.by_id.shrink_to_fit();
        }
        Some(departed)
    }

    /// The life that departed first, with the time.
    pub(crate) fn oldest(&self) -> Option<(Time, LifeId)> {
        self.order.first().copied()
    }

    /// Forgets all lives.
    pub(crate) fn clear(&mut self) {
        *self = Departed::default();
    }

    /// Checks the indexes against the table.
    pub(crate) fn check_invariants(&self) -> Result<(), String> {
        let is_indexed = |(life, departed): (&LifeId, &DepartedLife)| {
            self.order.contains(&(departed.claim.since, *life))
        };
        if self.order.len() != self.lives.len() || !self.lives.iter().all(is_indexed) {
            return Err("the order of departed lives differs from their table".to_owned());
        }
        if !self.spare.is_subset(&self.order) {
            return Err("a life may be evicted first that is not remembered".to_owned());
        }
        if !self.by_id.values().all(|life| self.lives.contains_key(life)) {
            return Err("an id names a departed life that is forgotten".to_owned());
        }
        Ok(())
    }
}
