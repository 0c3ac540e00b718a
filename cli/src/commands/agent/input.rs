//! Publishes entries, shared values and journal messages from lines of JSON on the standard input.

use std::io::{self, BufRead, Read};
use std::thread::JoinHandle;
use std::time::Duration;

use cluster_gossip::{ErrorKind, Node, SetOptions, Value};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::log::Notes;
use crate::commands::common::json_value;

/// Maximum length of a line in bytes: four times the default of `max_value_size`, for escapes.
const LINE_MAX: u64 = 64 << 20;

/// How long a shared value waits for the agent to be synced: three times `bootstrap_timeout`'s
/// default. The wait must end, or the agent would not notice that its input has closed.
const SYNC_TIMEOUT: Duration = Duration::from_secs(30);

const FORM: &str = r#"write one object in each line, as {"key":"load","value":0.7}"#;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    key: String,
    /// Stays text, so that numbers keep all their digits.
    value: Box<RawValue>,
    #[serde(rename = "type")]
    kind: Option<String>,
    /// In seconds.
    ttl: Option<f64>,
    #[serde(default)]
    shared: bool,
    #[serde(default)]
    journal: bool,
}

/// Starts a thread that ends with the input. A bad line causes a warning and changes nothing.
pub fn start(node: Node, notes: Notes) -> JoinHandle<()> {
    std::thread::spawn(move || {
        if let Err(error) = read(&node, &notes) {
            notes.warn(&format!("cannot read standard input: {error}"));
        }
    })
}

fn read(node: &Node, notes: &Notes) -> io::Result<()> {
    let mut input = io::stdin().lock();
    for number in 1_u64.. {
        let mut line = Vec::new();
        let length = input.by_ref().take(LINE_MAX).read_until(b'\n', &mut line)? as u64;
        let result = match length {
            0 => break,
            LINE_MAX if !line.ends_with(b"\n") => {
                input.skip_until(b'\n')?;
                Err(format!("it is longer than {} MiB", LINE_MAX >> 20))
            }
            _ => publish(node, &line),
        };
        if let Err(why) = result {
            notes.warn(&format!("skipped line {number} of standard input: {why}"));
        }
    }
    Ok(())
}

fn publish(node: &Node, line: &[u8]) -> Result<(), String> {
    // Some shells begin their output with a byte order mark.
    let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line).trim_ascii();
    if line.is_empty() {
        return Ok(());
    }
    let line: Line = serde_json::from_slice(line)
        .map_err(|e| format!("{}; {FORM}", e.to_string().replace(" line 1", "")))?;
    let mut options = SetOptions::new();
    if let Some(ttl) = line.ttl {
        let ttl = Duration::try_from_secs_f64(ttl)
            .map_err(|_| "ttl must be a non-negative number of seconds")?;
        options = options.ttl(ttl);
    }
    if line.journal && (line.shared || line.ttl.is_some()) {
        return Err("a journal message cannot be shared or have a ttl".into());
    }
    if line.shared {
        node.wait_synced(Some(SYNC_TIMEOUT)).map_err(|e| e.message().to_owned())?;
    }
    let result = match value(line.value.get(), line.kind.as_deref())? {
        Some(value) if line.shared => node.share_with(&line.key, value, options),
        None if line.shared => node.unshare(&line.key),
        Some(value) if line.journal => node.append(&line.key, value, 0),
        None if line.journal => node.delete_journal_seq(&line.key),
        Some(value) => node.set_with(&line.key, value, options),
        None => node.delete(&line.key),
    };
    match result {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.message().to_owned()),
        _ => Ok(()),
    }
}

/// The value that a JSON text stands for; `None` for a deletion.
fn value(json: &str, kind: Option<&str>) -> Result<Option<Value>, String> {
    let kind = match (kind, json.as_bytes().first()) {
        (Some(kind), _) => kind,
        (None, Some(b'n')) => return Ok(None),
        (None, Some(b'"')) => "text",
        (None, Some(b't' | b'f')) => "bool",
        (None, Some(b'{' | b'[')) => "json",
        (None, _) if json.contains(['.', 'e', 'E']) => "double",
        (None, _) => "int",
    };
    json_value::parse(json, kind).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::value_json;

    #[test]
    fn printed_values_are_read_back() {
        let message = Value::Message { type_url: "a/b.C".into(), bytes: vec![8, 1] };
        for (kind, printed) in [
            (None, Value::from("null")),
            (None, Value::Bool(false)),
            (None, Value::Int(i64::MIN)),
            (None, Value::Double(1.0)),
            (None, Value::Json(r#"{"base64":"AA=="}"#.into())),
            (Some("json"), Value::Json("null".into())),
            (Some("double"), Value::Double(f64::NEG_INFINITY)),
            (Some("bytes"), Value::Bytes(vec![0, 255])),
            (Some("message"), message),
        ] {
            let json = value_json(Some(&printed)).to_string();
            assert_eq!(value(&json, kind), Ok(Some(printed)));
        }
        assert_eq!(value("null", None), Ok(None));
    }

    #[test]
    fn value_that_does_not_fit_its_type_is_refused() {
        assert!(value("9223372036854775808", None).unwrap_err().contains("64 bits"));
        assert!(value("1.5", Some("int")).is_err());
        assert!(value(r#"{"base64":"?"}"#, Some("bytes")).is_err());
        assert!(value("1", Some("number")).unwrap_err().contains("use one of"));
    }
}
