//! A member: its claim, its entries, and its state as a peer.

use std::time::Duration;

use crate::collections::lazy::Lazy;
use crate::engine::log::Log;
use crate::engine::members::peer::Peer;
use crate::model::{ClaimRef, MemberStatus};
use crate::time::Time;

/// Time after its start or return at which a member probably knows all others. That takes a table
/// and a few rounds of vouching. A longer time leaves a young cluster without such members.
pub(crate) const ESTABLISHED_AFTER: Duration = Duration::from_secs(5);

/// A member whose state is kept here.
#[derive(Debug)]
pub(crate) struct Member {
    /// The latest claim about it. Only [`super::Members::set_claim`] may replace it.
    pub claim: ClaimRef,
    /// Its entries.
    pub log: Lazy<Log>,
    /// Its state as a peer.
    pub peer: Peer,
}

impl Member {
    /// A member of which only the claim is known.
    pub(crate) fn new(claim: ClaimRef) -> Member {
        Member { claim, log: Lazy::default(), peer: Peer::default() }
    }

    /// Position of its latest change in the change log. The first one if it has no entries, because
    /// no peer can lack any.
    pub(crate) fn position(&self) -> u64 {
        self.log.noted_position.max(1)
    }

    /// Whether the member is present: alive, suspect or leaving.
    pub(crate) fn is_present(&self) -> bool {
        self.claim.status.is_present()
    }

    /// Whether it has answered the last request and no member suspects it.
    pub(crate) fn is_responsive(&self) -> bool {
        self.acknowledges() && self.peer.contact().unanswered == 0
    }

    /// Whether it has acknowledged the last rumor and no member suspects it. An unanswered request
    /// is weaker evidence, because a joining node may send several within one RTT.
    pub(crate) fn acknowledges(&self) -> bool {
        self.claim.status == MemberStatus::Alive && !self.peer.contact().missed_ack
    }

    /// Whether it is responsive, and probably knows all members.
    pub(crate) fn is_established(&self, now: Time) -> bool {
        self.is_responsive() && now.since(self.claim.since) >= ESTABLISHED_AFTER
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::members::peer::{PeerContact, PeerRecent};
    use crate::model::{Claim, Contact};

    #[test]
    fn member_without_entries_is_small() {
        let sizes = [size_of::<Claim>(), size_of::<Peer>(), size_of::<Member>()];
        println!("bytes of a claim, a peer, a member: {sizes:?}");
        println!(
            "bytes of a contact, a log, a peer's contact, its recent state: {:?}",
            [
                size_of::<Contact>(),
                size_of::<Log>(),
                size_of::<PeerContact>(),
                size_of::<PeerRecent>()
            ]
        );
        assert!(sizes[2] <= 24, "each node keeps one for each member: {sizes:?}");
    }
}
