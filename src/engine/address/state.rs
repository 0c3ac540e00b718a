//! The state of this room. The context holds it, because every room above merges claims. Only this
//! room can change it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::engine::address::unproven::{Place, Unproven};
use crate::engine::link::outbox::Target;
use crate::model::LifeId;
use crate::time::Time;

/// Maximum number of strangers whose answers are remembered. Anybody can cause one, so they get
/// about 100 kB. Beyond that, a life only has to answer a second `PROVE`.
const ANSWERS_MAX: usize = 1024;

/// Time for which the answer of a stranger proves its address. It covers several repeats of a lost
/// record. A longer time would trust an address that may have passed to another process.
const ANSWER_KEPT: Duration = Duration::from_secs(10);

/// Time after which the failed tries to reach a member at its new address are forgotten. Each try
/// needs a new copy of the record, so this must span several comparisons of an idle cluster.
const MOVE_KEPT: Duration = Duration::from_secs(60);

/// The state of the room.
#[derive(Debug, Default)]
pub(in crate::engine) struct Addresses {
    /// Records that are not accepted yet.
    pub unproven: Unproven,
    /// Lives that have answered at an address, but are no members.
    answers: HashMap<LifeId, Answer>,
    /// Members that state a new address, but do not answer there.
    moves: BTreeMap<LifeId, FailedMove>,
}

/// The tries to reach a member at its new address.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailedMove {
    address: SocketAddr,
    pub first: Time,
    last: Time,
    pub tries: u32,
}

/// The answers of a life that is no member.
#[derive(Clone, Copy, Debug)]
pub(super) struct Answer {
    pub address: SocketAddr,
    /// Times of the first and the last answer from there.
    pub first: Time,
    last: Time,
}

impl Addresses {
    /// The answers of a life that is no member, if the last one is recent.
    pub(super) fn answer(&self, now: Time, life: LifeId) -> Option<Answer> {
        self.answers.get(&life).filter(|answer| answer.last + ANSWER_KEPT > now).copied()
    }

    /// Notes that a life that is no member has answered at an address.
    pub(super) fn note_answer(&mut self, now: Time, from: Target) {
        let known = self.answer(now, from.nonce).filter(|known| known.address == from.address);
        let first = known.map_or(now, |known| known.first);
        if self.answers.len() >= ANSWERS_MAX {
            self.prune(now);
        }
        if self.answers.len() < ANSWERS_MAX || known.is_some() {
            self.answers.insert(from.nonce, Answer { address: from.address, first, last: now });
        }
    }

    /// Forgets the answers of a life that has become a member.
    pub(super) fn forget_answer(&mut self, life: LifeId) {
        self.answers.remove(&life);
    }

    /// Notes that a member has not answered at its new address. Returns all tries there.
    pub(super) fn note_failed_move(&mut self, now: Time, (life, address): Place) -> FailedMove {
        let known = self.moves.get(&life).filter(|known| known.address == address);
        let (first, tries) = known.map_or((now, 0), |known| (known.first, known.tries));
        let failed = FailedMove { address, first, last: now, tries: tries.saturating_add(1) };
        self.moves.insert(life, failed);
        failed
    }

    /// Notes that a member was reached at a new address.
    pub(super) fn note_move(&mut self, life: LifeId) {
        self.moves.remove(&life);
    }

    /// Forgets old answers and tries.
    pub(in crate::engine) fn prune(&mut self, now: Time) {
        self.moves.retain(|_, failed| failed.last + MOVE_KEPT > now);
        self.answers.retain(|_, answer| answer.last + ANSWER_KEPT > now);
        if self.answers.is_empty() {
            self.answers = HashMap::default(); // Frees the table.
        }
    }

    /// Number of answers for which memory is allocated.
    #[cfg(test)]
    pub(in crate::engine) fn answers_capacity(&self) -> usize {
        self.answers.capacity()
    }
}
