//! Rumors, which send new entries at once.

mod batches;
mod entries;
mod zones;
