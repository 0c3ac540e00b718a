//! The format of the entries in which a member publishes an endpoint.

use crate::model::EndpointState;
use crate::model::keys::{SERVICE_PREFIX, SERVICE_STATE_PREFIX};
use crate::store::entries::entry::EntryView;

/// The last line of the state of an endpoint that has never been healthy.
const NEVER_HEALTHY: &str = "never healthy";

/// The content of an entry under either of a service's keys.
#[derive(Clone, Copy, Debug)]
pub(super) struct Published<'a> {
    pub state: EndpointState,
    pub endpoint: &'a str,
    pub reason: &'a str,
    pub was_healthy: bool,
}

impl Published<'_> {
    /// `None` for a value that is not text, or a state of a later version.
    pub(super) fn read(view: &EntryView) -> Option<Published<'_>> {
        if view.key().starts_with(SERVICE_PREFIX) {
            let (state, endpoint) = (EndpointState::Healthy, view.text()?);
            return Some(Published { state, endpoint, reason: "", was_healthy: true });
        }
        let mut lines = view.text()?.split('\n');
        let word = lines.next()?;
        let state = EndpointState::ALL.into_iter().find(|state| state.word() == word)?;
        let (endpoint, reason) = (lines.next()?, lines.next()?);
        let was_healthy = lines.next() != Some(NEVER_HEALTHY);
        Some(Published { state, endpoint, reason, was_healthy })
    }
}

/// The value under `cluster:service/NAME`.
pub(super) fn state_text(
    state: EndpointState,
    endpoint: &str,
    reason: &str,
    was_healthy: bool,
) -> String {
    let lines = [state.word(), endpoint, reason, NEVER_HEALTHY];
    lines[..if was_healthy { 3 } else { 4 }].join("\n")
}

/// The keys under which members publish their endpoints of a service.
pub(super) fn keys_of(name: &str) -> [String; 2] {
    [SERVICE_STATE_PREFIX, SERVICE_PREFIX].map(|prefix| [prefix, name].concat())
}

/// The service to which a key belongs. Every write asks this, so other keys cost two comparisons.
pub(super) fn service_of(key: &[u8]) -> Option<&str> {
    let name = key.strip_prefix(SERVICE_PREFIX.as_bytes());
    str::from_utf8(name.or_else(|| key.strip_prefix(SERVICE_STATE_PREFIX.as_bytes()))?).ok()
}
