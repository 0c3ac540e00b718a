//! What a node reports about itself on request: a page for people, offsets, metrics, accusations.
//!
//! The room reads all others, and changes nothing.

pub(in crate::engine) mod accusations;
pub(in crate::engine) mod describe;
