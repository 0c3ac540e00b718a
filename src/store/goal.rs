//! Goals: conditions of the node itself that a caller can wait for, and the watches for them.
//!
//! A new kind of wait is a variant of [`Goal`] with its line in [`Goal::look`]. Whatever changes
//! its result must call [`Store::check_goals`].
//!
//! Locks: the table of watches; under it those of the node's state, the members, the roster and
//! the seats.

use std::sync::{Arc, OnceLock};

use crate::error::{Error, Result, Status};
use crate::model::event::kind;
use crate::model::{LifeId, NodeState};
use crate::store::Store;
use crate::store::events::queue::Note;

/// A condition of a node that a caller waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Goal {
    /// This number of members is present, the node included.
    Members(usize),
    /// The node has matched the state of a synced member, or has bootstrapped a new cluster.
    Synced,
    /// The node has left, and enough members have acknowledged that.
    Left,
    /// The present members differ from those of this version of the topology.
    Topology(u64),
    /// The roster has another version than this one.
    Roster(u64),
    /// The node does not lead in this term.
    TermEnd(u64),
    /// The shared values that the node held when the wait began are on a lasting disk.
    Saved,
    /// All present members have the record that the node had when the wait began.
    Announced,
    /// At most this many bytes of messages are unacknowledged. With 0, later messages do not count.
    Sent(usize),
    /// The responsive receivers have queued the messages that were sent before the wait began.
    Delivered,
    /// The same for the listeners of one topic, which the watch holds.
    #[cfg_attr(not(feature = "capi"), allow(dead_code, reason = "only the adapters use it"))]
    Ordered,
    /// The unreachable receivers have those messages too. Without `may_wait`, they fail the wait.
    #[cfg_attr(not(feature = "capi"), allow(dead_code, reason = "only the adapters use it"))]
    Received { may_wait: bool },
    /// The node is synced, and the send buffer has room for a value of this size.
    SendRoom(usize),
    /// The peers know the listeners that the node had when the wait began.
    Listening,
}

impl Goal {
    /// Result of a wait, if the goal is reached or cannot be reached any more. Never `Timeout`.
    fn look(self, store: &Store, watch: &GoalWatch) -> Option<Result<()>> {
        let ticket = &watch.ticket;
        let messages = || *ticket.get_or_init(|| store.request_acknowledgements());
        let is_reached = match self {
            Goal::Left => return store.departure(),
            Goal::Saved => {
                return store.saved_for_good(*ticket.get_or_init(|| store.request_save()));
            }
            Goal::Announced => {
                store.is_announced(*ticket.get_or_init(|| store.request_announcement()))
            }
            Goal::Sent(0) => store.is_sent(messages()),
            Goal::Sent(bytes) => {
                store.messages.buffer.is_within(bytes)
                    || store.members.has_any_in_grace() && store.is_sent(messages())
            }
            Goal::Delivered => store.is_delivered(messages()),
            Goal::Ordered => store.is_ordered(messages(), &watch.audience),
            Goal::Received { may_wait } => {
                let losses = *watch.past_losses.get_or_init(|| store.past_losses(may_wait));
                match store.is_received(messages(), losses, may_wait) {
                    Ok(is_received) => is_received,
                    Err(error) => return Some(Err(error)),
                }
            }
            Goal::SendRoom(bytes) => {
                let has_room = store.is_synced()
                    && store.check_peer().is_ok()
                    && store.messages.buffer.has_room(bytes, store.members.present());
                // A kept lane has no timer that would wake the engine to drop it.
                if !has_room && ticket.set(0).is_ok() {
                    store.wake_engine();
                }
                has_room
            }
            Goal::Listening => {
                store.is_listening(*ticket.get_or_init(|| store.request_listening()))
            }
            Goal::Members(count) => store.members.arrived() >= count,
            Goal::Synced => store.is_synced(),
            Goal::Topology(version) => store.members.version() != version,
            Goal::TermEnd(term) => !store.has_term(term),
            Goal::Roster(version) => match store.roster_version() {
                Ok(present) => present != version,
                Err(error) => return Some(Err(error)),
            },
        };
        store.why_over().map(Err).or(is_reached.then_some(Ok(())))
    }
}

/// A goal and its first result, which stays: a caller that looks late misses nothing.
#[derive(Debug)]
pub(crate) struct GoalWatch {
    pub(crate) goal: Goal,
    /// Identifies the save or announcement that the wait needs, once it is requested.
    ticket: OnceLock<u64>,
    past_losses: OnceLock<u64>,
    audience: Vec<LifeId>,
    result: OnceLock<Result<()>>,
}

impl GoalWatch {
    /// A watch that learns its result only by [`GoalWatch::look`], until [`Store::add_goal`].
    pub(crate) fn new(goal: Goal) -> Arc<GoalWatch> {
        GoalWatch::with_audience(goal, Vec::new())
    }

    /// The same for a goal that concerns only some members.
    pub(crate) fn with_audience(goal: Goal, audience: Vec<LifeId>) -> Arc<GoalWatch> {
        let (ticket, past_losses, result) = Default::default();
        Arc::new(GoalWatch { goal, ticket, past_losses, audience, result })
    }

    /// The result; `None` while the goal can still be reached.
    pub(crate) fn look(&self, store: &Store) -> Option<Result<()>> {
        if self.result.get().is_none()
            && let Some(result) = self.goal.look(store, self)
        {
            // Fails if another thread was faster.
            let _ = self.result.set(result);
        }
        self.result.get().cloned()
    }
}

impl Store {
    /// Follows a watch until it has a result, and reports that as the event `HELD` of `id`.
    pub(crate) fn add_goal(&self, id: u64, watch: &Arc<GoalWatch>) {
        let mut goals = self.goals.lock();
        if watch.look(self).is_none() {
            goals.insert(id, watch.clone());
        }
    }

    /// Ends a watch with `error`, unless it has a result. It looks at no other watch, because
    /// thousands may be cancelled together.
    pub(crate) fn end_goal(&self, id: u64, watch: &GoalWatch, error: Error) {
        let result = watch.result.get_or_init(|| Err(error));
        let was_followed = self.goals.lock().remove(&id).is_some();
        self.report_goals(was_followed.then(|| (id, result.clone())));
    }

    /// Lets waits for members count those that are slow to become synced. Call it once a second.
    pub(crate) fn age_arrivals(&self) {
        if self.members.age_arrivals() {
            self.check_goals();
        }
    }

    /// Reports the watches that have a result now.
    pub(crate) fn check_goals(&self) {
        let mut ended = Vec::new();
        self.goals
            .lock()
            .retain(|id, watch| watch.look(self).map(|result| ended.push((*id, result))).is_none());
        self.report_goals(ended);
    }

    /// Reports results, and wakes the callers that wait.
    fn report_goals(&self, ended: impl IntoIterator<Item = (u64, Result<()>)>) {
        for (id, result) in ended {
            let (status, text) = match &result {
                Ok(()) => (Status::Ok, ""),
                Err(error) => (error.status(), error.message()),
            };
            let (code, text) = (status.code(), text.into());
            self.hub.watch(id, &Note { kind: kind::HELD, code, text, ..Note::default() });
        }
        self.waker.progress();
    }

    /// Why the node's view of the cluster does not change any more, or not for now.
    pub(crate) fn why_over(&self) -> Option<Error> {
        let progress = self.progress.lock();
        let (status, text) = match progress.state {
            NodeState::Leaving => (Status::Left, "this node is leaving the cluster"),
            NodeState::Left => (Status::Left, "this node has left the cluster"),
            NodeState::Banned => (Status::Banned, "this node is banned"),
            NodeState::Failed => (Status::Failed, "this node has failed"),
            NodeState::Starting | NodeState::Joined | NodeState::Alone => return None,
        };
        Some(Error::new(status, format!("{text}: {}", progress.why)))
    }

    /// How leaving has ended: with `Left` if too few members have acknowledged it.
    fn departure(&self) -> Option<Result<()>> {
        let progress = self.progress.lock();
        let (status, text) = match (progress.leave, progress.state) {
            (Some(true), _) => return Some(Ok(())),
            (Some(false), _) => (Status::Left, "this node has left, but not cleanly"),
            (None, NodeState::Failed) => (Status::Failed, "this node has failed"),
            (None, _) => return None,
        };
        Some(Err(Error::new(status, format!("{text}: {}", progress.why))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::model::{Life, LifeRef, MemberId};
    use crate::store::Waker;

    struct NoWaker;

    impl Waker for NoWaker {
        fn wake_engine(&self) {}
        fn progress(&self) {}
    }

    #[test]
    fn ended_watch_causes_no_look_at_the_others() {
        let id = MemberId::new("a").unwrap();
        let life = LifeRef::new(Life { id, generation: 1, nonce: LifeId(1) });
        let store = Store::new(1, life, Arc::new(Settings::default()), Arc::new(NoWaker));
        let [ended, other] = [(); 2].map(|()| GoalWatch::new(Goal::Synced));
        store.add_goal(1, &ended);
        store.add_goal(2, &other);
        // Reaches the goal without a check, so that a result shows a look.
        store.hub.set_synced(true);
        store.end_goal(1, &ended, Status::Closed.into());
        assert_eq!(ended.result.get(), Some(&Err(Status::Closed.into())));
        assert_eq!(other.result.get(), None);
        store.check_goals();
        assert_eq!(other.result.get(), Some(&Ok(())));
    }
}
