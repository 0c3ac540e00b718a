//! Parses cron expressions, and explains what is wrong with them.

use croner::Cron;
use croner::parser::{CronParser, FixedTimeRule, Seconds, Year};

use crate::error::shown;

struct Field {
    name: &'static str,
    min: u32,
    max: u32,
    /// The unit of an interval that counts in this field's steps.
    unit: Option<&'static str>,
}

/// The fields of an expression. The first is optional.
const FIELDS: [Field; 6] = [
    Field { name: "second", min: 0, max: 59, unit: Some("s") },
    Field { name: "minute", min: 0, max: 59, unit: Some("m") },
    Field { name: "hour", min: 0, max: 23, unit: Some("h") },
    Field { name: "day of month", min: 1, max: 31, unit: Some("d") },
    Field { name: "month", min: 1, max: 12, unit: None },
    Field { name: "day of week", min: 0, max: 7, unit: Some("d") },
];

/// Number of fields that make up the time of day.
const TIME_FIELDS: usize = 3;

fn parser() -> CronParser {
    CronParser::builder()
        .seconds(Seconds::Optional)
        .year(Year::Disallowed)
        .sloppy_ranges(true)
        .fixed_time_rule(FixedTimeRule::NoWildcard)
        .build()
}

/// Parses an expression with single spaces. The error continues "the schedule X".
pub(super) fn parse(expression: &str) -> Result<Cron, String> {
    let texts: Vec<&str> = expression.split(' ').collect();
    let Some(first @ 0..=1) = FIELDS.len().checked_sub(texts.len()) else {
        return parser().parse(expression).map_err(|_| {
            "is neither an interval with a unit, such as 30s, nor a cron expression with five \
             fields, such as \"0 3 * * *\""
                .to_owned()
        });
    };
    let fields = || (first..).zip(texts.iter().copied());
    fields().try_for_each(|(at, text)| check_steps(&FIELDS[at], text))?;
    let normal = Vec::from_iter(fields().map(|(at, text)| with_wildcard(at, text)));
    parser().parse(&normal.join(" ")).map_err(|error| {
        // The parser's errors do not name the field, so each field is tried alone.
        match fields().find(|(at, text)| !is_valid(*at, &with_wildcard(*at, text))) {
            Some((at, text)) => invalid(&FIELDS[at], text, &remedy(at, text)),
            None => format!("is invalid: {error}"),
        }
    })
}

/// Spells a step over the whole field with `*`. A wildcard decides whether the two day fields
/// combine with "and" or "or", and whether a job runs in the hour that the end of DST repeats.
fn with_wildcard(at: usize, text: &str) -> String {
    match text.split_once('/') {
        Some(("*" | "0", "1")) => "*".to_owned(),
        Some(("0", step)) if at < TIME_FIELDS => format!("*/{step}"),
        _ => text.to_owned(),
    }
}

/// A step restarts with its field, so `*/90` would run every 60 minutes.
fn check_steps(field: &Field, text: &str) -> Result<(), String> {
    let mut steps = text.split(',').filter_map(|part| part.split_once('/')?.1.parse::<u32>().ok());
    let Some(step) = steps.find(|step| *step > field.max - field.min + 1) else { return Ok(()) };
    let remedy = match field.unit {
        Some(unit) => format!("write the interval \"{step}{unit}\""),
        None => "list the months".to_owned(),
    };
    Err(invalid(field, text, &format!("a step cannot be longer than its field, so {remedy}")))
}

fn is_valid(at: usize, text: &str) -> bool {
    let mut alone = ["*"; FIELDS.len()];
    alone[at] = text;
    parser().parse(&alone.join(" ")).is_ok()
}

fn remedy(at: usize, text: &str) -> String {
    let Field { min, max, .. } = FIELDS[at];
    let mut ranges = text.split(',').filter_map(|part| part.split('/').next()?.split_once('-'));
    let is_valid = |from: &str, to: &str| is_valid(at, &format!("{from}-{to}"));
    match ranges.find(|(from, to)| !is_valid(from, to) && is_valid(to, from)) {
        Some((from, to)) => {
            format!("a range cannot wrap around, so write \"{from}-{max},{min}-{to}\"")
        }
        None => format!("its values are {min} to {max}"),
    }
}

fn invalid(field: &Field, text: &str, remedy: &str) -> String {
    format!("has an invalid {} field, {}; {remedy}", field.name, shown(text))
}
