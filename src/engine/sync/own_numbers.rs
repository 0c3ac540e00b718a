//! Wrong sequence numbers that other members have of this node's entries.
//!
//! A broken member may state numbers that this node has never issued. Members that believe it
//! ignore the next entries, because their numbers count as held. Only the owner can notice that,
//! and only it corrects its entries:
//!
//! 1. It continues above the wrong number, so that its next entries count everywhere.
//! 2. It raises its floor to that number. All members then fetch its entries again, as in any
//!    reset. They receive what they have ignored, and drop what this node has never written.
//!
//! This also helps a process that was restored from an older image of its memory.

use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::engine::context::Context;
use crate::engine::log::NUMBER_STEP_MAX;
use crate::engine::membership::local;
use crate::engine::pace::repeat_guard::RepeatKey;
use crate::engine::sync::send::STREAM_TIMEOUT;
use crate::model::LifeId;
use crate::model::event::Level;
use crate::time::Time;
use crate::wire::frame::Purpose;

/// Minimum interval at which this node continues above wrong numbers. It trades the time for which
/// members ignore new entries against the numbers that a broken member can use up.
const SKIP_INTERVAL: Duration = Duration::from_secs(1);

/// Minimum pause until all members fetch this node's entries again: the time that a message of the
/// last transfer may take. It doubles while wrong numbers keep coming, up to `content_interval`,
/// because each time costs a transfer of the whole state.
const RESEND_PAUSE_MIN: Duration = STREAM_TIMEOUT;

/// Wrong numbers that are not corrected yet.
#[derive(Debug, Default)]
pub(in crate::engine) struct OwnNumbers {
    /// The highest one, until all members fetch the entries again; 0 if there is none.
    wrong: u64,
    /// Earliest time at which this node continues above the next one.
    skip_after: Time,
    /// Earliest time at which all members fetch the entries again, and the last pause before it.
    resend_after: Time,
    pause: Duration,
}

impl OwnNumbers {
    /// Handles a number that a peer has of this node's entries, and that this node has not issued.
    pub(in crate::engine) fn on_wrong(&mut self, cx: &mut Context, peer: LifeId, mut number: u64) {
        let issued = cx.members.local().log.held().watermark;
        if number > issued.saturating_add(NUMBER_STEP_MAX) {
            cx.counters.numbers_implausible += 1;
            // Nobody accepts it from another member. If somebody has forged packets of this node,
            // the peer starts anew when it receives this node's own number.
            number = issued.max(1);
            if cx.may_repeat(peer, RepeatKey::Numbers)
                && let Some(to) = cx.members.target(peer)
            {
                cx.send_rows(to, Purpose::Inform, cx.members.digest_rows(&[cx.me()]));
            }
        }
        self.wrong = self.wrong.max(number);
        self.correct(cx);
    }

    /// Corrects wrong numbers, as far as the intervals allow it.
    pub(in crate::engine) fn correct(&mut self, cx: &mut Context) {
        let (now, wrong) = (cx.now, self.wrong);
        if wrong == 0 || !cx.is_active() {
            return;
        }
        let resends = self.resend_after <= now;
        let is_behind = wrong > cx.members.local().log.held().watermark;
        if !resends && (!is_behind || self.skip_after > now) {
            return;
        }
        cx.counters.numbers_skipped += 1;
        self.skip_after = now + SKIP_INTERVAL;
        if local::continue_above(cx, wrong) <= wrong || !resends {
            return; // The rest follows at the next call.
        }
        let store = cx.store.clone();
        cx.members.local_mut().log.get_or_alloc().raise_floor_to_end(&store);
        // A member that is broken only now and then must not begin at the shortest pause each time.
        let is_repeated = self.resend_after + cx.settings.content_interval.max(self.pause) > now;
        let max = cx.settings.content_interval.max(RESEND_PAUSE_MIN);
        let pauses = Backoff::new(RESEND_PAUSE_MIN).up_to(max);
        self.pause = if is_repeated { pauses.after(self.pause) } else { pauses.nth(0) };
        (self.wrong, self.resend_after) = (0, now + self.pause);
        // A restored process repeats the numbers of its sealed messages too.
        cx.sealer.end_salt();
        cx.log(Level::Warn, || {
            format!(
                "other members hold sequence numbers up to {wrong} for this node's entries, which \
                 it never issued: a member is faulty, or this process was cloned or restored from \
                 an older image; all members will fetch the entries again"
            )
        });
    }
}
