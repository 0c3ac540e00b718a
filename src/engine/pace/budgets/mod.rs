//! Limits on what other processes can make a node do: bytes of answers, and work for a packet.
//!
//! A budget only counts. [`crate::engine::context`] and the receiving rooms ask it before they act.
//! No frames and no timers.

pub(in crate::engine) mod reply;
pub(in crate::engine) mod work;
