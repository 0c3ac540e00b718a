//! When a scheduled job is due. All times are milliseconds since the Unix epoch.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use croner::Cron;
use jiff::Timestamp;
use jiff::tz::{TimeZone, TimeZoneDatabase};

use crate::error::{Error, Result, Status, shown};
use crate::model::cron;

/// A shorter interval would mostly measure the time that it takes to record a run.
const INTERVAL_MIN_MS: i64 = 1000;

/// Bounds the record of a schedule. The longest useful expression lists 60 minutes.
const EXPRESSION_MAX: usize = 400;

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
            Ok(_) if let Some(why) = calendar_unit(interval) => {
                return Err(invalid(&expression, &why));
            }
            Ok(interval) => match i64::try_from(interval.as_millis()) {
                Ok(ms) if ms >= INTERVAL_MIN_MS => Rule::Interval(ms),
                _ => return Err(invalid(&expression, "must be an interval of at least 1s")),
            },
            Err(_) => {
                let cron = cron::parse(&expression).map_err(|why| invalid(&expression, &why))?;
                Rule::Cron(Box::new(cron), zone)
            }
        };
        let timetable = Timetable { expression, zone_name, rule };
        // Every valid combination of a day and a month recurs, so any starting point will do.
        match timetable.first_after(0) {
            Some(_) => Ok(timetable),
            None => Err(invalid(&timetable.expression, "is never due; check its day of month")),
        }
    }

    /// Reads what another member has published. It uses the bundled time zone database, because
    /// the engine must not read files.
    pub(crate) fn of_peer(expression: &str, zone: &str) -> Option<Timetable> {
        Timetable::parse(expression, TimeZoneDatabase::bundled().get(zone).ok()?).ok()
    }

    /// Separates the time zone from an expression such as `CRON_TZ=Asia/Tokyo 0 3 * * *`.
    pub(crate) fn split_zone(expression: &str) -> (Option<&str>, &str) {
        let text = expression.trim_start();
        let rest = text.strip_prefix("CRON_TZ=").or_else(|| text.strip_prefix("TZ="));
        let parts = rest.map(|rest| rest.split_once(char::is_whitespace).unwrap_or((rest, "")));
        parts.map_or((None, expression), |(zone, rest)| (Some(zone), rest))
    }

    /// Whether two timetables differ only in their spelling.
    pub(crate) fn has_same_slots(&self, other: &Timetable) -> bool {
        match (&self.rule, &other.rule) {
            (Rule::Interval(own), Rule::Interval(other)) => own == other,
            (Rule::Cron(own, _), Rule::Cron(cron, _)) => {
                own == cron && self.zone_name == other.zone_name
            }
            _ => false,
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

/// Why an interval in months or years is refused: it would be 30.44 or 365.25 days, which drifts
/// through the calendar. And `5M` usually means minutes.
fn calendar_unit(interval: &str) -> Option<String> {
    let mut units = interval.split(|c: char| !c.is_alphabetic());
    let remedy = units.find_map(|unit| match unit {
        "M" => Some(format!(
            "write {} for minutes, or a cron expression such as \"@monthly\"",
            shown(&interval.replace('M', "m"))
        )),
        _ if unit.starts_with("month") => {
            Some("write a cron expression such as \"@monthly\" or \"0 0 1 */3 *\"".to_owned())
        }
        _ if unit.starts_with('y') => {
            Some("write a cron expression such as \"@yearly\"".to_owned())
        }
        _ => None,
    })?;
    Some(format!("counts months or years, which have no fixed length; {remedy}"))
}

/// A time that a peer may have written, so it can be out of range. That gives the epoch.
pub(crate) fn system_time(time: i64) -> SystemTime {
    let valid = Timestamp::from_millisecond(time).ok().and(u64::try_from(time).ok());
    UNIX_EPOCH + Duration::from_millis(valid.unwrap_or(0))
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
    fn step_from_the_start_of_a_field_is_a_wildcard() {
        for (expression, plain) in [
            ("0 8 20 * */1", "0 8 20 * *"),
            ("0 8 20 * 0/1", "0 8 20 * *"),
            ("0 9 */1 * MON", "0 9 * * MON"),
            ("0 30 0/1 * * ?", "30 * * * *"),
            ("0 30 0/2 * * ?", "30 */2 * * *"),
            ("*/60 * * * *", "0 * * * *"),
        ] {
            let slots = |text| slots::<6>(&berlin(text), "2030-10-26T22:00:00Z");
            assert_eq!(slots(expression), slots(plain), "{expression}");
        }
    }

    #[test]
    fn spelling_does_not_make_timetables_differ() {
        let is_same = |a, b, zone| {
            let other = Timetable::of_peer(b, zone).unwrap();
            Timetable::of_peer(a, "UTC").unwrap().has_same_slots(&other)
        };
        assert!(is_same("1m", "60000ms", "UTC") && is_same("@daily", "0 0 * * *", "UTC"));
        assert!(!is_same("1m", "2m", "UTC") && !is_same("@daily", "@daily", "Asia/Tokyo"));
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
            ("*/90 * * * *", "write the interval \"90m\""),
            ("0 0/36 * * *", "write the interval \"36h\""),
            ("0 0 */45 * *", "write the interval \"45d\""),
            ("5M", "write \"5m\" for minutes"),
            ("1h30M", "write \"1h30m\" for minutes"),
            ("1month", "\"@monthly\""),
            ("@every 1y", "\"@yearly\""),
            ("0 22-2 * * *", "write \"22-23,0-2\""),
            ("0 3 * NOV-FEB *", "write \"NOV-12,1-FEB\""),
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
