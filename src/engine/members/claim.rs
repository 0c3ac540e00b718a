//! What is known about one life of a member: its record, with ages turned into local times.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use crate::engine::outbox::Target;
use crate::model::{
    Cause, ClaimRank, Contact, Life, LifeId, LifeRef, MemberId, MemberStatus, RingRange, Tags,
    claim_rank,
};
use crate::store::members::MemberView;
use crate::store::members::contacts::Contacts;
use crate::time::Time;
use crate::wire::frame::Record;

/// The latest claim about a life.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    /// Identity, address, tags and name. Shared with the row that hosts read.
    pub contact: triomphe::Arc<Contact>,
    /// Raised only by the member itself.
    pub incarnation: u64,
    /// Claimed status.
    pub status: MemberStatus,
    /// Start of the status by the local clock, computed from the age that the claim arrived with.
    pub since: Time,
    /// Reason, for a suspect or dead member.
    pub cause: Cause,
    /// First accuser of a suspect or dead member.
    pub accuser: LifeId,
}

impl Deref for Claim {
    type Target = Contact;
    fn deref(&self) -> &Contact {
        &self.contact
    }
}

impl Claim {
    /// The claim of a record that arrived at `now`; `None` if its member id is not valid.
    pub(crate) fn from_record(record: &Record, contacts: &Contacts, now: Time) -> Option<Claim> {
        let same = |known: &Contact| {
            (known.life.generation, known.life.id.as_str())
                == (record.generation, record.id.as_str())
                && (known.address, known.versions) == (record.address, record.versions)
                && *known.tags == record.tags
                && *known.name == *record.name
                && known.sealing == record.sealing
        };
        let contact = match contacts.find(record.nonce, same) {
            Some(known) => known,
            None => {
                let id = MemberId::new(&record.id)?;
                let life =
                    LifeRef::new(Life { id, generation: record.generation, nonce: record.nonce });
                let tags = shared_tags(&record.tags);
                contacts.keep(Contact {
                    life,
                    address: record.address,
                    versions: record.versions,
                    tags,
                    name: record.name.as_str().into(),
                    sealing: record.sealing,
                })
            }
        };
        Some(Claim {
            contact,
            incarnation: record.incarnation,
            status: record.status,
            since: now.back(Duration::from_millis(record.age_ms)),
            cause: record.cause,
            accuser: record.accuser,
        })
    }

    /// The record to send at `now`.
    pub(crate) fn to_record(&self, now: Time) -> Record {
        Record {
            id: self.life.id.as_str().to_owned(),
            generation: self.life.generation,
            nonce: self.life.nonce,
            incarnation: self.incarnation,
            status: self.status,
            age_ms: now.millis_since(self.since),
            address: self.address,
            versions: self.versions,
            tags: (*self.tags).clone(),
            cause: self.cause,
            accuser: self.accuser,
            name: self.name.to_string(),
            sealing: self.sealing,
        }
    }

    /// Marks the member as suspect or dead from `now` on.
    pub(crate) fn accuse(
        &mut self,
        now: Time,
        status: MemberStatus,
        cause: Cause,
        accuser: LifeId,
    ) {
        self.status = status;
        self.since = now;
        self.cause = cause;
        self.accuser = accuser;
    }

    /// The contact for writing. Rows that hosts have read keep the old one.
    pub(crate) fn contact_mut(&mut self) -> &mut Contact {
        triomphe::Arc::make_mut(&mut self.contact)
    }

    /// Order between claims about this life.
    pub(crate) fn rank(&self) -> ClaimRank {
        claim_rank(self.incarnation, self.status)
    }

    /// Address and life, for the outbox.
    pub(crate) fn target(&self) -> Target {
        Target { address: self.address, nonce: self.life.nonce }
    }

    /// The member as hosts see it, bans aside.
    pub(crate) fn view(&self, rtt_us: Option<u32>, is_self: bool) -> MemberView {
        MemberView {
            contact: self.contact.clone(),
            status: self.status,
            since: self.since,
            rtt_us,
            is_self,
            banned: false,
        }
    }
}

/// How a record arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClaimSource {
    /// From a peer, in an exchange or an answer.
    Peer,
    /// By a rumor, to be passed on within this range.
    Tree(RingRange),
    /// In a group that names this witness.
    Group(LifeId),
    /// From anybody, after a round trip to the address in it.
    Direct,
    /// From the member itself, together with a token that proves its address.
    Own,
    /// From other members that have proven the address, because this node cannot.
    Vouched,
}

impl ClaimSource {
    /// Whether the address in the record is proven.
    pub(crate) fn is_proven(self) -> bool {
        !matches!(self, ClaimSource::Peer | ClaimSource::Tree(_) | ClaimSource::Group(_))
    }
}

/// Tags to keep. Most members have none and share one empty map.
pub(crate) fn shared_tags(tags: &Tags) -> Arc<Tags> {
    thread_local! {
        static NONE: Arc<Tags> = Arc::default();
    }
    if tags.is_empty() {
        // An ending thread has no thread-local variables any more.
        NONE.try_with(Arc::clone).unwrap_or_default()
    } else {
        Arc::new(tags.clone())
    }
}
