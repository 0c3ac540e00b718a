//! Tells the node that the task of an async job is still being polled. The library renews leases on
//! its own thread, so a job whose executor is blocked would otherwise lead forever.

use std::future::poll_fn;
use std::pin::pin;

use crate::runtime::api::node::Node;
use crate::runtime::host::clock;
use crate::store::leaders::Seat;
use crate::store::services::CHECK_INTERVAL;

/// Runs `job`, and reports regularly from the same task.
pub(super) async fn with_heartbeats<T>(
    node: &Node,
    seat: &Seat,
    job: impl Future<Output = T>,
) -> T {
    let (mut job, mut heartbeats) = (pin!(job), pin!(report(node, seat)));
    poll_fn(|context| {
        let _ = heartbeats.as_mut().poll(context);
        job.as_mut().poll(context)
    })
    .await
}

/// Never completes. The timer is the node's, because the application may use any executor.
async fn report(node: &Node, seat: &Seat) {
    let ticks = node.open_shared().ok().and_then(|shared| {
        shared.core.lock().as_ref().map(|core| core.net.tasks.ticker(CHECK_INTERVAL))
    });
    while let (Ok(store), Some(ticks)) = (node.store(), &ticks) {
        store.report_heartbeat(clock::now(), seat);
        ticks.notified().await;
    }
    std::future::pending().await
}
