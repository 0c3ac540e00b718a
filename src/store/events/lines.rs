//! Warnings and log lines: the event for each subscription, and lines that wait for the first
//! subscription that wants them.
//!
//! A host can subscribe only after its node was opened. Lines that nobody has received yet are
//! therefore kept, so that a host sees how the node was opened.

use std::sync::Arc;

use crate::collections::recent::Recent;
use crate::error::Status;
use crate::model::event::{Level, kind};
use crate::store::events::queue::Note;

/// Maximum number of lines that are kept; the oldest are dropped first.
pub(super) const KEPT_MAX: usize = 256;

/// A log line, which may be a warning as well.
#[derive(Clone, Debug)]
pub struct Line {
    /// Level; `None` if the settings exclude it from the log.
    pub level: Option<Level>,
    /// Status of a warning.
    pub warning: Option<Status>,
    /// Part of the library that writes the line.
    pub target: &'static str,
    /// The line.
    pub text: Arc<str>,
}

impl Line {
    /// The event for a subscription to `kinds`: one at most, also if it wants warnings and log
    /// lines.
    pub(super) fn event(&self, kinds: u32) -> Option<Note> {
        let (kind, code) = match (self.warning, self.level) {
            (Some(status), _) if kinds & kind::WARNING != 0 => (kind::WARNING, status.code()),
            (_, Some(level)) if kinds & kind::LOG != 0 => (kind::LOG, level as i32),
            _ => return None,
        };
        let (text, target) = (self.text.clone(), Some(self.target.into()));
        Some(Note { kind, code, text, target, ..Note::default() })
    }
}

/// Receives each line of a node, besides its subscriptions.
pub(crate) trait LineSink: Send + Sync {
    /// Takes a line. Must not wait for the host, because the caller may hold any lock.
    fn offer(&self, line: &Line);
}

/// Lines that no subscription has received, oldest first.
#[derive(Debug, Default)]
pub(super) struct Backlog(Recent<Line, KEPT_MAX>);

impl Backlog {
    /// Keeps a line.
    pub(super) fn keep(&mut self, line: Line) {
        self.0.push(line);
    }

    /// Removes the lines that a subscription to `kinds` wants, and passes their events to `offer`.
    pub(super) fn take(&mut self, kinds: u32, offer: impl Fn(&Note)) {
        self.0.retain(|line| match line.event(kinds) {
            Some(note) => {
                offer(&note);
                false
            }
            None => true,
        });
    }
}
