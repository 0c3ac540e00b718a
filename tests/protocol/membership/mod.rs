//! Which members belong to the cluster, and where they are.

mod addresses;
mod lives;
mod partitions;
mod snapshots;
pub(crate) mod surges;
