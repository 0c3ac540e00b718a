//! The protocol in the simulator, with a module for each room of the engine. Times are virtual.
//!
//! `cargo test --release --test protocol NAME` runs the tests whose path contains NAME. A failing
//! run prints its seed. See `docs/simulation.md`.

mod adversary;
mod consensus;
mod detector;
mod helpers;
mod hostile;
mod journals;
mod log;
mod membership;
mod merged;
mod observers;
mod paths;
mod rumor;
mod sealing;
mod services;
mod sync;
