//! What proves that the hosts of a member can read a write of this node, or a later state of its
//! key.
//!
//! A held number alone does not. If the write was replaced, its number may be an empty place at the
//! member, which still lacks the newer version. And a member holds the numbers of entries that it
//! has refused or hides, as those of a banned owner. It then sends `WITHHOLDING` before each frame
//! that states what it holds.

use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::model::keys::journal_of;
use crate::model::{Held, LifeId};
use crate::wire::frame::{Frame, Readable};

/// What a member must hold now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    /// This number. No member knows a newer version, so none has an empty place for it.
    Entry(u64),
    /// All numbers up to this one, because readers get the entries of a journal in order.
    Appended(u64),
    /// All numbers up to this one, the last of the log. The write was replaced, and no entry names
    /// the versions before it.
    All(u64),
    /// Nothing is enough, because the latest version of its key may not be in the log yet.
    Later,
}

/// What a statement of a member shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Held,
    Refused,
    Open,
}

impl Need {
    /// What proves the write with this number.
    pub(super) fn of(cx: &Context, seq: u64) -> Need {
        let log = &cx.members.local().log;
        let end = log.held().watermark;
        match log.entry(seq) {
            Some(entry) if journal_of(entry.key()).is_none() => Need::Entry(seq),
            // The deletion of a journal has many tombstones, of which some may be replaced.
            Some(entry) if !entry.head().deleted => Need::Appended(seq),
            _ if seq <= end && local::is_whole(cx) => Need::All(end),
            _ => Need::Later,
        }
    }

    /// Judges the numbers of a member that withholds nothing.
    pub(super) fn judge(self, held: &Held) -> Verdict {
        match self {
            Need::Entry(seq) if held.has(seq) => Verdict::Held,
            Need::Appended(end) | Need::All(end) if held.watermark >= end => Verdict::Held,
            _ => Verdict::Open,
        }
    }

    /// Judges an answer about the write `seq`.
    pub(super) fn judge_readable(self, cx: &Context, seq: u64, readable: &Readable) -> Verdict {
        let (Need::Entry(end) | Need::Appended(end) | Need::All(end)) = self else {
            return Verdict::Open;
        };
        if readable.range.0 >= seq || readable.range.1 < end {
            return Verdict::Open;
        }
        // A tombstone that was not kept has deleted its key all the same.
        let log = &cx.members.local().log;
        let matters =
            |(from, to): &(u64, u64)| log.has_value_in(*from.max(&(seq - 1)), *to.min(&end));
        if readable.refused.iter().any(matters) { Verdict::Refused } else { Verdict::Held }
    }
}

/// Whether a number that a peer states can be true. A broken member may have told it numbers that
/// this node has never issued. Once it has corrected them, they are below its floor.
pub(super) fn is_issued(cx: &Context, number: u64) -> bool {
    let log = &cx.members.local().log;
    (log.floor()..=log.held().watermark).contains(&number)
}

/// The numbers of this node that a peer is known to hold; `None` if they prove nothing.
pub(in crate::engine) fn held_by(cx: &Context, peer: LifeId) -> Option<Held> {
    let peer = &cx.members.get(peer).filter(|member| !member.peer.contact().withholds)?.peer;
    let (me, local) = (cx.me(), cx.members.local());
    // The proof covers what this node held at that position, so not entries of hosts that still
    // wait for the engine.
    if local.position() <= peer.contact().proven {
        return Some(local.log.held().clone());
    }
    let offset = || Some(Held { watermark: peer.offset(me, me)?, above: Vec::new() });
    peer.recent().committed.get(me).or_else(offset).filter(|held| is_issued(cx, held.watermark))
}

/// Whether a peer's earlier acknowledgment is still valid. For example, B acknowledges a write of
/// A, and a partition follows. B may declare A dead and remove its entries after `departed_grace`,
/// while A only suspects B.
pub(super) fn still_counts(cx: &Context, peer: LifeId) -> bool {
    // With a very short grace period, the answers to one round of queries must still add up.
    let valid = cx.settings.departed_grace.max(cx.settings.probe_interval);
    let member = cx.members.get(peer).filter(|member| member.is_present());
    member.is_some_and(|member| cx.now < member.peer.contact().heard + valid)
}

/// Handles `READABLE_QUERY`.
pub(crate) fn answer(cx: &mut Context, owner: LifeId, from: u64) {
    if let Some(member) = cx.members.get(owner) {
        let readable = match cx.members.banned.contains(member.claim.life.id.as_str()) {
            true => Readable { is_whole: false, range: (from, from), refused: Vec::new() },
            false => member.log.readable_above(from),
        };
        cx.send(member.claim.target(), &Frame::Readable(readable));
    }
}
