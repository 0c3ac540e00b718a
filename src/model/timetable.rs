//! When a scheduled job is due. All times are milliseconds since the Unix epoch.

use croner::Cron;
use croner::parser::{CronParser, FixedTimeRule, Seconds, Year};
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::error::{Error, Result, Status, shown};

/// A shorter interval would mostly measure the time that it takes to record a run.
const INTERVAL_MIN_MS: i64 = 1000;

/// Bounds the record of a schedule. The longest useful expression lists 60 minutes.
const EXPRESSION_MAX: usize = 400;

/// The fields of a cron expression. The first is optional.
const FIELDS: [&str; 6] = ["second", "minute", "hour", "day of month", "month", "day of week"];

/// An interval, or a cron expression in a time zone. Each time that it names is a *slot*.
#[derive(Clone, Debug)]
pub struct Timetable {
    expression: String,
    zone_name: String,
    rule: Rule,
}

#[derive(Clone, Debug)]
enum Rule {
    /// The slots are the multiples of this many milliseconds.
    Interval(i64),
    Cron(Box<Cron>, TimeZone),
}

fn invalid(expression: &str, why: &str) -> Error {
    Error::new(Status::InvalidArgument, format!("the schedule {} {why}", shown(expression)))
}

impl Timetable {
    /// Reads an interval such as `30s`, or a cron expression such as `0 3 * * *`.
    ///
    /// # Errors
    /// `InvalidArgument`, naming the field that is wrong.
    pub fn parse(expression: &str, zone: TimeZone) -> Result<Timetable> {
        let expression = expression.split_whitespace().collect::<Vec<_>>().join(" ");
        if expression.len() > EXPRESSION_MAX {
            return Err(invalid(&expression, &format!("is longer than {EXPRESSION_MAX} bytes")));
        }
        let zone_name = zone.iana_name().unwrap_or("UTC").to_owned();
        let interval = expression.strip_prefix("@every ").unwrap_or(&expression);
        let rule = match humantime::parse_duration(interval) {
            Ok(_) if zone_name != "UTC" => {
                let why = "is an interval, which has no time zone; write a cron expression";
                return Err(invalid(&expression, why));
            }
            Ok(interval) => match i64::try_from(interval.as_millis()) {
                Ok(ms) if ms >= INTERVAL_MIN_MS => Rule::Interval(ms),
                _ => return Err(invalid(&expression, "must be an interval of at least 1s")),
            },
            Err(_) => Rule::Cron(Box::new(parse_cron(&expression)?), zone),
        };
        let timetable = Timetable { expression, zone_name, rule };
        // Every valid combination of a day and a month recurs, so any starting point will do.
        match timetable.first_after(0) {
            Some(_) => Ok(timetable),
            None => Err(invalid(&timetable.expression, "is never due; check its day of month")),
        }
    }

    /// The expression, with single spaces.
    pub fn expression(&self) -> &str {
        &self.expression
    }

    /// The IANA name of the time zone.
    pub fn zone_name(&self) -> &str {
        &self.zone_name
    }

    /// The first slot that is later than `time`.
    pub fn first_after(&self, time: i64) -> Option<i64> {
        match &self.rule {
            Rule::Interval(ms) => (time.div_euclid(*ms) + 1).checked_mul(*ms),
            Rule::Cron(cron, zone) => {
                let start = Timestamp::from_second(time.div_euclid(1000)).ok()?;
                let start = start.to_zoned_datetime(zone.clone());
                let slot = cron.find_next_occurrence(&start, false).ok()?;
                Some(slot.timestamp().as_millisecond())
            }
        }
    }

    /// The last slot that is later than `after`, and not later than `until`.
    pub fn last_between(&self, after: i64, until: i64) -> Option<i64> {
        // Bisects with `first_after`, so that both agree about the hours around a DST change.
        let is_due = |time| self.first_after(time).filter(|slot| *slot <= until);
        let (mut last, mut end) = (is_due(after)?, until);
        while is_due(last).is_some() {
            let middle = last + (end - last) / 2;
            match is_due(middle) {
                Some(later) => last = later,
                None => end = middle,
            }
        }
        Some(last)
    }
}

fn parse_cron(expression: &str) -> Result<Cron> {
    let parser = CronParser::builder()
        .seconds(Seconds::Optional)
        .year(Year::Disallowed)
        .sloppy_ranges(true)
        .fixed_time_rule(FixedTimeRule::NoWildcard)
        .build();
    parser.parse(expression).map_err(|error| {
        let fields: Vec<&str> = expression.split(' ').collect();
        if !(FIELDS.len() - 1..=FIELDS.len()).contains(&fields.len()) {
            let why = "is neither an interval with a unit, such as 30s, nor a cron expression with \
                       five fields, such as \"0 3 * * *\"";
            return invalid(expression, why);
        }
        // The parser's errors do not name the field, so each field is tried alone.
        let fails_alone = |at: &usize| {
            let mut alone = vec!["*"; fields.len()];
            alone[*at] = fields[*at];
            parser.parse(&alone.join(" ")).is_err()
        };
        match (0..fields.len()).find(fails_alone) {
            Some(at) => {
                let name = FIELDS[FIELDS.len() - fields.len() + at];
                let range = ["0 to 59", "0 to 59", "0 to 23", "1 to 31", "1 to 12", "0 to 7"]
                    [FIELDS.len() - fields.len() + at];
                let why = format!(
                    "has an invalid {name} field, {}; its values are {range}",
                    shown(fields[at])
                );
                invalid(expression, &why)
            }
            None => invalid(expression, &format!("is invalid: {error}")),
        }
    })
}

/// A time for people, such as `2030-01-31T03:00:00Z`.
pub(crate) fn shown_time(time: i64) -> String {
    Timestamp::from_millisecond(time).map_or_else(|_| time.to_string(), |time| time.to_string())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn ms(time: &str) -> i64 {
        time.parse::<Timestamp>().unwrap().as_millisecond()
    }

    fn berlin(expression: &str) -> Timetable {
        let zone = jiff::tz::TimeZoneDatabase::bundled().get("Europe/Berlin").unwrap();
        Timetable::parse(expression, zone).unwrap()
    }

    fn slots<const N: usize>(timetable: &Timetable, after: &str) -> [String; N] {
        let mut time = ms(after);
        [(); N].map(|()| {
            time = timetable.first_after(time).unwrap();
            shown_time(time)
        })
    }

    #[test]
    fn interval_is_aligned_to_the_epoch() {
        for expression in ["15m", "@every 15m", " 900s "] {
            let timetable = Timetable::parse(expression, TimeZone::UTC).unwrap();
            let expected = ["2030-01-01T10:15:00Z", "2030-01-01T10:30:00Z"];
            assert_eq!(slots(&timetable, "2030-01-01T10:07:13Z"), expected);
        }
    }

    #[test]
    fn fixed_time_runs_once_when_daylight_saving_time_changes() {
        let nightly = berlin("30 2 * * *");
        let skipped = ["2030-03-31T01:00:00Z", "2030-04-01T00:30:00Z"];
        assert_eq!(slots(&nightly, "2030-03-30T12:00:00Z"), skipped);
        let repeated = ["2030-10-27T00:30:00Z", "2030-10-28T01:30:00Z"];
        assert_eq!(slots(&nightly, "2030-10-26T12:00:00Z"), repeated);
    }

    #[test]
    fn wildcard_hour_runs_in_every_real_hour() {
        let expected = ["2030-10-27T00:30:00Z", "2030-10-27T01:30:00Z", "2030-10-27T02:30:00Z"];
        assert_eq!(slots(&berlin("30 * * * *"), "2030-10-27T00:00:00Z"), expected);
    }

    #[test]
    fn error_names_the_field() {
        for (expression, expected) in [
            ("61 3 * * *", "invalid minute field, \"61\""),
            ("0 24 * * *", "invalid hour field"),
            ("0 3 0 * *", "invalid day of month field"),
            ("0 3 * SMARCH *", "invalid month field"),
            ("0 3 * * 8", "invalid day of week field"),
            ("60 0 3 * * *", "invalid second field"),
            ("*/0 * * * *", "invalid minute field"),
            ("0 3 30 2 *", "never due"),
            ("0 3 * *", "five fields"),
            ("30", "with a unit"),
            ("", "with a unit"),
            ("500ms", "at least 1s"),
        ] {
            let error = Timetable::parse(expression, TimeZone::UTC).unwrap_err();
            assert!(error.message().contains(expected), "{expression}: {error}");
        }
    }

    proptest! {
        #[test]
        fn last_between_is_the_last_of_the_slots(
            expression in proptest::sample::select(vec!["30 2 * * *", "*/20 * * * *", "@weekly"]),
            start in proptest::sample::select(vec!["2030-03-30T00:00:00Z", "2030-10-26T00:00:00Z"]),
            offset in 0..100_000_000_i64,
            length in 0..200_000_000_i64,
        ) {
            let (timetable, after) = (berlin(expression), ms(start) + offset);
            let all = std::iter::successors(Some(after), |time| timetable.first_after(*time));
            let expected = all.skip(1).take_while(|slot| *slot <= after + length).last();
            prop_assert_eq!(timetable.last_between(after, after + length), expected);
        }
    }
}
