//! How a node stops.

pub(in crate::engine) mod departure;
pub(in crate::engine) mod handoff;
