//! What the CLI prints, as text for people or as JSON. This module has [`Output`] and the common
//! formats. The submodules name members, format events and elections, escape untrusted text, and
//! handle standard error, the progress bar and the terminal. Nothing here opens a node.

pub mod author;
pub mod directory;
pub mod drains;
pub mod elections;
pub mod events;
pub mod progress;
pub mod protobuf;
pub mod schedules;
pub mod services;
pub mod stderr;
#[cfg(unix)]
pub mod terminal;
pub mod text;
pub mod versions;

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_gossip::{Accusation, Ban, Entry, Member, Value};
use serde_json::json;
use unicode_width::UnicodeWidthStr;

use crate::failure::{Failure, Outcome};
use crate::output::directory::Directory;
use crate::output::text::{escape, escape_lines, hide_keys, json_text, non_finite};

/// Writes a message to the standard error. Unlike `eprintln!`, it survives a closed pipe.
pub fn note(text: &str) {
    crate::output::stderr::write_line(&format!(
        "cluster-gossip: {}",
        escape_lines(&hide_keys(text))
    ));
}

/// Prints the help, or what is wrong with the arguments, and ends the process.
pub fn refuse(error: &clap::Error) -> ! {
    if !error.use_stderr() {
        error.exit();
    }
    let _ = write!(io::stderr(), "{}", escape_lines(&hide_keys(&error.to_string())));
    std::process::exit(error.exit_code())
}

/// The standard output.
pub struct Output {
    is_json: bool,
    out: io::Stdout,
}

impl Output {
    pub fn new(is_json: bool) -> Output {
        Output { is_json, out: io::stdout() }
    }

    /// Whether JSON was requested.
    pub fn is_json(&self) -> bool {
        self.is_json
    }

    /// Writes lines, with unsafe characters escaped.
    pub fn line(&mut self, text: &str) -> Outcome {
        self.bytes(format!("{}\n", escape_lines(text.trim_end_matches('\n'))).as_bytes())
    }

    /// Writes bytes.
    pub fn bytes(&mut self, bytes: &[u8]) -> Outcome {
        let mut out = self.out.lock();
        out.write_all(bytes).and_then(|()| out.flush()).map_err(Failure::output)
    }

    /// Whether a person is reading the output, so that its layout need not be stable.
    pub fn is_terminal(&self) -> bool {
        self.out.is_terminal()
    }

    /// Rejects `--raw` with `--json`. clap misses conflicts with options before the subcommand.
    pub fn check_raw(&self, is_raw: bool) -> Outcome {
        if is_raw && self.is_json {
            return Err(Failure::Usage("--raw cannot be used with --json".into()));
        }
        Ok(())
    }

    /// Writes exactly the bytes of a value. A terminal gets an escaped line instead.
    pub fn raw(&mut self, value: Option<Value>) -> Outcome {
        if self.is_terminal() { self.raw_line(value) } else { self.bytes(&raw_bytes(value)) }
    }

    /// Like [`Output::raw`], followed by a line feed.
    pub fn raw_line(&mut self, value: Option<Value>) -> Outcome {
        let mut bytes = raw_bytes(value);
        if self.is_terminal() {
            return self.line(&String::from_utf8_lossy(&bytes));
        }
        bytes.push(b'\n');
        self.bytes(&bytes)
    }

    /// Writes a value as one line of JSON.
    pub fn json(&mut self, value: &serde_json::Value) -> Outcome {
        self.line(&json_text(value))
    }

    /// Writes the result of a command: `value` if JSON was requested, otherwise `text`.
    pub fn result(&mut self, text: &str, value: &serde_json::Value) -> Outcome {
        if self.is_json { self.json(value) } else { self.line(text) }
    }

    /// Writes rows with aligned columns. The last column may be long.
    pub fn table<const N: usize>(&mut self, head: [&str; N], rows: &[[String; N]]) -> Outcome {
        let head = head.map(str::to_owned);
        let rows: Vec<[String; N]> =
            [&head].into_iter().chain(rows).map(|row| row.each_ref().map(|c| escape(c))).collect();
        let widths: Vec<usize> =
            (0..N - 1).map(|i| rows.iter().map(|row| row[i].width()).max().unwrap_or(0)).collect();
        let mut text = String::new();
        for row in &rows {
            let mut line = String::new();
            for (cell, width) in row.iter().zip(&widths) {
                // `format!` panics at a width above 65,535.
                line += cell;
                line += &" ".repeat(width - cell.width() + 2);
            }
            line += &row[N - 1];
            text += line.trim_end();
            text += "\n";
        }
        self.bytes(text.as_bytes())
    }
}

/// A value without quotes or escapes, in the form that `--file` reads.
pub fn raw_bytes(value: Option<Value>) -> Vec<u8> {
    match value {
        None => Vec::new(),
        Some(Value::Text(text) | Value::Json(text)) => text.into_bytes(),
        Some(Value::Bytes(bytes) | Value::Message { bytes, .. }) => bytes,
        scalar => show(scalar.as_ref()).into_bytes(),
    }
}

/// A count with its noun: `1 key`, `2 keys`.
pub fn count_of(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// A value for people. Control characters are escaped, because they could change the terminal.
pub fn show(value: Option<&Value>) -> String {
    match value {
        None => "(deleted)".to_owned(),
        Some(Value::Text(text)) => escape(text),
        // An escaped line break would make it invalid. JSON strings cannot contain these.
        Some(Value::Json(text)) => {
            let parts = text.split(['\n', '\r', '\t']).map(|part| part.trim_matches(' '));
            escape(&Vec::from_iter(parts.filter(|part| !part.is_empty())).join(" "))
        }
        Some(Value::Bool(value)) => value.to_string(),
        Some(Value::Int(value)) => value.to_string(),
        Some(Value::Double(value)) => {
            non_finite(*value).map_or_else(|| value.to_string(), str::to_owned)
        }
        Some(Value::Bytes(bytes)) => match std::str::from_utf8(bytes) {
            Ok(text) => escape(text),
            Err(_) => format!("({} bytes)", bytes.len()),
        },
        Some(Value::Message { type_url, bytes }) => match protobuf::fields(type_url, bytes) {
            Some(fields) => format!("{} {fields}", escape(protobuf::type_name(type_url))),
            None => format!("({}, {} bytes)", escape(type_url), bytes.len()),
        },
        Some(_) => "(unknown type from a newer version)".to_owned(),
    }
}

/// Like [`show`], but quotes a string that could be mistaken for another type, such as `"true"`,
/// or whose ends would be invisible.
pub fn show_typed(value: Option<&Value>) -> String {
    let is_unclear = |text: &str| {
        apparent_type(text).is_some()
            || text.is_empty()
            || text.trim() != text
            || text.starts_with(['"', '('])
    };
    match value {
        Some(Value::Text(text)) if is_unclear(text) => json_text(&json!(text)),
        _ => show(value),
    }
}

/// The type that a string looks like, unless it looks like a string.
pub fn apparent_type(text: &str) -> Option<&'static str> {
    let is_json = || serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    match text {
        "true" | "false" => Some("bool"),
        _ if text.parse::<i64>().is_ok() => Some("int"),
        _ if text.parse::<f64>().is_ok() => Some("double"),
        _ => is_json().then_some("json"),
    }
}

/// The type of a value, which distinguishes the number NaN from the text "NaN".
pub fn type_word(value: &Value) -> &'static str {
    match value {
        Value::Text(_) => "text",
        Value::Json(_) => "json",
        Value::Bool(_) => "bool",
        Value::Int(_) => "int",
        Value::Double(_) => "double",
        Value::Bytes(_) => "bytes",
        _ => "message",
    }
}

/// Time since the owner wrote the entry. Its time at this node alone would start with the command.
pub fn age(entry: &Entry) -> Duration {
    entry.age().saturating_add(entry.delay())
}

/// A value as JSON. Bytes are in base64, together with their type.
pub fn value_json(value: Option<&Value>) -> serde_json::Value {
    match value {
        None => serde_json::Value::Null,
        Some(Value::Text(text)) => json!(text),
        // The library accepts only values that are well-formed.
        Some(Value::Json(text)) => serde_json::from_str(text).unwrap_or_else(|_| json!(text)),
        Some(Value::Bool(value)) => json!(value),
        Some(Value::Int(value)) => json!(value),
        Some(Value::Double(value)) => non_finite(*value).map_or(json!(value), |word| json!(word)),
        Some(Value::Bytes(bytes)) => json!({ "base64": STANDARD.encode(bytes) }),
        Some(Value::Message { type_url, bytes }) => {
            json!({ "type": type_url, "base64": STANDARD.encode(bytes) })
        }
        Some(_) => json!({}),
    }
}

/// Adds `fields` to the JSON of a value that is a protobuf message.
pub fn with_fields(mut object: serde_json::Value, value: Option<&Value>) -> serde_json::Value {
    if let Some(fields) = protobuf::fields_json(value) {
        object["fields"] = fields;
    }
    object
}

/// An entry as JSON.
pub fn entry_json(directory: &Directory, entry: &Entry) -> serde_json::Value {
    let value = entry.value();
    let object = json!({
        "member": entry.member(),
        "name": directory.name(entry.member()),
        "key": entry.key(),
        "value": value_json(value.as_ref()),
        "type": value.as_ref().map(type_word),
        "seq": entry.seq(),
        "age": age(entry).as_secs_f64(),
        "ttl": entry.ttl().map(|ttl| ttl.as_secs_f64()),
    });
    with_fields(object, value.as_ref())
}

/// A ban as JSON.
pub fn ban_json(ban: &Ban) -> serde_json::Value {
    let left = ban.left.map(|left| left.as_secs_f64());
    json!({ "member": ban.member, "by": ban.by, "reason": ban.reason, "left": left })
}

/// A ban for people: `b by a (disk full) for another 5 min`.
pub fn ban_text(directory: &Directory, ban: &Ban) -> String {
    let reason = if ban.reason.is_empty() { String::new() } else { format!(" ({})", ban.reason) };
    let left = ban.left.map(|left| format!(" for another {}", time(left))).unwrap_or_default();
    let [member, by] = [&ban.member, &ban.by].map(|id| directory.label(id));
    format!("{member} by {by}{}{left}", escape(&reason))
}

/// A member as JSON.
pub fn member_json(member: &Member) -> serde_json::Value {
    json!({
        "id": member.id(),
        "name": member.name(),
        "status": member.status().word(),
        "since": member.status_age().as_secs_f64(),
        "address": member.address().to_string(),
        "tags": member.tags(),
    })
}

/// An accused member as JSON: the fields of a member, its accuser and the cause.
pub fn accusation_json(accusation: &Accusation) -> serde_json::Value {
    json!({
        "id": accusation.member,
        "name": accusation.name,
        "status": accusation.status.word(),
        "since": accusation.age.as_secs_f64(),
        "address": accusation.address.to_string(),
        "tags": accusation.tags,
        "by": accusation.by,
        "cause": accusation.cause.text(),
    })
}

/// A duration in its two largest units: `3 d 4 h`, `12 s`.
pub fn time(time: Duration) -> String {
    let seconds = time.as_secs();
    let units = [(86_400, "d"), (3600, "h"), (60, "min"), (1, "s")];
    let first = units.iter().position(|(size, _)| seconds >= *size).unwrap_or(units.len() - 1);
    let mut rest = seconds;
    let mut parts = Vec::new();
    for (size, unit) in units.iter().skip(first).take(2) {
        if rest >= *size || parts.is_empty() {
            parts.push(format!("{} {unit}", rest / size));
        }
        rest %= size;
    }
    parts.join(" ")
}

/// Breaks a text into lines of at most `width` characters. `indent` begins each further line.
pub fn wrap(text: &str, width: usize, indent: &str) -> String {
    let (mut wrapped, mut column) = (String::new(), 0);
    for word in text.split_whitespace() {
        let length = word.chars().count();
        if column > 0 && column + 1 + length > width {
            wrapped += "\n";
            wrapped += indent;
            column = 0;
        } else if column > 0 {
            wrapped.push(' ');
            column += 1;
        }
        wrapped += word;
        column += length;
    }
    wrapped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_has_two_units_at_most() {
        let shown = |seconds| time(Duration::from_secs(seconds));
        assert_eq!(
            [0, 59, 60, 3725, 90_000].map(shown),
            ["0 s", "59 s", "1 min", "1 h 2 min", "1 d 1 h"]
        );
    }

    #[test]
    fn control_characters_of_others_are_escaped() {
        assert_eq!(show(Some(&Value::from("a\u{1b}[2J"))), "a\\u{1b}[2J");
    }

    #[test]
    fn json_value_is_shown_as_its_text_and_nested_in_json() {
        let value = Value::Json(r#"{"a":[1,null]}"#.into());
        assert_eq!(show(Some(&value)), r#"{"a":[1,null]}"#);
        assert_eq!(value_json(Some(&value)), json!({ "a": [1, null] }));
    }

    #[test]
    fn multi_line_json_is_shown_as_valid_json() {
        let value = Value::Json("{\r\n\t\"a\": \" b\\n \",\n  \"c\":\t1\n}\n".into());
        assert_eq!(show(Some(&value)), r#"{ "a": " b\n ", "c": 1 }"#);
    }

    #[test]
    fn string_that_looks_like_another_type_is_quoted() {
        for text in ["true", "7", "0.5", "[1]", "null", "", "a ", "(deleted)"] {
            assert_eq!(show_typed(Some(&text.into())), format!("\"{text}\""));
        }
        assert_eq!(show_typed(Some(&"10.0.0.5:80".into())), "10.0.0.5:80");
        assert_eq!(show_typed(Some(&true.into())), "true");
    }

    #[test]
    fn wrap_breaks_between_words() {
        assert_eq!(wrap("ab cd ef", 5, "  "), "ab cd\n  ef");
    }
}
