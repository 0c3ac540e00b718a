//! How fast this node may work, and how long it waits: its health, load, floods, surges, budgets.
//!
//! The room only measures and answers. It sends nothing.

pub(in crate::engine) mod budgets;
pub(in crate::engine) mod flood;
pub(in crate::engine) mod health;
pub(in crate::engine) mod load;
pub(in crate::engine) mod surge;
