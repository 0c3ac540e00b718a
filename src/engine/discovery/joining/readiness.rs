//! When a member becomes synced: by matching the state of a synced peer, or by bootstrapping.
//!
//! Equality alone is not enough, because two new nodes that have met only each other are equal
//! too. So each member states its [`JoinStage`] in its record. The digest covers the record's
//! incarnation, so equality with a peer also proves that the stage known here is current.
//!
//! An answer proves equality with the state at the time of the request, so the conditions must have
//! held since then. For example, C asks B while B reports a pending handoff. The rumor that ends
//! the handoff overtakes B's answer. That answer says nothing about the republished values.

use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::discovery::joining::ballot::Ballot;
use crate::engine::discovery::joining::join::Joining;
use crate::engine::effects::Equality;
use crate::engine::members::member::Member;
use crate::engine::membership::update;
use crate::engine::sync::Sync;
use crate::engine::sync::catch_up::{CatchUp, Coverage};
use crate::engine::timers::Timer;
use crate::model::event::Level;
use crate::model::{JoinStage, LifeId};
use crate::store::news::News;
use crate::time::Time;
use crate::wire::frame::BootstrapVote;

/// Minimum interval between two steps. It equals the interval of a joining node's comparisons,
/// because the application waits for both.
const INTERVAL: Duration = Duration::from_millis(50);

/// A position that no comparison reaches.
const PENDING: u64 = u64::MAX;

/// Whether equality with this member makes a node synced.
///
/// A banned member does not take over shared values, so it is the last resort. For example, A is
/// banned, and B has just lost the member that held a value. A node that matched only A would miss
/// the value that B is republishing.
fn is_source(cx: &Context, member: &Member) -> bool {
    let is_banned = |member: &Member| cx.store.members.is_banned(member.claim.nonce);
    let is_better = |other: &Member| {
        other.is_present() && other.claim.stage == JoinStage::Synced && !is_banned(other)
    };
    member.claim.stage == JoinStage::Synced
        && !(is_banned(member) && cx.members.others().any(|(_, other)| is_better(other)))
}

fn become_synced(cx: &mut Context, source: LifeId) {
    // Members report a pending handoff only while they list a newcomer, so equality proves nothing
    // to a node that has announced its departure.
    if !cx.members.local().is_present() {
        return;
    }
    if cx.store.members.is_banned(source) {
        cx.log(Level::Warn, || {
            "every synced member is banned, so this node starts without the shared values that \
             only they have; lift a ban to recover the values"
                .to_owned()
        });
    }
    update::become_synced(cx);
}

/// The progress of an unsynced member.
#[derive(Debug, Default)]
pub(crate) struct Readiness {
    /// Earliest time of the next step.
    next: Time,
    /// The vote on bootstrapping, while all present members are unsynced.
    ballot: Option<Ballot>,
    catch_up: CatchUp,
    /// The change log position of each peer's latest claim, which includes its stage.
    claims: HashMap<LifeId, u64>,
    /// The change log position since which no handoff is pending, or [`PENDING`].
    handoff_end: u64,
}

impl Readiness {
    /// Handles equality with a peer: this node is synced, or turns to a peer that is.
    pub(crate) fn on_equal(
        &mut self,
        cx: &mut Context,
        joining: &mut Joining,
        sync: &mut Sync,
        Equality { peer, position }: Equality,
    ) {
        let is_source = cx.members.get(peer).is_some_and(|m| is_source(cx, m));
        joining.seeds.turns.has_compared = !is_source;
        self.track_handoff(cx);
        let is_current = self.claims.get(&peer).is_none_or(|changed| *changed <= position);
        if is_source && is_current && self.handoff_end <= position && sync.holes.settle(cx) {
            become_synced(cx, peer);
        } else {
            cx.timers.hasten(Timer::Readiness, self.next.max(cx.now));
        }
    }

    /// Follows the successors' marks, which also disappear when their members depart.
    pub(crate) fn on_news(&mut self, cx: &Context, news: News) {
        let may_have_ended = self.handoff_end == PENDING && news.has(News::VIEW);
        if (news.has(News::MARKS) || may_have_ended) && !cx.store.is_synced() {
            self.track_handoff(cx);
        }
    }

    fn track_handoff(&mut self, cx: &Context) {
        self.handoff_end = match cx.store.may_lack_shared(cx.now) {
            true => PENDING,
            false => self.handoff_end.min(cx.members.changes.head()),
        };
    }

    /// Handles a comparison that has found differences.
    pub(crate) fn on_coverage(
        &mut self,
        cx: &mut Context,
        sync: &mut Sync,
        peer: LifeId,
        coverage: &Coverage,
    ) {
        if !cx.members.get(peer).is_some_and(|m| is_source(cx, m)) {
            return;
        }
        let present = |life| cx.members.get(life).filter(|member| member.is_present());
        let held = |life| present(life).map(|member| member.log.held().watermark);
        if cx.store.may_lack_shared(cx.now) {
            self.catch_up = CatchUp::default();
        } else if self.catch_up.add(coverage, held) && sync.holes.settle(cx) {
            sync.end_bootstrap(cx);
            become_synced(cx, peer);
        }
    }

    /// Handles a changed claim: the last synced peer may be gone, or the first one has appeared.
    pub(crate) fn on_member_changed(&mut self, cx: &mut Context, life: LifeId) {
        // A departed member's values move to members that may have been matched already.
        if life == cx.me() || !cx.members.ring.contains(life) {
            self.catch_up = CatchUp::default();
        }
        if cx.store.is_synced() {
            (self.ballot, self.claims) = Default::default();
            return;
        }
        // The member's own position would not do, because it has none until its entries arrive.
        match cx.members.get(life).is_some_and(Member::is_present) {
            true => self.claims.insert(life, cx.members.changes.head()),
            false => self.claims.remove(&life),
        };
        if cx.members.synced_peers() == 0 {
            cx.timers.hasten(Timer::Readiness, self.next.max(cx.now));
        } else if self.ballot.is_some() {
            cx.timers.hasten(Timer::Readiness, cx.now);
        }
    }

    /// Handles `BOOTSTRAP_VOTE`.
    pub(crate) fn on_vote(&mut self, cx: &mut Context, voter: LifeId, vote: BootstrapVote) {
        if !cx.store.is_synced() && cx.members.synced_peers() == 0 {
            let ballot = self.ballot.get_or_insert_default();
            ballot.record(cx.now, voter, vote);
            if ballot.may_have_changed(cx) {
                cx.timers.hasten(Timer::Readiness, cx.now);
            }
        }
    }

    /// Compares with a synced peer if there is one, and otherwise votes on bootstrapping.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context, joining: &mut Joining, sync: &mut Sync) {
        if cx.store.is_synced() || !cx.is_staying() {
            self.ballot = None;
            return;
        }
        self.next = cx.now + INTERVAL;
        if cx.members.synced_peers() == 0 {
            let search = joining.seeds.search(cx);
            if !cx.members.has_company() {
                self.ballot = None; // the seeds decide for a lone node
                return;
            }
            if let Some(result) = self.ballot.get_or_insert_default().advance(cx, search) {
                joining.seeds.bootstrap_for_group(cx, result);
            }
            return cx.timers.set(Timer::Readiness, self.next);
        }
        if let Some(mut ballot) = self.ballot.take() {
            ballot.retract(cx);
        }
        let sources = cx.members.others().filter(|(_, m)| m.is_responsive());
        let sources = sources.filter(|(_, m)| is_source(cx, m));
        // Each node has another order, so that joining nodes do not all turn to one member.
        if let Some(peer) = sources.map(|(life, _)| life).min_by_key(|life| life.0 ^ cx.me().0) {
            sync.request(cx, peer);
            sync.bootstrap_later(cx);
        } else {
            cx.timers.set(Timer::Readiness, self.next);
        }
    }

    /// What an unsynced node is waiting for, for the message of a timeout.
    pub(crate) fn explain(cx: &Context, joining: &Joining) -> String {
        let outlook = joining.seeds.outlook(cx);
        let present = cx.members.others().map(|(_, m)| m).filter(|m| m.is_present());
        let synced = present.filter(|m| m.claim.stage == JoinStage::Synced);
        let is_banned = |member: &Member| cx.store.members.is_banned(member.claim.nonce);
        match synced.min_by_key(|m| (is_banned(m), !m.is_responsive(), m.claim.since)) {
            None if !cx.members.has_company() => {
                format!("it has not reached another member{outlook}")
            }
            None => format!("no member is synced yet{outlook}"),
            Some(m) if !m.is_responsive() => {
                format!("member {} has the cluster's state, but does not answer", m.claim.label())
            }
            Some(_) if cx.store.may_lack_shared(cx.now) => {
                "the members are still republishing the shared values of a departed member".into()
            }
            Some(m) => format!("it is still receiving the state of member {}", m.claim.label()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::engine;
    use crate::model::MemberStatus;

    #[test]
    fn node_that_has_announced_its_departure_does_not_become_synced() {
        for (status, is_synced) in [(MemberStatus::Alive, true), (MemberStatus::Left, false)] {
            let seeds = vec!["127.0.0.1:2".into()];
            let cx = &mut engine(Settings { seeds, ..Settings::default() }).cx;
            cx.members.edit_claim(cx.me(), |claim| claim.status = status);
            become_synced(cx, LifeId(2));
            assert_eq!(cx.store.is_synced(), is_synced, "{status:?}");
        }
    }
}
