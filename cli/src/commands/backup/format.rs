//! The backup file: a versioned JSON document with one shared value per line.
//!
//! `tests/golden/backup-1.json` freezes version 1. A change that an older CLI would misread needs
//! a new version. Unknown fields are errors, because a mistyped `ttl` would make a value permanent.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use cluster_gossip::{Entry, Value, decode_text};
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

use crate::commands::common::json_value;
use crate::output::schedules::is_record;
use crate::output::text::{clip, json_text};
use crate::output::{type_word, value_json};

const FORMAT: &str = "cluster-gossip-backup";
const VERSION: u64 = 1;

/// Larger integers are written as strings, because tools such as jq would round them.
const EXACT_INT_MAX: u64 = 1 << 53;

/// A shared value.
#[derive(Clone, Debug, PartialEq)]
pub struct Record {
    pub value: Value,
    /// Remaining time to live.
    pub ttl: Option<Duration>,
    pub is_default: bool,
}

impl Record {
    pub fn of(entry: &Entry) -> Option<Record> {
        Some(Record { value: entry.value()?, ttl: entry.ttl(), is_default: entry.seq() == 0 })
    }
}

/// The content of a file.
#[derive(Debug, PartialEq)]
pub struct Backup {
    pub cluster: String,
    /// The time from which the TTLs count.
    pub created: SystemTime,
    /// The backup is complete for the keys with this prefix.
    pub prefix: String,
    /// In an undo file, the only keys that the backup covers. Those without a value did not exist.
    pub keys: Option<BTreeSet<String>>,
    pub values: BTreeMap<String, Record>,
}

/// The fields that every version has.
#[derive(Deserialize)]
struct Header {
    format: String,
    version: u64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    #[serde(rename = "format")]
    _format: String,
    #[serde(rename = "version")]
    _version: u64,
    cluster: String,
    created: String,
    prefix: String,
    keys: Option<BTreeSet<String>>,
    values: Vec<Row>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with a key, a type and a value")]
struct Row {
    key: String,
    #[serde(rename = "type")]
    kind: String,
    value: Box<RawValue>,
    ttl: Option<f64>,
    #[serde(default)]
    default: bool,
}

impl Row {
    fn record(&self) -> Result<Record, String> {
        let json = self.value.get();
        let may_be_quoted = matches!(self.kind.as_str(), "json" | "int");
        let unquoted = may_be_quoted.then(|| serde_json::from_str::<String>(json).ok()).flatten();
        let value = json_value::parse(unquoted.as_deref().unwrap_or(json), &self.kind)
            .map_err(|why| format!("{why} (the value is {})", clip(json, 40)))?;
        let ttl = self.ttl.map(|seconds| {
            let ttl = Duration::try_from_secs_f64(seconds).ok().filter(|ttl| !ttl.is_zero());
            ttl.ok_or(format!("ttl must be a positive number of seconds, got {seconds:?}"))
        });
        if self.default && ttl.is_some() {
            return Err("a default cannot have a ttl".into());
        }
        Ok(Record { value, ttl: ttl.transpose()?, is_default: self.default })
    }
}

impl Backup {
    /// Drops the records of schedules. Restoring an old record would repeat a run.
    pub fn without_schedules(mut self) -> Backup {
        self.values.retain(|key, record| !is_record(key, &record.value));
        self
    }

    /// Reads a file. The error says what is wrong, and where.
    pub fn parse(bytes: &[u8]) -> Result<Backup, String> {
        let foreign = |why: &str| format!("not a file written by `cluster-gossip backup`: {why}");
        let text = decode_text(bytes).map_err(|why| foreign(&why))?;
        match text.trim_start().chars().next() {
            None => return Err("the file is empty".into()),
            Some('{') => {}
            Some(_) => return Err(foreign("it is not a JSON object")),
        }
        let header: Header = serde_json::from_str(&text).map_err(|e| match e {
            _ if e.is_eof() => format!("the file is truncated: {e}"),
            _ if e.is_data() => foreign(&e.to_string()),
            _ => format!("invalid JSON: {e}"),
        })?;
        if header.format != FORMAT {
            return Err(foreign(&format!("its format is {:?}", clip(&header.format, 40))));
        }
        if header.version != VERSION {
            return Err(format!(
                "the backup has format version {}, but this CLI reads version {VERSION}; use the \
                 release that wrote it",
                header.version
            ));
        }
        let Document { cluster, created, prefix, keys, values: rows, .. } =
            serde_json::from_str(&text).map_err(|e| e.to_string())?;
        let created = humantime::parse_rfc3339(&created).map_err(|_| {
            format!("created must be a UTC time such as 2030-01-31T12:00:00Z, got {created:?}")
        })?;
        let mut values = BTreeMap::new();
        for row in rows {
            let about = |why: &str| format!("key {:?}: {why}", clip(&row.key, 255));
            if !row.key.starts_with(&prefix) {
                return Err(about(&format!("it is outside the backup's prefix {prefix:?}")));
            }
            if values.insert(row.key.clone(), row.record().map_err(|why| about(&why))?).is_some() {
                return Err(about("it appears twice"));
            }
        }
        Ok(Backup { cluster, created, prefix, keys, values })
    }

    /// The text of the file. It is sorted by key, so that backups can be compared with `diff`.
    pub fn render(&self) -> String {
        let mut header = vec![
            ("format", json!(FORMAT)),
            ("version", json!(VERSION)),
            ("cluster", json!(self.cluster)),
            ("created", json!(humantime::format_rfc3339_millis(self.created).to_string())),
            ("prefix", json!(self.prefix)),
        ];
        header.extend(self.keys.as_ref().map(|keys| ("keys", json!(keys))));
        let rows: Vec<_> =
            self.values.iter().map(|(key, record)| render_row(key, record)).collect();
        format!("{{\n  {},\n  \"values\": [{}\n  ]\n}}\n", fields(&header, ",\n  "), rows.join(","))
    }
}

fn render_row(key: &str, record: &Record) -> String {
    let value = match &record.value {
        // As a string, the document survives reformatting of the file byte for byte.
        Value::Json(text) => json!(text),
        Value::Int(number) if number.unsigned_abs() > EXACT_INT_MAX => json!(number.to_string()),
        value => value_json(Some(value)),
    };
    let mut row =
        vec![("key", json!(key)), ("type", json!(type_word(&record.value))), ("value", value)];
    row.extend(record.ttl.map(|ttl| ("ttl", json!(ttl.as_millis().max(1) as f64 / 1000.0))));
    row.extend(record.is_default.then_some(("default", json!(true))));
    format!("\n    {{{}}}", fields(&row, ", "))
}

fn fields(fields: &[(&str, serde_json::Value)], separator: &str) -> String {
    let fields = fields.iter().map(|(name, value)| format!("\"{name}\": {}", json_text(value)));
    fields.collect::<Vec<_>>().join(separator)
}
