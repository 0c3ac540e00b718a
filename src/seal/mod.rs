//! Keys and cryptography of sealed clusters: key ring, key derivation, cipher, replay window.
//!
//! The only room that sees key bytes. It knows no packet: `wire::sealed` has their layout, and the
//! engine's `sealing` their salts and counters. May use `model`. Nothing here locks, waits, or
//! draws random numbers.

pub mod app_secret;
pub mod cipher;
pub mod key;
pub mod window;
