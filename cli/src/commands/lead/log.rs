//! The log of `lead`. It goes to standard error, because standard output belongs to the program.

use std::collections::VecDeque;
use std::time::Duration;

use cluster_gossip::{Changes, Event, EventKinds, Node};
use serde_json::json;

use crate::failure::Outcome;
use crate::output::events;
use crate::output::note;
use crate::output::stderr;
use crate::output::text::{escape, hide_keys, json_text};

/// Number of recent reasons for waiting that are not repeated. Some alternate with each vote.
const REASONS_MAX: usize = 4;

pub struct Log {
    election: String,
    is_json: bool,
    warnings: Option<Changes>,
    reasons: VecDeque<String>,
}

impl Log {
    pub fn new(election: &str, is_json: bool) -> Log {
        stderr::write_in_background();
        Log { election: election.to_owned(), is_json, warnings: None, reasons: VecDeque::new() }
    }

    /// Subscribes to the warnings that [`Log::add_warnings`] prints.
    pub fn follow(&mut self, node: &Node) -> Outcome {
        self.warnings = Some(node.changes(EventKinds::WARNING)?);
        Ok(())
    }

    pub fn add(&self, event: &str, term: Option<u64>, text: &str) {
        if !self.is_json {
            return note(&format!("{event}: {}", escape(text)));
        }
        stderr::write_line(&json_text(&json!({
            "event": event, "time": events::now(), "name": self.election, "term": term,
            "text": hide_keys(text),
        })));
    }

    pub fn waiting(&mut self, reason: &str) {
        if !self.reasons.iter().any(|known| known == reason) {
            self.reasons.push_front(reason.to_owned());
            self.reasons.truncate(REASONS_MAX);
            self.add("waiting", None, reason);
        }
    }

    pub fn leading(&mut self, term: u64) {
        self.reasons.clear();
        let text = format!("elected leader of {:?} in term {term}", self.election);
        self.add("leading", Some(term), &text);
    }

    pub fn add_warnings(&mut self) {
        while let Some(Event::Warning(error)) =
            self.warnings.as_mut().and_then(|warnings| warnings.next_timeout(Duration::ZERO))
        {
            self.add("warning", None, error.message());
        }
    }
}
