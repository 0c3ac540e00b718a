//! The heartbeat: the host's statistics, published when they change. It is no sign of life; probes
//! detect failures.
//!
//! Heartbeats can expire as in Proto.Actor; this is off by default. A member with an expired
//! heartbeat is banned until its next one, while Proto.Actor never lifts the ban. See
//! [`super::bans`]. With `heartbeat_bans=off` the host gets a warning instead.

use std::time::Duration;

use prost::Message;

use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::engine::timers::Timer;
use crate::error::Status;
use crate::model::MemberStatus;
use crate::model::keys::key;
use crate::store::entries::writer::SetRequest;
use crate::time::Time;
use crate::wire::proto::HEARTBEAT_TYPE;
use crate::wire::proto::cluster::{ActorStatistics, MemberHeartbeat};

/// Time until the next try after a heartbeat could not be published. Short against the time after
/// which a heartbeat expires, and long enough not to fill the log.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Time for which a changed statistic waits for others. Applications set several in a row, and all
/// but the first would otherwise wait for a whole `heartbeat_interval`.
const SETTLE_TIME: Duration = Duration::from_millis(100);

/// When the heartbeat was published last, and which heartbeats of others have expired.
#[derive(Debug)]
pub(crate) struct Heartbeat {
    last: Option<Time>,
    /// Ids of members whose present expiry was reported to the host. Ascending.
    reported: Vec<String>,
}

impl Heartbeat {
    /// Nothing published yet. Heartbeats that expire start at once.
    pub(crate) fn new(cx: &mut Context) -> Heartbeat {
        if !cx.settings.heartbeat_expiration.is_zero() {
            cx.timers.set(Timer::Heartbeat, cx.now);
        }
        Heartbeat { last: None, reported: Vec::new() }
    }

    /// Schedules a heartbeat if the host has changed its statistics.
    pub(crate) fn on_changed(&mut self, cx: &mut Context) {
        if cx.timers.get(Timer::Heartbeat) == Time::NEVER && cx.store.statistics.has_changed() {
            self.schedule(cx, SETTLE_TIME.min(cx.settings.heartbeat_interval));
        }
    }

    /// Publishes after `delay`, or as soon after that as the interval allows.
    fn schedule(&mut self, cx: &mut Context, delay: Duration) {
        let allowed = self.last.map_or(cx.now, |last| last + cx.settings.heartbeat_interval);
        let earliest = allowed.max(cx.now + delay);
        cx.timers.set(Timer::Heartbeat, earliest);
        if earliest <= cx.now {
            self.on_timeout(cx);
        }
    }

    /// Publishes the heartbeat.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        cx.timers.stop(Timer::Heartbeat);
        if !cx.is_active() {
            return;
        }
        // Heartbeats that expire are published even if nothing has changed.
        let is_periodic = !cx.settings.heartbeat_expiration.is_zero();
        let changed = cx.store.statistics.take_changed();
        let has_changed = changed.is_some();
        let statistics = changed.or_else(|| is_periodic.then(|| cx.store.statistics.list()));
        let mut next = cx.settings.heartbeat_interval;
        let Some(actor_count) = statistics else { return };
        let value = MemberHeartbeat { actor_statistics: Some(ActorStatistics { actor_count }) }
            .encode_to_vec();
        let request = SetRequest {
            if_changed: !is_periodic,
            ..SetRequest::if_changed(HEARTBEAT_TYPE, &value)
        };
        match local::publish(cx, key::HEARTBEAT, Some(request)) {
            Ok(()) => self.last = Some(cx.now),
            Err(error) => {
                if has_changed {
                    cx.store.statistics.note_changed();
                }
                next = next.min(RETRY_DELAY);
                cx.timers.set(Timer::Heartbeat, cx.now + next);
                cx.warn("heartbeat", error.status(), || {
                    format!(
                        "cannot publish the heartbeat: {error}; retrying in {:.1} s",
                        next.as_secs_f64()
                    )
                });
            }
        }
        if is_periodic {
            cx.timers.set(Timer::Heartbeat, cx.now + next);
        }
    }

    /// Returns the ids to ban for an expired heartbeat. If the host decides, warns it instead.
    pub(crate) fn check_others(&mut self, cx: &Context) -> Vec<String> {
        let (expired, reported) = (expired(cx), std::mem::take(&mut self.reported));
        if cx.settings.heartbeat_bans {
            return expired;
        }
        for id in expired.iter().filter(|id| reported.binary_search(id).is_err()) {
            let text =
                format!("the heartbeat of member {id:?} has expired; ban the member to exclude it");
            cx.warn_now("heartbeat_expired", Status::Timeout, text);
        }
        self.reported = expired;
        Vec::new()
    }

    /// Adopts new settings. A heartbeat that waits for the former interval waits for the new one.
    pub(crate) fn on_settings(&mut self, cx: &mut Context) {
        let is_periodic = !cx.settings.heartbeat_expiration.is_zero();
        if is_periodic || cx.timers.get(Timer::Heartbeat) != Time::NEVER {
            self.schedule(cx, Duration::ZERO);
        }
    }
}

/// Ids of members whose heartbeat has expired. After a pause of this process all have the whole
/// time again, because their heartbeats may still wait in the sockets, or have gone to others only.
fn expired(cx: &Context) -> Vec<String> {
    let expiration = cx.settings.heartbeat_expiration;
    if expiration.is_zero() || !cx.is_active() {
        return Vec::new();
    }
    let mut expired = Vec::new();
    let woke = cx.pace.health.woke();
    for (life, member) in cx.members.others().filter(|(_, m)| m.claim.status == MemberStatus::Alive)
    {
        let written = cx.store.entry(key::HEARTBEAT, life).map(|e| e.head().written());
        // A newcomer has the same time for its first heartbeat.
        let last = written.unwrap_or(member.claim.since).max(member.claim.since).max(woke);
        if cx.now.since(last) > expiration {
            expired.push(member.claim.life.id.as_str().to_owned());
        }
    }
    expired.sort_unstable();
    expired
}
