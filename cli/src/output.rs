//! Output as text for people, or as JSON.

use std::io::{self, Write};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_gossip::{Accusation, Ban, Entry, Member, Value};
use serde_json::json;

use crate::failure::{Failure, Outcome};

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

    /// Writes a line.
    pub fn line(&mut self, text: &str) -> Outcome {
        self.bytes(format!("{}\n", text.trim_end_matches('\n')).as_bytes())
    }

    /// Writes bytes.
    pub fn bytes(&mut self, bytes: &[u8]) -> Outcome {
        let mut out = self.out.lock();
        out.write_all(bytes).and_then(|()| out.flush()).map_err(Failure::output)
    }

    /// Writes a value as one line of JSON.
    pub fn json(&mut self, value: &serde_json::Value) -> Outcome {
        self.line(&value.to_string())
    }

    /// Writes the result of a command: `value` if JSON was requested, otherwise `text`.
    pub fn result(&mut self, text: &str, value: &serde_json::Value) -> Outcome {
        if self.is_json { self.json(value) } else { self.line(text) }
    }

    /// Writes rows with aligned columns. The last column may be long.
    pub fn table<const N: usize>(&mut self, head: [&str; N], rows: &[[String; N]]) -> Outcome {
        let width = |i: usize| {
            let cells = rows.iter().map(|row| row[i].chars().count());
            cells.chain([head[i].len()]).max().unwrap_or(0)
        };
        let widths: [usize; N] = std::array::from_fn(width);
        let line = |cells: [&str; N]| {
            let padded = cells.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}"));
            padded.collect::<Vec<_>>().join("  ").trim_end().to_owned()
        };
        let mut text = line(head);
        for row in rows {
            text += "\n";
            text += &line(std::array::from_fn(|i| row[i].as_str()));
        }
        self.line(&text)
    }
}

/// A value for people. Control characters are escaped, because they could change the terminal.
pub fn show(value: Option<&Value>) -> String {
    match value {
        None => "(deleted)".to_owned(),
        Some(Value::Text(text) | Value::Json(text)) => escape(text),
        Some(Value::Bool(value)) => value.to_string(),
        Some(Value::Int(value)) => value.to_string(),
        Some(Value::Double(value)) => value.to_string(),
        Some(Value::Bytes(bytes)) => match std::str::from_utf8(bytes) {
            Ok(text) => escape(text),
            Err(_) => format!("({} bytes)", bytes.len()),
        },
        Some(Value::Message { type_url, bytes }) => {
            format!("({}, {} bytes)", escape(type_url), bytes.len())
        }
        Some(_) => "(of a later version)".to_owned(),
    }
}

/// Replaces control characters by escapes.
pub fn escape(text: &str) -> String {
    let escape = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.into() };
    text.chars().map(escape).collect()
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
        Some(Value::Double(value)) => json!(value),
        Some(Value::Bytes(bytes)) => json!({ "base64": STANDARD.encode(bytes) }),
        Some(Value::Message { type_url, bytes }) => {
            json!({ "type": type_url, "base64": STANDARD.encode(bytes) })
        }
        Some(_) => json!({}),
    }
}

/// An entry as JSON.
pub fn entry_json(entry: &Entry) -> serde_json::Value {
    json!({
        "member": entry.member(),
        "key": entry.key(),
        "value": value_json(entry.value().as_ref()),
        "seq": entry.seq(),
        "age": entry.age().as_secs_f64(),
    })
}

/// A ban as JSON.
pub fn ban_json(ban: &Ban) -> serde_json::Value {
    let left = ban.left.map(|left| left.as_secs_f64());
    json!({ "member": ban.member, "by": ban.by, "reason": ban.reason, "left": left })
}

/// A ban for people: `b by a (disk full) for another 5 min`.
pub fn ban_text(ban: &Ban) -> String {
    let reason = if ban.reason.is_empty() { String::new() } else { format!(" ({})", ban.reason) };
    let left = ban.left.map(|left| format!(" for another {}", time(left))).unwrap_or_default();
    format!("{} by {}{reason}{left}", ban.member, ban.by)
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
    fn wrap_breaks_between_words() {
        assert_eq!(wrap("ab cd ef", 5, "  "), "ab cd\n  ef");
    }
}
