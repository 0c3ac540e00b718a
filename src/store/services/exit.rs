//! Tells the cluster that an error, and not an operator, has ended this node's application.
//!
//! An application that unwinds after an exception closes its node, which looks like a clean stop.
//! The report is a journal entry, because a leaving node hands its journals off, and observers can
//! still fetch them afterwards. Neither holds for ordinary entries.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::lock::Mutex;
use crate::model::keys::{EXIT_JOURNAL, SCHEDULE_PREFIX, journal_slot};
use crate::store::alerts::one_line;
use crate::store::redaction::error_text;
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::value::{self, Plain};

/// How long a registration that has ended is still blamed on the error. Unwinding ends the
/// registrations before it reaches the node.
const UNWINDING_TIME: Duration = Duration::from_secs(30);

/// Maximum number of characters of the error.
const ERROR_MAX: usize = 200;

/// When this node last ran each service and schedule, by its line in the report. No other lock is
/// taken under this one.
#[derive(Default)]
pub(super) struct Running(Mutex<BTreeMap<String, Time>>);

impl Store {
    /// Notes the services and schedules that this node runs now.
    pub(super) fn note_running(&self, now: Time) {
        let services = self.services.registrations.lock().clone();
        let mut seats = self.seats.lock().clone();
        seats.retain(|seat| self.get_own(now, &[SCHEDULE_PREFIX, &seat.name].concat()).is_some());
        let mut running = self.services.running.0.lock();
        running.retain(|_, seen_at| now.since(*seen_at) < UNWINDING_TIME);
        running.extend(services.iter().map(|it| (format!("service {}", it.name), now)));
        running.extend(seats.iter().map(|it| (format!("schedule {}", it.name), now)));
    }

    /// Publishes the error that is ending the application, if this node runs a service or a
    /// schedule. An error during a shutdown is not its cause, and is ignored.
    pub(crate) fn report_exit_error(&self, now: Time, error: &str) {
        if self.is_stopping() || self.members.present() < 2 {
            return;
        }
        self.note_running(now);
        let mut lines = Vec::from_iter(self.services.running.0.lock().keys().cloned());
        lines.retain(|line| !line.contains('\n'));
        if lines.is_empty() {
            return;
        }
        let name = one_line(&self.settings().name, usize::MAX);
        let error = one_line(&error_text(error, ERROR_MAX), ERROR_MAX);
        let uptime = self.members.get(self.own).map_or(0, |own| now.since(own.since).as_millis());
        let text = format!("{name}\n{error}\n{}\nuptime {uptime}", lines.join("\n"));
        let (type_url, value) = value::encode(Plain::Text(&text));
        // The first entry of a journal follows the sequence number 0.
        let value = [&[0], &value[..]].concat();
        let request = SetRequest::if_changed(type_url, &value);
        // Only reports depend on this entry.
        let _ = self.set_reserved(now, &journal_slot(EXIT_JOURNAL, 0), request);
    }
}
