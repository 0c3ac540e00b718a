//! Observers: nodes that read the state of a cluster, and are no members.
//!
//! [`observing`] is the side of the observer, and [`serving`] that of the member. [`request`]
//! chooses the frame by which a node asks to be let in. Frame: `OBSERVE`.

mod mirror;
pub(in crate::engine) mod observing;
pub(in crate::engine) mod request;
pub(in crate::engine) mod serving;
