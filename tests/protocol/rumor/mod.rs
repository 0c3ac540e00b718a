//! Rumors, which send new entries at once.

pub(crate) mod batches;
pub(crate) mod entries;
mod push;
mod without_sync;
pub(crate) mod zones;
