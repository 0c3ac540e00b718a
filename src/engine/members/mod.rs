//! Who is known: the table of members and every index over it.
//!
//! [`Members`] owns the table, the hash ring of present members, the change log, the fingerprints
//! and the memory of departed lives, and keeps them consistent. It decides nothing: the room
//! [`crate::engine::membership`] does. It may use the logs and types of the store. No frames and no
//! timers.

mod brake;
pub(in crate::engine) mod change_log;
pub(in crate::engine) mod claim;
pub(in crate::engine) mod committed;
pub(in crate::engine) mod departed;
pub(crate) mod distance;
pub(in crate::engine) mod hosts;
pub(in crate::engine) mod member;
pub(in crate::engine) mod memory;
pub(in crate::engine) mod oversized;
pub(in crate::engine) mod peer;
pub(in crate::engine) mod registry;
pub(in crate::engine) mod ring;
pub(in crate::engine) mod role;
pub(in crate::engine) mod sums;
pub(in crate::engine) mod zones;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rand::seq::{IndexedRandom, SliceRandom};
use rand::{Rng, RngExt};

use crate::collections::hash::{HashMap, HashSet, IndexMap};
use crate::engine::link::outbox::Target;
use crate::engine::tuning::Tuning;
use crate::model::{Claim, Held, LifeId, MemberStatus, member_term};
use crate::store::members::MemberView;
use crate::store::members::contacts::Contacts;
use crate::time::Time;
use crate::wire::frame::DigestRow;
use change_log::ChangeLog;
use departed::Departed;
use member::Member;
use ring::Ring;
use role::Role;
use sums::Sums;
use zones::{ZoneId, Zones};

/// Number of unanswered requests from which a peer is picked rarely. One or two may be lost
/// packets.
const UNANSWERED_MAX: u8 = 3;

/// Such a peer is still picked at one in this many draws. More picks would notice its return
/// sooner, and waste more requests.
const SILENT_ONE_IN: u32 = 8;

/// Time since the last packet of a peer that is probably within reach. It spans five default probe
/// intervals, so that neighbors on the ring stay within it despite lost packets.
const HEARD_LATELY: Duration = Duration::from_secs(5);

/// Everything that is known about members.
pub(in crate::engine) struct Members {
    /// This node's own life.
    pub me: LifeId,
    /// Seed of the ring and the fingerprints: the tag of the cluster's name.
    cluster: u32,
    /// This node is the first row.
    table: IndexMap<LifeId, Member>,
    /// Highest number of members that the table has had.
    pub len_max: usize,
    /// See [`Tuning::shared_claims_members`].
    pub shared_from: usize,
    /// No member in the table has departed before this time.
    pub first_departure: Time,
    contacts: Arc<Contacts>,
    /// Present members.
    pub ring: Ring,
    /// Whether this node is among them.
    is_on_ring: bool,
    /// Present members by zone.
    pub zones: Zones,
    /// Members by their latest local change.
    pub changes: ChangeLog,
    sums: Sums,
    /// Lives whose state is gone.
    pub departed: Departed,
    /// Dead members, whether their state is here or they are only remembered.
    pub dead: Ring,
    /// Addresses of departed members whose state is here, and some more. They save a search of all
    /// members for each newcomer.
    pub vacated: HashSet<SocketAddr>,
    /// Members with entries that expire, by the next time.
    pub expiries: BTreeSet<(Time, LifeId)>,
    /// Ids with a ban in force.
    pub banned: HashSet<String>,
    /// What the registry has shown about the members.
    pub registry: registry::Findings,
    /// The hosts that elections watch.
    pub hosts: hosts::Hosts,
    /// Lives whose latest claim is tracked: this node notes which peers know it. The value is the
    /// number of rumors that wait for that.
    pub tracked: HashMap<LifeId, u32>,
    /// Smoothed round-trip time in this node's zone, for members without a measured one.
    local_rtt_us: Option<u32>,
    /// Whether a member has ever advertised an IPv4 address, and an IPv6 address.
    ip_versions: [bool; 2],
    /// Observers that this node serves. They are peers of sync, but no members.
    pub observers: IndexMap<LifeId, Member>,
    /// Owners of orphaned journals: lives that departed before this node knew them. Sync carries
    /// their entries, but they are no members.
    pub orphans: IndexMap<LifeId, Member>,
    /// The role of this node. Set it before the first row is added.
    pub role: Role,
    /// The member that serves this observer; 0 if there is none, or if this node is a member.
    pub server: LifeId,
}

impl Members {
    /// A table without members, not even this node.
    pub(super) fn new(me: LifeId, cluster: u32, contacts: Arc<Contacts>) -> Members {
        Members {
            me,
            cluster,
            table: IndexMap::default(),
            len_max: 0,
            shared_from: Tuning::default().shared_claims_members,
            first_departure: Time::NEVER,
            contacts,
            ring: Ring::new(cluster),
            is_on_ring: false,
            zones: Zones::default(),
            changes: ChangeLog::default(),
            sums: Sums::default(),
            departed: Departed::default(),
            dead: Ring::new(cluster),
            vacated: HashSet::default(),
            expiries: BTreeSet::new(),
            banned: HashSet::default(),
            hosts: hosts::Hosts::default(),
            registry: Default::default(),
            tracked: HashMap::default(),
            local_rtt_us: None,
            ip_versions: [false; 2],
            observers: IndexMap::default(),
            orphans: IndexMap::default(),
            role: Role::default(),
            server: LifeId::NONE,
        }
    }

    /// The member with this life, the observer that this node serves, or the owner of an orphaned
    /// journal.
    pub(super) fn get(&self, life: LifeId) -> Option<&Member> {
        self.table
            .get(&life)
            .or_else(|| self.observers.get(&life))
            .or_else(|| self.orphans.get(&life))
    }

    /// Like [`Members::get`], for writing.
    pub(super) fn get_mut(&mut self, life: LifeId) -> Option<&mut Member> {
        self.table
            .get_mut(&life)
            .or_else(|| self.observers.get_mut(&life))
            .or_else(|| self.orphans.get_mut(&life))
    }

    /// Whether this life is a member whose state is kept here, or an observer.
    pub(super) fn contains(&self, life: LifeId) -> bool {
        self.table.contains_key(&life) || self.observers.contains_key(&life)
    }

    /// This node.
    pub(super) fn local(&self) -> &Member {
        &self.table[0]
    }

    /// This node, for writing.
    pub(super) fn local_mut(&mut self) -> &mut Member {
        &mut self.table[0]
    }

    /// All members whose state is here, in no order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (LifeId, &Member)> {
        self.table.iter().map(|(life, member)| (*life, member))
    }

    /// All members but this node, in no order.
    pub(super) fn others(&self) -> impl Iterator<Item = (LifeId, &Member)> {
        self.iter().filter(|(life, _)| *life != self.me)
    }

    /// All lives but this node whose entries may be here: members and owners of orphaned journals.
    pub(super) fn other_owners(&self) -> impl Iterator<Item = (LifeId, &Member)> {
        self.others().chain(self.orphans.iter().map(|(life, member)| (*life, member)))
    }

    /// All peers for writing, in no order: the members whose state is here, and the observers.
    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Member> {
        self.table.values_mut().chain(self.observers.values_mut())
    }

    /// Number of members whose state is here.
    pub(super) fn len(&self) -> usize {
        self.table.len()
    }

    /// Whether this life has been a member here, so that its address is proven.
    pub(super) fn was_member(&self, life: LifeId) -> bool {
        self.contains(life) || self.departed.get(life).is_some_and(|d| d.is_proven)
    }

    /// Number of present members besides this node.
    pub(super) fn peer_count(&self) -> usize {
        self.ring.len() - usize::from(self.is_on_ring)
    }

    /// The claim about a life, whether its state is here or it is only remembered.
    pub(super) fn claim(&self, life: LifeId) -> Option<&Claim> {
        let peer = self.table.get(&life).or_else(|| self.observers.get(&life)).map(|m| &*m.claim);
        let departed = || self.departed.get(life).map(|d| &*d.claim);
        peer.or_else(departed).or_else(|| self.orphans.get(&life).map(|m| &*m.claim))
    }

    /// The claims about all lives that are or were members here, in no order.
    pub(super) fn proven_claims(&self) -> impl Iterator<Item = &Claim> {
        self.table.values().map(|m| &*m.claim).chain(self.departed.proven_claims())
    }

    /// Address and life of a member.
    pub(super) fn target(&self, life: LifeId) -> Option<Target> {
        self.get(life).map(|m| m.claim.target())
    }

    /// The member as hosts see it, its ban included.
    pub(super) fn view(&self, life: LifeId) -> Option<MemberView> {
        let member = self.get(life)?;
        let mut view = member.claim.view(member.peer.srtt_us(), life == self.me);
        view.banned = !self.banned.is_empty() && self.banned.contains(view.life.id.as_str());
        if view.banned && view.status.is_present() {
            view.status = MemberStatus::Banned;
        }
        Some(view)
    }

    /// What this node knows of a member and holds of its entries.
    pub(super) fn digest_row(&self, life: LifeId) -> Option<DigestRow> {
        let (claim, log) = (self.claim(life)?, self.get(life).map(|member| &member.log));
        Some(DigestRow {
            nonce: life,
            incarnation: claim.incarnation,
            status: claim.status,
            held: log.map_or_else(Held::default, |log| log.held().clone()),
            floor: log.map_or(0, |log| log.floor()),
            reset: log.and_then(|log| log.reset_pos()),
            part: log.and_then(|log| log.partial()),
            // Entries of a life without a log would be dropped here, and sent again and again.
            asked: log.is_none(),
        })
    }

    /// Rows of all lives in `lives` that are known.
    pub(super) fn digest_rows(&self, lives: &[LifeId]) -> Vec<DigestRow> {
        lives.iter().filter_map(|life| self.digest_row(*life)).collect()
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
        let partner = ring.at(((axis + n - rank) % n) as usize)?;
        self.get(partner)
            .filter(|m| partner != self.me && m.peer.contact().unanswered == 0)
            .map(|_| partner)
    }

    /// Updates the rings and the set of dead lives after a change of a claim. Returns whether the
    /// ring changed.
    pub(super) fn refresh(&mut self, life: LifeId) -> bool {
        let member = self.table.get(&life);
        let is_present = member.is_some_and(|m| self.is_counted(m));
        if life == self.me {
            self.is_on_ring = is_present;
        }
        let changed = if is_present { self.ring.insert(life) } else { self.ring.remove(life) };
        let zone = member.filter(|_| is_present).map(|m| ZoneId::of(&m.claim.contact));
        self.zones.put(&self.ring, life, zone);
        if let Some(address) = member.map(|m| m.claim.address) {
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
            let gone = self.table.values().filter(|m| !m.is_present());
            self.vacated = gone.map(|m| m.claim.address).collect();
        }
    }

    pub(super) fn refresh_dead(&mut self, life: LifeId) {
        let is_dead = self.claim(life).is_some_and(|claim| claim.status == MemberStatus::Dead);
        // Others may have made up a life that was never a member here. It is not contacted.
        if is_dead && self.was_member(life) {
            self.dead.insert(life);
        } else {
            self.dead.remove(life);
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
        let ring = &self.ring;
        if self.peer_count() <= n {
            return ring.iter().copied().filter(|life| *life != self.me).collect();
        }
        let mut picked: Vec<LifeId> = Vec::new();
        let mut second = Vec::new();
        for _ in 0..n * 4 + 4 {
            let Some(life) = ring.at(rng.random_range(0..ring.len())) else { continue };
            if life == self.me || picked.contains(&life) || second.contains(&life) {
                continue;
            }
            let Some(member) = self.get(life) else { continue };
            let is_silent = member.peer.contact().unanswered >= UNANSWERED_MAX
                && !rng.random_ratio(1, SILENT_ONE_IN);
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

    /// A random peer that satisfies `is` and has sent a packet lately. A node that is cut off from
    /// most members finds the others in this way.
    pub(super) fn pick_heard(
        &self,
        rng: &mut impl Rng,
        now: Time,
        is: impl Fn(&Member) -> bool,
    ) -> Option<LifeId> {
        let after = now.back(HEARD_LATELY);
        let heard = self.others().filter(|(_, m)| m.peer.contact().heard > after && is(m));
        heard.map(|(life, _)| life).collect::<Vec<_>>().choose(rng).copied()
    }

    /// Up to `n` present peers in random order.
    pub(super) fn shuffled_peers(&self, rng: &mut impl Rng, n: usize) -> Vec<LifeId> {
        let all: Vec<LifeId> = self.ring.iter().copied().collect();
        let mut peers: Vec<LifeId> = if all.len() <= n {
            all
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
            self.iter().filter(|(_, m)| self.is_counted(m)).map(|(life, _)| life).collect();
        let mut ring: Vec<LifeId> = self.ring.iter().copied().collect();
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
        self.check_sums()?;
        for (life, member) in self.iter() {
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
