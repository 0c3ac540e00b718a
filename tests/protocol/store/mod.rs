//! What applications read while the cluster changes: convergence checks and merged values.

mod consensus;
mod merged;
mod steps;
