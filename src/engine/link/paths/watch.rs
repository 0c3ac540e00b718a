//! Watches whether what was sent on streams arrives.
//!
//! A proxy may take bytes and drop them, so that the sender's system sees no failure. Only the rows
//! of the receiver show it. A receiver that is stopped sends none, and on a slow path both systems
//! report progress. So only rows that *deny* the arrival for a while count, with no progress
//! between them.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::DigestRow;

/// Time without progress after which a row is taken as a denial. Progress is reported at this
/// interval.
const QUIET: Duration = Duration::from_secs(1);

/// Time without progress that makes a stall. It equals the timeout after which sync sends the
/// pieces again.
const STALL: Duration = Duration::from_secs(5);

/// Time without progress after which streams are taken for lost: a stall, and two more reports. The
/// sender's system reports its own failures sooner, and knows their cause.
const LOST: Duration = Duration::from_secs(7);

/// Number of stalls of one transfer after which streams are taken for lost too. One may be chance,
/// but a proxy may pass just the beginning of each stream.
const STALLS_MAX: u32 = 2;

/// Maximum interval between the rows of a receiver that runs. They are requested each second, so
/// one or two may be lost.
const ROWS_INTERVAL_MAX: Duration = Duration::from_secs(3);

/// Time within which lost pieces must arrive as datagrams to show that the path is not merely slow.
/// It is well below [`STALL`], which the stream has needed in vain.
const CONTRAST: Duration = Duration::from_secs(3);

/// Time after which a peer without rows is not watched any more, and for which a greeting or a
/// table of members is remembered. It outlasts [`LOST`], so that the finding comes first.
const KEPT: Duration = Duration::from_secs(10);

/// A piece under way to a peer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sent {
    /// First number that the peer must acknowledge.
    pub first: u64,
    /// Last number.
    pub to: u64,
    /// End of the part in the value of that number; 0 if the piece has whole entries.
    pub part_end: u64,
    /// Floor of the reset to which it belongs; 0 if there is none.
    pub reset_floor: u64,
    /// Size in bytes.
    pub bytes: usize,
    /// Time of sending.
    pub at: Time,
}

/// An owner, and the first piece of its entries that has not arrived.
pub(crate) type Missing = (LifeId, Sent);

/// Rows in a row that deny the arrival.
#[derive(Clone, Copy, Debug)]
struct Denials {
    first: Time,
    last: Time,
    missing: Missing,
    /// They have been counted as a stall.
    is_stall: bool,
}

/// Unacknowledged pieces on the stream to one peer.
#[derive(Debug)]
struct Transfer {
    /// Its begin, or its last progress.
    moved: Time,
    denials: Option<Denials>,
    stalls: u32,
    is_greeted: bool,
}

/// What follows from a denial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Finding {
    /// A greeting must show whether any bytes pass.
    Doubtful,
    /// Streams do not arrive.
    Lost,
}

/// Streams by peer. Members and observers bound each map, and old items are pruned.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    transfers: BTreeMap<LifeId, Transfer>,
    /// Time of the greeting to each peer whose streams are in doubt.
    greeted: BTreeMap<LifeId, Time>,
    /// Time of a table of members on a stream, and whether another one has followed.
    tables: BTreeMap<LifeId, (Time, bool)>,
    /// Lost pieces that go as datagrams now, and since when.
    resent: BTreeMap<LifeId, (Missing, Time)>,
}

impl Watch {
    /// Notes that entries go to a peer on a stream.
    pub(crate) fn on_sent(&mut self, now: Time, peer: LifeId) {
        let new = Transfer { moved: now, denials: None, stalls: 0, is_greeted: false };
        self.transfers.entry(peer).or_insert(new);
    }

    /// Notes that a table of members goes to a peer on a stream. Nothing acknowledges it, but a
    /// peer that has not received it needs another one. Returns whether to greet the peer.
    pub(crate) fn on_table(&mut self, now: Time, peer: LifeId) -> bool {
        let Some((_, is_repeated)) = self.tables.get_mut(&peer) else {
            self.tables.insert(peer, (now, false));
            return false;
        };
        let is_due = !std::mem::replace(is_repeated, true);
        if is_due {
            self.greeted.insert(peer, now);
        }
        is_due
    }

    /// Notes that bytes to a peer have moved.
    pub(crate) fn on_progress(&mut self, now: Time, peer: LifeId) {
        self.greeted.remove(&peer);
        if let Some(transfer) = self.transfers.get_mut(&peer) {
            (transfer.moved, transfer.denials) = (now, None);
        }
    }

    /// Notes a row of a peer which shows that a piece has not arrived.
    pub(crate) fn on_denied(
        &mut self,
        now: Time,
        peer: LifeId,
        missing: Missing,
    ) -> Option<Finding> {
        let transfer = self.transfers.get_mut(&peer)?;
        let quiet = now.since(transfer.moved);
        if quiet < QUIET {
            return None;
        }
        transfer.denials.take_if(|denials| now.since(denials.last) > ROWS_INTERVAL_MAX);
        let new = Denials { first: now, last: now, missing, is_stall: false };
        let denials = transfer.denials.get_or_insert(new);
        denials.last = now;
        // A process that was stopped answers the datagrams before it reads the stream.
        if now.since(denials.first) >= QUIET && quiet >= STALL {
            transfer.stalls += u32::from(!std::mem::replace(&mut denials.is_stall, true));
            if quiet >= LOST || transfer.stalls >= STALLS_MAX {
                return Some(Finding::Lost);
            }
        }
        if std::mem::replace(&mut transfer.is_greeted, true) {
            return None;
        }
        self.greeted.insert(peer, now);
        Some(Finding::Doubtful)
    }

    /// Whether a peer has been running for a while, and has not received what was sent.
    pub(crate) fn is_denied(&self, now: Time, peer: LifeId) -> bool {
        let denials = self.transfers.get(&peer).and_then(|transfer| transfer.denials);
        denials.is_some_and(|d| d.last >= d.first + QUIET && now.since(d.last) <= ROWS_INTERVAL_MAX)
    }

    /// The peers that were greeted because their streams are in doubt.
    pub(crate) fn greeted(&self) -> impl Iterator<Item = LifeId> + '_ {
        self.greeted.keys().copied()
    }

    /// Notes that a peer has answered a greeting.
    pub(super) fn on_greeted(&mut self, peer: LifeId) {
        self.greeted.remove(&peer);
    }

    /// Notes that the missing pieces go to a peer as datagrams.
    pub(super) fn on_lost(&mut self, now: Time, peer: LifeId) {
        let denials = self.transfers.get(&peer).and_then(|transfer| transfer.denials);
        self.end(peer);
        self.resent.extend(denials.map(|denials| (peer, (denials.missing, now))));
    }

    /// Returns whether a row shows for the first time that datagrams have brought at once what a
    /// stream has not.
    pub(crate) fn is_contrast(&mut self, now: Time, peer: LifeId, row: &DigestRow) -> bool {
        let has_arrived = |((owner, piece), since): &(Missing, Time)| {
            *owner == row.nonce && piece.has_arrived(row) && now.since(*since) <= CONTRAST
        };
        self.resent.get(&peer).is_some_and(has_arrived) && self.resent.remove(&peer).is_some()
    }

    /// Forgets the transfer to a peer.
    pub(super) fn end(&mut self, peer: LifeId) {
        self.transfers.remove(&peer);
        self.greeted.remove(&peer);
        self.resent.remove(&peer);
    }

    /// Forgets what is over. `awaited` gives an owner whose pieces are under way to a peer. Returns
    /// the peers from which to request a row, with such an owner.
    pub(crate) fn prune(
        &mut self,
        now: Time,
        awaited: impl Fn(LifeId) -> Option<LifeId>,
    ) -> Vec<(LifeId, LifeId)> {
        self.greeted.retain(|_, at| now.since(*at) < KEPT);
        self.tables.retain(|_, (at, _)| now.since(*at) < KEPT);
        self.resent.retain(|_, (_, at)| now.since(*at) <= CONTRAST);
        let mut due = Vec::new();
        self.transfers.retain(|peer, transfer| {
            let heard = transfer.denials.map_or(transfer.moved, |denials| denials.last);
            let owner = awaited(*peer).filter(|_| now.since(heard) < KEPT);
            let is_quiet = now.since(transfer.moved) >= QUIET;
            due.extend(owner.filter(|_| is_quiet).map(|owner| (*peer, owner)));
            owner.is_some()
        });
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Time = Time::from_micros(1 << 50);
    const PEER: LifeId = LifeId(7);

    /// The findings of a transfer with one event each second: `d` a denial, `p` progress.
    fn findings(events: &str) -> Vec<(usize, Finding)> {
        let mut watch = Watch::default();
        watch.on_sent(START, PEER);
        let missing =
            (PEER, Sent { first: 1, to: 1, part_end: 0, reset_floor: 0, bytes: 1, at: START });
        let step = |(second, event): (usize, char)| {
            let now = START + Duration::from_secs(second as u64);
            if event == 'p' {
                watch.on_progress(now, PEER);
            }
            Some((second, (event == 'd').then(|| watch.on_denied(now, PEER, missing))??))
        };
        events.chars().enumerate().filter_map(step).collect()
    }

    #[test]
    fn only_denials_without_progress_lose_streams() {
        use Finding::{Doubtful, Lost};
        assert_eq!(findings("dddddddd"), [(1, Doubtful), (7, Lost)]);
        assert_eq!(findings("ddddddpddddd"), [(1, Doubtful), (11, Lost)], "two stalls");
        assert_eq!(findings("ddddpddddpddddpdddd"), [(1, Doubtful)], "slow");
        assert_eq!(findings("dd.........dp"), [(1, Doubtful)], "stopped");
    }

    #[test]
    fn repeated_tables_cause_one_greeting() {
        let mut watch = Watch::default();
        assert_eq!([(); 3].map(|()| watch.on_table(START, PEER)), [false, true, false]);
        assert!(watch.prune(START + KEPT, |_| None).is_empty());
        assert!(watch.tables.is_empty() && watch.greeted.is_empty());
    }
}
