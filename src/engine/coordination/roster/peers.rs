//! What this node knows of the others: their votes, and whether they answer.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use crate::config::RosterRule;
use crate::engine::context::Context;
use crate::engine::coordination::roster::vote::{Roll, Vote};
use crate::model::event::Level;
use crate::model::keys::key;
use crate::model::{Cause, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::value::{self, Plain};

/// The other members, as far as the roster needs them.
#[derive(Debug, Default)]
pub(super) struct Peers {
    /// Votes of the present members that take part, with their sequence numbers.
    votes: BTreeMap<LifeId, (u64, Vote)>,
    /// Since when each watched member has not been alive.
    silent: BTreeMap<LifeId, Time>,
    /// Silent members that have answered over TCP. They are not paused: UDP is blocked.
    running: BTreeSet<LifeId>,
    /// Members that are out for good.
    dropped: BTreeSet<LifeId>,
    /// Those of them that this node has dropped by its own timeout, not by a decision.
    timed_out: BTreeSet<LifeId>,
    /// Since when each dropped member that is still watched has been running normally again.
    revived: BTreeMap<LifeId, Time>,
}

/// Whether a member votes on the same roster as this node.
pub(super) fn takes_part(cx: &Context, life: LifeId) -> bool {
    cx.store.entry(key::ROSTER, life).is_some_and(|entry| {
        let read = value::read(entry.type_url(), entry.value(), false);
        matches!(read, Plain::Text(key) if key == cx.settings.roster_key)
    })
}

fn status(cx: &Context, life: LifeId) -> Option<MemberStatus> {
    cx.members.claim(life).map(|claim| claim.status)
}

/// Whether a member is a suspect whose machine still responds.
fn is_stalled(cx: &Context, life: LifeId) -> bool {
    let claim = cx.members.claim(life);
    claim.is_some_and(|c| c.status == MemberStatus::Suspect && c.cause == Cause::Stalled)
}

impl Peers {
    /// Reads the votes that have changed.
    pub(super) fn read(&mut self, cx: &mut Context) {
        let mut former = std::mem::take(&mut self.votes);
        let mut malformed = Vec::new();
        for (life, _) in cx.members.others().filter(|(_, member)| member.is_present()) {
            let entry = cx.store.entry(key::VOTE, life).filter(|_| takes_part(cx, life));
            let Some(entry) = entry else { continue };
            let known = former.remove(&life).filter(|(seq, _)| *seq == entry.seq());
            let vote = known.map(|(_, vote)| vote).or_else(|| Vote::decode(life, entry.value()));
            malformed.extend(vote.is_none().then(|| entry.head().life.id.clone()));
            self.votes.insert(life, (entry.seq(), vote.unwrap_or_default()));
        }
        for id in malformed {
            cx.log(Level::Warn, || format!("ignoring a malformed roster vote from member {id:?}"));
        }
    }

    /// Notes which of these members have ended, and since when the others are silent.
    pub(super) fn watch(&mut self, cx: &Context, lives: &BTreeSet<LifeId>) {
        let former = std::mem::take(&mut self.silent);
        let revived = std::mem::take(&mut self.revived);
        for &life in lives {
            if self.has_ended(cx, life) {
                self.dropped.insert(life);
                if status(cx, life) == Some(MemberStatus::Alive) && !self.is_terminated(cx, life) {
                    self.revived.insert(life, revived.get(&life).copied().unwrap_or(cx.now));
                }
            } else if !self.is_alive(cx, life) {
                // Answers may wait in the sockets after a pause of this process.
                let since = former.get(&life).map_or(cx.now, |at| cx.pace.health.woke().max(*at));
                // A stalled member may in turn count this node as paused, beyond the timeout. Its
                // time to stop begins only when both suspicions end, so the clock waits until then.
                let held = is_stalled(cx, life).then(|| cx.now.back(cx.settings.roster_timeout));
                self.silent.insert(life, held.map_or(since, |held| since.max(held)));
            }
        }
        self.running.retain(|life| self.silent.contains_key(life));
        self.dropped.retain(|life| lives.contains(life) || cx.members.claim(*life).is_some());
        self.timed_out.retain(|life| self.dropped.contains(life));
    }

    /// Notes that a stalled member at this address has answered over TCP.
    pub(super) fn note_running(
        &mut self,
        cx: &Context,
        lives: impl Iterator<Item = LifeId>,
        at: SocketAddr,
    ) {
        let is_there = |life| cx.members.claim(life).is_some_and(|claim| claim.address == at);
        self.running.extend(lives.filter(|life| is_there(*life) && is_stalled(cx, *life)));
    }

    /// Drops the dead members whose address a later process has taken. An observer sends no probes,
    /// and after a full restart no member is left that could report these members as replaced.
    pub(super) fn drop_replaced(&mut self, cx: &Context) {
        if cx.settings.roster_rule == RosterRule::Strict {
            return;
        }
        let is_replaced = |life: &&LifeId| {
            let dead = cx.members.claim(**life).filter(|old| old.status == MemberStatus::Dead);
            dead.is_some_and(|old| {
                cx.members.others().map(|(_, member)| &member.claim).any(|new| {
                    new.status == MemberStatus::Alive
                        && new.address == old.address
                        && new.life.generation > old.life.generation
                })
            })
        };
        self.dropped.extend(self.silent.keys().filter(is_replaced));
    }

    /// Notes that a member is out for good.
    pub(super) fn drop_member(&mut self, life: LifeId) {
        self.dropped.insert(life);
    }

    /// Drops a silent member that is no voter of this node's roll.
    pub(super) fn time_out(&mut self, life: LifeId) {
        self.dropped.insert(life);
        self.timed_out.insert(life);
    }

    /// Whether a member that this node has dropped by its own timeout runs again.
    pub(super) fn has_returned(&self, cx: &Context, life: LifeId) -> bool {
        self.timed_out.contains(&life) && status(cx, life) == Some(MemberStatus::Alive)
    }

    /// The earliest time since which a dropped member has been running normally again.
    pub(super) fn revived_since(&self) -> Option<Time> {
        self.revived.values().copied().min()
    }

    /// All votes, also those of members that are out.
    pub(super) fn all_votes(&self) -> impl Iterator<Item = (LifeId, &Vote)> {
        self.votes.iter().map(|(life, (_, vote))| (*life, vote))
    }

    /// The votes that count.
    pub(super) fn votes<'a>(&'a self, cx: &'a Context) -> impl Iterator<Item = (LifeId, &'a Vote)> {
        self.all_votes().filter(|(life, _)| !self.has_ended(cx, *life))
    }

    /// The latest roll of the first origin that a running member has.
    pub(super) fn best_roll<'a>(&'a self, cx: &'a Context) -> Option<&'a Roll> {
        let rolls = self.votes(cx).filter_map(|(_, vote)| vote.roll.as_ref());
        rolls.min_by_key(|roll| (roll.version.origin, std::cmp::Reverse(roll.version.epoch)))
    }

    /// Whether a member is known to take no part any more, so that no majority is needed to drop
    /// it.
    pub(super) fn has_ended(&self, cx: &Context, life: LifeId) -> bool {
        life != cx.me() && (self.is_terminated(cx, life) || self.dropped.contains(&life))
    }

    /// Whether a member currently appears to have exited, or is banned or excluded.
    fn is_terminated(&self, cx: &Context, life: LifeId) -> bool {
        let has_departed = cx.members.claim(life).is_some_and(|claim| {
            let is_gone = claim.status == MemberStatus::Dead
                && matches!(claim.cause, Cause::Refused | Cause::Replaced)
                && cx.settings.roster_rule != RosterRule::Strict;
            let is_banned = cx.members.banned.contains(claim.life.id.as_str());
            is_gone || is_banned || claim.status == MemberStatus::Left
        });
        has_departed || self.votes.get(&life).is_some_and(|(_, vote)| vote.is_excluded)
    }

    /// Whether a member takes part, and nobody accuses it.
    pub(super) fn is_alive(&self, cx: &Context, life: LifeId) -> bool {
        life == cx.me()
            || status(cx, life) == Some(MemberStatus::Alive) && !self.has_ended(cx, life)
    }

    /// The watched members that are neither alive nor known to have ended.
    pub(super) fn silent(&self) -> impl ExactSizeIterator<Item = LifeId> + '_ {
        self.silent.keys().copied()
    }

    fn is_silent_for(&self, cx: &Context, life: LifeId, time: Duration) -> bool {
        self.silent.get(&life).is_some_and(|since| cx.now.since(*since) >= time)
    }

    /// Whether a member no longer counts for this node's side. A paused one does until it is dead,
    /// because its host shows that there is no partition.
    pub(super) fn is_out_of_reach(&self, cx: &Context, life: LifeId) -> bool {
        let is_paused = is_stalled(cx, life) && !self.running.contains(&life);
        !is_paused && self.is_silent_for(cx, life, cx.settings.roster_timeout)
    }

    /// Whether a majority may drop a member. It waits half as long again as the member does without
    /// a majority, because a side that is cut off needs some seconds more to notice that.
    pub(super) fn is_overdue(&self, cx: &Context, life: LifeId) -> bool {
        !status(cx, life).is_some_and(MemberStatus::is_present)
            && self.is_silent_for(cx, life, cx.settings.roster_timeout * 3 / 2)
    }
}
