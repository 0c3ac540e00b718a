//! What all rooms count and log.

pub(in crate::engine) mod losses;
pub(in crate::engine) mod metrics;
