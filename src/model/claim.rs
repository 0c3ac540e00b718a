//! What is known about one life of a member: its record, with ages turned into local times.

use std::ops::Deref;

use super::{Cause, ClaimRank, Contact, LifeId, MemberStatus, claim_rank};
use crate::time::Time;

/// A claim, shared by the engine, the table that hosts read, and other nodes of the process.
pub type ClaimRef = triomphe::Arc<Claim>;

/// The latest claim about a life.
#[derive(Clone, Debug)]
pub struct Claim {
    /// The nonce in `contact`. Look-ups compare it, and this copy saves them two pointers.
    pub nonce: LifeId,
    /// Identity, address, tags and name.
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
    /// This node has revived the member after a partition, without a record. Never sent.
    pub is_revived: bool,
}

impl Deref for Claim {
    type Target = Contact;
    fn deref(&self) -> &Contact {
        &self.contact
    }
}

impl Claim {
    /// Whether the member was declared dead only for its silence. It may be alive behind a
    /// partition, and consider this node dead.
    pub(crate) fn is_cut_off(&self) -> bool {
        let has_ended = matches!(self.cause, Cause::Refused | Cause::Replaced);
        self.status == MemberStatus::Dead && !has_ended
    }

    /// Whether the member's process is known to have ended.
    pub(crate) fn has_exited(&self) -> bool {
        matches!(self.status, MemberStatus::Left | MemberStatus::Dead) && !self.is_cut_off()
    }

    /// The first claim of a life: alive since its start.
    pub(crate) fn first(contact: triomphe::Arc<Contact>, since: Time) -> Claim {
        let nonce = contact.life.nonce;
        let (status, cause, accuser) = (MemberStatus::Alive, Cause::None, LifeId::NONE);
        Claim { nonce, contact, incarnation: 1, status, since, cause, accuser, is_revived: false }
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
        self.is_revived = false;
    }

    /// The contact for writing. Rows that hosts have read keep the old one.
    pub(crate) fn contact_mut(&mut self) -> &mut Contact {
        triomphe::Arc::make_mut(&mut self.contact)
    }

    /// Order between claims about this life.
    pub(crate) fn rank(&self) -> ClaimRank {
        claim_rank(self.incarnation, self.status)
    }
}
