//! Tracks the other participants of an election, and which of them have terminated.
//!
//! The member table is not enough, because it forgets departed members, and a voter matters for as
//! long as the configuration lists it. All times are those of the steady clock.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use rand::seq::SliceRandom;

use super::field::Field;
use super::granter::round_time;
use super::quorum::Evidence;
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::model::{LifeId, MemberStatus, Voters};
use crate::time::Time;
use crate::wire::frame::{VoterIdentity, VotersStep, VotersUpdate};

/// Bytes of identities in a frame. The longest ID fits, and the frame still fits one datagram.
const IDENTITIES_SIZE_MAX: usize = 300;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Liveness {
    Alive,
    Suspect,
    /// It is dead or unknown since then, but may be running behind a partition.
    Unreachable(Time),
    /// It has exited or is banned. Its lease, and so its work, may last until then.
    Terminated(Time),
    /// It has announced that it leaves without a lease.
    Retired,
}

/// A current or former candidate, or a voter.
#[derive(Debug)]
pub(super) struct Peer {
    /// `None` for a voter that departed before this node joined, until another member names it.
    pub identity: Option<VoterIdentity>,
    pub is_candidate: bool,
    /// It has published that it holds a configuration.
    pub has_voters: bool,
    /// The ID of its state directory, or 0.
    disk_id: u64,
    liveness: Liveness,
    /// The registry lets this node count it as terminated for now. Unlike an exit, that ends when
    /// it is listed again, so other members are not told.
    is_unlisted: bool,
    lease: Duration,
    /// Until when it still counts as a participant after it has deleted its election entries.
    counts_until: Time,
}

impl Peer {
    pub(super) fn is_alive(&self) -> bool {
        self.liveness == Liveness::Alive
    }

    pub(super) fn is_present(&self) -> bool {
        matches!(self.liveness, Liveness::Alive | Liveness::Suspect)
    }

    /// Whether it is present, and campaigns or holds a configuration.
    pub(super) fn participates(&self) -> bool {
        self.is_present() && (self.is_candidate || self.has_voters)
    }

    pub(super) fn is_unreachable(&self) -> bool {
        matches!(self.liveness, Liveness::Unreachable(_))
    }

    fn end_if_unreachable(&mut self, cx: &Context) {
        if self.is_unreachable() {
            let wait = self.lease.max(cx.settings.join_retry_max);
            self.liveness = Liveness::Terminated(cx.clocks.steady + wait);
        }
    }

    fn is_terminated(&self) -> bool {
        matches!(self.liveness, Liveness::Terminated(_) | Liveness::Retired)
    }

    /// When any lease that it held at its departure has expired.
    fn lease_end(&self) -> Option<Time> {
        match self.liveness {
            Liveness::Unreachable(since) => Some(since + self.lease),
            Liveness::Terminated(until) => Some(until),
            _ => None,
        }
    }

    fn may_hold_lease(&self, now: Time) -> bool {
        self.participates()
            || self.is_present() && now < self.counts_until
            || self.lease_end().is_some_and(|end| now < end)
    }

    fn refresh(&mut self, cx: &Context, life: LifeId) {
        let (now, claim) = (cx.clocks.steady, cx.members.claim(life));
        if let Some(claim) = claim {
            self.identity =
                Some(VoterIdentity { life, id: claim.life.id.clone(), address: claim.address });
        }
        let is_banned =
            self.identity.as_ref().is_some_and(|of| cx.members.banned.contains(of.id.as_str()));
        let timeout = cx.settings.voter_timeout;
        self.liveness = match (self.liveness, claim.filter(|_| !is_banned).map(|c| c.status)) {
            (Liveness::Retired, _) => Liveness::Retired,
            (_, Some(MemberStatus::Alive)) => Liveness::Alive,
            (_, Some(MemberStatus::Suspect)) => Liveness::Suspect,
            (Liveness::Terminated(until), _) => Liveness::Terminated(until),
            _ if is_banned || claim.is_some_and(|claim| !claim.is_cut_off()) => {
                Liveness::Terminated(now + self.lease)
            }
            (Liveness::Unreachable(since), _) if !timeout.is_zero() && since + timeout <= now => {
                Liveness::Terminated(since + self.lease)
            }
            (Liveness::Unreachable(since), _) => Liveness::Unreachable(since),
            _ => Liveness::Unreachable(now),
        };
        self.is_unlisted = !self.is_present() && cx.members.registry.has_ended(life, self.lease);
    }
}

/// Whether a running member has the ID or the address of a voter that has been unreachable `since`.
///
/// The member list alone does not prove that. Suppose that A restarts and becomes a voter while B
/// is paused. B then still lists A's old process as alive, and must not take it for the successor
/// of the new one. So the member must have been heard well after `since`, and is probed until then.
fn is_replaced(cx: &mut Context, voter: &VoterIdentity, since: Time) -> bool {
    let proven_from = cx.now.back(cx.clocks.steady.since(since)) + cx.settings.probe_timeout;
    let namesakes = cx.members.iter().filter(|(life, member)| {
        let claim = &member.claim;
        *life != voter.life
            && claim.status == MemberStatus::Alive
            && (claim.address == voter.address || claim.life.id == voter.id)
    });
    let (running, unproven): (Vec<_>, Vec<_>) = namesakes
        .map(|(life, member)| (life, member.peer.contact().heard))
        .partition(|(life, heard)| *life == cx.me() || *heard >= proven_from);
    unproven.into_iter().for_each(|(life, _)| cx.effects.push(Effect::NeedsProbe(life)));
    !running.is_empty()
}

/// The other participants of one election.
#[derive(Debug, Default)]
pub(super) struct Peers {
    all: BTreeMap<LifeId, Peer>,
    /// The longest lease of any participant so far. It stands in for leases that are unknown.
    lease_max: Duration,
    /// When another member last began to campaign.
    last_arrival: Time,
}

impl Peers {
    pub(super) fn iter(&self) -> impl Iterator<Item = (LifeId, &Peer)> {
        self.all.iter().map(|(life, peer)| (*life, peer))
    }

    pub(super) fn is_present(&self, life: LifeId) -> bool {
        self.all.get(&life).is_some_and(Peer::is_present)
    }

    /// `None` if the participant is forgotten.
    pub(super) fn has_terminated(&self, life: LifeId) -> Option<bool> {
        self.all.get(&life).map(Peer::is_terminated)
    }

    pub(super) fn address(&self, life: LifeId) -> Option<SocketAddr> {
        Some(self.all.get(&life)?.identity.as_ref()?.address)
    }

    pub(super) fn disk_id(&self, life: LifeId) -> u64 {
        self.all.get(&life).map_or(0, |peer| peer.disk_id)
    }

    pub(super) fn lease_max(&self) -> Duration {
        self.lease_max
    }

    /// The lease of a participant, or zero if it is this node or is forgotten.
    pub(super) fn lease_of(&self, life: LifeId) -> Duration {
        self.all.get(&life).map(|peer| peer.lease).unwrap_or_default()
    }

    pub(super) fn note_lease(&mut self, lease: Duration) {
        self.lease_max = self.lease_max.max(lease);
    }

    fn track(&mut self, life: LifeId) -> &mut Peer {
        self.all.entry(life).or_insert(Peer {
            identity: None,
            is_candidate: false,
            has_voters: false,
            disk_id: 0,
            liveness: Liveness::Suspect,
            is_unlisted: false,
            lease: self.lease_max,
            counts_until: Time::default(),
        })
    }

    /// Follows the published entries, the configuration and the member table.
    pub(super) fn refresh(&mut self, cx: &Context, field: &Field, voters: &Voters) {
        let now = cx.clocks.steady;
        let is_known = |life| self.all.get(&life).is_some_and(|peer| peer.is_candidate);
        if !field.others.iter().all(|other| is_known(other.life())) {
            self.last_arrival = now;
        }
        for peer in self.all.values_mut() {
            // A leaving leader A deletes its entries before it announces its departure. If B has
            // missed A's retirement, B does not know A's last term, and only the wall clock makes
            // B's term higher. So B's winning round must start at least one lease from now.
            if peer.participates() {
                peer.counts_until = now + peer.lease + round_time(self.lease_max);
            }
            peer.is_candidate = false;
            peer.has_voters = false;
        }
        for (published, is_candidate) in [(&field.holders, false), (&field.others, true)] {
            for other in published {
                self.note_lease(other.options.lease);
                let peer = self.track(other.life());
                peer.lease = other.options.lease;
                peer.disk_id = other.history.disk_id;
                peer.is_candidate |= is_candidate;
                peer.has_voters |= !is_candidate;
            }
        }
        voters.iter().filter(|life| *life != cx.me()).for_each(|life| _ = self.track(life));
        self.all.retain(|life, peer| {
            peer.refresh(cx, *life);
            let member = cx.members.get(*life);
            member.is_some_and(|member| member.is_present() || !peer.is_terminated())
                || voters.contains(*life)
                || peer.may_hold_lease(now)
        });
    }

    /// Whether another member has begun to campaign since `time`, and there are now at least
    /// `count` current or former candidates besides this node.
    pub(super) fn is_outnumbered(&self, time: Time, count: usize) -> bool {
        self.last_arrival >= time && self.all.len() >= count
    }

    pub(super) fn on_retired(&mut self, life: LifeId) {
        self.track(life).liveness = Liveness::Retired;
    }

    /// Builds the `VOTERS` frames with what this node knows about the voters. The receiver cannot
    /// meet the voters that are not alive, so there are enough frames to name them all. A query is
    /// a single frame, because each query gets a reply.
    pub(super) fn report(
        &self,
        cx: &mut Context,
        name: &str,
        step: VotersStep,
        voters: &Voters,
    ) -> Vec<VotersUpdate> {
        let (mut terminated, mut expired, mut others) = (0, 0, Vec::new());
        for (at, life) in voters.iter().enumerate() {
            match self.all.get(&life) {
                Some(peer) if peer.is_terminated() => {
                    terminated |= 1 << at;
                    expired |= u64::from(!peer.may_hold_lease(cx.clocks.steady)) << at;
                }
                peer => others.extend(peer),
            }
        }
        // Repeated queries then collect the identities that are left out.
        others.shuffle(&mut cx.rng);
        others.sort_by_key(|peer| peer.is_alive());
        let named =
            others.iter().filter_map(|peer| Some((peer.identity.as_ref()?, peer.is_alive())));
        let mut named = named.peekable();
        let mut frames = Vec::new();
        loop {
            let (mut size, mut identities) = (0, Vec::new());
            while let Some((identity, _)) = named.next_if(|(identity, _)| {
                size += VoterIdentity::OVERHEAD + identity.id.as_str().len();
                size <= IDENTITIES_SIZE_MAX
            }) {
                identities.push(identity.clone());
            }
            debug_assert!(!identities.is_empty() || named.peek().is_none(), "any identity fits");
            let (name, voters) = (name.to_owned(), voters.clone());
            frames.push(VotersUpdate {
                name,
                step,
                voters,
                terminated,
                expired,
                identities,
                registry: None,
            });
            if step == VotersStep::Query || named.peek().is_none_or(|(_, is_alive)| *is_alive) {
                return frames;
            }
        }
    }

    /// Learns about departed voters from another member. Suppose that A crashes, and a rollout
    /// replaces B and C before either is elected. Their successors have never met A, and would wait
    /// for it for ever.
    pub(super) fn merge(&mut self, now: Time, update: &VotersUpdate) {
        for identity in &update.identities {
            if let Some(peer) = self.all.get_mut(&identity.life) {
                peer.identity.get_or_insert_with(|| identity.clone());
            }
        }
        for (at, life) in update.voters.iter().enumerate() {
            let Some(peer) = self.all.get_mut(&life) else { continue };
            let has = |bits: u64| bits >> at & 1 == 1;
            peer.liveness = match peer.liveness {
                Liveness::Unreachable(_) | Liveness::Terminated(_) if has(update.expired) => {
                    Liveness::Terminated(now)
                }
                Liveness::Unreachable(_) if has(update.terminated) => {
                    Liveness::Terminated(now + peer.lease)
                }
                unchanged => unchanged,
            };
        }
    }

    /// The voters that are neither present nor known to have terminated.
    pub(super) fn unreachable<'a>(
        &'a self,
        voters: &'a Voters,
    ) -> impl Iterator<Item = (LifeId, &'a Peer)> {
        self.iter().filter(|(life, peer)| {
            peer.is_unreachable() && !peer.is_unlisted && voters.contains(*life)
        })
    }

    /// Whether a voter is suspect or unreachable.
    pub(super) fn has_silent_voter(&self, voters: &Voters) -> bool {
        let is_suspect =
            |life| self.all.get(&life).is_some_and(|it| it.liveness == Liveness::Suspect);
        voters.iter().any(is_suspect) || self.unreachable(voters).next().is_some()
    }

    /// Checks whether unreachable voters have exited. The failure detector loses interest in a dead
    /// member, so it would miss a hung process that its supervisor kills later.
    pub(super) fn probe(&mut self, cx: &mut Context, voters: &Voters) {
        let known = self.unreachable(voters).filter_map(|(_, peer)| match peer.liveness {
            Liveness::Unreachable(since) => Some((peer.identity.clone()?, since)),
            _ => None,
        });
        for (voter, since) in known.collect::<Vec<_>>() {
            if is_replaced(cx, &voter, since) {
                self.on_refused(cx, voter.address);
            } else if cx.settings.tcp_probes {
                let target = Target { address: voter.address, nonce: voter.life };
                cx.connect(target, cx.settings.probe_timeout);
            }
        }
    }

    /// Notes that the process that had an address is gone. It exited while it was unreachable, so
    /// it may have successors that this node must first find through its seeds.
    pub(super) fn on_refused(&mut self, cx: &Context, address: SocketAddr) {
        for peer in self.all.values_mut() {
            let was_there = peer.identity.as_ref().is_some_and(|known| known.address == address);
            if was_there {
                peer.end_if_unreachable(cx);
            }
        }
    }

    /// Retires voters by their instance IDs, which is all that is known of a voter that was lost
    /// together with the leader that had just added it.
    pub(super) fn retire_unidentified(&mut self, cx: &Context, ids: &[String]) {
        for (life, peer) in &mut self.all {
            if peer.identity.is_none() && ids.contains(&format!("{life:?}")) {
                peer.end_if_unreachable(cx);
            }
        }
    }

    pub(super) fn evidence(&self, now: Time) -> Evidence {
        let lives = |is: &dyn Fn(&Peer) -> bool| {
            self.iter().filter(|(_, peer)| is(peer)).map(|(life, _)| life).collect()
        };
        Evidence {
            terminated: lives(&|peer| peer.is_terminated() || peer.is_unlisted),
            participants: lives(&|peer| peer.may_hold_lease(now)),
            ..Evidence::default()
        }
    }

    /// When the leases of all terminated voters have expired.
    pub(super) fn terminated_until(&self, voters: &Voters) -> Time {
        let peers = voters.iter().filter_map(|life| self.all.get(&life));
        let ends = peers.filter(|peer| peer.is_terminated()).filter_map(Peer::lease_end);
        ends.max().unwrap_or_default()
    }

    /// When the lease of the next departed participant expires.
    pub(super) fn next_lease_end(&self, now: Time) -> Option<Time> {
        self.all.values().filter_map(Peer::lease_end).filter(|end| now < *end).min()
    }
}
