//! Profiles: kinds of network. The table of settings has their defaults.

/// The kind of network between the members. It chooses the defaults of failure detection.
///
/// ```
/// use cluster_gossip::{Config, Profile};
///
/// let config = Config::new().profile(Profile::Wan).zone("eu-west");
/// assert_eq!(config.get("probe_interval")?, "2s");
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Profile {
    /// One host. Crashes are detected sooner, for more idle traffic.
    Local,
    /// One data center.
    #[default]
    Lan,
    /// Several regions, or links that fail for seconds. Crashes are detected later.
    Wan,
}

impl Profile {
    pub(super) const ALL: [Profile; 3] = [Profile::Local, Profile::Lan, Profile::Wan];
}
