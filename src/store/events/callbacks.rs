//! The callbacks that are running while a node leaves.

use std::sync::Arc;

use crate::store::events::hub::Hub;
use crate::store::events::queue::Mailboxes;

impl Hub {
    pub(in crate::store) fn has_running_callback(&self) -> bool {
        self.registry.table.read().iter().any(|sub| sub.queue.is_calling(sub.ticket))
    }

    /// Counts the batches of callbacks that are running now in `node.running_batches`.
    pub(in crate::store) fn await_running_callbacks(&self, node: &Arc<Mailboxes>) {
        self.registry.table.read().iter().for_each(|sub| sub.queue.await_call(sub.ticket, node));
    }
}
