//! Withdraws the nodes of `join` before the application's handler gets a termination signal.
//!
//! A server closes its socket as soon as its handler runs. Clients that still have the endpoint
//! would then be refused.

use std::sync::{Arc, Weak};
use std::thread::{self, Thread};
use std::time::Duration;

use super::Node;
use crate::error::Result;
use crate::lock::Mutex;
use crate::runtime::api::background;
use crate::runtime::api::handles::Handles;
use crate::runtime::host::fork::PerProcess;
use crate::runtime::host::{clock, panics, signal_delay, signals};

/// Interval at which the library looks for a handler that has replaced its wrapper. A worker's
/// server can install one after the endpoint was published, because its master has opened the port.
const REVIEW_INTERVAL: Duration = Duration::from_secs(1);

/// The nodes that no signal has withdrawn yet, and the thread that waits for a signal.
#[derive(Default)]
struct Serving {
    nodes: Vec<Weak<Handles>>,
    thread: Option<Thread>,
}

static SERVING: PerProcess<Mutex<Serving>> = PerProcess::new();

impl Node {
    /// Makes SIGTERM, and SIGINT if `includes_interrupt`, wait until the endpoints are withdrawn.
    pub(crate) fn withdraw_on_signals(&self, includes_interrupt: bool) -> Result<()> {
        self.open_shared()?;
        if cfg!(not(unix)) {
            return Ok(());
        }
        let mut serving = SERVING.get(Mutex::default).lock();
        let thread = match serving.thread.take() {
            Some(thread) => thread,
            None => signals::with_quiet_mask(|| background::spawn("gossip-signals", serve))?
                .thread()
                .clone(),
        };
        signal_delay::arm(serving.thread.insert(thread), includes_interrupt);
        let node = Arc::downgrade(&self.handles);
        if !serving.nodes.iter().any(|other| other.ptr_eq(&node)) {
            serving.nodes.push(node);
        }
        Ok(())
    }
}

/// Runs until a signal has been delivered, or all nodes are closed. It keeps the lock until the
/// delivery, which [`Node::withdraw_on_signals`] must wait for.
fn serve() {
    loop {
        thread::park_timeout(REVIEW_INTERVAL);
        let mut serving = SERVING.get(Mutex::default).lock();
        serving.nodes.retain(|node| node.upgrade().is_some_and(|it| !it.shared.is_closing()));
        if serving.nodes.is_empty() || signal_delay::is_holding() {
            let handles =
                std::mem::take(&mut *serving).nodes.into_iter().filter_map(|it| it.upgrade());
            let nodes: Vec<Node> = handles.map(|handles| Node { handles }).collect();
            // Whatever happens, the application must get its signal.
            let _ = panics::caught(|| withdraw(&nodes));
            signal_delay::release();
            // Only now, because a program may end when its job returns. The signal would then miss
            // its handler, or interrupt the departure.
            for node in &nodes {
                let _ = panics::caught(|| node.stop_jobs(Some(Duration::ZERO)));
            }
            return;
        }
        signal_delay::review();
    }
}

/// Withdraws all nodes first, so that their waits for the clients overlap.
fn withdraw(nodes: &[Node]) {
    let start = |node: &Node| {
        // A node that has ended has nothing to withdraw.
        let Ok(store) = node.store() else { return Vec::new() };
        store.wind_down_jobs();
        store.withdraw_services(clock::now())
    };
    let started: Vec<_> = nodes.iter().map(start).collect();
    nodes.iter().zip(&started).for_each(|(node, withdrawals)| node.await_clients(withdrawals));
}
