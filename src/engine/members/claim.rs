//! Converts claims from and to records, and names the ways in which a record arrives.

use std::sync::Arc;
use std::time::Duration;

use crate::engine::link::outbox::Target;
use crate::model::{Claim, Contact, Life, LifeId, LifeRef, MemberId, RingRange, Tags};
use crate::store::members::MemberView;
use crate::store::members::contacts::Contacts;
use crate::time::Time;
use crate::wire::frame::Record;

impl Claim {
    /// The claim of a record that arrived at `now`; `None` if its member id is not valid.
    pub(crate) fn from_record(record: &Record, contacts: &Contacts, now: Time) -> Option<Claim> {
        let contact = match contacts.find(record.nonce, |known| record.has_contact(known)) {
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
                    stage: record.stage,
                })
            }
        };
        Some(Claim::with_contact(record, contact, now))
    }

    /// The claim of a record whose contact is known.
    pub(crate) fn with_contact(
        record: &Record,
        contact: triomphe::Arc<Contact>,
        now: Time,
    ) -> Claim {
        Claim {
            nonce: record.nonce,
            contact,
            incarnation: record.incarnation,
            status: record.status,
            since: now.back(Duration::from_millis(record.age_ms)),
            cause: record.cause,
            accuser: record.accuser,
            is_revived: false,
        }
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
            stage: self.stage,
        }
    }

    /// Address and life, for the outbox.
    pub(in crate::engine) fn target(&self) -> Target {
        Target { address: self.address, nonce: self.nonce }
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
