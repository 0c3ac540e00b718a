//! The objects that ids name: configurations, nodes, queues, subscriptions, watches, and how their
//! lives depend on each other.
//!
//! The id of a subscription ends with its node and with its queue. No lock of one object is held
//! while another's is taken.

use std::collections::HashSet;
use std::sync::Arc;

use crate::config::Config;
use crate::ffi::support::eventfd::EventFd;
use crate::ffi::support::handle::{self, Kind, Object, Table};
use crate::lock::Mutex;
use crate::runtime::api::node::Node;
use crate::runtime::api::watch::Watch;
use crate::runtime::host::fork::{self, PerProcess};
use crate::runtime::host::panics;
use crate::store::events::queue::Queue;
use crate::time::Time;

/// The object of a `gossip_config`.
pub(super) struct ConfigObject(pub(super) Mutex<Config>);

/// The object of a `gossip_node`.
pub(super) struct NodeObject {
    pub(super) node: Node,
    /// Ids of its subscriptions.
    pub(super) subs: Mutex<HashSet<u64>>,
}

/// The object of a `gossip_queue`.
pub(super) struct QueueObject {
    pub(super) queue: Arc<Queue>,
    /// Ids of its subscriptions.
    pub(super) subs: Mutex<HashSet<u64>>,
    /// Made by the first gossip_queue_fd.
    pub(super) fd: Mutex<Option<EventFd>>,
}

/// The object of a `gossip_sub`.
pub(super) struct SubObject {
    pub(super) node: u64,
    /// 0 if it has a callback.
    pub(super) queue: u64,
}

/// The object of a `gossip_watch`. Its id outlives its node.
pub(super) struct WatchObject {
    pub(super) node: u64,
    pub(super) watch: Watch,
    /// When it was made, for the explanation of a timeout.
    pub(super) began: Time,
}

impl NodeObject {
    pub(super) fn new(node: Node) -> NodeObject {
        NodeObject { node, subs: Mutex::default() }
    }

    /// Ends the ids of all its subscriptions.
    pub(super) fn end_subs(&self) {
        let subs = std::mem::take(&mut *self.subs.lock());
        subs.into_iter().for_each(SubObject::forget);
    }

    /// Ends the ids of its subscriptions with a queue. The id of one with a callback ends when the
    /// callback is dropped.
    pub(super) fn end_queue_subs(&self) {
        let subs: Vec<u64> = self.subs.lock().iter().copied().collect();
        let has_queue = |id: &u64| handle::get::<SubObject>(*id).is_ok_and(|sub| sub.queue != 0);
        subs.into_iter().filter(has_queue).for_each(SubObject::forget);
    }
}

impl SubObject {
    /// Ends the id of a subscription that has ended.
    pub(super) fn forget(id: u64) {
        if let Ok(sub) = handle::remove::<SubObject>(id) {
            if let Ok(node) = handle::get::<NodeObject>(sub.node) {
                node.subs.lock().remove(&id);
            }
            if let Ok(queue) = handle::get::<QueueObject>(sub.queue) {
                queue.subs.lock().remove(&id);
            }
        }
    }
}

/// The tables of all kinds. A forked child gets new ones, because the parent's locks may be held
/// there for ever.
struct Tables {
    configs: Table<ConfigObject>,
    nodes: Table<NodeObject>,
    queues: Table<QueueObject>,
    subs: Table<SubObject>,
    watches: Table<WatchObject>,
}

fn tables() -> &'static Tables {
    static TABLES: PerProcess<Tables> = PerProcess::new();
    TABLES.get(|| {
        // Before the first id exists, so that a forked child knows which ids are not its own.
        fork::install();
        panics::print_none();
        Tables {
            configs: Table::new(Kind::Config),
            nodes: Table::new(Kind::Node),
            queues: Table::new(Kind::Queue),
            subs: Table::new(Kind::Sub),
            watches: Table::new(Kind::Watch),
        }
    })
}

macro_rules! objects {
    ($($object:ty = $kind:ident in $table:ident;)*) => {
        $(impl Object for $object {
            const KIND: Kind = Kind::$kind;
            fn table() -> &'static Table<Self> {
                &tables().$table
            }
        })*
    };
}

objects! {
    ConfigObject = Config in configs;
    NodeObject = Node in nodes;
    QueueObject = Queue in queues;
    SubObject = Sub in subs;
    WatchObject = Watch in watches;
}
