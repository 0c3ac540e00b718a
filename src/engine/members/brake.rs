//! Brake on repeats: entries that have not changed what a peer states to hold are sent again at
//! growing intervals only.
//!
//! After a fault, numbers of two correct members may not fit together. One then sends entries that
//! the other cannot use, and the acknowledgement requests the same entries again. Without the brake
//! both would exchange packets at the rate of their round trip.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::engine::members::committed::COMMITTED_MAX;
use crate::engine::pace::timeouts::WAIT_MAX;
use crate::model::LifeId;
use crate::time::Time;

/// The last time that entries of an owner were sent to a peer.
#[derive(Clone, Copy, Debug)]
struct Sent {
    /// Hash of what the peer lacked.
    need: u64,
    /// Earliest time of the next repeat.
    next: Time,
    /// Number of repeats.
    repeats: u32,
}

/// Sent entries by owner, for one peer. Bounded.
#[derive(Debug, Default)]
pub(crate) struct Brake(BTreeMap<LifeId, Sent>);

impl Brake {
    /// Nothing sent, as a constant.
    pub(crate) const fn empty() -> Brake {
        Brake(BTreeMap::new())
    }

    /// Whether entries of an owner may be sent to a peer that has this `need`.
    pub(crate) fn allows(&self, now: Time, owner: LifeId, need: impl FnOnce() -> u64) -> bool {
        self.0.get(&owner).is_none_or(|sent| sent.next <= now || sent.need != need())
    }

    /// Notes that entries are sent. `ack_timeout`: time in which the peer acknowledges them.
    pub(crate) fn note(&mut self, now: Time, owner: LifeId, need: u64, ack_timeout: Duration) {
        if self.0.len() >= COMMITTED_MAX && !self.0.contains_key(&owner) {
            self.0.pop_first();
        }
        let last = self.0.get(&owner).filter(|sent| sent.need == need);
        let repeats = last.map_or(0, |sent| sent.repeats + 1);
        // A packet or two may simply be lost.
        let next = now + Backoff::new(ack_timeout).up_to(WAIT_MAX).nth(repeats.saturating_sub(1));
        self.0.insert(owner, Sent { need, next, repeats });
    }

    /// Keeps the owners for which `stays` holds.
    pub(crate) fn retain(&mut self, stays: impl Fn(&LifeId) -> bool) {
        self.0.retain(|owner, _| stays(owner));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn repeats_for_same_need_become_rare() {
        let (start, owner) = (Time::from_micros(1 << 50), LifeId(7));
        let mut brake = Brake::default();
        let mut sent = Vec::new();
        for ms in 0..10_000 {
            let now = start + MS * ms;
            if brake.allows(now, owner, || 1) {
                brake.note(now, owner, 1, MS * 10);
                sent.push(ms);
            }
        }
        assert_eq!(sent[..6], [0, 10, 20, 40, 80, 160]);
        assert!(sent.len() < 15, "{sent:?}");
        assert!(sent.windows(2).all(|pair| pair[1] - pair[0] <= 2000), "{sent:?}");
        let now = start + MS * 10_000;
        assert!(brake.allows(now, owner, || 2), "the peer has made progress");
        brake.note(now, owner, 2, MS * 10);
        assert!(brake.allows(now + MS * 10, owner, || 2), "the interval begins anew");
        assert!(brake.allows(now, LifeId(8), || 2), "another owner");
    }

    #[test]
    fn number_of_owners_is_bounded() {
        let mut brake = Brake::default();
        for owner in 1..10_000 {
            brake.note(Time::from_micros(1), LifeId(owner), 1, MS);
        }
        assert_eq!(brake.0.len(), COMMITTED_MAX);
        brake.retain(|owner| owner.0 % 2 == 0);
        assert_eq!(brake.0.len(), COMMITTED_MAX / 2);
    }
}
