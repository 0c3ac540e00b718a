//! Publishes this member's current warnings for `check` and the dashboard. A healthy member
//! publishes nothing.
//!
//! For example, node C has the wrong key and never joins. Only its seed A sees C's packets, so
//! without this entry an operator would have to find and read A's log.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::engine::telemetry::warnings::WARNING_INTERVAL;
use crate::error::Status;
use crate::model::StateDisk;
use crate::model::keys::key;
use crate::store::SetRequest;
use crate::time::Time;
use crate::wire::value::{self, Plain};

/// How long a warning stays published. A lasting fault repeats it within this time.
const HOLD: Duration = WARNING_INTERVAL.saturating_mul(2);

#[derive(Debug)]
struct Alert {
    text: String,
    written: Time,
    raised: Time,
}

/// The warnings of the last [`HOLD`], by cause.
#[derive(Debug, Default)]
pub(crate) struct PublishedAlerts {
    current: BTreeMap<&'static str, Alert>,
    published: String,
    /// At the last update, no member saved the shared values.
    is_unsaved: bool,
}

impl PublishedAlerts {
    /// Reports shared values that no member saves for good, if this node was meant to.
    fn check_saved(&mut self, cx: &mut Context) {
        let is_unsaved =
            matches!(cx.settings.state_disk, StateDisk::Missing | StateDisk::Temporary)
                && cx.store.is_synced()
                && cx.store.latest_shared_stamp() > 0
                && !cx.store.marks(cx.now).any(|mark| mark.saves);
        let was_unsaved = std::mem::replace(&mut self.is_unsaved, is_unsaved);
        let Some(why) = cx.store.why_unsaved().filter(|_| is_unsaved) else {
            self.current.remove("unsaved");
            return;
        };
        let text = format!("no member saves the shared values for good; on this node, {why}");
        cx.store.alerts.raise("unsaved", &text);
        if !was_unsaved {
            cx.warn_now("unsaved", Status::BadSetting, text);
        }
    }

    /// Updates the entry. Call it about once a second.
    pub(crate) fn update(&mut self, cx: &mut Context) {
        let now = cx.now;
        // Messages contain changing numbers. Even if all members share a fault, rewriting them
        // must not cause more than about one write per second in the cluster.
        let rewrite_after = WARNING_INTERVAL.max(Duration::from_secs(cx.members.len() as u64));
        // A failing save is logged only once.
        if let Some(error) = cx.store.save_failure() {
            cx.store.alerts.raise("shared_file", error.message());
        }
        self.check_saved(cx);
        if let Some(warning) = cx.store.job_failures.ended_warning() {
            cx.store.alerts.raise("job_ended", &warning);
        }
        cx.store.review_rejected_values(now);
        for (cause, text) in cx.store.alerts.take() {
            match self.current.get_mut(cause) {
                Some(alert) if now.since(alert.written) < rewrite_after => alert.raised = now,
                _ => _ = self.current.insert(cause, Alert { text, written: now, raised: now }),
            }
        }
        for (cause, alert) in &mut self.current {
            if persists(cx, cause) {
                alert.raised = now;
            }
        }
        self.current.retain(|_, alert| now.since(alert.raised) < HOLD);
        if cx.settings.test_cut.is_empty() {
            self.current.remove("test_cut");
        }
        let lines = self.current.iter().map(|(cause, alert)| format!("{cause} {}\n", alert.text));
        let mut text: String = lines.collect();
        if cx.store.alerts.is_exposed() && cx.settings.needs_plaintext_notice() {
            text += "plaintext accepts plaintext from the network\n";
        }
        if text == self.published || !cx.is_active() {
            return;
        }
        let (type_url, value) = value::encode(Plain::Text(&text));
        let request = (!text.is_empty()).then(|| SetRequest::if_changed(type_url, &value));
        if local::publish(cx, key::WARNINGS, request).is_ok() {
            self.published = text;
        }
    }
}

/// Whether a fault that is reported only when it begins is still present.
fn persists(cx: &Context, cause: &str) -> bool {
    match cause {
        "refused" => {
            cx.members.others().any(|(_, m)| m.is_present() && m.log.refused().next().is_some())
        }
        "mtu" => cx.outbox.paths.narrowed() > 0,
        "job_blocked" => cx.store.has_blocked_loop(),
        "leader_overrun" => cx.store.has_overrunning_work(),
        _ => false,
    }
}
