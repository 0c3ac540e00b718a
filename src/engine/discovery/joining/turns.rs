//! Lets a few seeds at a time admit this node.
//!
//! Each seed that admits a newcomer sends it the table of members, and announces it to all. So the
//! challenges of further seeds wait. Most of these seeds become known as members meanwhile, and
//! need no answer. The others may be of another cluster, and get their turn.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::Admission;
use crate::engine::discovery::joining::sweep::FEW;
use crate::engine::pace::timeouts::Wait;
use crate::engine::timers::Timer;
use crate::model::NodeState;
use crate::time::Time;

/// Maximum duration of a turn, enough for a join. Its seeds may have ended, or be full.
pub(in crate::engine::discovery) const TURN_MAX: Duration = Duration::from_secs(1);

/// Maximum number of challenges that wait: two of the largest waves. The seeds of further ones are
/// tried again.
const WAITING_MAX: usize = 256;

/// Maximum time for which a challenge waits: less than its token is valid.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// The seeds whose turn it is, and those that wait.
#[derive(Debug, Default)]
pub(in crate::engine::discovery) struct Turns {
    current: Vec<SocketAddr>,
    since: Time,
    /// Time in which a seed of this turn sends its members.
    round_trips: Duration,
    waiting: VecDeque<Admission>,
    /// When those that wait are looked at again.
    pub due: Option<Time>,
    /// This node is not synced, but has been equal to a peer, so it knows that one's members.
    pub has_compared: bool,
}

impl Turns {
    /// Whether the challenge from this address waits. Another request would make its seed believe
    /// that the challenge has not arrived.
    pub(in crate::engine::discovery) fn is_waiting(&self, address: SocketAddr) -> bool {
        self.waiting.iter().any(|waiting| waiting.to.address == address)
    }

    /// Returns whether a challenge may be answered now. Otherwise keeps it.
    pub(in crate::engine::discovery) fn admits(
        &mut self,
        cx: &mut Context,
        challenge: Admission,
    ) -> bool {
        let address = challenge.to.address;
        if self.waiting.is_empty() && self.is_over(cx) {
            self.current.clear();
        }
        if self.current.contains(&address) {
            return true;
        }
        if self.current.len() < FEW {
            self.add(cx, challenge);
            return true;
        }
        self.waiting.retain(|waiting| waiting.to.address != address);
        if self.waiting.len() < WAITING_MAX {
            self.waiting.push_back(challenge);
        }
        cx.timers.hasten(Timer::Seeds, *self.due.get_or_insert(cx.now + self.round_trips));
        false
    }

    /// Returns the challenges whose turn has come.
    pub(in crate::engine::discovery) fn take_due(&mut self, cx: &Context) -> Vec<Admission> {
        if self.due.take_if(|due| *due <= cx.now).is_none() {
            return Vec::new();
        }
        let is_member = |a: &Admission| cx.members.get(a.to.nonce).is_some_and(|m| m.is_present());
        self.waiting.retain(|a| !is_member(a) && a.at + WAIT_MAX > cx.now);
        let mut next = Vec::new();
        if self.is_over(cx) {
            self.current.clear();
            next.extend(self.waiting.drain(..self.waiting.len().min(FEW)));
            next.iter().for_each(|challenge| self.add(cx, *challenge));
        }
        if self.waiting.is_empty() {
            self.waiting = VecDeque::new();
        } else {
            self.due = Some(cx.now + self.round_trips);
        }
        next
    }

    fn add(&mut self, cx: &Context, challenge: Admission) {
        if self.current.is_empty() {
            self.since = cx.now;
            self.round_trips = cx.timeout(challenge.to.nonce, Wait::Answer).min(TURN_MAX);
        }
        self.current.push(challenge.to.address);
    }

    fn is_over(&self, cx: &Context) -> bool {
        let knows_members =
            cx.store.state() == NodeState::Joined && (cx.store.is_synced() || self.has_compared);
        cx.now >= self.since + if knows_members { self.round_trips } else { TURN_MAX }
    }
}
