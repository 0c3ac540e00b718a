//! The members as API calls read them: written by the engine, read by every thread.
//!
//! Knows lives, contacts and statuses, but no entries; uses only the layers below. One lock for the
//! table, which readers hold for one call; another for the contacts that all nodes of a process
//! share.

pub mod contacts;
pub(crate) mod grace;
pub mod orphans;
pub mod owners;
mod rankings;
pub mod topology;

use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::atomic::AtomicBool;

use crate::collections::hash::{HashMap, HashSet};
use crate::collections::roster::Roster;
use crate::lock::RwLock;
use crate::model::{Claim, ClaimRef, Contact, JoinStage, LifeId, MemberStatus};
use crate::time::Time;

/// A member, as of the time it was read.
#[derive(Clone, Debug)]
pub struct MemberView {
    /// Its life, address and tags.
    pub contact: triomphe::Arc<Contact>,
    /// Status, as this node sees it.
    pub status: MemberStatus,
    /// Time at which the member got this status.
    pub since: Time,
    /// Smoothed round-trip time in µs, if one was measured.
    pub rtt_us: Option<u32>,
    /// Whether the member is this node.
    pub is_self: bool,
    /// Whether a ban is in force. It hides the member's entries, also after the member's death.
    pub banned: bool,
}

impl Deref for MemberView {
    type Target = Contact;
    fn deref(&self) -> &Contact {
        &self.contact
    }
}

impl MemberView {
    /// Member id.
    pub fn id(&self) -> &str {
        self.life.id.as_str()
    }
}

/// The table of members: one row for each life.
#[derive(Debug, Default)]
pub struct Members {
    table: RwLock<Table>,
    /// A change is being offered to subscriptions in several parts.
    pub(in crate::store) is_changing: AtomicBool,
    /// Lives outside of the table, of which hosts see only the journals.
    pub orphans: orphans::Orphans,
}

#[derive(Debug, Default)]
struct Table {
    rows: Roster<ClaimRef>,
    /// This node's life.
    own: LifeId,
    /// This node's row from before it gave up its keys in order to leave.
    own_with_keys: Option<ClaimRef>,
    /// Measured round-trip times in µs. In a large cluster most members have none.
    rtts_us: HashMap<LifeId, u32>,
    banned: HashSet<LifeId>,
    grace: grace::Grace,
    /// Number of present members.
    present: usize,
    /// Other present members that have just arrived and are not synced yet, and whether a call of
    /// [`Members::age_arrivals`] has seen each.
    arriving: HashMap<LifeId, bool>,
    /// Grows with each change of the set of present members.
    version: u64,
    /// The owners for each tag that hosts have asked for since the last change.
    rankings: Vec<owners::Ranking>,
}

impl Table {
    fn status(&self, nonce: LifeId) -> Option<MemberStatus> {
        self.rows.get(nonce).map(|row| row.status)
    }

    fn view(&self, row: &Claim) -> MemberView {
        MemberView {
            contact: row.contact.clone(),
            status: row.status,
            since: row.since,
            rtt_us: self.rtts_us.get(&row.nonce).copied(),
            is_self: row.nonce == self.own,
            banned: self.banned.contains(&row.nonce),
        }
    }

    /// Notes the rows of a life before and after a change, unless they are the same to owners.
    fn note_move(&mut self, rows: [Option<&ClaimRef>; 2], moved: &mut Vec<ClaimRef>) {
        let rows = rows.map(|row| row.filter(|r| owners::is_eligible(r.status, &r.contact, None)));
        if rows[0].map(|row| &row.contact) != rows[1].map(|row| &row.contact) {
            self.rankings.clear();
            moved.extend(rows.into_iter().flatten().cloned());
        }
    }

    fn put(&mut self, view: &MemberView, row: ClaimRef, moved: &mut Vec<ClaimRef>) {
        let (nonce, is_present) = (row.nonce, row.status.is_present());
        if view.is_self {
            self.own = nonce;
        }
        match view.rtt_us {
            Some(us) => self.rtts_us.insert(nonce, us),
            None => self.rtts_us.remove(&nonce),
        };
        _ = if view.banned { self.banned.insert(nonce) } else { self.banned.remove(&nonce) };
        let replaced = self.rows.insert(row.clone());
        self.note_move([replaced.as_ref(), Some(&row)], moved);
        let was_present = replaced.as_ref().is_some_and(|row| row.status.is_present());
        self.grace.on_change(&row, was_present, view.banned);
        self.present = self.present + usize::from(is_present) - usize::from(was_present);
        self.version += u64::from(is_present != was_present);
        if !is_present || view.is_self || row.stage == JoinStage::Synced {
            self.arriving.remove(&nonce);
        } else if replaced.is_none() {
            self.arriving.insert(nonce, false);
        }
        if replaced.is_none_or(|row| !triomphe::Arc::ptr_eq(&row.contact, &view.contact))
            && self.rows.latest(view.id()).is_none_or(|row| row.life.rank() < view.life.rank())
        {
            self.rows.mark_latest(nonce);
        }
    }

    fn remove(&mut self, nonce: LifeId, moved: &mut Vec<ClaimRef>) -> Option<MemberView> {
        let row = self.rows.remove(nonce)?;
        self.note_move([Some(&row), None], moved);
        let view = self.view(&row);
        self.rtts_us.remove(&nonce);
        self.banned.remove(&nonce);
        self.grace.end(nonce);
        self.arriving.remove(&nonce);
        self.present -= usize::from(row.status.is_present());
        self.version += u64::from(row.status.is_present());
        Some(view)
    }
}

fn row_of(view: &MemberView) -> ClaimRef {
    ClaimRef::new(Claim { status: view.status, ..Claim::first(view.contact.clone(), view.since) })
}

impl Members {
    /// Adds or replaces a life.
    pub fn put(&self, view: MemberView) {
        self.table.write().put(&view, row_of(&view), &mut Vec::new());
    }

    /// Removes lives, and adds or replaces others, in one step for all readers. Keeps the claim
    /// that each view shows instead of a copy. Returns the rows that owners have lost or gained.
    pub fn change(&self, removed: &[LifeId], shown: &[(MemberView, ClaimRef)]) -> Vec<ClaimRef> {
        let (mut table, mut moved) = (self.table.write(), Vec::new());
        removed.iter().for_each(|life| drop(table.remove(*life, &mut moved)));
        for (view, claim) in shown {
            // A ban changes the status that hosts see.
            let row = if view.status == claim.status { claim.clone() } else { row_of(view) };
            table.put(view, row, &mut moved);
        }
        moved
    }

    /// Number of present members that a wait for members counts. A joining member counts once it is
    /// synced, so that it already owns its keys when the wait ends. If that takes long, it counts
    /// anyway after a second or two.
    pub(crate) fn arrived(&self) -> usize {
        let table = self.table.read();
        table.present - table.arriving.len()
    }

    /// Whether a member without this tag has arrived, or is within its `message_grace`.
    pub(in crate::store) fn has_any_without_tag(&self, tag: &str) -> bool {
        let table = self.table.read();
        table.rows.values().any(|row| {
            !row.tags.contains_key(tag)
                && !table.arriving.contains_key(&row.nonce)
                && table.reach(row.nonce) != grace::Reach::Gone
        })
    }

    /// Lets the members count that were already arriving at the previous call. Returns whether
    /// there are any.
    pub(in crate::store) fn age_arrivals(&self) -> bool {
        if self.table.read().arriving.is_empty() {
            return false;
        }
        let arriving = &mut self.table.write().arriving;
        let before = arriving.len();
        arriving.retain(|_, is_old| !std::mem::replace(is_old, true));
        arriving.shrink_to_fit();
        arriving.len() < before
    }

    /// Removes a life.
    pub fn remove(&self, nonce: LifeId) -> Option<MemberView> {
        self.table.write().remove(nonce, &mut Vec::new())
    }

    /// Sets the round-trip time to a member, in µs.
    pub fn set_rtt(&self, nonce: LifeId, rtt_us: u32) {
        let mut table = self.table.write();
        if table.rows.get(nonce).is_some() {
            table.rtts_us.insert(nonce, rtt_us);
        }
    }

    /// The life with this nonce.
    pub fn get(&self, nonce: LifeId) -> Option<MemberView> {
        let table = self.table.read();
        table.rows.get(nonce).map(|row| table.view(row))
    }

    /// The latest claim about a life.
    pub(in crate::store) fn claim(&self, nonce: LifeId) -> Option<ClaimRef> {
        self.table.read().rows.get(nonce).cloned()
    }

    /// The status of a life; `Left` if it is unknown.
    pub fn status(&self, nonce: LifeId) -> MemberStatus {
        self.table.read().status(nonce).unwrap_or(MemberStatus::Left)
    }

    /// How and when a life has departed; `None` if it is present or unknown.
    pub(in crate::store) fn departure(&self, nonce: LifeId) -> Option<(MemberStatus, Time)> {
        let orphan = || self.orphans.get(nonce).map(|claim| (claim.status, claim.since));
        let known = self.get(nonce).map(|member| (member.status, member.since)).or_else(orphan);
        known.filter(|(status, _)| matches!(status, MemberStatus::Dead | MemberStatus::Left))
    }

    /// Whether the entries of a life are hidden because it is banned.
    pub fn is_banned(&self, nonce: LifeId) -> bool {
        self.table.read().banned.contains(&nonce)
    }

    /// Calls `read` with a function that gives the status of a life, if it is known, so that many
    /// look-ups take one lock.
    pub fn with_status<R>(
        &self,
        read: impl FnOnce(&dyn Fn(LifeId) -> Option<MemberStatus>) -> R,
    ) -> R {
        let table = self.table.read();
        read(&|nonce| table.status(nonce))
    }

    /// Nonce and status of the latest life of a member id.
    pub fn find(&self, id: &str) -> Option<(LifeId, MemberStatus)> {
        self.table.read().rows.latest(id).map(|row| (row.nonce, row.status))
    }

    /// The latest life of a member id.
    pub fn by_id(&self, id: &str) -> Option<MemberView> {
        let table = self.table.read();
        table.rows.latest(id).map(|row| table.view(row))
    }

    /// All members, or only those present, ordered by id.
    pub fn list(&self, departed: bool) -> Vec<MemberView> {
        let table = self.table.read();
        let shown = table.rows.values().filter(|row| departed || row.status.is_present());
        let mut list: Vec<_> = shown.map(|row| table.view(row)).collect();
        drop(table);
        list.sort_by(|a, b| (&a.life.id, a.life.rank()).cmp(&(&b.life.id, b.life.rank())));
        list
    }

    /// Address of a present member, other than this node, that satisfies `is`.
    pub fn find_address(&self, is: impl Fn(SocketAddr) -> bool) -> Option<SocketAddr> {
        let table = self.table.read();
        let others =
            table.rows.values().filter(|row| row.status.is_present() && row.nonce != table.own);
        others.map(|row| row.contact.address).find(|address| is(*address))
    }

    /// Number of present members, this node included.
    pub fn present(&self) -> usize {
        self.table.read().present
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Life, LifeRef, MemberId};
    use std::sync::Arc;

    fn view(id: &str, generation: u64, status: MemberStatus) -> MemberView {
        let life = LifeRef::new(Life {
            id: MemberId::new(id).unwrap(),
            generation,
            nonce: LifeId(generation),
        });
        let contact = Contact {
            life,
            address: ([10, 0, 0, 1], 1).into(),
            versions: (1, 1),
            tags: Arc::default(),
            name: Arc::default(),
            sealing: Default::default(),
            stage: Default::default(),
        };
        let contact = triomphe::Arc::new(contact);
        MemberView {
            contact,
            status,
            since: Time::from_micros(1),
            rtt_us: None,
            is_self: false,
            banned: false,
        }
    }

    #[test]
    fn find_after_changes_returns_latest_life() {
        let members = Members::default();
        for n in 1..=40 {
            members.put(view(&format!("m{}", n % 20), n, MemberStatus::Alive));
        }
        members.put(view("m7", 3_000, MemberStatus::Dead));
        assert_eq!((members.list(true).len(), members.present()), (41, 40));
        assert_eq!(members.find("m7"), Some((LifeId(3_000), MemberStatus::Dead)));
        assert_eq!(members.find("m3"), Some((LifeId(23), MemberStatus::Alive)));
        members.remove(LifeId(3));
        assert_eq!(
            members.find("m3"),
            Some((LifeId(23), MemberStatus::Alive)),
            "a former life has gone"
        );
        members.set_rtt(LifeId(23), 5);
        assert_eq!(members.by_id("m3").unwrap().rtt_us, Some(5));
        members.put(view("m3", 23, MemberStatus::Left));
        assert_eq!((members.status(LifeId(23)), members.present()), (MemberStatus::Left, 38));
        for n in 1..=40 {
            assert_eq!(members.remove(LifeId(n)).is_some(), n != 3);
            assert!(members.get(LifeId(n)).is_none());
        }
        assert_eq!((members.list(true).len(), members.present(), members.find("m3")), (1, 0, None));
        assert_eq!(members.find("m7"), Some((LifeId(3_000), MemberStatus::Dead)));
    }
}
