//! The leader's choice of voters. It affects availability only: any choice is safe.

use std::collections::BTreeMap;
use std::time::Duration;

use super::peers::Peers;
use super::quorum::is_majority;
use crate::engine::context::Context;
use crate::model::{LifeId, VOTERS_MAX, Voters, VotersVersion};
use crate::time::Time;

/// Former candidates fill a voter set up to this size, the smallest that survives the loss of any
/// one voter. Nodes that campaign only while a job is due would otherwise leave a single voter.
const VOTERS_MIN: usize = 3;

/// The voters that this node wants besides itself: the oldest candidates, from each host in turn.
fn preferred(cx: &Context, peers: &Peers, voters: &Voters) -> Vec<LifeId> {
    let mut eligible: Vec<_> = peers
        .iter()
        .filter(|(life, peer)| peer.participates() && (peer.is_alive() || voters.contains(*life)))
        .filter_map(|(life, peer)| Some((!peer.is_candidate, &cx.members.claim(life)?.contact)))
        .collect();
    eligible.sort_by_key(|(is_former, contact)| (*is_former, contact.life.rank()));
    let candidates = 1 + eligible.iter().filter(|(is_former, _)| !is_former).count();
    let mut per_host = BTreeMap::from([(cx.members.local().claim.address.ip(), 1)]);
    let mut ranked = Vec::new();
    for (is_former, contact) in eligible {
        let on_host = per_host.entry(contact.address.ip()).or_insert(0);
        *on_host += 1;
        ranked.push((is_former, *on_host, contact.life.rank()));
    }
    ranked.sort_unstable();
    ranked.truncate(candidates.clamp(VOTERS_MIN, VOTERS_MAX) - 1);
    ranked.into_iter().map(|(_, _, (_, life))| life).collect()
}

/// What the leader knows about its exchanges with one participant.
#[derive(Debug, Default)]
struct Progress {
    /// The configuration that it has confirmed.
    confirmed: VotersVersion,
    answered_at: Option<Time>,
    /// The configuration that it was last sent, and when.
    queried: (VotersVersion, Time),
}

/// What the leader does next about its configuration.
#[derive(Debug)]
pub(super) enum Plan {
    /// Change to this voter set.
    Reconfigure(Vec<LifeId>),
    /// Send the configuration to these non-voters.
    Query(Vec<LifeId>),
}

/// Tracks which participants respond, and which of them have the configuration.
#[derive(Debug, Default)]
pub(super) struct Selection {
    progress: BTreeMap<LifeId, Progress>,
    /// The last term that this node has led, and its start. Nobody owed it an answer before then.
    term_start: (u64, Time),
}

impl Selection {
    /// Notes an answer, and the configuration that it confirms, if any.
    pub(super) fn on_answer(&mut self, now: Time, from: LifeId, version: VotersVersion) {
        let progress = self.progress.entry(from).or_default();
        progress.answered_at = Some(now);
        progress.confirmed = progress.confirmed.max(version);
    }

    pub(super) fn forget_departed(&mut self, peers: &Peers) {
        self.progress.retain(|life, _| peers.is_present(*life));
    }

    /// Drops voters that have missed two renewals, if enough others remain. Suppose that A is
    /// partitioned, and a rollout adds D to A, B and C. If A stayed until it is declared dead, and
    /// leader B left before then, C and D would have no majority.
    fn drop_silent(&self, others: &mut Vec<LifeId>, now: Time, interval: Duration) {
        let is_heard = |life: &LifeId| {
            let answered_at = self.progress.get(life).and_then(|of| of.answered_at);
            now < answered_at.unwrap_or_default().max(self.term_start.1) + interval * 3
        };
        if 1 + others.iter().filter(|life| is_heard(life)).count() >= VOTERS_MIN {
            others.retain(is_heard);
        }
    }

    /// Plans the leader's next step. `interval` is the time between two renewals.
    ///
    /// A member becomes a voter only after it has answered, and a change begins only if a majority
    /// of the new set answers, because the leader needs that majority to keep its lease.
    pub(super) fn plan(
        &mut self,
        cx: &Context,
        peers: &Peers,
        voters: &Voters,
        interval: Duration,
    ) -> Plan {
        let now = cx.clocks.steady;
        if self.term_start.0 != voters.version.term {
            self.term_start = (voters.version.term, now);
        }
        let is_recent = |of: &Progress| of.answered_at.is_some_and(|at| now < at + interval);
        let responds = |life| life == cx.me() || self.progress.get(&life).is_some_and(is_recent);
        let preferred = preferred(cx, peers, voters);
        let mut set = preferred.clone();
        set.retain(|life| voters.contains(*life) || responds(*life));
        self.drop_silent(&mut set, now, interval);
        set.sort_unstable();
        set.insert(0, cx.me());
        if set != voters.current && is_majority(&set, responds) {
            return Plan::Reconfigure(set);
        }
        let mut queries = Vec::new();
        for (life, _) in peers.iter().filter(|(l, p)| p.participates() && !voters.contains(*l)) {
            let progress = self.progress.entry(life).or_default();
            let is_needed = progress.confirmed < voters.version || preferred.contains(&life);
            let (version, at) = progress.queried;
            if is_needed && (version != voters.version || at + interval <= now) {
                progress.queried = (voters.version, now);
                queries.push(life);
            }
        }
        Plan::Query(queries)
    }
}
