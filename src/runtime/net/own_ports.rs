//! The ports of this process's nodes. A hot reload that opens a node on every save exhausts any
//! port range, so the bind error must say who holds the ports.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};

use crate::config::ports::Ports;
use crate::lock::Mutex;
use crate::runtime::host::fork::PerProcess;
use crate::runtime::net::tasks::Tasks;

static BOUND: PerProcess<Mutex<Vec<Weak<SocketAddr>>>> = PerProcess::new();

/// Lists an address until the node's tasks end.
pub(crate) fn register(address: SocketAddr, tasks: &Tasks) {
    let address = Arc::new(address);
    let mut bound = BOUND.get(Mutex::default).lock();
    bound.retain(|other| other.strong_count() > 0);
    bound.push(Arc::downgrade(&address));
    drop(bound);
    tasks.spawn(async move {
        let _address = address;
        std::future::pending().await
    });
}

/// The advice for a failed bind, if nodes of this process hold any of the ports.
pub(super) fn advice(ip: IpAddr, ports: Ports) -> Option<String> {
    let conflicts = |own: &Arc<SocketAddr>| {
        let overlaps = own.ip() == ip || own.ip().is_unspecified() || ip.is_unspecified();
        overlaps && ports.all().contains(&own.port())
    };
    let count = BOUND.existing()?.lock().iter().filter_map(Weak::upgrade).filter(conflicts).count();
    let held = if ports.is_range() { format!("{count} of these ports") } else { "the port".into() };
    (count > 0).then(|| {
        format!(
            "this process itself holds {held}: close its earlier nodes, or reuse one node across \
             hot reloads"
        )
    })
}
