//! Records that do not count yet, and lives that have answered without being members. See
//! [`crate::engine::address::proofs`].

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::engine::link::outbox::Target;
use crate::engine::members::claim::ClaimSource;
use crate::engine::tuning::Tuning;
use crate::model::{Claim, LifeId};
use crate::time::Time;
use crate::wire::frame::Record;

/// Maximum number of lives that have answered before their record came, and how long each counts.
const ANSWERED_MAX: usize = 1024;
const ANSWERED_KEPT: Duration = Duration::from_secs(10);

/// Time after which the failed tries to reach a member at its new address are forgotten.
const MOVE_KEPT: Duration = Duration::from_secs(60);

/// Maximum time for which many candidates postpone comparisons. They may be false.
const LEARNING_TIME: Duration = Duration::from_secs(2);

/// A life and the address that a record states for it. A false address does not displace the true
/// one.
pub(crate) type Place = (LifeId, SocketAddr);

/// A record that does not count yet.
#[derive(Debug)]
pub(crate) struct Waiting {
    pub record: Box<Record>,
    /// Arrival of the record.
    pub since: Time,
    /// The life itself has sent it.
    pub is_own: bool,
    /// How it arrived, to pass it on in the same way.
    pub source: ClaimSource,
    /// Members that wait for an acknowledgement of the record.
    pub senders: Vec<LifeId>,
    /// Members that have answered with the record.
    pub vouchers: Vec<LifeId>,
    pub rounds: u32,
    /// When members are asked next, or the record is dropped.
    pub due: Time,
}

/// A record that counts when two members have vouched for it.
#[derive(Debug)]
pub(crate) struct Candidate {
    pub claim: Claim,
    /// The first member that has vouched; 0 until then.
    pub voucher: LifeId,
    /// The member that has sent the record.
    pub sender: LifeId,
    /// End of the first round, and the number of rounds since.
    pub due: Time,
    pub rounds: u8,
}

/// Members that probably know a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Informants {
    pub sender: LifeId,
    /// The member from which the sender has the record; 0 if unknown.
    pub witness: LifeId,
}

/// All records that do not count yet.
#[derive(Debug, Default)]
pub(crate) struct Unproven {
    pub waiting: BTreeMap<Place, Waiting>,
    /// See [`crate::engine::address::vouching`].
    pub candidates: HashMap<LifeId, Candidate>,
    /// Arrival of the first candidate since there was none, and the number of tags since then.
    pub candidates_since: Time,
    pub candidate_tags: usize,
    /// Candidates before their first round.
    pub arrived: BTreeMap<Informants, Vec<LifeId>>,
    /// Lives that have answered at an address, but are no members.
    pub answered: HashMap<LifeId, Answered>,
    /// Members that state a new address, but do not answer there.
    moves: BTreeMap<LifeId, FailedMove>,
    /// The incarnation with which this node has moved, until a member knows it.
    pub own_move: Option<u64>,
}

/// The tries to reach a member at its new address.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FailedMove {
    address: SocketAddr,
    pub first: Time,
    last: Time,
    pub tries: u32,
}

/// An answer of a life that is no member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Answered {
    pub address: SocketAddr,
    /// The first and the last answer from there.
    pub first: Time,
    pub last: Time,
}

impl Unproven {
    /// Whether many members are about to be added.
    pub(crate) fn is_learning(&self, now: Time, tuning: &Tuning) -> bool {
        self.candidates.len() >= tuning.learning_candidates
            && now.since(self.candidates_since) < LEARNING_TIME
    }

    /// Whether a record of this life waits.
    pub(crate) fn contains(&self, life: LifeId) -> bool {
        self.addresses(life).next().is_some()
    }

    /// Whether a record of this member id waits that has a higher generation.
    pub(crate) fn has_later_life(&self, id: &str, generation: u64) -> bool {
        let waiting = self.waiting.values().map(|w| (w.record.id.as_str(), w.record.generation));
        let lives = self.candidates.values().map(|candidate| &candidate.claim.life);
        let mut all = waiting.chain(lives.map(|life| (life.id.as_str(), life.generation)));
        all.any(|(other, later)| later > generation && other == id)
    }

    pub(crate) fn addresses(&self, life: LifeId) -> impl Iterator<Item = SocketAddr> + '_ {
        let lowest = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
        let places = self.waiting.range((life, lowest)..).map(|(place, _)| *place);
        places.take_while(move |place| place.0 == life).map(|place| place.1)
    }

    /// The answers of a life that is no member, if the last one came lately.
    pub(crate) fn answered(&self, now: Time, life: LifeId) -> Option<Answered> {
        self.answered.get(&life).filter(|answered| answered.last + ANSWERED_KEPT > now).copied()
    }

    pub(crate) fn note_answer(&mut self, now: Time, from: Target) {
        let known = self.answered(now, from.nonce).filter(|known| known.address == from.address);
        let first = known.map_or(now, |known| known.first);
        if self.answered.len() >= ANSWERED_MAX {
            self.prune(now);
        }
        if self.answered.len() < ANSWERED_MAX || known.is_some() {
            self.answered.insert(from.nonce, Answered { address: from.address, first, last: now });
        }
    }

    /// Notes that a member has not answered at its new address. Returns all tries there.
    pub(crate) fn note_failed_move(&mut self, now: Time, (life, address): Place) -> FailedMove {
        let known = self.moves.get(&life).filter(|known| known.address == address);
        let (first, tries) = known.map_or((now, 0), |known| (known.first, known.tries));
        let failed = FailedMove { address, first, last: now, tries: tries.saturating_add(1) };
        self.moves.insert(life, failed);
        failed
    }

    /// Notes that a member was reached at a new address.
    pub(crate) fn note_move(&mut self, life: LifeId) {
        self.moves.remove(&life);
    }

    /// Forgets old answers and tries.
    pub(crate) fn prune(&mut self, now: Time) {
        self.moves.retain(|_, failed| failed.last + MOVE_KEPT > now);
        self.answered.retain(|_, answered| answered.last + ANSWERED_KEPT > now);
        if self.answered.is_empty() {
            self.answered = HashMap::default(); // Frees the table.
        }
    }
}
