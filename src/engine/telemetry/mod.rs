//! What all rooms count and log.

pub(in crate::engine) mod metrics;
pub(in crate::engine) mod trace;
pub(in crate::engine) mod warnings;
