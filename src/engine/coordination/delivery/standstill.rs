//! Lets members catch up with a log that changes all the time.
//!
//! The proof of a replaced write needs a member that holds the whole log. While hosts write in each
//! round trip, no statement is that fresh. So new writes wait in the store until the members have
//! caught up. This needs nothing of those members, so they may be of any release.

use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::model::LifeId;
use crate::time::Time;

/// Maximum time that writes wait. It is far more than a round trip. With a longer time, one slow
/// member would delay all new writes for longer.
const STANDSTILL_MAX: Duration = Duration::from_secs(1);

/// A time in which new writes of hosts do not enter the log.
#[derive(Debug)]
pub(super) struct Standstill {
    /// The delivery that it serves.
    pub delivery: u64,
    /// Its latest end.
    pub until: Time,
    /// Members that have not caught up.
    awaited: HashSet<LifeId>,
}

impl Standstill {
    /// Begins to wait for members.
    pub(super) fn begin(cx: &mut Context, delivery: u64, awaited: HashSet<LifeId>) -> Standstill {
        cx.pace.flood.hold(true);
        Standstill { delivery, until: cx.now + STANDSTILL_MAX, awaited }
    }

    /// Notes the watermark that a peer states. Returns whether all members have caught up.
    pub(super) fn note(&mut self, cx: &Context, peer: LifeId, watermark: u64) -> bool {
        if local::is_whole(cx) && watermark >= cx.members.local().log.held().watermark {
            self.awaited.remove(&peer);
        }
        self.awaited.is_empty()
    }
}
