//! Keeps an endpoint's age while only the reason for its state changes.

use crate::model::EndpointState;
use crate::store::Store;
use crate::time::Time;

impl Store {
    /// The time to write the entry under `key` with, because readers take its age for the state's.
    pub(super) fn state_start(&self, now: Time, key: &str, state: EndpointState) -> Time {
        let is_same = |text: &str| text.split('\n').next() == Some(state.word());
        let current = self.get_own(now, key).filter(|view| view.text().is_some_and(is_same));
        current.map_or(now, |view| view.entry.head().written().min(now))
    }
}
