//! The client's side of service discovery, in the Rust API.

use std::sync::Arc;

use crate::error::Result;
use crate::model::event::kind;
use crate::model::keys::check_name;
use crate::runtime::api::filter::Filter;
use crate::runtime::api::node::Node;
use crate::runtime::api::subscription::Subscription;
use crate::runtime::host::clock;
use crate::store::services::offer::{Instance, Offer, Pick};

/// The conditions of [`Service::pick_with`].
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct PickOptions<'a> {
    key: Option<&'a [u8]>,
    tags: Vec<(&'a str, &'a str)>,
    exclude: Vec<&'a str>,
}

impl<'a> PickOptions<'a> {
    /// Round robin among all endpoints.
    pub fn new() -> Self {
        PickOptions::default()
    }

    /// Picks the same endpoint for the same key, on every node. If an endpoint goes away, only its
    /// own keys move.
    pub fn key(mut self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.key = Some(key.as_ref());
        self
    }

    /// Requires a tag of the member, such as `zone`. All required tags must match.
    pub fn tag(mut self, name: &'a str, value: &'a str) -> Self {
        self.tags.push((name, value));
        self
    }

    /// Excludes an endpoint, for example because a call to it has just failed.
    pub fn exclude(mut self, url: &'a str) -> Self {
        self.exclude.push(url);
        self
    }
}

/// A client's view of a service. Its calls read local memory.
///
/// ```
/// # use cluster_gossip::{Config, Node, PickOptions, ServiceOptions};
/// let node = Node::open(&Config::new().bind("127.0.0.1:0").tag("zone", "a"))?;
/// let _orders = node.register_service("orders", "queue-7", ServiceOptions::new())?;
/// let orders = node.service("orders");
/// assert_eq!(orders.instances()?[0].member(), node.id());
/// assert_eq!(orders.pick_with(&PickOptions::new().key("alice").tag("zone", "a"))?, "queue-7");
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Service {
    node: Node,
    name: String,
}

impl Service {
    /// The next of the [`endpoints`](Service::endpoints), in turn.
    ///
    /// # Errors
    /// `NotFound`: the service has no endpoint. `NotReady`: the node is not synced yet. Those of
    /// [`Service::endpoints`].
    pub fn pick(&self) -> Result<String> {
        self.pick_with(&PickOptions::new())
    }

    /// One of the [`endpoints`](Service::endpoints) that meet the conditions.
    ///
    /// # Errors
    /// As [`Service::pick`].
    pub fn pick_with(&self, options: &PickOptions<'_>) -> Result<String> {
        let pick = Pick { key: options.key, tags: &options.tags, exclude: &options.exclude };
        self.node.current_store(false)?.pick_endpoint(clock::now(), &self.name, &pick)
    }

    /// The distinct healthy endpoints, in order. If there are none, these are the endpoints whose
    /// check fails, or else the last known ones.
    ///
    /// # Errors
    /// `InvalidArgument`: the name. Those of [`Node::get`].
    pub fn endpoints(&self) -> Result<Vec<String>> {
        Ok(self.offer()?.urls().map(str::to_owned).collect())
    }

    /// One record for each member behind the [`endpoints`](Service::endpoints), ordered by URL.
    ///
    /// # Errors
    /// As [`Service::endpoints`].
    pub fn instances(&self) -> Result<Vec<Instance>> {
        Ok(self.offer()?.instances().to_vec())
    }

    /// Calls `callback` with the [`instances`](Service::instances): once at the start, and then
    /// after each change. A slow callback gets only the latest list. It runs like the callback of
    /// [`Node::on_change`].
    ///
    /// # Errors
    /// As [`Service::endpoints`].
    pub fn on_change(
        &self,
        mut callback: impl FnMut(Vec<Instance>) + Send + 'static,
    ) -> Result<Subscription> {
        check_name("service", &self.name)?;
        // Holds no handle of the node, which would keep the node open.
        let (store, name) = (self.node.shared().store.clone(), self.name.clone());
        self.node.on_raw(Filter::service(&self.name), move |event| {
            if event.kind == kind::SERVICE {
                callback(store.offer(clock::now(), &name).instances().to_vec());
            }
        })
    }

    fn offer(&self) -> Result<Arc<Offer>> {
        self.node.current_store(false)?.instances(clock::now(), &self.name)
    }
}

/// Service discovery.
impl Node {
    /// Finds the endpoints of the service `name`.
    pub fn service(&self, name: &str) -> Service {
        Service { node: self.clone(), name: name.to_owned() }
    }
}
