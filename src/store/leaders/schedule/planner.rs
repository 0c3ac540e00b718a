//! What the leader of a schedule does next, given the shared record and its wall clock.
//!
//! These are pure functions. All times are milliseconds since the Unix epoch.

use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::model::Timetable;
use crate::wire::schedule::ScheduleRecord;

/// The delay between the attempts of one slot. It is kept in the record, so more replicas do not
/// mean more attempts, and a run that kills its process is not repeated in a tight loop.
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_secs(1)).up_to(Duration::from_secs(300));

/// How far a record may be ahead of the leader's clock. Within this bound the leader waits, so that
/// clock skew repeats no slot. Beyond it, one of the clocks is wrong, and waiting could stop the
/// job for years.
const CLOCK_TOLERANCE_MS: i64 = 3_600_000;

/// A schedule as one node has registered it.
#[derive(Clone, Debug)]
pub struct Schedule {
    /// Its slots.
    pub timetable: Timetable,
    /// How long after its slot a run may still start.
    pub deadline: Option<Duration>,
    /// When this node registered it.
    pub registered: i64,
}

/// The leader's next action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Start {
        slot: i64,
    },
    /// The slot's deadline has passed.
    Skip {
        slot: i64,
    },
    Wait {
        until: i64,
    },
}

fn millis(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}

/// Whether a record was written by a clock that is far ahead of `now`.
pub(super) fn is_from_the_future(record: &ScheduleRecord, now: i64) -> bool {
    record.done.max(record.started) > now + CLOCK_TOLERANCE_MS
}

/// The latest slot that is due by the record's own expression, or 0.
fn last_missed(record: &ScheduleRecord, now: i64) -> i64 {
    let timetable = Timetable::of_peer(&record.schedule, &record.timezone);
    let last = timetable.and_then(|timetable| timetable.last_between(record.done, now));
    last.or(Some(record.next).filter(|next| *next <= now)).unwrap_or(0)
}

/// When the backoff after the record's latest attempt ends.
fn backoff_end(record: &ScheduleRecord) -> i64 {
    let earlier = u32::try_from(record.attempts - 1).unwrap_or(u32::MAX);
    record.started.max(record.failed).saturating_add(millis(RETRY_DELAYS.nth(earlier)))
}

impl Schedule {
    fn first_after(&self, time: i64) -> i64 {
        self.timetable.first_after(time).unwrap_or(i64::MAX)
    }

    /// The record from which this node continues. `known` is the latest record, if there is one.
    pub(super) fn adopt(&self, known: Option<ScheduleRecord>, now: i64) -> ScheduleRecord {
        let (expression, zone) = (self.timetable.expression(), self.timetable.zone_name());
        let registered = self.registered.min(now);
        let mut record = match known {
            None => ScheduleRecord { done: registered, ..ScheduleRecord::default() },
            Some(known) if is_from_the_future(&known, now) => {
                ScheduleRecord { done: now, ..ScheduleRecord::default() }
            }
            Some(mut known) => {
                if known.since == 0 && known.succeeded > 0 {
                    known.since = known.done;
                }
                // Suppose that a deploy at 10:00 moves a nightly job from 3:00 to 5:00. The slot of
                // 5:00 today was never due, but that of 3:00 may still be owed.
                if (&*known.schedule, &*known.timezone) != (expression, zone) {
                    known.owed = known.owed.max(last_missed(&known, now));
                    known.done = known.done.max(registered);
                }
                known
            }
        };
        if record.since == 0 {
            // The first run covers a whole period, as if the job had always run.
            let first =
                if record.owed > 0 { record.done.min(record.owed - 1) } else { record.done };
            record.since = self.timetable.last_between(0, first).unwrap_or(first);
        }
        (record.schedule, record.timezone) = (expression.to_owned(), zone.to_owned());
        let is_behind = (1..=record.done).contains(&record.owed);
        record.next = if is_behind { record.owed } else { self.first_after(record.done) };
        record.term = 0;
        record
    }

    /// What to do now. All slots that are due count as the last of them.
    pub(super) fn action(&self, record: &ScheduleRecord, now: i64) -> Action {
        let owed = Some(record.owed).filter(|slot| (1..=now).contains(slot));
        let Some(slot) = self.timetable.last_between(record.done, now).max(owed) else {
            return Action::Wait { until: record.next };
        };
        if self.deadline.is_some_and(|deadline| now - slot > millis(deadline)) {
            return Action::Skip { slot };
        }
        // A new slot does not wait for the backoff of an earlier one.
        if record.attempts > 0 && slot <= record.started {
            let retry_at = backoff_end(record);
            if now < retry_at {
                return Action::Wait { until: retry_at.min(self.first_after(now)) };
            }
        }
        Action::Start { slot }
    }

    /// When a failed slot is attempted again or replaced by the next slot; 0 if none is waiting.
    pub(super) fn next_attempt(&self, record: &ScheduleRecord) -> i64 {
        if record.attempts == 0 || record.term != 0 {
            return 0;
        }
        backoff_end(record).min(self.first_after(record.started).max(record.failed))
    }

    /// Drops the slots that were due when a pause ended.
    pub(super) fn resume(&self, record: &mut ScheduleRecord, at: i64) {
        if (1..=at).contains(&record.owed) || self.first_after(record.done) <= at {
            self.complete(record, at);
        }
    }

    /// Notes that an attempt starts.
    pub(super) fn start(&self, record: &mut ScheduleRecord, (slot, term): (i64, u64), now: i64) {
        record.attempts = record.attempts.saturating_add(1);
        (record.started, record.term) = (now, term.cast_signed());
        (record.owed, record.next) = (slot, self.first_after(slot.max(record.done)));
    }

    /// Notes that a slot needs no further attempt.
    pub(super) fn complete(&self, record: &mut ScheduleRecord, slot: i64) {
        (record.done, record.attempts) = (record.done.max(slot), 0);
        if record.owed <= slot {
            record.owed = 0;
        }
        record.next = self.first_after(record.done);
    }
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::*;

    const HOUR: i64 = 3_600_000;
    const DAY: i64 = 24 * HOUR;

    fn schedule(expression: &str, registered: i64) -> Schedule {
        let timetable = Timetable::parse(expression, TimeZone::UTC).unwrap();
        Schedule { timetable, deadline: None, registered }
    }

    fn action(schedule: &Schedule, known: &ScheduleRecord, now: i64) -> Action {
        schedule.action(&schedule.adopt(Some(known.clone()), now), now)
    }

    /// The record after the run of 3:00 on day 1.
    fn nightly() -> (Schedule, ScheduleRecord) {
        let nightly = schedule("0 3 * * *", DAY);
        let mut record = nightly.adopt(None, DAY);
        nightly.complete(&mut record, DAY + 3 * HOUR);
        (nightly, record)
    }

    #[test]
    fn nothing_is_due_from_before_the_first_registration() {
        let late = schedule("0 3 * * *", 4 * HOUR);
        let record = late.adopt(None, 5 * HOUR);
        assert_eq!(action(&late, &record, 5 * HOUR), Action::Wait { until: DAY + 3 * HOUR });
        // The election may end after the slot.
        let early = schedule("0 3 * * *", 3 * HOUR - 1);
        let record = early.adopt(None, 3 * HOUR + 5000);
        assert_eq!(action(&early, &record, 3 * HOUR + 5000), Action::Start { slot: 3 * HOUR });
    }

    #[test]
    fn missed_slots_become_one_run_unless_the_deadline_has_passed() {
        let (_, record) = nightly();
        let (now, slot) = (9 * DAY + 5 * HOUR, 9 * DAY + 3 * HOUR);
        let mut restarted = schedule("0 3 * * *", now);
        assert_eq!(action(&restarted, &record, now), Action::Start { slot });
        restarted.deadline = Some(Duration::from_secs(3600));
        assert_eq!(action(&restarted, &record, now), Action::Skip { slot });
    }

    #[test]
    fn attempts_back_off_until_the_next_slot() {
        let each_minute = schedule("1m", 0);
        let (mut record, mut now, mut starts) = (each_minute.adopt(None, 0), 0, Vec::new());
        while now <= 120_000 {
            record = each_minute.adopt(Some(record), now);
            match each_minute.action(&record, now) {
                Action::Wait { until } => {
                    assert!(now == 0 || until == each_minute.next_attempt(&record), "{record:?}");
                    now = until;
                }
                Action::Skip { .. } => unreachable!("there is no deadline"),
                Action::Start { slot } => {
                    each_minute.start(&mut record, (slot, 7), now);
                    starts.push((slot / 1000, now / 1000));
                }
            }
        }
        let retries = [60, 61, 63, 67, 75, 91].map(|at| (60, at));
        assert_eq!(starts, [&retries[..], &[(120, 120)]].concat());
    }

    #[test]
    fn changed_expression_counts_from_its_registration_but_keeps_an_owed_run() {
        let (_, record) = nightly();
        let now = DAY + 10 * HOUR;
        let until = 2 * DAY + 5 * HOUR;
        assert_eq!(action(&schedule("0 5 * * *", now), &record, now), Action::Wait { until });
        let (now, slot) = (now + DAY, 2 * DAY + 3 * HOUR);
        let mut failed = record.clone();
        nightly().0.start(&mut failed, (slot, 7), slot);
        for owing in [record, failed] {
            for expression in ["0 5 * * *", "0 3 1 2 *"] {
                let changed = schedule(expression, now);
                let mut adopted = changed.adopt(Some(owing.clone()), now);
                assert_eq!(action(&changed, &adopted, now), Action::Start { slot });
                changed.complete(&mut adopted, slot);
                let until = changed.first_after(now);
                assert_eq!(action(&changed, &adopted, now), Action::Wait { until });
            }
        }
    }

    #[test]
    fn changed_expression_makes_up_the_latest_missed_slot() {
        let (nightly, record) = nightly();
        let mut failed = record.clone();
        nightly.start(&mut failed, (2 * DAY + 3 * HOUR, 7), 2 * DAY + 3 * HOUR);
        let (now, slot) = (9 * DAY + 10 * HOUR, 9 * DAY + 3 * HOUR);
        for known in [record, failed] {
            assert_eq!(action(&schedule("0 5 * * *", now), &known, now), Action::Start { slot });
        }
    }

    #[test]
    fn since_starts_at_the_slot_before_the_registration_or_at_the_last_success() {
        let new = schedule("0 3 * * *", DAY + 15 * HOUR);
        let record = new.adopt(None, DAY + 15 * HOUR);
        assert_eq!(record.since, DAY + 3 * HOUR);
        // Not every member writes `since`.
        let done = 4 * DAY + 3 * HOUR;
        let rewritten = ScheduleRecord { done, succeeded: done + 1, since: 0, ..record };
        let changed = schedule("0 5 * * *", 9 * DAY);
        assert_eq!(changed.adopt(Some(rewritten), 9 * DAY).since, done);
    }

    #[test]
    fn resumption_drops_missed_and_failed_slots_but_no_later_slot() {
        let (nightly, mut record) = nightly();
        nightly.start(&mut record, (2 * DAY + 3 * HOUR, 7), 2 * DAY + 3 * HOUR);
        let (resumed, slot) = (5 * DAY + 4 * HOUR, 6 * DAY + 3 * HOUR);
        nightly.resume(&mut record, resumed);
        assert_eq!(action(&nightly, &record, resumed), Action::Wait { until: slot });
        nightly.start(&mut record, (slot, 7), slot);
        nightly.resume(&mut record, resumed);
        assert_eq!(action(&nightly, &record, slot + HOUR), Action::Start { slot });
    }

    #[test]
    fn slow_clock_repeats_no_slot_and_a_wrong_record_blocks_none() {
        let (nightly, mut record) = nightly();
        let until = 2 * DAY + 3 * HOUR;
        assert_eq!(action(&nightly, &record, DAY + 3 * HOUR - 60_000), Action::Wait { until });
        nightly.complete(&mut record, 365 * DAY + 3 * HOUR);
        assert_eq!(action(&nightly, &record, 2 * DAY), Action::Wait { until });
    }
}
