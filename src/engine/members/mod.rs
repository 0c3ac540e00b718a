//! Who is known: the table of members and every index over it.
//!
//! [`Members`] owns the table, the hash ring of present members, the change log, the fingerprints
//! and the memory of departed lives, and keeps them consistent. It decides nothing: the room
//! [`crate::engine::membership`] does. It may use the logs and types of the store. No frames and no
//! timers.

mod address_filter;
pub(in crate::engine) mod backlog;
mod brake;
pub(in crate::engine) mod change_log;
pub(in crate::engine) mod claim;
pub(in crate::engine) mod committed;
pub(in crate::engine) mod departed;
mod distance;
pub(in crate::engine) mod following;
pub(in crate::engine) mod member;
pub(in crate::engine) mod peer;
pub(in crate::engine) mod repeat_guard;
pub(in crate::engine) mod ring;
pub(in crate::engine) mod unproven;
pub(in crate::engine) mod zones;

use std::collections::BTreeSet;

use rand::Rng;
use rand::seq::SliceRandom;

use crate::collections::hash::{HashMap, HashSet};
use crate::collections::life_map::LifeMap;
use crate::engine::outbox::Target;
use crate::model::{Held, LifeId, MemberStatus, Roots, member_term, state_term};
use crate::store::members::MemberView;
use crate::time::Time;
use crate::wire::frame::DigestRow;
use address_filter::AddressFilter;
use backlog::Backlog;
use change_log::ChangeLog;
use claim::Claim;
use departed::Departed;
use following::Following;
use member::Member;
use ring::Ring;
use unproven::Unproven;
use zones::{ZoneId, Zones};

/// Peers that have not answered this many requests are picked rarely.
const UNANSWERED_MAX: u8 = 3;

/// Everything that is known about members.
pub(in crate::engine) struct Members {
    /// This node's own life.
    pub me: LifeId,
    cluster: u32,
    table: LifeMap<Member>,
    /// Present members.
    pub ring: Ring,
    /// Present members by zone.
    pub zones: Zones,
    /// Members by their latest local change.
    pub changes: ChangeLog,
    fingerprints: Roots,
    /// Records that do not count yet.
    pub unproven: Unproven,
    /// Lives whose state is gone.
    pub departed: Departed,
    /// Former members that count as dead, with their state here or only remembered.
    pub dead: BTreeSet<LifeId>,
    /// Addresses of departed members whose state is here, and some more.
    pub vacated: AddressFilter,
    /// Time of the last revival.
    pub revived_at: Time,
    /// Members with entries that expire, by the next time.
    pub expiries: BTreeSet<(Time, LifeId)>,
    /// Logs that are changed in pieces.
    pub backlog: Backlog,
    /// Ids with a ban in force.
    pub banned: HashSet<String>,
    /// Lives whose latest claim is tracked: this node notes which peers know it. The value is the
    /// number of rumors that wait for that.
    pub tracked: HashMap<LifeId, u32>,
    /// Smoothed round-trip time in this node's zone, for members without a measured one.
    local_rtt_us: Option<u32>,
    /// Whether a member has ever advertised an IPv4 address, and an IPv6 address.
    ip_versions: [bool; 2],
    /// Observers that this node serves. They are peers of sync, but no members.
    pub observers: LifeMap<Member>,
    /// What an observer knows of the member that serves it. `None`: this node is a member.
    pub following: Option<Following>,
}

impl Members {
    /// A table without members, not even this node.
    pub(super) fn new(me: LifeId, cluster: u32) -> Members {
        Members {
            me,
            cluster,
            table: LifeMap::default(),
            ring: Ring::new(cluster),
            zones: Zones::default(),
            changes: ChangeLog::default(),
            fingerprints: Roots::default(),
            unproven: Unproven::default(),
            departed: Departed::default(),
            dead: BTreeSet::new(),
            vacated: AddressFilter::default(),
            revived_at: Time::default(),
            expiries: BTreeSet::new(),
            backlog: Backlog::default(),
            banned: HashSet::default(),
            tracked: HashMap::default(),
            local_rtt_us: None,
            ip_versions: [false; 2],
            observers: LifeMap::default(),
            following: None,
        }
    }

    /// The member with this life, or the observer that this node serves.
    pub(super) fn get(&self, life: LifeId) -> Option<&Member> {
        self.table.get(&life).or_else(|| self.observers.get(&life))
    }

    /// Like [`Members::get`], for writing. Call [`Members::refresh`] after a change of a member's
    /// status.
    pub(super) fn get_mut(&mut self, life: LifeId) -> Option<&mut Member> {
        self.table.get_mut(&life).or_else(|| self.observers.get_mut(&life))
    }

    /// Whether the state of this life is kept here.
    pub(super) fn contains(&self, life: LifeId) -> bool {
        self.table.contains_key(&life) || self.observers.contains_key(&life)
    }

    /// Whether this node is an observer, and no member.
    pub(super) fn observes(&self) -> bool {
        self.following.is_some()
    }

    /// Whether a life is an observer: this node, or one that it serves.
    pub(super) fn is_observer(&self, life: LifeId) -> bool {
        self.observes() && life == self.me || self.observers.contains_key(&life)
    }

    /// This node.
    pub(super) fn local(&self) -> &Member {
        self.table
            .get(&self.me)
            .expect("this node is among its members from the first line of Engine::new on")
    }

    /// This node, for writing.
    pub(super) fn local_mut(&mut self) -> &mut Member {
        self.table
            .get_mut(&self.me)
            .expect("this node is among its members from the first line of Engine::new on")
    }

    /// All members whose state is here, in no order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (LifeId, &Member)> {
        self.table.iter().map(|(life, member)| (*life, member))
    }

    /// All members but this node, in no order.
    pub(super) fn others(&self) -> impl Iterator<Item = (LifeId, &Member)> {
        self.iter().filter(|(life, _)| *life != self.me)
    }

    /// All peers for writing, in no order: the members whose state is here, and the observers.
    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Member> {
        self.table.values_mut().chain(self.observers.values_mut())
    }

    /// Number of members whose state is here.
    pub(super) fn len(&self) -> usize {
        self.table.len()
    }

    /// Whether a record of this life waits for a proof of its address.
    pub(super) fn is_waiting(&self, life: LifeId) -> bool {
        self.unproven.contains(life)
    }

    /// Whether this life has been a member here, so that its address is proven.
    pub(super) fn was_member(&self, life: LifeId) -> bool {
        self.contains(life) || self.departed.get(life).is_some_and(|d| d.is_proven)
    }

    /// Number of present members besides this node.
    pub(super) fn peer_count(&self) -> usize {
        self.ring.len() - usize::from(self.ring.contains(self.me))
    }

    /// The claim about a life, whether its state is here or it is only remembered.
    pub(super) fn claim(&self, life: LifeId) -> Option<&Claim> {
        self.get(life).map(|m| &m.claim).or_else(|| self.departed.get(life).map(|d| &d.claim))
    }

    /// Address and life of a member.
    pub(super) fn target(&self, life: LifeId) -> Option<Target> {
        self.get(life).map(|m| m.claim.target())
    }

    /// The member as hosts see it, its ban included.
    pub(super) fn view(&self, life: LifeId) -> Option<MemberView> {
        let member = self.get(life)?;
        let mut view = member.claim.view(member.peer.srtt_us(), life == self.me);
        view.banned = self.banned.contains(view.life.id.as_str());
        if view.banned && view.status.is_present() {
            view.status = MemberStatus::Banned;
        }
        Some(view)
    }

    /// What this node knows of a member and holds of its entries.
    pub(super) fn digest_row(&self, life: LifeId) -> Option<DigestRow> {
        let (claim, log) = match self.get(life) {
            Some(member) => (&member.claim, Some(&member.log)),
            None => (&self.departed.get(life)?.claim, None),
        };
        Some(DigestRow {
            nonce: life,
            incarnation: claim.incarnation,
            status: claim.status,
            held: log.map_or_else(Held::default, |log| log.held().clone()),
            floor: log.map_or(0, |log| log.floor()),
            reset: log.and_then(|log| log.reset_pos()),
            part: log.and_then(|log| log.partial()),
            asked: false,
        })
    }

    /// Rows of all lives in `lives` that are known.
    pub(super) fn digest_rows(&self, lives: &[LifeId]) -> Vec<DigestRow> {
        lives.iter().filter_map(|life| self.digest_row(*life)).collect()
    }

    /// Fingerprints over all present members.
    pub(super) fn fingerprints(&self) -> Roots {
        self.fingerprints
    }

    /// Equal digests prove that two nodes know the same members and hold the same of their entries.
    pub(super) fn digest(&self) -> u64 {
        self.fingerprints.digest()
    }

    /// The fingerprints that this node would have if it knew and held what the rows state.
    pub(super) fn fingerprints_with(&self, rows: &[DigestRow]) -> Roots {
        let mut sum = self.fingerprints;
        for row in rows {
            let ours = self.get(row.nonce).map_or_else(Roots::default, |m| m.terms);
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

    /// The peer in this node's zone to compare with while all members are thought to be equal.
    ///
    /// Equal members form pairs: each member with the one at the mirrored place of the ring, about
    /// an axis that follows from the fingerprints. So one comparison serves two members, and each
    /// change forms other pairs. A member on the axis has no partner.
    pub(super) fn partner(&self) -> Option<LifeId> {
        let ring = self.local_ring()?;
        let n = ring.len() as u64;
        let rank = ring.rank(self.me) as u64;
        let axis = member_term(self.cluster, LifeId(self.digest()), 0) % n;
        let partner = *ring.members().get(((axis + n - rank) % n) as usize)?;
        self.get(partner).filter(|m| partner != self.me && m.peer.unanswered == 0).map(|_| partner)
    }

    /// Adds a member. The caller reports it.
    pub(super) fn insert(&mut self, claim: Claim) {
        self.table.insert(Member::new(claim));
    }

    /// Removes a member that is no longer on the ring.
    pub(super) fn remove(&mut self, life: LifeId) -> Option<Member> {
        let member = self.table.remove(&life)?;
        self.changes.forget(member.position);
        if let Some(at) = member.log.noted_expiry {
            self.expiries.remove(&(at, life));
        }
        Some(member)
    }

    /// Updates the rings and the set of dead lives after a change of a claim. Returns whether the
    /// ring changed.
    pub(super) fn refresh(&mut self, life: LifeId) -> bool {
        let is_present = self.is_counted(life);
        let changed = if is_present { self.ring.insert(life) } else { self.ring.remove(life) };
        let zone = self.get(life).filter(|_| is_present).map(|m| ZoneId::of(&m.claim.contact));
        self.zones.put(&self.ring, life, zone);
        if let Some(address) = self.table.get(&life).map(|m| m.claim.address) {
            self.ip_versions[usize::from(address.is_ipv6())] = true;
            if !is_present {
                self.vacated.insert(address);
            }
        }
        self.refresh_dead(life);
        changed
    }

    /// Removes addresses from `vacated` if most of their members are removed or present again.
    pub(super) fn prune_vacated(&mut self) {
        if self.vacated.len() > 2 * (self.table.len() - self.ring.len()) {
            self.vacated = AddressFilter::default();
            for member in self.table.values().filter(|m| !m.is_present()) {
                self.vacated.insert(member.claim.address);
            }
        }
    }

    /// Whether a life is a present member. An observer is none.
    fn is_counted(&self, life: LifeId) -> bool {
        self.table.get(&life).is_some_and(Member::is_present) && !self.is_observer(life)
    }

    pub(super) fn refresh_dead(&mut self, life: LifeId) {
        let is_dead = self.claim(life).is_some_and(|claim| claim.status == MemberStatus::Dead);
        // Others may have made up a life that was never a member here. It is not contacted.
        if is_dead && self.was_member(life) {
            self.dead.insert(life);
        } else {
            self.dead.remove(&life);
        }
    }

    /// Updates fingerprints and change log after a change of a member's claim or entries.
    pub(super) fn note_change(&mut self, life: LifeId) {
        self.refresh_terms(life);
        if let Some(member) = self.table.get_mut(&life) {
            member.position = self.changes.note(life, member.position);
        }
    }

    pub(super) fn refresh_terms(&mut self, life: LifeId) {
        let Some(member) = self.table.get(&life) else { return };
        let terms = if self.is_counted(life) {
            self.terms(life, member.log.held(), member.claim.incarnation)
        } else {
            Roots::default()
        };
        let old = member.terms;
        self.fingerprints = self.fingerprints.replace(old, terms);
        if let Some(member) = self.table.get_mut(&life) {
            member.terms = terms;
        }
    }

    /// Updates the index of expiries after a change of a member's entries.
    pub(super) fn refresh_expiry(&mut self, life: LifeId) {
        let Some(member) = self.table.get_mut(&life) else { return };
        let next = member.log.next_expiry();
        if member.log.noted_expiry == next {
            return;
        }
        if let Some(old) = std::mem::replace(&mut member.log.get_or_alloc().noted_expiry, next) {
            self.expiries.remove(&(old, life));
        }
        if let Some(next) = next {
            self.expiries.insert((next, life));
        }
    }

    /// Up to `n` random present peers. Peers that satisfy `prefer` come first. Follows kRandomNodes
    /// of memberlist.
    pub(super) fn pick_peers(
        &self,
        rng: &mut impl Rng,
        n: usize,
        prefer: impl Fn(&Member) -> bool,
    ) -> Vec<LifeId> {
        let ring = self.ring.members();
        if self.peer_count() <= n {
            return ring.iter().copied().filter(|life| *life != self.me).collect();
        }
        let mut picked: Vec<LifeId> = Vec::new();
        let mut second = Vec::new();
        for _ in 0..n * 4 + 4 {
            let life = ring[rng.random_range(0..ring.len())];
            if life == self.me || picked.contains(&life) || second.contains(&life) {
                continue;
            }
            let Some(member) = self.get(life) else { continue };
            // A peer that has been silent for long is still tried now and then.
            let is_silent = member.peer.unanswered >= UNANSWERED_MAX && !rng.random_ratio(1, 8);
            if prefer(member) && !is_silent {
                picked.push(life);
            } else {
                second.push(life);
            }
            if picked.len() == n {
                return picked;
            }
        }
        second.truncate(n - picked.len());
        picked.extend(second);
        picked
    }

    /// Up to `n` present peers in random order.
    pub(super) fn shuffled_peers(&self, rng: &mut impl Rng, n: usize) -> Vec<LifeId> {
        let all = self.ring.members();
        let mut peers: Vec<LifeId> = if all.len() <= n {
            all.to_vec()
        } else {
            rand::seq::index::sample(rng, all.len(), n).into_iter().map(|at| all[at]).collect()
        };
        peers.retain(|life| *life != self.me);
        peers.shuffle(rng);
        peers
    }

    /// Checks every index against the table. For the simulator.
    pub(super) fn check_invariants(&self) -> Result<(), String> {
        let mut present: Vec<LifeId> =
            self.iter().map(|(life, _)| life).filter(|life| self.is_counted(*life)).collect();
        let mut ring = self.ring.members().to_vec();
        present.sort_unstable();
        ring.sort_unstable();
        if present != ring {
            return Err(format!(
                "the ring has {} members, {} are present",
                ring.len(),
                present.len()
            ));
        }
        let zone = |life: &LifeId| Some((*life, ZoneId::of(&self.get(*life)?.claim.contact)));
        if !self.zones.agree_with(&ring.iter().filter_map(zone).collect::<Vec<_>>()) {
            return Err("the zones differ from the tags of the members".to_owned());
        }
        let sum = self
            .iter()
            .fold(Roots::default(), |sum, (_, m)| sum.replace(Roots::default(), m.terms));
        if sum != self.fingerprints {
            return Err("the fingerprints differ from the sum of their terms".to_owned());
        }
        for (life, member) in self.iter() {
            if self.is_counted(life)
                && member.terms != self.terms(life, member.log.held(), member.claim.incarnation)
            {
                return Err(format!("the fingerprint of {life:?} is out of date"));
            }
            if member.is_present() && self.departed.get(life).is_some() {
                return Err(format!("{life:?} is present and remembered as departed"));
            }
            if member.log.noted_expiry.is_some_and(|at| !self.expiries.contains(&(at, life))) {
                return Err(format!("the expiry of {life:?} is not in the index"));
            }
        }
        let is_dead = |life: &LifeId| {
            self.claim(*life).is_some_and(|claim| claim.status == MemberStatus::Dead)
        };
        if !self.dead.iter().all(is_dead) {
            return Err("a life counts as dead that is not".to_owned());
        }
        self.departed.check_invariants()
    }
}
