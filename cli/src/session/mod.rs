//! A command's connection to the cluster, from start to finish: reading the node's settings,
//! joining as an observer or a member, explaining why that failed, handing off writes, and leaving
//! when a signal arrives. Commands start at [`access`].

pub mod access;
pub mod guest;
pub mod handoff;
pub mod interrupt;
mod neighbors;
pub mod no_access;
pub mod saving;
pub mod sources;
