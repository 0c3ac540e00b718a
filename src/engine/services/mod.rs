//! Services on top of the other rooms: joining, leaving, bans, the heartbeat, the topology,
//! deliveries, the latest lives for readers of journals, copies of this node, proofs of keys, the
//! roster, leaders, shared values, and housekeeping.
//!
//! Each service owns its state and its timers, and may call every room below. Services do not call
//! each other, except that observing uses the handshake and the seeds of joining. Frames:
//! `WITHHOLDING`, `READABLE_QUERY`, `READABLE`, `COPY`, and those that the folders name.

pub(in crate::engine) mod bans;
pub(in crate::engine) mod copies;
pub(in crate::engine) mod delivery;
pub(in crate::engine) mod heartbeat;
pub(in crate::engine) mod housekeeping;
pub(in crate::engine) mod isolation;
pub(in crate::engine) mod joining;
pub(in crate::engine) mod key_proofs;
pub(in crate::engine) mod latest;
pub(in crate::engine) mod leases;
pub(in crate::engine) mod leave;
pub(in crate::engine) mod nearby;
pub(in crate::engine) mod observer;
pub(in crate::engine) mod path_faults;
pub(in crate::engine) mod renaming;
pub(in crate::engine) mod roster;
pub(in crate::engine) mod shared;
pub(in crate::engine) mod topology;
