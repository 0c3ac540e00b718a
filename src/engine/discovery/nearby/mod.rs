//! Finding members without the address of a seed.
//!
//! [`beacons`] and the addresses that [`remembering`] has saved lead to [`hints`]. Frames: `PROVE`,
//! `PROOF`.

pub(in crate::engine) mod beacons;
pub(in crate::engine) mod hints;
pub(in crate::engine) mod remembering;
