//! Sums over all members, and the changes of the table that keep them right. No periodic work has
//! to visit all members for them.

use std::time::Duration;

use crate::engine::members::Members;
use crate::engine::members::member::Member;
use crate::model::{
    Cause, Claim, ClaimRef, Held, JoinStage, LifeId, Roots, member_term, state_term,
};
use crate::wire::frame::DigestRow;

/// Resolution of the time in a shared claim. Exact times would differ from node to node. A rumor
/// reaches most nodes within one step, and the error is small beside the timeouts of suspicion.
const SINCE_STEP: Duration = Duration::from_millis(100);

/// Numbers of other members. Members whose process has ended are left out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Census {
    /// Present and not suspect.
    pub reached: usize,
    /// Suspect or dead.
    pub lost: usize,
}

/// The sums over all members, or the share of one member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Sums {
    fingerprints: Roots,
    census: Census,
    /// Number of other present members that are synced.
    synced: usize,
}

impl Sums {
    fn replace(&mut self, old: Sums, new: Sums) {
        self.fingerprints = self.fingerprints.replace(old.fingerprints, new.fingerprints);
        self.census.reached = self.census.reached + new.census.reached - old.census.reached;
        self.census.lost = self.census.lost + new.census.lost - old.census.lost;
        self.synced = self.synced + new.synced - old.synced;
    }
}

impl Members {
    /// Fingerprints over all present members.
    pub(crate) fn fingerprints(&self) -> Roots {
        self.sums.fingerprints
    }

    /// Equal digests prove that two nodes know the same members and hold the same of their entries.
    pub(crate) fn digest(&self) -> u64 {
        self.sums.fingerprints.digest()
    }

    /// The fingerprints that this node would have if it knew and held what the rows state.
    pub(crate) fn fingerprints_with(&self, rows: &[DigestRow]) -> Roots {
        let mut sum = self.sums.fingerprints;
        for row in rows {
            let ours = self.table.get(&row.nonce).map_or_else(Roots::default, |m| self.terms_of(m));
            let theirs = if row.status.is_present() {
                self.terms(row.nonce, &row.held, row.incarnation)
            } else {
                Roots::default()
            };
            sum = sum.replace(ours, theirs);
        }
        sum
    }

    fn terms(&self, life: LifeId, held: &Held, incarnation: u64) -> Roots {
        Roots {
            state: state_term(self.cluster, life, held),
            members: member_term(self.cluster, life, incarnation),
        }
    }

    /// How many members are within reach.
    pub(crate) fn census(&self) -> Census {
        self.sums.census
    }

    /// Number of other present members that have not stated that they are unsynced.
    pub(crate) fn synced_peers(&self) -> usize {
        self.sums.synced
    }

    /// Whether a row of the table is a present member. An observer is none.
    pub(super) fn is_counted(&self, member: &Member) -> bool {
        member.is_present() && (self.role().is_listed() || member.claim.nonce != self.me)
    }

    /// A member's share of the fingerprints; zero unless present.
    pub(crate) fn terms_of(&self, member: &Member) -> Roots {
        if !self.is_counted(member) {
            return Roots::default();
        }
        let empty = self.terms(member.claim.nonce, &Held::default(), member.claim.incarnation);
        Roots { state: member.log.noted_term.unwrap_or(empty.state), ..empty }
    }

    fn share_of(&self, member: &Member) -> Sums {
        let Claim { nonce, status, cause, .. } = *member.claim;
        let is_other = nonce != self.me;
        let reached = usize::from(is_other && status.is_present() && !status.is_accused());
        let lost = usize::from(is_other && status.is_accused() && cause < Cause::Refused);
        let is_synced = member.claim.stage == JoinStage::Synced;
        let synced = usize::from(is_other && status.is_present() && is_synced);
        Sums { fingerprints: self.terms_of(member), census: Census { reached, lost }, synced }
    }

    /// A claim in the form in which it is kept.
    pub(crate) fn keep(&self, claim: Claim) -> ClaimRef {
        if self.len_max < self.shared_from || claim.nonce == self.me {
            return ClaimRef::new(claim);
        }
        self.contacts.share(Claim { since: claim.since.round(SINCE_STEP), ..claim })
    }

    /// Adds a present member that is not in the table. The caller reports it.
    pub(crate) fn insert(&mut self, claim: Claim) {
        debug_assert!(claim.status.is_present() && !self.table.contains_key(&claim.nonce));
        let member = Member::new(self.keep(claim));
        self.sums.replace(Sums::default(), self.share_of(&member));
        self.table.insert(member.claim.nonce, member);
        self.len_max = self.len_max.max(self.table.len());
    }

    /// Replaces the claim about a member. Call [`Members::refresh`] after a change of its status.
    pub(crate) fn set_claim(&mut self, claim: Claim) {
        let Some(slot) = self.table.get_index_of(&claim.nonce) else { return };
        let (old, claim) = (self.share_of(&self.table[slot]), self.keep(claim));
        if !claim.status.is_present() {
            self.first_departure = self.first_departure.min(claim.since);
        }
        self.table[slot].claim = claim;
        self.sums.replace(old, self.share_of(&self.table[slot]));
    }

    /// Like [`Members::set_claim`], with a changed copy of the claim.
    pub(crate) fn edit_claim(&mut self, life: LifeId, edit: impl FnOnce(&mut Claim)) {
        let Some(member) = self.table.get(&life) else { return };
        let mut claim = Claim::clone(&member.claim);
        edit(&mut claim);
        self.set_claim(claim);
    }

    /// Removes a member. Call [`Members::refresh`] afterwards.
    pub(crate) fn remove(&mut self, life: LifeId) -> Option<Member> {
        debug_assert!(life != self.me, "this node stays the first row");
        let member = self.table.swap_remove(&life)?;
        self.sums.replace(self.share_of(&member), Sums::default());
        if let Some(at) = member.log.noted_expiry {
            self.expiries.remove(&(at, life));
        }
        Some(member)
    }

    /// Updates fingerprints and change log after a change of a member's claim or entries.
    pub(crate) fn note_change(&mut self, life: LifeId) {
        let Some(slot) = self.table.get_index_of(&life) else { return };
        let (position, is_counted) = (self.changes.note(life), self.is_counted(&self.table[slot]));
        let Some(log) = self.table[slot].log.get_mut() else { return };
        log.noted_position = position;
        let new = state_term(self.cluster, life, log.held());
        let old = log.noted_term.replace(new);
        if is_counted {
            let old = old.unwrap_or_else(|| state_term(self.cluster, life, &Held::default()));
            let state = &mut self.sums.fingerprints.state;
            *state = state.wrapping_sub(old).wrapping_add(new);
        }
    }

    /// Calculates rings and fingerprints with the tag of another cluster name. Returns whether it
    /// is another one.
    pub(crate) fn set_hash_seed(&mut self, cluster: u32) -> bool {
        if std::mem::replace(&mut self.cluster, cluster) == cluster {
            return false;
        }
        self.ring.set_hash_seed(cluster);
        self.dead.set_hash_seed(cluster);
        self.zones.set_hash_seed(cluster);
        for member in self.table.values_mut().chain(self.orphans.values_mut()) {
            let life = member.claim.nonce;
            if let Some(log) = member.log.get_mut() {
                log.noted_term = log.noted_term.map(|_| state_term(cluster, life, log.held()));
            }
        }
        let mut sums = Sums::default();
        self.table.values().for_each(|m| sums.replace(Sums::default(), self.share_of(m)));
        self.sums = sums;
        true
    }

    /// The members of the latest changes after a position, latest first.
    pub(crate) fn changed_since(&self, position: u64) -> impl Iterator<Item = LifeId> {
        self.changes
            .since(position)
            .map(|(_, life)| life)
            .filter(|life| self.table.contains_key(life))
    }

    /// Checks the sums against the table.
    pub(super) fn check_sums(&self) -> Result<(), String> {
        let mut sums = Sums::default();
        for (life, member) in self.iter() {
            sums.replace(Sums::default(), self.share_of(member));
            let terms = self.terms(life, member.log.held(), member.claim.incarnation);
            if self.is_counted(member) && self.terms_of(member) != terms {
                return Err(format!("the fingerprint of {life:?} is out of date"));
            }
        }
        if sums == self.sums { Ok(()) } else { Err("the sums differ from their terms".to_owned()) }
    }
}
