//! The record of a schedule: a shared value in JSON. docs/protocol/reserved-keys.md has the fields.

use json_event_parser::JsonEvent;

use crate::wire::json::{Object, valid_events};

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
    /// The slot of the last scheduled run that succeeded.
    pub since: i64,
    /// When the next attempt starts, while a failed slot is waiting for it.
    pub retry: i64,
    /// Recent attempts, the oldest first.
    pub runs: Vec<RunRecord>,
}

/// One attempt in a [`ScheduleRecord`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunRecord {
    /// Its slot.
    pub slot: i64,
    /// When it started.
    pub started: i64,
    /// When it ended, if that is known.
    pub ended: i64,
    /// One of the constants of this type.
    pub outcome: String,
    /// Why it failed.
    pub error: String,
    /// The name of the member that ran it.
    pub member: String,
    /// Who requested it; empty if it was scheduled.
    pub by: String,
}

impl RunRecord {
    /// It has no outcome yet.
    pub const RUNNING: &str = "running";
    /// It has returned.
    pub const SUCCEEDED: &str = "succeeded";
    /// It has reported an error, or has exceeded a time limit.
    pub const FAILED: &str = "failed";
    /// Its process or its lease has ended.
    pub const INTERRUPTED: &str = "interrupted";
    /// Its deadline had passed.
    pub const SKIPPED: &str = "skipped";

    /// Whether it has no outcome yet.
    pub fn is_open(&self) -> bool {
        self.outcome == RunRecord::RUNNING
    }

    /// Whether an operator or a program has requested it.
    pub fn is_requested(&self) -> bool {
        !self.by.is_empty()
    }
}

impl Object for RunRecord {
    fn texts(&mut self) -> Vec<(&'static str, &mut String)> {
        vec![
            ("outcome", &mut self.outcome),
            ("error", &mut self.error),
            ("member", &mut self.member),
            ("by", &mut self.by),
        ]
    }

    fn numbers(&mut self) -> Vec<(&'static str, &mut i64)> {
        vec![
            ("slot_ms", &mut self.slot),
            ("started_ms", &mut self.started),
            ("ended_ms", &mut self.ended),
        ]
    }
}

impl Object for ScheduleRecord {
    fn texts(&mut self) -> Vec<(&'static str, &mut String)> {
        vec![
            ("schedule", &mut self.schedule),
            ("timezone", &mut self.timezone),
            ("error", &mut self.error),
        ]
    }

    fn numbers(&mut self) -> Vec<(&'static str, &mut i64)> {
        vec![
            ("done_ms", &mut self.done),
            ("next_ms", &mut self.next),
            ("owed_ms", &mut self.owed),
            ("term", &mut self.term),
            ("attempts", &mut self.attempts),
            ("started_ms", &mut self.started),
            ("succeeded_ms", &mut self.succeeded),
            ("failed_ms", &mut self.failed),
            ("since_ms", &mut self.since),
            ("retry_ms", &mut self.retry),
        ]
    }
}

impl ScheduleRecord {
    /// The JSON text.
    pub fn encode(mut self) -> String {
        let runs = self.runs.iter_mut().map(|run| format!("{{{}}}", run.fields(true)));
        let runs = Vec::from_iter(runs).join(",");
        format!("{{{},\"runs\":[{runs}]}}", self.fields(false))
    }

    /// Reads a JSON text, and skips unknown fields. `None` if it is not a record.
    pub fn decode(text: &str) -> Option<ScheduleRecord> {
        let (mut record, mut depth) = (ScheduleRecord::default(), 0);
        let (mut name, mut run_field) = (String::new(), String::new());
        for event in valid_events(text)? {
            match (event, depth) {
                (JsonEvent::StartObject, 2) if name == "runs" => {
                    record.runs.push(RunRecord::default());
                    depth += 1;
                }
                (JsonEvent::StartObject | JsonEvent::StartArray, _) => depth += 1,
                (JsonEvent::EndObject | JsonEvent::EndArray, _) => depth -= 1,
                (JsonEvent::ObjectKey(key), 1) => name = key.into(),
                (value, 1) => record.read(&name, &value)?,
                (JsonEvent::ObjectKey(key), 3) => run_field = key.into(),
                (value, 3) if name == "runs" => record.runs.last_mut()?.read(&run_field, &value)?,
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
            + r#""attempts":4,"started_ms":5,"succeeded_ms":6,"failed_ms":7,"since_ms":1,"#
            + r#""retry_ms":8,"runs":[{"outcome":"failed","error":"e","member":"a/1","by":"b","#
            + r#""slot_ms":2,"started_ms":5,"ended_ms":7}]}"#;
        let record = ScheduleRecord::decode(&text).unwrap();
        assert_eq!((record.done, record.failed, record.error.as_str()), (1, 7, "no \"db\""));
        assert_eq!(record.clone().encode(), text);
        let extended = text.replace("7}]}", r#"7,"x":{"by":"c"}}],"later":[{"done_ms":9}]}"#);
        assert_eq!(ScheduleRecord::decode(&extended), Some(record));
    }

    #[test]
    fn other_values_are_not_records() {
        for text in ["", "7", "[]", "{}", r#"{"schedule":"1s","done_ms":-1}"#] {
            assert_eq!(ScheduleRecord::decode(text), None, "{text}");
        }
    }
}
