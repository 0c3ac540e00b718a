//! The way of a frame to a peer: the packets to send, their seals, and what each path carries.

pub(in crate::engine) mod fragments;
pub(in crate::engine) mod outbox;
pub(in crate::engine) mod paths;
pub(in crate::engine) mod pushes;
mod rows;
pub(in crate::engine) mod sealing;
pub(in crate::engine) mod silence;
