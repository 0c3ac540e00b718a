//! What comes into the engine: packets, timers, results of the driver, commands of hosts.
//!
//! The files here have the methods of [`crate::engine::Engine`]. They check an input and pass it to
//! the room that it concerns. [`driver`] takes the calls of the driver, and [`commands`] those of
//! hosts. [`chores`] is the work of each second, and [`housekeeping`] expires and prunes state.
//! [`receive`] decodes packets, with [`senders`],
//! [`rejected`] and [`replays`]. [`observer`] chooses what an observer handles. [`roll_out`]
//! changes keys, [`seal_following`] adopts the cluster's encryption mode, and [`nearby`] connects
//! the ways to find members without a seed. Frames: `COMPRESSED`, `PADDING`, `CLUSTER`.

mod chores;
pub(in crate::engine) mod commands;
mod drains;
pub(in crate::engine) mod driver;
mod elections;
pub(in crate::engine) mod housekeeping;
pub(in crate::engine) mod nearby;
pub(in crate::engine) mod observer;
pub(in crate::engine) mod receive;
mod registry;
pub(in crate::engine) mod rejected;
pub(in crate::engine) mod replays;
pub(in crate::engine) mod roll_out;
mod seal_following;
pub(in crate::engine) mod senders;
mod shutdown;
mod stage;
pub(in crate::engine) mod test_cut;
