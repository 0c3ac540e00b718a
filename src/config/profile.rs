//! Profiles: other defaults for the settings that depend on the network.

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

/// Name of a setting, its default with [`Profile::Local`], and with [`Profile::Wan`].
pub(super) const DEFAULTS: &[(&str, &str, &str)] = &[
    ("gossip_interval", "100ms", "500ms"),
    ("gossip_settle", "20ms", "300ms"),
    ("probe_interval", "250ms", "2s"),
    ("probe_timeout", "200ms", "1500ms"),
    ("suspicion_refused", "200ms", "1500ms"),
    ("suspicion_min", "500ms", "4s"),
    ("suspicion_silent", "2s", "12s"),
    ("join_retry", "20ms", "400ms"),
    ("leave_timeout", "1s", "3s"),
];

impl Profile {
    pub(super) const ALL: [Profile; 3] = [Profile::Local, Profile::Lan, Profile::Wan];

    /// The value of the setting `profile`.
    pub(super) fn word(self) -> &'static str {
        match self {
            Profile::Local => "local",
            Profile::Lan => "lan",
            Profile::Wan => "wan",
        }
    }
}
