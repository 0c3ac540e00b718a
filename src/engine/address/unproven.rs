//! The table of records whose address is not proven yet.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use crate::engine::members::claim::ClaimSource;
use crate::engine::tuning::Tuning;
use crate::model::{Claim, LifeId};
use crate::time::Time;

/// Maximum number of tags of all candidates, because each tag has allocations of its own. It allows
/// a dozen tags for each of 10,000 members.
const CANDIDATE_TAGS_MAX: usize = 1 << 17;

/// Maximum time for which many candidates postpone comparisons. True ones need a few rounds of
/// vouching, and false ones must not stop sync for longer.
const LEARNING_TIME: Duration = Duration::from_secs(2);

/// A life and the address that a record states for it. The address is part of the key, so that a
/// false one cannot displace the true one.
pub(super) type Place = (LifeId, SocketAddr);

/// How this node tries to prove an address. A record only goes from the first stage to the second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum Stage {
    /// Members get a `VOUCH_QUERY` about many such records. Nothing is sent to the address.
    Candidate,
    /// The address has got a `PROVE`. If no answer comes, members get a `MEMBERS_REQUEST`.
    Proving,
}

/// A record that is not accepted yet.
#[derive(Debug)]
pub(super) struct Pending {
    pub claim: Claim,
    stage: Stage,
    /// How it has arrived, to pass it on in the same way.
    pub source: ClaimSource,
    /// The life itself has sent it.
    pub is_own: bool,
    /// The first members that have sent it. They wait for an acknowledgement.
    pub senders: Vec<LifeId>,
    /// Members that know the life at this address, and have returned a token with that answer.
    pub vouchers: Vec<LifeId>,
    /// Number of rounds in this stage, and the earliest time of the next one.
    pub rounds: u8,
    pub due: Time,
    /// When the address got its `PROVE`.
    pub contacted: Option<Time>,
}

/// Members that probably know a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Informants {
    pub sender: LifeId,
    /// The member from which the sender has the record; 0 if unknown.
    pub witness: LifeId,
}

/// All records that are not accepted yet.
#[derive(Debug, Default)]
pub(in crate::engine) struct Unproven {
    records: BTreeMap<Place, Pending>,
    /// Number of candidates among them.
    candidates: usize,
    /// Arrival of the first candidate since there was none, and the number of tags since then.
    candidates_since: Time,
    candidate_tags: usize,
    /// Candidates about which no member is queried yet.
    arrived: BTreeMap<Informants, Vec<Place>>,
}

impl Pending {
    fn new(claim: Claim, stage: Stage, source: ClaimSource, due: Time) -> Pending {
        let (senders, vouchers) = (Vec::new(), Vec::new());
        Pending {
            claim,
            stage,
            source,
            is_own: false,
            senders,
            vouchers,
            rounds: 0,
            due,
            contacted: None,
        }
    }

    pub(super) fn is_candidate(&self) -> bool {
        self.stage == Stage::Candidate
    }
}

impl Unproven {
    /// Whether a record of this life waits.
    pub(in crate::engine) fn contains(&self, life: LifeId) -> bool {
        self.of_life(life).next().is_some()
    }

    /// Whether a record of this life waits in a stage.
    pub(in crate::engine) fn is_in(&self, life: LifeId, stage: Stage) -> bool {
        self.of_life(life).any(|pending| pending.stage == stage)
    }

    /// Whether many members are about to be added.
    pub(in crate::engine) fn is_learning(&self, now: Time, tuning: &Tuning) -> bool {
        self.candidates >= tuning.learning_candidates && self.candidates_age(now) < LEARNING_TIME
    }

    /// Whether a record of this member id waits that has a higher generation.
    pub(in crate::engine) fn has_later_life(&self, id: &str, generation: u64) -> bool {
        let mut lives = self.records.values().map(|pending| &pending.claim.life);
        lives.any(|life| life.generation > generation && life.id.as_str() == id)
    }

    /// Whether no record waits.
    pub(in crate::engine) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Number of records.
    pub(super) fn len(&self) -> usize {
        self.records.len()
    }

    /// Number of records in a stage.
    pub(super) fn count(&self, stage: Stage) -> usize {
        match stage {
            Stage::Candidate => self.candidates,
            Stage::Proving => self.records.len() - self.candidates,
        }
    }

    /// Time since the first candidate of the latest series has arrived.
    pub(super) fn candidates_age(&self, now: Time) -> Duration {
        now.since(self.candidates_since)
    }

    pub(super) fn get(&self, place: Place) -> Option<&Pending> {
        self.records.get(&place)
    }

    pub(super) fn get_mut(&mut self, place: Place) -> Option<&mut Pending> {
        self.records.get_mut(&place)
    }

    /// The records of a life, one for each address.
    pub(super) fn of_life(&self, life: LifeId) -> impl Iterator<Item = &Pending> {
        let lowest = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
        let records = self.records.range((life, lowest)..);
        records.take_while(move |(place, _)| place.0 == life).map(|(_, pending)| pending)
    }

    /// The records of a stage whose next round is due, ascending.
    pub(super) fn due(&self, now: Time, stage: Stage) -> Vec<Place> {
        let records = self.records.iter().filter(|(_, pending)| pending.stage == stage);
        let records = records.take(self.count(stage));
        records.filter(|(_, pending)| pending.due <= now).map(|(place, _)| *place).collect()
    }

    /// Adds the first record of a life as a candidate. Returns false if there are too many tags.
    pub(super) fn add_candidate(
        &mut self,
        now: Time,
        claim: &Claim,
        informants: Informants,
        due: Time,
    ) -> bool {
        debug_assert!(!self.contains(claim.nonce), "a candidate replaces no record");
        if self.candidates == 0 {
            (self.candidates_since, self.candidate_tags) = (now, 0);
        }
        if self.candidate_tags + claim.tags.len() > CANDIDATE_TAGS_MAX {
            return false;
        }
        self.candidate_tags += claim.tags.len();
        self.candidates += 1;
        let place = (claim.nonce, claim.address);
        let mut pending = Pending::new(claim.clone(), Stage::Candidate, ClaimSource::Peer, due);
        pending.senders.push(informants.sender);
        self.records.insert(place, pending);
        self.arrived.entry(informants).or_default().push(place);
        true
    }

    /// Starts [`Stage::Proving`] at the place of a claim. A candidate there keeps its own claim
    /// and its vouchers.
    pub(super) fn start_proving(&mut self, now: Time, claim: &Claim, due: Time) {
        let new = || Pending::new(claim.clone(), Stage::Proving, ClaimSource::Peer, due);
        let pending = self.records.entry((claim.nonce, claim.address)).or_insert_with(new);
        self.candidates -= usize::from(pending.is_candidate());
        (pending.stage, pending.rounds, pending.due) = (Stage::Proving, 0, due);
        pending.contacted = Some(now);
    }

    /// The candidates that were added since the last call.
    pub(super) fn take_arrived(&mut self) -> BTreeMap<Informants, Vec<Place>> {
        std::mem::take(&mut self.arrived)
    }

    pub(super) fn remove(&mut self, place: Place) -> Option<Pending> {
        let pending = self.records.remove(&place)?;
        self.candidates -= usize::from(pending.is_candidate());
        Some(pending)
    }

    /// Checks the number of candidates against the table.
    pub(super) fn check_invariants(&self) -> Result<(), String> {
        if self.records.values().filter(|pending| pending.is_candidate()).count() != self.candidates
        {
            return Err("the number of candidates differs from their table".to_owned());
        }
        Ok(())
    }
}
