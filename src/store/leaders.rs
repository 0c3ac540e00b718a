//! Elections as hosts read them: this node's seats, and the entries of all candidates. The engine
//! decides who leads.

use std::collections::BTreeMap;
use std::time::Duration;

use prost::Message;

use crate::error::{Error, Result};
use crate::lock::Mutex;
use crate::model::event::{kind, leadership};
use crate::model::keys::{LEAD_PREFIX, check_election, lead_key};
use crate::model::{LeaderOptions, LifeId};
use crate::store::entries::entry::EntryView;
use crate::store::events::queue::Note;
use crate::store::members::MemberView;
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::frame::COUNTER_LIMIT;
use crate::wire::proto::cluster_gossip as proto;

const TYPE_URL: &str = "type.googleapis.com/cluster_gossip.Candidacy";

/// The time for which this node leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tenure {
    /// No other tenure of this node has this term, under whatever name.
    pub term: u64,
    /// The end of the lease, by the steady clock.
    pub until: Time,
}

/// This node as a candidate under one name. The engine writes it, and hosts read it.
#[derive(Debug)]
pub struct Seat {
    /// The watch whose subscriptions get its events.
    pub id: u64,
    /// Name of the election.
    pub name: String,
    /// An error: this node is no candidate any more.
    state: Mutex<Result<Option<Tenure>>>,
}

impl Seat {
    /// A seat that does not lead.
    pub fn new(id: u64, name: &str) -> Seat {
        Seat { id, name: name.to_owned(), state: Mutex::new(Ok(None)) }
    }

    /// The term, and the time that is left of the lease, if this node leads. `steady` reads the
    /// steady clock.
    ///
    /// # Errors
    /// Why this node is no candidate any more.
    pub fn leads(&self, steady: impl FnOnce() -> Time) -> Result<Option<(u64, Duration)>> {
        let Some(Tenure { term, until }) = self.state.lock().clone()? else { return Ok(None) };
        let left = until.since(steady());
        Ok((!left.is_zero()).then_some((term, left)))
    }
}

/// What a present member states as a candidate.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// The member.
    pub member: MemberView,
    /// Its options.
    pub options: LeaderOptions,
    /// The term in which it leads; 0 if it does not.
    pub term: u64,
}

impl Candidate {
    /// Its life.
    pub fn life(&self) -> LifeId {
        self.member.life.nonce
    }
}

/// The candidate with the highest term, if any leads.
pub fn leader_of(candidates: &[Candidate]) -> Option<&Candidate> {
    candidates.iter().filter(|one| one.term > 0).max_by_key(|one| (one.term, one.life()))
}

impl Store {
    /// A malformed entry makes no candidate.
    fn candidate(&self, view: &EntryView) -> Option<Candidate> {
        let read = proto::Candidacy::decode(view.entry.value()).ok()?;
        let lease = Duration::from_millis(read.lease_ms.into());
        let options = LeaderOptions::new().quorum(read.quorum as usize).lease(lease);
        let member = self.members.get(view.entry.head().life.nonce)?;
        (read.term < COUNTER_LIMIT).then_some(Candidate { member, options, term: read.term })
    }

    /// The present candidates under a name, ordered by member id.
    pub fn candidates(&self, now: Time, name: &str) -> Vec<Candidate> {
        let entries = self.get(now, None, &lead_key(name), false);
        entries.iter().filter_map(|view| self.candidate(view)).collect()
    }

    /// The present candidates under all names.
    ///
    /// # Errors
    /// `NotReady`: the node is not synced.
    pub fn elections(&self, now: Time) -> Result<BTreeMap<String, Vec<Candidate>>> {
        self.check_synced()?;
        let mut all: BTreeMap<String, Vec<Candidate>> = BTreeMap::new();
        for view in self.get_prefix(now, None, LEAD_PREFIX, false) {
            if let Some(candidate) = self.candidate(&view) {
                all.entry(view.key()[LEAD_PREFIX.len()..].to_owned()).or_default().push(candidate);
            }
        }
        Ok(all)
    }

    /// The present member with the highest term under a name.
    ///
    /// # Errors
    /// `InvalidArgument`: the name. `NotReady`: the node is not synced.
    pub fn leader(&self, now: Time, name: &str) -> Result<Option<MemberView>> {
        check_election(name)?;
        self.check_synced()?;
        Ok(leader_of(&self.candidates(now, name)).map(|leader| leader.member.clone()))
    }

    /// Publishes this node as a candidate, with its term if it leads.
    pub(crate) fn publish_candidacy(
        &self,
        now: Time,
        name: &str,
        options: LeaderOptions,
        term: u64,
    ) -> Result<u64> {
        let (quorum, lease_ms) = (options.quorum as u32, options.lease.as_millis() as u32);
        let value = proto::Candidacy { quorum, lease_ms, term }.encode_to_vec();
        self.set_reserved(now, &lead_key(name), SetRequest::if_changed(TYPE_URL, &value))
    }

    /// Whether the engine still holds this node to lead in a term.
    pub(super) fn has_term(&self, term: u64) -> bool {
        self.terms.lock().contains(&term)
    }

    /// Shows hosts a new or longer tenure, or its end. `why` is the text of the event.
    pub(crate) fn show_tenure(&self, seat: &Seat, tenure: Option<Tenure>, why: &str) {
        self.change_seat(seat, Ok(tenure), why);
    }

    /// Shows hosts that this node is no candidate any more.
    pub(crate) fn end_seat(&self, seat: &Seat, error: &Error) {
        self.change_seat(seat, Err(error.clone()), error.message());
    }

    fn change_seat(&self, seat: &Seat, state: Result<Option<Tenure>>, why: &str) {
        let term_of = |state: &Result<Option<Tenure>>| Some(state.as_ref().ok()?.as_ref()?.term);
        let (term, is_over) = (term_of(&state), state.is_err());
        // First, so that a host that reads the term can wait for its end.
        self.terms.lock().extend(term);
        let former = {
            let mut shown = seat.state.lock();
            if shown.is_err() {
                return;
            }
            term_of(&std::mem::replace(&mut *shown, state))
        };
        if former == term && !is_over {
            return;
        }
        if let Some(former) = former {
            self.terms.lock().remove(&former);
        }
        if !self.is_frozen() {
            let code = if term.is_some() { leadership::BEGUN } else { leadership::ENDED };
            let note = Note { kind: kind::LEADER, code, text: why.into(), ..Note::default() };
            self.hub.watch(seat.id, &note);
            self.check_goals();
        }
    }
}
