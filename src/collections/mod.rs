//! Containers that know nothing of the protocol: hash maps, maps by life and by number, lazily
//! allocated state, recent items, a token bucket, back-off, memory for large buffers.
//!
//! May use `model`, `error` and `time`. The containers have no locks and no timers: callers pass
//! the time.

pub(crate) mod allocation;
pub(crate) mod backoff;
pub(crate) mod hash;
pub(crate) mod lazy;
pub(crate) mod recent;
pub(crate) mod roster;
pub(crate) mod seq_map;
pub(crate) mod token_bucket;
