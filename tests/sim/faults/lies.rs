//! Lies of a member about the entries of others: frames that are valid, with wrong numbers.

use cluster_gossip::model::RingRange;
use cluster_gossip::model::{Held, LifeId, MemberStatus};
use cluster_gossip::wire::frame::{Announcement, DigestRow, Frame, Purpose, Statement, kind};
use cluster_gossip::wire::segment::{SegmentBuilder, WireEntry};
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;

use super::forge::{RawFrame, raw};

/// A wrong statement about the entries of an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lie {
    /// All numbers up to this one are held, and have no entry.
    Held(u64),
    /// Tombstones up to this number are collected.
    Floor(u64),
    /// An entry of the owner that it has never written has this number.
    Entry(u64),
    /// The owner has deleted its key `own` with this number.
    Delete(u64),
    /// A reset lists no entry up to this number.
    Reset(u64),
    /// The liar itself holds everything up to this number.
    Row(u64),
    /// An entry with this number exists.
    Announcement(u64),
}

impl Lie {
    /// All kinds of lie, with this number.
    pub fn all(number: u64) -> [Lie; 7] {
        [
            Lie::Held(number),
            Lie::Floor(number),
            Lie::Entry(number),
            Lie::Delete(number),
            Lie::Reset(number),
            Lie::Row(number),
            Lie::Announcement(number),
        ]
    }

    /// Draws a lie about an owner that has issued the numbers up to `issued`.
    pub fn draw(rng: &mut SmallRng, issued: u64) -> Lie {
        const AHEAD: &[u64] = &[1, 2, 10, 1000, 1 << 20, 1 << 35, 1 << 37, 1 << 60];
        let ahead = *AHEAD.choose(rng).expect("there are numbers");
        let number =
            if rng.random_bool(0.2) { rng.random_range(0..=issued) } else { issued + ahead };
        *Lie::all(number).choose(rng).expect("there are lies")
    }

    /// The frame that states it about `owner`, which has issued the numbers up to `issued`.
    pub fn frame(self, owner: LifeId, issued: u64) -> RawFrame {
        let segment = |floor, from, to, is_reset, entry: Option<WireEntry<'_>>| {
            let mut segment = SegmentBuilder::new(owner, floor, from, is_reset);
            segment.set_end(to);
            entry.iter().for_each(|entry| segment.push(entry));
            (kind::SEGMENT, segment.finish(to))
        };
        let entry = |seq, key, deleted| WireEntry {
            seq,
            deleted,
            key,
            type_url: "",
            value: if deleted { b"" } else { b"false" },
            age_ms: 0,
            ttl_ms: None,
        };
        match self {
            Lie::Held(to) => segment(0, 0, to, false, None),
            Lie::Floor(floor) => segment(floor, issued, issued, false, None),
            Lie::Entry(seq) => {
                let key = if seq % 2 == 0 { "false" } else { "own" };
                let from = issued.min(seq.saturating_sub(1));
                segment(0, from, seq, false, (seq > 0).then(|| entry(seq, key, false)))
            }
            Lie::Delete(seq) => {
                let from = issued.min(seq.saturating_sub(1));
                segment(0, from, seq, false, (seq > 0).then(|| entry(seq, "own", true)))
            }
            Lie::Reset(to) => segment(to, 0, to, true, None),
            Lie::Row(watermark) => {
                let row = DigestRow {
                    nonce: owner,
                    incarnation: 1,
                    status: MemberStatus::Alive,
                    held: Held { watermark, above: Vec::new() },
                    floor: 0,
                    reset: None,
                    part: None,
                    asked: false,
                };
                raw(&Frame::Statement(Statement::of_rows(Purpose::Inform, vec![row])))
            }
            Lie::Announcement(to) => raw(&Frame::Announcement(Announcement {
                range: RingRange::NONE,
                owner,
                to,
                pushed_after: None,
            })),
        }
    }
}
