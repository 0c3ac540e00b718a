//! `join`: opens a node the way that a service needs it.

use std::time::Duration;

use crate::config::Config;
use crate::error::{Error, Result, Status};
use crate::runtime::api::event::Event;
use crate::runtime::api::filter::{EventKinds, Filter};
use crate::runtime::api::node::Node;
use crate::runtime::host::blocking::Job;
use crate::runtime::task::{stderr, tracer};

/// Longer than the default `bootstrap_timeout`, so that the first host of a cluster can start.
pub(crate) const JOIN_TIMEOUT: Duration = Duration::from_secs(15);

/// Joining.
impl Node {
    /// Opens a node with the `CLUSTER_GOSSIP_*` variables, and waits until it is synced with the
    /// cluster `name`.
    ///
    /// The log goes to `tracing`. Without a subscriber, warnings go to standard error.
    ///
    /// If the program has a handler for SIGTERM, it gets the signal after the endpoints are
    /// withdrawn. The jobs stop then.
    ///
    /// ```no_run
    /// let node = cluster_gossip::Node::join("shop")?;
    /// let is_on = node.shared_value("checkout", true)?;
    /// node.leave(None)?;
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// Those of [`Config::from_env`] and [`Node::open`]. `Timeout`: the node is not synced after
    /// 15 s, and the message says why.
    pub fn join(name: &str) -> Result<Node> {
        Node::join_with(name, &Config::new())
    }

    /// [`Node::join`] with settings that override the variables.
    ///
    /// # Errors
    /// Those of [`Node::join`].
    pub fn join_with(name: &str, settings: &Config) -> Result<Node> {
        let mut config = Config::new();
        config.read_env()?;
        config.merge(settings)?;
        let node = Node::open(&config.cluster(name))?;
        if tracer::subscriber().is_none() {
            let store = node.shared().store.clone();
            let print = move |event| {
                if let Event::Warning(warning) = event {
                    stderr::warn(&store, warning.message());
                }
            };
            node.on_change(Filter::new(EventKinds::WARNING), print)?.detach();
        }
        node.withdraw_on_signals(false)?;
        node.wait_synced(Some(JOIN_TIMEOUT)).map(|()| node)
    }

    /// [`Node::join_with`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::join`].
    pub async fn join_async(name: &str, settings: &Config) -> Result<Node> {
        let (name, settings) = (name.to_owned(), Box::new(settings.clone()));
        let subscriber = tracer::subscriber();
        let job = Job::start(move || {
            let _default = subscriber.as_ref().map(tracing::dispatcher::set_default);
            Ok(Node::join_with(&name, &settings))
        });
        job.ended().await.unwrap_or_else(|why| Err(Error::new(Status::NoResources, why)))
    }
}
