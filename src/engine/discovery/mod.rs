//! How a node finds its cluster, joins or observes it, stays reachable, and leaves it.
//!
//! Each module owns its state and its timers, and may call every engine module below. [`joining`]
//! has the handshake and the seed list, which the others use. Frames: `COPY`, and those that the
//! modules name.

pub(in crate::engine) mod alerts;
pub(in crate::engine) mod announcement;
pub(in crate::engine) mod copies;
pub(in crate::engine) mod isolation;
pub(in crate::engine) mod joining;
pub(in crate::engine) mod key_proofs;
pub(in crate::engine) mod leave;
pub(in crate::engine) mod nearby;
pub(in crate::engine) mod observer;
pub(in crate::engine) mod path_faults;
pub(in crate::engine) mod renaming;
pub(in crate::engine) mod version;
