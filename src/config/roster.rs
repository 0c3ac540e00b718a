//! The rules by which a roster decides who stays.

/// Who stays in the roster when members cannot reach each other.
///
/// ```
/// use cluster_gossip::{Config, RosterRule};
///
/// let config = Config::new().roster_key("shop:member").roster_rule(RosterRule::Strict);
/// assert_eq!(config.get("roster_rule")?, "strict");
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum RosterRule {
    /// The majority stays. A member whose host refuses connections goes at once, without one.
    #[default]
    Majority,
    /// The majority stays. A member whose host refuses connections counts as out of reach.
    Strict,
    /// Each side stays, and drops the other.
    Local,
}

impl RosterRule {
    pub(super) const ALL: [RosterRule; 3] =
        [RosterRule::Majority, RosterRule::Strict, RosterRule::Local];
}
