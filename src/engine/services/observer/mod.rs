//! Observers: nodes that read the state of a cluster, and are no members.
//!
//! [`observing`] is the side of the observer, and [`serving`] that of the member.
//! Frame: `OBSERVE`.

pub(in crate::engine) mod observing;
pub(in crate::engine) mod serving;
