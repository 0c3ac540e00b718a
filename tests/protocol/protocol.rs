//! The protocol in the simulator. The modules mirror those of the engine. Times are virtual.
//!
//! `cargo test --profile sim -p gossip-protocol-tests NAME` runs the tests whose path contains
//! NAME. A failing run prints its seed. See `docs/internals/simulation.md`.
//!
//! Long and large runs and all of [`figures`] are ignored as slow. Add
//! `-- --include-ignored` to run them too.

mod adversary;
mod coordination;
mod detector;
mod discovery;
mod figures;
mod helpers;
mod hostile;
mod lifecycle;
mod link;
mod log;
mod membership;
mod messaging;
mod progress;
mod report;
mod rumor;
mod store;
mod sync;
mod transcripts;
