//! Faults of members and of the network, and the adversary that draws them from a seed.

pub mod adversary;
mod answers;
pub mod dns;
mod fault;
mod fleet;
pub mod forge;
pub mod forged_messages;
pub mod hosts;
mod inject;
pub mod jobs;
pub mod lies;
mod liveness;
mod masses;
pub mod minimize;
mod operations;
mod roll_out;
pub mod script;
pub mod small;
pub mod swarm;
pub mod voters;
mod waits;
mod workloads;

pub use fault::{
    FAULTS, Fault, MASS_FAULTS, NAMED_FAULTS, OPERATIONS, USUAL_FAULTS, WORKLOAD_FAULTS,
};
pub use liveness::{Disturbance, Drill, Ending, HostDrill, Role, StreamDrill};
pub use workloads::Workload;
