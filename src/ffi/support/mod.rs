//! Helpers for exported functions: ids, arguments, results, panics.
//!
//! Called only by the other files of `ffi`. They know the shape of C arguments and results, but no
//! node, queue or subscription.

pub(in crate::ffi) mod eventfd;
pub(in crate::ffi) mod guard;
pub(in crate::ffi) mod handle;
pub(in crate::ffi) mod input;
pub(in crate::ffi) mod json;
pub(in crate::ffi) mod last_error;
pub(in crate::ffi) mod row;
pub(in crate::ffi) mod text;
