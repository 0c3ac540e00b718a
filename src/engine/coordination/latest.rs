//! Confirms that the life of a member which is known here is its latest, because a reader of its
//! journal has a position of an unknown life.
//!
//! The reader has had its position before the question. So a life that answers afterwards is later
//! than that of the position. A life that cannot answer counts as the latest if the cluster knows
//! no later one.
//!
//! Uses the frame `STATEMENT` with the purpose `REQUEST`, because its answer repeats its number.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::engine::membership::follow;
use crate::engine::sync::Sync;
use crate::model::{Cause, LifeId};
use crate::time::Time;

/// Time in which this node learns of a life that its peers know, if they differ all the time.
const SPREAD_TIME: Duration = Duration::from_secs(1);

/// Time from the last look that has found members out of reach until peers count again: the next
/// look is a second later, and then the lives of the other side must spread.
const HEALING_TIME: Duration = Duration::from_secs(2);

/// Earliest times of the requests whose answers count.
#[derive(Debug)]
struct Question {
    /// For the life itself: the time of the last question about it.
    own_from: Time,
    /// For its peers.
    others_from: Time,
}

/// The lives in question.
#[derive(Debug, Default)]
pub(crate) struct Latest(BTreeMap<LifeId, Question>);

impl Latest {
    /// Takes the new questions of readers.
    pub(crate) fn on_questions(&mut self, cx: &mut Context, sync: &mut Sync) {
        let lives = cx.store.take_questioned_lives();
        for life in &lives {
            let others_from = self.0.get(life).map_or(cx.now, |q| q.others_from.max(cx.now));
            self.0.insert(*life, Question { own_from: cx.now, others_from });
        }
        self.look(cx);
        request(cx, sync, &lives);
    }

    /// Repeats the requests. Call it at the interval of housekeeping.
    pub(crate) fn repeat(&mut self, cx: &mut Context, sync: &mut Sync) {
        self.look(cx);
        request(cx, sync, &self.0.keys().copied().collect::<Vec<_>>());
    }

    /// Handles the answer of a peer to a request that was sent at `sent`.
    pub(crate) fn on_answered(
        &mut self,
        cx: &mut Context,
        peer: LifeId,
        sent: Time,
        is_equal: bool,
    ) {
        self.look(cx);
        let spread = if is_equal { Duration::ZERO } else { SPREAD_TIME };
        self.0.retain(|life, question| {
            let is_latest = peer == *life && question.own_from <= sent
                || !can_answer(cx, *life) && question.others_from + spread <= sent;
            if is_latest {
                cx.store.confirm_latest_life(*life);
            }
            !is_latest
        });
    }

    /// Drops the questions about removed lives, and defers the others while members are out of
    /// reach. These may know a later life.
    fn look(&mut self, cx: &mut Context) {
        self.0.retain(|life, _| cx.members.get(*life).is_some());
        cx.effects.wants_answered = !self.0.is_empty();
        if self.0.is_empty() {
            return;
        }
        let is_lost = |m: &Member| m.claim.status.is_accused() && m.claim.cause < Cause::Refused;
        let lost = cx.members.others().filter(|(_, member)| is_lost(member));
        let lost: Vec<LifeId> = lost.map(|(life, _)| life).take(2).collect();
        for (life, question) in &mut self.0 {
            if lost.iter().any(|lost| lost != life) {
                question.others_from = cx.now + HEALING_TIME;
            }
        }
    }
}

/// Whether this node can request a comparison from a life.
fn can_answer(cx: &Context, life: LifeId) -> bool {
    let is_reached = |m: &Member| m.is_present() && cx.outbox.routes.reaches(m.claim.address);
    !cx.members.role().follows_server() && cx.members.get(life).is_some_and(is_reached)
}

/// Requests a comparison from each life, and from one peer for all that cannot answer.
fn request(cx: &mut Context, sync: &mut Sync, lives: &[LifeId]) {
    if !cx.is_active() {
        return;
    }
    let mut peers: Vec<LifeId> = lives.iter().copied().filter(|l| can_answer(cx, *l)).collect();
    if peers.len() < lives.len() {
        match cx.members.role().follows_server() {
            true => peers.push(follow::server(cx)),
            false => peers.extend(cx.members.pick_peers(&mut cx.rng, 1, Member::is_responsive)),
        }
    }
    peers.sort_unstable();
    peers.dedup();
    peers.into_iter().for_each(|peer| sync.request(cx, peer));
}
