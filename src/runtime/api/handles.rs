//! Ends a node with its last handle.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use crate::runtime::api::holders::Holders;
use crate::runtime::api::loops::Loops;
use crate::runtime::host::clock;
use crate::runtime::task::node_core::Shared;

/// The state that all handles of a node share. Dropping the last handle ends the node.
pub(in crate::runtime) struct Handles {
    pub(in crate::runtime) shared: Arc<Shared>,
    pub(super) loops: Loops,
    pub(super) holders: Holders,
    /// The last write of an endpoint's withdrawal that clients have had time to see.
    pub(super) withdrawn_seq: AtomicU64,
}

impl Handles {
    pub(super) fn new(shared: Arc<Shared>) -> Handles {
        let (loops, holders, withdrawn_seq) = Default::default();
        Handles { shared, loops, holders, withdrawn_seq }
    }
}

impl Drop for Handles {
    fn drop(&mut self) {
        if self.shared.is_own_process() {
            if std::thread::panicking() {
                self.shared.store.report_exit_error(clock::now(), "a panic");
            }
            self.shared.abandon();
        } else {
            // Threads of the parent process may hold locks in the node, so it is never dropped.
            std::mem::forget(self.shared.clone());
        }
    }
}
