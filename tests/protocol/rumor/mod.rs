//! Rumors, which send new entries at once.

pub(crate) mod batches;
pub(crate) mod entries;
pub(crate) mod zones;
