//! What members agree on, built on replicated entries: bans, shared values, leader election, the
//! roster, acknowledged writes and settings, the topology and the heartbeat.
//!
//! Each module owns its state and its timers, and may call every engine module below. Frames:
//! `WITHHOLDING`, `READABLE_QUERY`, `READABLE`, and those that the modules name.

pub(in crate::engine) mod announcement;
pub(in crate::engine) mod bans;
pub(in crate::engine) mod confirmation;
pub(in crate::engine) mod delivery;
pub(in crate::engine) mod heartbeat;
mod hosts;
pub(in crate::engine) mod latest;
pub(in crate::engine) mod leases;
pub(in crate::engine) mod receipts;
pub(in crate::engine) mod registry;
pub(in crate::engine) mod retired;
pub(in crate::engine) mod roster;
pub(in crate::engine) mod shared;
mod succession;
pub(in crate::engine) mod topology;
