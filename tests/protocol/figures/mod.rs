//! Times, bytes and packets. They are counted in virtual time, so they do not depend on the
//! machine. Each limit holds for the median of several seeds; see [`gossip_sim::figures`].
//!
//! `cargo test --profile sim -p gossip-protocol-tests figures -- --include-ignored --nocapture`
//! prints them.

mod batches;
mod deliveries;
mod detector;
mod joining;
mod nearby;
mod rumor;
mod saturation;
mod surges;
mod sustained;
mod sync;
mod zones;
