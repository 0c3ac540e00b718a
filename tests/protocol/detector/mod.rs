//! Failure detection.

pub(crate) mod probing;
mod proxies;
