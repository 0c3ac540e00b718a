//! `listen`, `send`, `request` and `topics`: direct messages between members.

mod exec;
mod listen;
mod send;
mod topics;

pub use listen::{Listen, listen};
pub use send::{NewMessage, NewRequest, request, send};
pub use topics::topics;
