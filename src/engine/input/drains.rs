//! Gives up this node's keys while an operator has drained it.

use crate::engine::Engine;
use crate::engine::members::claim::shared_tags;

impl Engine {
    /// Follows the drains among the shared values. The store handles endpoints and jobs.
    pub(in crate::engine) fn review_drain(&mut self) {
        self.cx.store.review_drain_targets(self.cx.now);
        if !self.observes()
            && self.cx.store.review_drain(self.cx.now)
            && self.lifecycle.is_running()
        {
            let tags = self.tags_to_publish();
            self.update_contact(|contact| contact.tags = shared_tags(&tags));
        }
    }
}
