//! The way of a frame to a peer: the packets to send, their seals, and what each path carries.

pub(in crate::engine) mod outbox;
pub(in crate::engine) mod paths;
mod rows;
pub(in crate::engine) mod sealing;
pub(in crate::engine) mod silence;
