//! From the seeds in the settings to a synced member.
//!
//! [`join`] is the handshake, and [`admission`] its other side. [`seeds`] tries the seeds, and
//! [`bootstrap`] decides when a node that finds no cluster starts one; [`ballot`] counts a group's
//! decisions. [`readiness`] decides when a node is synced, and [`copies`] detects a clone of this
//! process. Frames: `JOIN`, `CHALLENGE`, `BOOTSTRAP_VOTE`, `COPY`.

mod admission;
mod ballot;
pub(in crate::engine) mod bootstrap;
pub(in crate::engine) mod comeback;
pub(in crate::engine) mod copies;
pub(in crate::engine) mod echo;
pub(in crate::engine) mod first_request;
pub(in crate::engine) mod join;
mod look_up;
mod pauses;
pub(in crate::engine) mod readiness;
pub(in crate::engine) mod seed;
pub(in crate::engine) mod seeds;
mod sweep;
mod turns;
