//! Leaving the cluster.

mod leaving;
