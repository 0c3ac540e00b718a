//! Faults of members and of the network, and the adversary that draws them from a seed.

pub mod adversary;
mod answers;
mod fault;
pub mod forge;
mod inject;
pub mod lies;
mod masses;
pub mod minimize;
mod roll_out;
pub mod script;
pub mod small;
pub mod swarm;
mod waits;

pub use fault::{FAULTS, Fault, MASS_FAULTS, USUAL_FAULTS};
