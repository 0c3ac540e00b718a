//! Publishes the members to which this node has no complete path. Only this node knows them, and
//! the command `check` must find them from anywhere. A healthy node publishes nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::detector::Detector;
use crate::engine::membership::local;
use crate::model::keys::key;
use crate::model::{LifeId, MemberStatus};
use crate::store::entries::writer::SetRequest;
use crate::time::Time;
use crate::wire::value::{self, Plain};

/// Time for which a fault must last. Its path is tried again meanwhile, so that lost packets do not
/// count as a fault.
const LASTING: Duration = Duration::from_secs(5);

/// Maximum number of published faults, so that the entry fits a datagram.
const PUBLISHED_MAX: usize = 8;

/// The faults of the paths from this node.
#[derive(Debug, Default)]
pub(crate) struct PathFaults {
    /// The start of each, by what does not pass and by member.
    since: BTreeMap<(&'static str, LifeId), Time>,
    published: String,
}

impl PathFaults {
    /// Publishes the faults if they have changed. Call it about once a second.
    pub(crate) fn look(&mut self, cx: &mut Context, detector: &mut Detector) {
        if !cx.is_active() {
            return;
        }
        detector.probe_relayed(cx);
        let relayed = detector.relayed().map(|life| ("udp", life));
        let faults = relayed.chain(cx.outbox.paths.without_streams().map(|life| ("tcp", life)));
        let alive = |life| cx.members.claim(life).filter(|c| c.status == MemberStatus::Alive);
        self.since = faults
            .filter(|(_, life)| alive(*life).is_some() && cx.members.role_of(*life).is_listed())
            .map(|fault| (fault, self.since.get(&fault).copied().unwrap_or(cx.now)))
            .collect();
        let lasting = self.since.iter().filter(|(_, since)| cx.now.since(**since) >= LASTING);
        let text: String = lasting
            .filter_map(|((kind, life), _)| Some(format!("{kind} {}\n", alive(*life)?.address)))
            .take(PUBLISHED_MAX)
            .collect();
        if text != self.published && publish(cx, &text) {
            self.published = text;
        }
    }

    /// Number of faults that have lasted.
    pub(crate) fn count(&self, now: Time) -> usize {
        self.since.values().filter(|since| now.since(**since) >= LASTING).count()
    }
}

/// Returns false if this node cannot write now, for example because it is banned.
fn publish(cx: &mut Context, text: &str) -> bool {
    let (type_url, value) = value::encode(Plain::Text(text));
    let request = (!text.is_empty()).then(|| SetRequest::if_changed(type_url, &value));
    local::publish(cx, key::PATHS, request).is_ok()
}
