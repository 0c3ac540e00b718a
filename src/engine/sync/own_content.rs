//! Checks that a peer holds the same entries of this node as the node itself.
//!
//! A process that was restored from a snapshot issues sequence numbers a second time. If it has
//! caught up with the former ones before its first comparison, no fingerprint differs, and members
//! ignore its new entries. Only checksums show that. So a node compares its own one with peers
//! after each event that comes with a restore, and when a peer has noticed such an entry.

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::pace::repeat_guard::RepeatKey;
use crate::engine::sync::hash_budget::HashBudget;
use crate::engine::sync::repair::send_sums;
use crate::model::LifeId;
use crate::wire::frame::{ContentQuery, ContentRows, Frame};
use crate::wire::segment::{Segment, WireEntry};

/// Maximum number of rounds after an event. An answer is accepted only if the peer has the latest
/// number, so a node that writes all the time needs several. Each round hashes all own entries.
const ROUNDS_MAX: usize = 10;

/// Number of peers in a round. One may have missed the lost entries and hold the new ones, and
/// another may be gone.
const PEERS: usize = 3;

/// Sends an owner the checksum of its entries here, as if it had queried, if its segment has other
/// entries under numbers that are held already. Call it before the segment is applied.
pub(super) fn report_reuse(cx: &mut Context, budget: &mut HashBudget, segment: &Segment<'_>) {
    let owner = segment.head.owner;
    let Some(member) = cx.members.get(owner).filter(|_| !segment.head.reset) else { return };
    let (to, watermark) = (member.claim.target(), member.log.held().watermark);
    let is_other = |sent: WireEntry<'_>| match cx.store.entry(sent.key, owner) {
        Some(kept) if kept.head().seq == sent.seq => {
            kept.head().deleted != sent.deleted || kept.value() != sent.value
        }
        Some(kept) => kept.head().seq < sent.seq,
        None => !sent.deleted,
    };
    if segment.head.from < watermark
        && segment.entries().take_while(|entry| entry.seq <= watermark).any(is_other)
        && cx.members.role().informs()
        && cx.may_repeat(owner, RepeatKey::Numbers)
        && budget.spend(cx, &[owner])
    {
        send_sums(cx, to, true, &[owner]);
    }
}

/// State of the check.
#[derive(Debug, Default)]
pub(super) struct OwnContent {
    /// Number of rounds that may follow.
    left: usize,
    /// Peers of this round that have not agreed yet.
    open: Vec<LifeId>,
    /// The watermark and the checksum of this round.
    own: (u64, u128),
}

impl OwnContent {
    /// Begins a check.
    pub(super) fn begin(&mut self) {
        (self.left, self.open) = (ROUNDS_MAX, Vec::new());
    }

    /// Begins the next round if a check is under way. Call it about once a second.
    pub(super) fn look(&mut self, cx: &mut Context, budget: &mut HashBudget) {
        let (me, peers) = (cx.me(), cx.members.peer_count());
        if self.left == 0 || peers == 0 || !cx.is_staying() {
            return;
        }
        let skipped = (ROUNDS_MAX - self.left) * PEERS % peers.saturating_sub(PEERS - 1).max(1);
        let Some((watermark, sum)) = own_sum(cx, budget) else { return };
        self.left = if watermark == 0 { 0 } else { self.left - 1 };
        let asked = cx.members.ring.after(me).skip(skipped).take(PEERS).filter(|_| watermark > 0);
        (self.open, self.own) = (asked.collect(), (watermark, sum));
        let query = ContentQuery { digest: cx.members.digest(), range: (me, me), sum };
        for peer in &self.open {
            if let Some(to) = cx.members.target(*peer) {
                cx.send(to, &Frame::Content(query));
            }
        }
    }

    /// Handles `CONTENT_ROWS`. Returns whether it was an answer of this round.
    pub(super) fn on_rows(
        &mut self,
        cx: &mut Context,
        budget: &mut HashBudget,
        sender: LifeId,
        content: &ContentRows,
    ) -> bool {
        let theirs = match &content.rows[..] {
            _ if !content.is_answer => return false,
            [] => None,
            [row] if row.owner == cx.me() => Some((row.watermark, row.sum)),
            _ => return false,
        };
        let is_asked = self.open.contains(&sender);
        let own = if is_asked { Some(self.own) } else { theirs.and_then(|_| own_sum(cx, budget)) };
        let is_comparable = own.map(|own| own.0) == theirs.map(|theirs| theirs.0);
        match theirs {
            Some(_) if !is_comparable && self.left == 0 && !is_asked => self.begin(),
            Some(_) if !is_comparable => {}
            Some((watermark, _)) if own != theirs => {
                cx.effects.push(Effect::WrongNumber(sender, watermark));
                (self.left, self.open) = (0, Vec::new());
            }
            _ if is_asked => {
                self.open.retain(|peer| *peer != sender);
                self.left = if self.open.is_empty() { 0 } else { self.left };
            }
            _ => {}
        }
        is_asked
    }
}

/// The watermark and the checksum of this node's entries, if they can be hashed now.
fn own_sum(cx: &Context, budget: &mut HashBudget) -> Option<(u64, u128)> {
    let log = &cx.members.local().log;
    let sum = budget.spend(cx, &[cx.me()]).then(|| log.checksum(cx.me()))??;
    Some((log.held().watermark, sum))
}
