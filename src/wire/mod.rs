//! Packets and protobuf messages as bytes.
//!
//! Decoding is total: any bytes give a message or an error, never a panic. May use `model`,
//! `collections`, `error`, and `seal` for sealed packets. Nothing here keeps state, has timers or
//! does I/O.

pub mod codec;
pub mod compress;
pub mod envelope;
pub mod fields;
pub mod frame;
pub mod json;
pub mod order;
pub mod packet;
pub mod proto;
mod records;
pub mod schedule;
pub mod sealed;
pub mod segment;
pub mod shared;
pub mod shared_file;
pub mod shared_log;
pub mod value;
