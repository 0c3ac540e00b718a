//! Leader election, shared values, the roster, bans, acknowledged writes and the topology.

mod auto_quorum;
mod bans;
pub(crate) mod deliveries;
mod failing_jobs;
mod handoff;
mod heartbeat;
mod leaders;
mod lost_hosts;
mod proofs;
mod registry;
mod restarts;
mod roster;
mod schedules;
mod shared;
mod shared_file;
mod topology;
