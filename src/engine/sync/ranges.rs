//! Range reconciliation, used when recent rows do not explain a difference: compare sums over
//! ranges of lives, then send all rows of the ranges that differ.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::sync::requests::Requests;
use crate::engine::sync::send::MESSAGE_MAX;
use crate::engine::sync::stalls;
use crate::model::LifeId;
use crate::wire::frame::{Buckets, DigestRow, Frame, Purpose, Statement, kind};

/// Number of highest bits of a nonce that select its bucket. The 64 sums take 256 bytes, which fit
/// the smallest datagram.
const BUCKET_BITS: u32 = 6;

/// The same for many members. The 256 sums take 1 KiB, the most that fits a usual datagram.
const BUCKET_BITS_MAX: u32 = 8;

/// Minimum interval between two tables for one peer. It is below the default `gossip_interval`, so
/// that each regular comparison may get a table, but not each repeat.
const RANGES_INTERVAL: Duration = Duration::from_millis(200);

/// Sends a peer the rows of all members.
pub(super) fn send_all(cx: &mut Context, requests: &Requests, peer: LifeId) {
    if may_send(cx, peer) {
        send_ranges(cx, requests, peer, &[(LifeId::NONE, LifeId::MAX)]);
    }
}

/// Whether rumors or proofs are about to remove most of the difference to other members.
pub(super) fn is_changing(cx: &Context) -> bool {
    cx.addresses.unproven.is_learning(cx.now, &cx.tuning) || cx.pace.postpones_tables(cx.now)
}

fn may_send(cx: &mut Context, peer: LifeId) -> bool {
    let now = cx.now;
    let Some(member) = cx.members.get_mut(peer) else { return false };
    let is_allowed = member.peer.recent().ranges_after <= now;
    if is_allowed {
        member.peer.recent_mut().ranges_after = now + RANGES_INTERVAL;
    }
    is_allowed
}

/// Sends sums, so that the peer can find the ranges that differ. With few members sends all rows.
pub(super) fn send_buckets(cx: &mut Context, requests: &Requests, peer: LifeId) {
    if cx.members.ring.len() <= cx.tuning.rows_only_members {
        return send_all(cx, requests, peer);
    }
    request_table(cx, peer);
}

/// Sends sums, which the peer answers with its rows of the ranges that differ.
pub(super) fn request_table(cx: &mut Context, peer: LifeId) {
    if !may_send(cx, peer) {
        return;
    }
    let n = cx.members.ring.len();
    let has_room = cx.outbox.room() > size_of::<u32>() << BUCKET_BITS_MAX;
    let bits =
        if n > cx.tuning.coarse_bucket_members && has_room { BUCKET_BITS_MAX } else { BUCKET_BITS };
    if let Some(to) = cx.members.target(peer) {
        cx.send(to, &Frame::Buckets(Buckets(buckets(cx, bits))));
    }
}

/// Sums of the members' fingerprints, by the highest bits of their nonces.
fn buckets(cx: &Context, bits: u32) -> Vec<u32> {
    let mut sums = vec![0u32; 1 << bits];
    for (life, member) in cx.members.iter() {
        let sum = &mut sums[(life.0 >> (u64::BITS - bits)) as usize];
        *sum = sum.wrapping_add(cx.members.terms_of(member).digest() as u32);
    }
    sums
}

/// Handles `BUCKETS`: sends the rows of the ranges that differ.
pub(super) fn on_buckets(cx: &mut Context, requests: &Requests, sender: LifeId, theirs: &Buckets) {
    if !cx.members.contains(sender) {
        return;
    }
    let bits = theirs.0.len().ilog2();
    let width = u64::MAX >> bits;
    let mut ranges: Vec<(LifeId, LifeId)> = Vec::new();
    for (i, (ours, theirs)) in buckets(cx, bits).iter().zip(&theirs.0).enumerate() {
        let lo = (i as u64) << (u64::BITS - bits);
        match ranges.last_mut() {
            _ if ours == theirs => {}
            Some((_, hi)) if lo > 0 && hi.0 == lo - 1 => *hi = LifeId(lo + width),
            _ => ranges.push((LifeId(lo), LifeId(lo + width))),
        }
    }
    if !ranges.is_empty() && may_send(cx, sender) {
        send_ranges(cx, requests, sender, &ranges);
    }
}

/// Sends all rows of the ranges. The statements mark them as complete, so that a missing row counts
/// too.
fn send_ranges(cx: &mut Context, requests: &Requests, peer: LifeId, ranges: &[(LifeId, LifeId)]) {
    let Some(to) = cx.members.target(peer) else { return };
    let mut present: Vec<LifeId> = cx.members.ring.iter().copied().collect();
    present.sort_unstable();
    let mut frames = Vec::new();
    for &(mut lo, hi) in ranges {
        let from = present.partition_point(|life| *life < lo);
        let end = present.partition_point(|life| *life <= hi);
        let mut rows: Vec<DigestRow> = cx.members.digest_rows(&present[from..end]);
        requests.mark(cx, peer, &mut rows);
        let parts = cx.outbox.split_rows(rows);
        let last = parts.len() - 1;
        for (i, rows) in parts.into_iter().enumerate() {
            let end = if i == last { hi } else { rows.last().map_or(lo, |r| r.nonce) };
            let statement =
                Statement { range: Some((lo, end)), ..Statement::of_rows(Purpose::Inform, rows) };
            frames.push((kind::STATEMENT, Frame::Statement(statement).encode()));
            lo = end.next();
        }
    }
    let bytes: usize = frames.iter().map(|(_, body)| body.len()).sum();
    if bytes <= cx.tuning.table_datagrams * cx.outbox.room() || cx.outbox.paths.lacks_streams(peer)
    {
        for (kind, body) in frames {
            cx.send_encoded(to, kind, &body);
        }
        return;
    }
    stalls::on_table(cx, to);
    let mut rest = &frames[..];
    while !rest.is_empty() {
        let mut bytes = 0;
        let fits = |(_, body): &&(u8, Vec<u8>)| {
            bytes += body.len();
            bytes <= MESSAGE_MAX
        };
        let count = rest.iter().take_while(fits).count().max(1);
        cx.send_message(to, &rest[..count]);
        rest = &rest[count..];
    }
}
