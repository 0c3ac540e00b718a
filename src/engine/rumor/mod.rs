//! Speed: new entries and claims reach all members at once, down an acknowledged tree over the hash
//! ring.
//!
//! The origin splits the ring into ranges ([`tree`]) and sends a rumor to one member of each. That
//! member does the same within its range. [`entries`] sends the entries of one owner, [`batches`]
//! those of many, [`claims`] records, and [`groups`] the records of many origins. A rumor may be
//! lost; the exchanges of [`crate::engine::sync`] find what is missing. The room may call the table
//! of members and `sync`. Frames: `RUMOR`, `ANNOUNCEMENT`, `BATCH`, `BATCH_ACK`, `CLAIMS`, `GROUP`,
//! `GROUP_ACK`. Timers: `LocalRumor`, `RumorAck`, `Batch`, `BatchAck`, `ClaimRumor`,
//! `ClaimAck`, `Group`, `GroupAck`.

pub(in crate::engine) mod batches;
pub(in crate::engine) mod claims;
mod collector;
pub(in crate::engine) mod entries;
mod flight;
pub(in crate::engine) mod groups;
mod pending_acks;
pub(in crate::engine) mod tree;
mod window;

use std::time::Duration;

use crate::engine::context::Context;
use crate::model::LifeId;

/// Minimum time between two rumors that this node starts. New entries or claims share one.
const COALESCE_TIME: Duration = Duration::from_millis(1);

/// Number of tries of a hop before another member gets its branch.
const BRANCH_TRIES: u32 = 2;

/// Number of members that may fail to acknowledge in one range. Then the range waits for the gossip
/// interval.
const FAILED_MAX: usize = 4;

/// Maximum size in bytes of the payload of a rumor, if a datagram has room for it.
const RUMOR_BYTES_MAX: usize = 1200;

/// Maximum bytes per second of rumors of entries, and in one burst; batches have as much again.
/// Over it entries wait, and only the latest version of each key is sent.
const RATE: f64 = 8e6;
const BURST: f64 = 256.0 * 1024.0;

/// Bytes that the payload of a rumor may have.
fn rumor_room(cx: &Context) -> usize {
    cx.outbox.room().saturating_sub(64).min(RUMOR_BYTES_MAX)
}

/// Size in bytes of the record of a life; 0 if the life is unknown.
fn record_size(cx: &Context, life: LifeId) -> usize {
    let mut bytes = Vec::with_capacity(128);
    if let Some(claim) = cx.members.claim(life) {
        claim.to_record(cx.now).put(&mut bytes);
    }
    bytes.len()
}
