//! Sync, which compares members and sends what is missing.

mod repair;
pub(crate) mod transfers;
