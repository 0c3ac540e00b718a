//! Gives an open node a whole new configuration.

use super::Node;
use crate::config::Config;
use crate::config::reload::{Reloaded, reload};
use crate::error::Result;

/// Reloading.
impl Node {
    /// Gives all live settings the values of `config` in one step, as after a file has changed. A
    /// setting that `config` lacks returns to its default. Settings that are not live stay, and the
    /// result names those that differ.
    ///
    /// ```
    /// # use cluster_gossip::{Config, Node};
    /// let node = Node::open(&Config::from_text("bind=127.0.0.1:0\ngossip_fanout=5")?)?;
    /// let found = node.reload(&Config::from_text("bind=127.0.0.1:0\ncluster=shop")?)?;
    /// assert_eq!((found.changed, found.not_live), (vec!["gossip_fanout"], vec!["cluster"]));
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// `BadSetting`, as for [`Node::open`] and [`Node::reconfigure`]; no setting changes then.
    pub fn reload(&self, config: &Config) -> Result<Reloaded> {
        let (config, mut found) = (config.with_secret_from_file()?, Reloaded::default());
        self.open_shared()?.reconfigure(|settings| {
            found = reload(settings, &config)?;
            Ok(())
        })?;
        Ok(found)
    }
}
