//! Tracks the other participants of an election, and which of them have terminated.
//!
//! The member table is not enough, because it forgets departed members, and a voter matters for as
//! long as the configuration lists it. All times are those of the steady clock.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use super::field::Field;
use super::quorum::Evidence;
use crate::engine::context::Context;
use crate::engine::discovery::leave::is_cut_off;
use crate::engine::link::outbox::Target;
use crate::engine::membership::removal::latest_life;
use crate::model::{Contact, LifeId, MemberStatus, Voters};
use crate::time::Time;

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
    /// `None` for a voter that departed before this node joined.
    pub contact: Option<triomphe::Arc<Contact>>,
    pub is_candidate: bool,
    /// It has published that it holds a configuration.
    pub has_voters: bool,
    liveness: Liveness,
    lease: Duration,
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
        self.participates() || self.lease_end().is_some_and(|end| now < end)
    }

    fn refresh(&mut self, cx: &Context, life: LifeId) {
        let (now, claim) = (cx.clocks.steady, cx.members.claim(life));
        if let Some(claim) = claim {
            self.contact = Some(claim.contact.clone());
        }
        let is_banned =
            self.contact.as_ref().is_some_and(|c| cx.members.banned.contains(c.life.id.as_str()));
        let timeout = cx.settings.voter_timeout;
        self.liveness = match (self.liveness, claim.filter(|_| !is_banned).map(|c| c.status)) {
            (Liveness::Retired, _) => Liveness::Retired,
            (_, Some(MemberStatus::Alive)) => Liveness::Alive,
            (_, Some(MemberStatus::Suspect)) => Liveness::Suspect,
            (Liveness::Terminated(until), _) => Liveness::Terminated(until),
            _ if is_banned || claim.is_some_and(|claim| !is_cut_off(claim)) => {
                Liveness::Terminated(now + self.lease)
            }
            (Liveness::Unreachable(since), _) if !timeout.is_zero() && since + timeout <= now => {
                Liveness::Terminated(since + self.lease)
            }
            (Liveness::Unreachable(since), _) => Liveness::Unreachable(since),
            _ => Liveness::Unreachable(now),
        };
    }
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

    pub(super) fn lease_max(&self) -> Duration {
        self.lease_max
    }

    pub(super) fn note_lease(&mut self, lease: Duration) {
        self.lease_max = self.lease_max.max(lease);
    }

    fn track(&mut self, life: LifeId) -> &mut Peer {
        self.all.entry(life).or_insert(Peer {
            contact: None,
            is_candidate: false,
            has_voters: false,
            liveness: Liveness::Suspect,
            lease: self.lease_max,
        })
    }

    /// Follows the published entries, the configuration and the member table.
    pub(super) fn refresh(&mut self, cx: &Context, field: &Field, voters: &Voters) {
        let now = cx.clocks.steady;
        let is_known = |life| self.all.get(&life).is_some_and(|peer| peer.is_candidate);
        if !field.others.iter().all(|other| is_known(other.life())) {
            self.last_arrival = now;
        }
        self.all
            .values_mut()
            .for_each(|peer| (peer.is_candidate, peer.has_voters) = (false, false));
        for (published, is_candidate) in [(&field.holders, false), (&field.others, true)] {
            for other in published {
                self.note_lease(other.options.lease);
                let peer = self.track(other.life());
                peer.lease = other.options.lease;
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

    /// The field `terminated` of `VOTERS`.
    pub(super) fn terminated_bits(&self, now: Time, voters: &Voters) -> u64 {
        let is_gone = |life: &LifeId| {
            self.all.get(life).is_some_and(|peer| peer.is_terminated() && !peer.may_hold_lease(now))
        };
        voters.iter().enumerate().filter(|(_, life)| is_gone(life)).map(|(at, _)| 1 << at).sum()
    }

    /// Learns from another member which voters have terminated. A node that joined later has no
    /// other way to find out.
    pub(super) fn merge_terminated(&mut self, now: Time, voters: &Voters, bits: u64) {
        for (_, life) in voters.iter().enumerate().filter(|(at, _)| bits >> at & 1 == 1) {
            if let Some(peer) = self.all.get_mut(&life).filter(|peer| peer.lease_end().is_some()) {
                peer.liveness = Liveness::Terminated(now);
            }
        }
    }

    /// The voters that are neither present nor known to have terminated.
    pub(super) fn unreachable<'a>(
        &'a self,
        voters: &'a Voters,
    ) -> impl Iterator<Item = (LifeId, &'a Peer)> {
        self.iter().filter(|(life, peer)| {
            matches!(peer.liveness, Liveness::Unreachable(_)) && voters.contains(*life)
        })
    }

    /// Checks whether unreachable voters have exited. The failure detector loses interest in a dead
    /// member, so it would miss a hung process that its supervisor kills later.
    pub(super) fn probe(&mut self, cx: &mut Context, voters: &Voters) {
        let contacts = self.unreachable(voters).filter_map(|(_, peer)| peer.contact.clone());
        for contact in contacts.collect::<Vec<_>>() {
            let Contact { life, address, .. } = &*contact;
            let is_replaced = latest_life(cx, life.id.as_str()).is_some_and(|l| l != life.nonce)
                || cx.members.iter().any(|(_, member)| {
                    member.claim.status == MemberStatus::Alive && member.claim.address == *address
                });
            if is_replaced {
                self.on_refused(cx.clocks.steady, *address);
            } else if cx.settings.tcp_probes {
                let to = Target { address: *address, nonce: life.nonce };
                cx.connect(to, cx.settings.probe_timeout);
            }
        }
    }

    /// Notes that the process that had an address is gone.
    pub(super) fn on_refused(&mut self, now: Time, address: SocketAddr) {
        for peer in self.all.values_mut() {
            let was_there = peer.contact.as_ref().is_some_and(|contact| contact.address == address);
            if was_there && matches!(peer.liveness, Liveness::Unreachable(_)) {
                peer.liveness = Liveness::Terminated(now + peer.lease);
            }
        }
    }

    pub(super) fn evidence(&self, now: Time, may_bootstrap: bool) -> Evidence {
        let lives = |is: &dyn Fn(&Peer) -> bool| {
            self.iter().filter(|(_, peer)| is(peer)).map(|(life, _)| life).collect()
        };
        Evidence {
            terminated: lives(&Peer::is_terminated),
            participants: lives(&|peer| peer.may_hold_lease(now)),
            may_bootstrap,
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
