//! How a node finds its cluster, and joins or observes it.
//!
//! Each module owns its state and its timers, and may call every engine module below. [`joining`]
//! has the handshake and the seed list, which the others use. Frames: those that the modules name.

pub(in crate::engine) mod joining;
pub(in crate::engine) mod nearby;
pub(in crate::engine) mod observer;
