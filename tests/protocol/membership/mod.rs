//! Which members belong to the cluster, and where they are.

mod addresses;
mod lives;
mod partitions;
pub(crate) mod surges;
