//! Tracks the other members that obey this node's registry, and for how long it has dropped them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use super::statement;
use crate::engine::context::Context;
use crate::engine::members::registry::Registration;
use crate::model::{LifeId, Listing, MemberId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::VotersUpdate;

/// Maximum number of witnesses that are remembered. A single witness ends the trust.
const WITNESSES_MAX: usize = 64;

#[derive(Clone, Copy, Debug)]
enum Presence {
    NeverListed,
    Listed,
    Absent {
        /// The length of the absence, without the time in which lookups proved nothing.
        proven: Duration,
        counted_until: Time,
        /// Since when the member has been both absent and alive.
        alive_since: Option<Time>,
    },
}

/// The last complete answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Answer<'a> {
    pub listing: &'a Listing,
    /// It is no older than a cached answer can be.
    pub is_recent: bool,
}

#[derive(Debug)]
struct Witness {
    id: MemberId,
    label: String,
}

#[derive(Debug)]
struct Registrant {
    address: SocketAddr,
    /// How often it has been listed again after a drop.
    returns: u64,
    presence: Presence,
    /// Another member reports that its registry has listed this member together with these
    /// addresses. That counts once this node's registry lists one of them, because in another
    /// namespace or data center, the same name is another registry.
    listed_with: Vec<SocketAddr>,
}

impl Registrant {
    fn new(address: SocketAddr, returns: u64) -> Registrant {
        Registrant { address, returns, presence: Presence::NeverListed, listed_with: Vec::new() }
    }

    /// Notes whether an answer lists this member, or confirms the report about it.
    ///
    /// Suppose that B takes over A's address during a name server outage. The last answer has that
    /// address, but B has never seen itself listed, and so would not stop when it is dropped.
    fn note_listing(&mut self, Answer { listing, is_recent }: Answer<'_>) {
        let mut addresses = self.listed_with.iter().chain(is_recent.then_some(&self.address));
        if !self.was_listed() && addresses.any(|address| listing.contains(*address)) {
            self.presence = Presence::Listed;
        }
    }

    fn was_listed(&self) -> bool {
        !matches!(self.presence, Presence::NeverListed)
    }

    fn registration(&self) -> Registration {
        Registration { address: self.address, was_listed: self.was_listed() }
    }
}

fn is_alive(cx: &Context, life: LifeId) -> bool {
    cx.members.claim(life).is_some_and(|claim| claim.status == MemberStatus::Alive)
}

#[derive(Debug, Default)]
pub(super) struct Registrants {
    all: BTreeMap<LifeId, Registrant>,
    /// The members that kept running after the registry dropped them. They show that it filters by
    /// health, so it may also drop the other side of a partition.
    witnesses: BTreeMap<LifeId, Witness>,
}

impl Registrants {
    /// Follows the member table and the statements.
    pub(super) fn refresh(&mut self, cx: &Context, name: &str, voters: &BTreeSet<LifeId>) {
        for (life, member) in cx.members.others() {
            let Some(returns) = statement::returns(cx, life, name) else { continue };
            let address = member.claim.address;
            let new = || Registrant::new(address, returns);
            let known = self.all.entry(life).or_insert_with(new);
            if known.address != address {
                *known = new();
            }
            // It votes again, although this node's cache may not show yet that it is listed.
            if std::mem::replace(&mut known.returns, returns) != returns && known.was_listed() {
                known.presence = Presence::Listed;
            }
        }
        self.all.retain(|life, _| voters.contains(life) || cx.members.claim(*life).is_some());
        // A pod that is force-deleted runs until its kubelet stops it, which is no lasting fault.
        self.witnesses.retain(|life, _| {
            cx.members.claim(*life).is_none_or(|of| of.status.is_present() || of.is_cut_off())
        });
    }

    /// Learns from a `VOTERS` frame which voters obey the registry, and which of them were listed.
    ///
    /// Suppose that A and B are lost, D replaces A, and C is lost before it can lead. D has never
    /// met A or B, and would wait for them for ever. So the report travels with the configuration,
    /// and not in an entry that may arrive later.
    pub(super) fn on_voters(
        &mut self,
        cx: &mut Context,
        from: LifeId,
        update: &VotersUpdate,
        answer: Answer<'_>,
    ) {
        let name_hash = cx.members.registry.name_hash;
        let Some(report) = update.registry.filter(|it| Some(it.name_hash) == name_hash) else {
            return;
        };
        let Some(sender) = cx.members.claim(from).map(|claim| claim.address) else { return };
        let named = |bits: u64| {
            let all = update.identities.iter().enumerate();
            all.filter(move |(index, _)| bits >> index & 1 == 1).map(|(_, voter)| voter)
        };
        let listed_with: Vec<SocketAddr> =
            named(report.listed).map(|voter| voter.address).chain([sender]).collect();
        let obeying = named(report.obeying).map(|voter| (voter.life, voter.address));
        for (life, address) in obeying.chain([(from, sender)]) {
            let has_moved = cx.members.claim(life).is_some_and(|claim| claim.address != address);
            if life == cx.me() || has_moved {
                continue;
            }
            let known = self.all.entry(life).or_insert_with(|| Registrant::new(address, 0));
            if known.address == address && named(report.listed).any(|voter| voter.life == life) {
                known.listed_with.clone_from(&listed_with);
            }
            known.note_listing(answer);
            cx.members.registry.registrations.insert(life, known.registration());
        }
    }

    /// Notes which members were listed. Unlike an absence, that needs no answer that lists this
    /// node, whose cache may be older than the node itself.
    pub(super) fn note_listing(&mut self, answer: Answer<'_>) {
        self.all.values_mut().for_each(|known| known.note_listing(answer));
    }

    /// What elections pass on to other participants.
    pub(super) fn registrations(&self) -> BTreeMap<LifeId, Registration> {
        self.all.iter().map(|(life, known)| (*life, known.registration())).collect()
    }

    /// Handles an answer that lists this node. Its lookup began at `asked_at`.
    pub(super) fn on_answer(
        &mut self,
        cx: &Context,
        listing: &Listing,
        asked_at: Time,
        lag: Duration,
    ) {
        for (&life, known) in &mut self.all {
            let alive_now = is_alive(cx, life).then_some(cx.now);
            known.presence = match known.presence {
                _ if listing.contains(known.address) => Presence::Listed,
                Presence::NeverListed => Presence::NeverListed,
                Presence::Listed => Presence::Absent {
                    proven: Duration::ZERO,
                    counted_until: cx.now,
                    alive_since: alive_now,
                },
                Presence::Absent { proven, counted_until, alive_since } => Presence::Absent {
                    proven: proven + asked_at.since(counted_until),
                    counted_until: asked_at,
                    alive_since: alive_now.and(alive_since.or(alive_now)),
                },
            };
            // The status alone proves nothing, because a lost host stays alive until it is probed.
            if let Presence::Absent { alive_since: Some(since), .. } = known.presence
                && let Some(member) = cx.members.get(life)
                && since + lag < member.peer.contact().heard.min(asked_at)
                && self.witnesses.len() < WITNESSES_MAX
            {
                let witness =
                    Witness { id: member.claim.life.id.clone(), label: member.claim.label() };
                self.witnesses.insert(life, witness);
            }
        }
    }

    /// Handles a lookup that has failed, or whose answer lacks this node.
    pub(super) fn on_inconclusive(&mut self, now: Time) {
        for known in self.all.values_mut() {
            if let Presence::Absent { counted_until, .. } = &mut known.presence {
                *counted_until = now;
            }
        }
    }

    /// Handles an answer that shows only some members, and so may conceal that one is listed again.
    pub(super) fn on_partial(&mut self) {
        for known in self.all.values_mut().filter(|known| known.was_listed()) {
            known.presence = Presence::Listed;
        }
    }

    /// The addresses of the listed members that have been alive for so long that all caches know.
    pub(super) fn established(&self, cx: &Context, lag: Duration) -> Vec<SocketAddr> {
        let listed = self.all.iter().filter(|(_, known)| known.was_listed());
        let claims = listed.filter_map(|(life, _)| cx.members.claim(*life));
        let old = claims.filter(|it| it.status == MemberStatus::Alive && it.since + lag <= cx.now);
        old.map(|claim| claim.address).collect()
    }

    /// A member that shows that the registry cannot be trusted.
    pub(super) fn witness(&self) -> Option<&String> {
        self.witnesses.values().next().map(|witness| &witness.label)
    }

    /// Retires the witnesses whose member records have expired. The others follow their records.
    pub(super) fn on_retired(&mut self, cx: &Context, ids: &[String]) {
        self.witnesses.retain(|life, witness| {
            cx.members.claim(*life).is_some() || !ids.iter().any(|id| id == witness.id.as_str())
        });
    }

    /// The absent voters, and for how long each must have known of its absence.
    pub(super) fn unlisted(
        &self,
        voters: &BTreeSet<LifeId>,
        lag: Duration,
    ) -> BTreeMap<LifeId, Duration> {
        let absence = |life: &LifeId| Some((*life, self.absence(*life)?.saturating_sub(lag)));
        voters.iter().filter(|_| self.witnesses.is_empty()).filter_map(absence).collect()
    }

    /// The time until all absent voters must know of their absence.
    pub(super) fn wait_left(&self, voters: &BTreeSet<LifeId>, lag: Duration) -> Duration {
        let shortest = voters.iter().filter_map(|life| self.absence(*life)).min();
        shortest.map_or(Duration::ZERO, |absence| lag.saturating_sub(absence))
    }

    fn absence(&self, life: LifeId) -> Option<Duration> {
        match self.all.get(&life)?.presence {
            Presence::Absent { proven, .. } => Some(proven),
            _ => None,
        }
    }
}
