//! The record of a schedule: a shared value in JSON. docs/protocol/reserved-keys.md has the fields.

use json_event_parser::JsonEvent;

use crate::wire::json::{quoted, valid_events};

/// What the leaders of a schedule have done. Times are milliseconds since the Unix epoch, or 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScheduleRecord {
    /// The expression of the leader that wrote the record.
    pub schedule: String,
    /// Its time zone.
    pub timezone: String,
    /// No slot up to this time is due.
    pub done: i64,
    /// The next slot to start.
    pub next: i64,
    /// A slot that is due even if the expression no longer has it, until it needs no attempt.
    pub owed: i64,
    /// The term of the latest attempt, until its outcome is recorded.
    pub term: i64,
    /// Number of attempts since the last success.
    pub attempts: i64,
    /// When the latest attempt started.
    pub started: i64,
    /// When a run last succeeded.
    pub succeeded: i64,
    /// When a run last failed.
    pub failed: i64,
    /// The error of that run.
    pub error: String,
}

impl ScheduleRecord {
    fn texts(&mut self) -> [(&'static str, &mut String); 3] {
        [
            ("schedule", &mut self.schedule),
            ("timezone", &mut self.timezone),
            ("error", &mut self.error),
        ]
    }

    fn numbers(&mut self) -> [(&'static str, &mut i64); 8] {
        [
            ("done_ms", &mut self.done),
            ("next_ms", &mut self.next),
            ("owed_ms", &mut self.owed),
            ("term", &mut self.term),
            ("attempts", &mut self.attempts),
            ("started_ms", &mut self.started),
            ("succeeded_ms", &mut self.succeeded),
            ("failed_ms", &mut self.failed),
        ]
    }

    /// The JSON text.
    pub fn encode(mut self) -> String {
        let texts = self.texts().map(|(name, text)| format!("\"{name}\":{}", quoted(text)));
        let numbers = self.numbers().map(|(name, number)| format!("\"{name}\":{number}"));
        format!("{{{},{}}}", texts.join(","), numbers.join(","))
    }

    /// Reads a JSON text, and skips unknown fields. `None` if it is not a record.
    pub fn decode(text: &str) -> Option<ScheduleRecord> {
        let (mut record, mut name, mut depth) = (ScheduleRecord::default(), String::new(), 0);
        for event in valid_events(text)? {
            match event {
                JsonEvent::StartObject | JsonEvent::StartArray => depth += 1,
                JsonEvent::EndObject | JsonEvent::EndArray => depth -= 1,
                _ if depth != 1 => {}
                JsonEvent::ObjectKey(key) => name = key.into(),
                JsonEvent::String(value) => {
                    if let Some(field) = record.texts().into_iter().find(|it| it.0 == name) {
                        *field.1 = value.into();
                    }
                }
                JsonEvent::Number(value) => {
                    if let Some(field) = record.numbers().into_iter().find(|it| it.0 == name) {
                        *field.1 = value.parse().ok().filter(|number| *number >= 0)?;
                    }
                }
                _ => {}
            }
        }
        (!record.schedule.is_empty()).then_some(record)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_has_a_stable_text_and_survives_unknown_fields() {
        let text = r#"{"schedule":"0 3 * * *","timezone":"UTC","error":"no \"db\"","done_ms":1,"#
            .to_owned()
            + r#""next_ms":2,"owed_ms":0,"term":3,"#
            + r#""attempts":4,"started_ms":5,"succeeded_ms":6,"failed_ms":7}"#;
        let record = ScheduleRecord::decode(&text).unwrap();
        assert_eq!((record.done, record.failed, record.error.as_str()), (1, 7, "no \"db\""));
        assert_eq!(record.clone().encode(), text);
        let extended = text.replace("7}", r#"7,"later":{"done_ms":9},"flag":true}"#);
        assert_eq!(ScheduleRecord::decode(&extended), Some(record));
    }

    #[test]
    fn other_values_are_not_records() {
        for text in ["", "7", "[]", "{}", r#"{"schedule":"1s","done_ms":-1}"#] {
            assert_eq!(ScheduleRecord::decode(text), None, "{text}");
        }
    }
}
