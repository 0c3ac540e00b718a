//! Messages and requests between members.

mod messages;
mod routing;
