//! Messages and requests between members.

mod flow;
mod grace;
mod messages;
mod newcomers;
mod routing;
