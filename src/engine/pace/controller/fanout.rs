//! Chooses to how many members a node pushes new entries: the fanout that reaches its whole range
//! soonest, among those that its budget allows.
//!
//! Each level of the tree costs half an RTT, a wakeup, and the time to send its copies. For
//! example, 19 copies of 100 kB take 3.9 ms, and two levels of 4 copies take 1.6 ms. So the owner
//! uses relays at an RTT of 1 ms, and sends every copy itself at 10 ms.

use std::time::Duration;

/// Minimum number of parts into which a hop splits its range. With more, the tree is flatter and
/// faster, and the burst of each hop larger. With 4, five hops reach 1,000 members.
pub(in crate::engine) const TREE_FANOUT: usize = 4;

/// Time in seconds for a relay to wake up and handle a rumor.
const WAKEUP: f64 = 100e-6;

/// Time in seconds for the system call that sends a copy.
const SEND_CALL: f64 = 3e-6;

/// Bytes per second that one core encodes and sends. The push window accounts for a slower link.
const SEND_RATE: f64 = 500e6;

/// The fastest fanout for `bytes` to each of `members`. It is at most `affordable`, but never below
/// [`TREE_FANOUT`].
pub(super) fn fastest(members: usize, bytes: usize, rtt: Duration, affordable: usize) -> usize {
    let (hop, copy) = (rtt.as_secs_f64() / 2.0 + WAKEUP, SEND_CALL + bytes as f64 / SEND_RATE);
    let time = |fanout: &usize| f64::from(levels(members, *fanout)) * (hop + copy * *fanout as f64);
    // Two levels need no more than the square root. A wider tree gains nothing unless it is flat.
    let candidates = (TREE_FANOUT..=members.isqrt() + 1).chain([members, TREE_FANOUT]);
    candidates
        .filter(|fanout| (TREE_FANOUT..=affordable).contains(fanout))
        .min_by(|a, b| time(a).total_cmp(&time(b)))
        .unwrap_or(TREE_FANOUT)
}

/// Number of hops to the last of `members`.
fn levels(members: usize, fanout: usize) -> u32 {
    if members <= fanout { 1 } else { 1 + levels(members.div_ceil(fanout) - 1, fanout) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fanout_follows_size_rtt_and_budget() {
        for (members, bytes, rtt_ms, affordable, expected) in [
            (2, 100, 10, 256, 4),
            (19, 100, 0, 256, 19),
            (99, 100, 0, 256, 10),
            (99, 100, 10, 256, 99),
            (99, 100, 10, 50, 10),
            (99, 100, 10, 0, 4),
            (19, 100_000, 1, 64, 4),
            (19, 100_000, 10, 64, 19),
            (999, 100, 10, 256, 32),
        ] {
            let fanout = fastest(members, bytes, Duration::from_millis(rtt_ms), affordable);
            assert_eq!(fanout, expected, "{members} members, {bytes} B, {rtt_ms} ms");
        }
    }
}
