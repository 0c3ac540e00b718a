//! Joining, leaving, bans, heartbeats, the topology and proofs of delivery.

mod auto_quorum;
mod balancers;
mod bans;
mod comeback;
pub(crate) mod deliveries;
mod founding;
mod handoff;
mod heartbeat;
mod joining;
mod leaders;
mod leaving;
mod names;
pub(crate) mod nearby;
mod proofs;
mod readiness;
mod roster;
mod shared;
mod shared_file;
mod silent_ports;
mod topology;
