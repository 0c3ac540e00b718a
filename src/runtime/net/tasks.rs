//! The helper tasks of a node, which end with it.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::task::JoinSet;

use crate::lock::Mutex;
use crate::runtime::host::panics;

/// The helper tasks of a node.
#[derive(Debug)]
pub(crate) struct Tasks {
    set: Mutex<Option<JoinSet<()>>>,
    handle: Handle,
}

impl Tasks {
    /// An empty set, whose tasks run on `handle`.
    pub(crate) fn new(handle: Handle) -> Arc<Tasks> {
        Arc::new(Tasks { set: Mutex::new(Some(JoinSet::new())), handle })
    }

    /// The runtime on which they run.
    pub(crate) fn runtime(&self) -> &Handle {
        &self.handle
    }

    /// Starts a task; does nothing once the node is ending.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        if let Some(set) = self.set.lock().as_mut() {
            set.spawn_on(task, &self.handle);
        }
    }

    /// A timer that any executor can await. It notifies at each `interval` until it is dropped.
    #[allow(clippy::disallowed_methods, reason = "a timer for the application's executor")]
    pub(crate) fn ticker(&self, interval: Duration) -> Arc<Notify> {
        let ticks = Arc::new(Notify::new());
        let weak = Arc::downgrade(&ticks);
        self.spawn(async move {
            loop {
                tokio::time::sleep(interval).await;
                let Some(ticks) = weak.upgrade() else { return };
                // The waker is the application's, and its panic must not end the node.
                let _ = panics::caught(|| ticks.notify_one());
            }
        });
        ticks
    }

    /// Removes the tasks that have ended. Returns whether one of them panicked.
    pub(crate) fn reap(&self) -> bool {
        let mut panicked = false;
        if let Some(set) = self.set.lock().as_mut() {
            while let Some(ended) = set.try_join_next() {
                panicked |= ended.is_err_and(|e| e.is_panic());
            }
        }
        panicked
    }

    /// Ends all tasks, and starts no more. Completes once everything that they owned is dropped.
    pub(crate) async fn end(&self) {
        let set = self.set.lock().take();
        if let Some(mut set) = set {
            set.shutdown().await;
        }
    }
}
