//! Joining, leaving, bans, heartbeats, the topology and proofs of delivery.

mod bans;
mod deliveries;
mod heartbeat;
mod joining;
mod leaving;
mod topology;
