//! Leaving the cluster.

mod draining;
mod leaving;
