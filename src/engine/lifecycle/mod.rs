//! How a node stops: one sequence of states, whether the application leaves, closes or exits.
//!
//! ```text
//!         leave, exit
//! Running ----------> Withdrawing --> Draining --> Announcing --> Flushing --> Left
//!    |                                                               ^
//!    +--------------------------- close -----------------------------+
//! ```
//!
//! [`state`] says what a node does in each state, and [`transitions`] is the only code that changes
//! the state. The other modules do the work of one state each, and report when it is done. See
//! docs/protocol/shutdown.md.
//!
//! Frames: `MEMBERS`, `JOIN`, `CHALLENGE`, `STATEMENT`, `READABLE_QUERY`, `READABLE`. Timer:
//! `Leave`.

mod departure;
mod drain;
mod flush;
mod handoff;
pub(in crate::engine) mod state;
pub(in crate::engine) mod transitions;
mod withdrawal;
