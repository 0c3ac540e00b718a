//! Whether a member has the cluster's state, as it states in its own record.

/// How far a member has come in joining its cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum JoinStage {
    /// It has the cluster's state.
    #[default]
    Synced,
    /// It is not synced, but has shared values from an earlier run, so it bootstraps first.
    Restored,
    /// It is not synced.
    Joining,
}
