//! The protocol in the simulator, with a module for each room of the engine. Times are virtual.
//!
//! `cargo test --release --test protocol NAME` runs the tests whose path contains NAME. A failing
//! run prints its seed. See `docs/internals/simulation.md`.
//!
//! Long and large runs, further seeds and all of [`figures`] are ignored as slow. Add
//! `-- --include-ignored` to run them too.

mod adversary;
mod consensus;
mod detector;
mod figures;
mod helpers;
mod hostile;
mod journals;
mod journals_lives;
mod keys;
mod log;
mod membership;
mod merged;
mod messages;
mod observed_values;
mod observers;
mod observing;
mod operators;
mod paths;
mod pauses;
mod proxies;
mod renaming;
mod rumor;
mod sealing;
mod services;
mod small;
mod snapshots;
mod steps;
mod sync;
mod test_cut;
mod version;
mod workloads;
