//! The tree of a rumor: each hop splits its range of the ring and hands the parts on.
//!
//! A member serves only the members of its own zone. The origin hands the whole ring to one member
//! of each other zone, so that one copy crosses to each.

use rand::RngExt;

use crate::engine::context::Context;
use crate::engine::members::ring::Ring;
use crate::engine::members::zones::ZoneId;
use crate::engine::pace::controller::TREE_FANOUT;
use crate::model::{LifeId, RingRange};

/// Maximum number of members among which an established one is searched. It bounds the work for
/// each part while all are new, and nearly always finds one if a tenth of them are established.
const SEARCHED_MAX: usize = 64;

/// The members that a rumor must reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Branch {
    /// All members.
    Root,
    /// The members of this node's zone in a range.
    Local(RingRange),
    /// The members of another zone.
    Remote(ZoneId),
}

impl Branch {
    /// No member.
    pub(super) const NONE: Branch = Branch::Local(RingRange::NONE);

    /// The range that frames state for the branch.
    pub(super) fn range(self, cx: &Context) -> RingRange {
        match self {
            Branch::Local(range) => range,
            Branch::Root | Branch::Remote(_) => {
                let place = cx.members.ring.place(cx.me());
                RingRange { from: place, to: place.wrapping_sub(1) }
            }
        }
    }
}

/// How a branch is split.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    /// Approximate number of parts.
    pub fanout: usize,
    /// Picks the same relays for each rumor of this owner instead of random ones, so that large
    /// values arrive in order and reuse their connections.
    pub stable_for: Option<LifeId>,
}

impl Shape {
    /// The tree that shares the work best.
    pub(super) const NARROW: Shape = Shape { fanout: TREE_FANOUT, stable_for: None };
}

/// The other members of this node's zone in a branch.
pub(super) fn receivers(cx: &Context, branch: Branch) -> impl Iterator<Item = LifeId> {
    members_in(cx.members.local_ring(), branch.range(cx)).filter(|life| *life != cx.me())
}

/// Splits a branch into parts, each with the member that is to serve it. Members for which
/// `without` holds serve none.
pub(super) fn split(
    cx: &mut Context,
    branch: Branch,
    shape: Shape,
    without: impl Fn(LifeId) -> bool,
) -> Vec<(LifeId, Branch)> {
    let own = cx.members.zone(cx.me());
    let remote = match branch {
        Branch::Root => cx.members.zones.ids().filter(|zone| *zone != own).collect(),
        Branch::Local(_) => Vec::new(),
        Branch::Remote(zone) => vec![zone],
    };
    let mut hops = Vec::new();
    for zone in remote {
        let members = servers_in(cx.members.ring_of(zone), branch.range(cx), &without);
        let server = pick_server(cx, &members, shape);
        hops.extend(server.map(|peer| (peer, Branch::Remote(zone))));
    }
    if !matches!(branch, Branch::Remote(_)) {
        split_range(cx, (own, branch.range(cx)), shape, without, &mut hops);
    }
    hops
}

/// Adds the parts of a range to `hops`. This node's own place is cut out of every part. So no part
/// ever holds a node that has served it before, and the tree ends even if the hops know different
/// members.
fn split_range(
    cx: &mut Context,
    (zone, range): (ZoneId, RingRange),
    shape: Shape,
    without: impl Fn(LifeId) -> bool,
    hops: &mut Vec<(LifeId, Branch)>,
) {
    let (place, ring) = (cx.members.ring.place(cx.me()), cx.members.ring_of(zone));
    let ranges =
        if range.contains(place) { range.without(place) } else { [range, RingRange::NONE] };
    let pieces = ranges.map(|range| (range, servers_in(ring, range, &without)));
    let total: usize = pieces.iter().map(|(_, members)| members.len()).sum();
    for (range, mut members) in pieces {
        // A wide tree has parts with one member. A member that does not respond to this node joins
        // its neighbor's part instead, because the neighbor may still reach it.
        let acknowledges = |life: &LifeId| cx.members.get(*life).is_some_and(|m| m.acknowledges());
        if shape.fanout > TREE_FANOUT && members.iter().any(acknowledges) {
            members.retain(acknowledges);
        }
        let parts = (shape.fanout * members.len()).div_ceil(total.max(1)).min(members.len());
        let mut from = range.from;
        for part in 0..parts {
            let piece = &members[part * members.len() / parts..(part + 1) * members.len() / parts];
            let Some(last) = piece.last() else { continue };
            let to = if part + 1 == parts { range.to } else { cx.members.ring.place(*last) };
            if let Some(peer) = pick_server(cx, piece, shape) {
                hops.push((peer, Branch::Local(RingRange { from, to })));
            }
            from = to;
        }
    }
}

/// A random member, and a responsive one if there is one, so that a dead member costs no time.
fn pick_server(cx: &mut Context, lives: &[LifeId], shape: Shape) -> Option<LifeId> {
    if lives.is_empty() {
        return None;
    }
    let start = match shape.stable_for {
        Some(owner) => (owner.0 % lives.len() as u64) as usize,
        None => cx.rng.random_range(0..lives.len()),
    };
    let members = &cx.members;
    let mut order = lives[start..].iter().chain(&lives[..start]);
    // In a surge, newcomers know only a part of their range.
    let is_established =
        |life: &&LifeId| members.get(**life).is_some_and(|m| m.is_established(cx.now));
    if cx.pace.surge.is_high(cx.now)
        && let Some(life) = order.clone().take(SEARCHED_MAX).find(is_established)
    {
        return Some(*life);
    }
    let is_responsive = |life: &&LifeId| members.get(**life).is_some_and(|m| m.is_responsive());
    let is_alive = |life: &&LifeId| members.claim(**life).is_some_and(|c| !c.status.is_accused());
    let best = order.clone().find(is_responsive).or_else(|| order.clone().find(is_alive));
    best.or(order.next()).copied()
}

/// Whether a range has no member for `server` to serve. That is so for most hops.
pub(super) fn is_leaf(cx: &Context, server: LifeId, range: RingRange) -> bool {
    members_in(cx.members.local_ring(), range).all(|life| life == server)
}

/// Members in a range, in the order of the ring.
fn members_in(ring: Option<&Ring>, range: RingRange) -> impl Iterator<Item = LifeId> {
    let (first, to) = (range.from.wrapping_add(1), range.to);
    ring.filter(|_| range.from != to).into_iter().flat_map(move |ring| {
        let wraps = first > to;
        let lower = wraps.then(|| ring.between(0, to)).into_iter().flatten();
        ring.between(first, if wraps { u64::MAX } else { to }).chain(lower)
    })
}

/// Like [`members_in`], unless `without` holds for them.
fn servers_in(
    ring: Option<&Ring>,
    range: RingRange,
    without: impl Fn(LifeId) -> bool,
) -> Vec<LifeId> {
    members_in(ring, range).filter(|life| !without(*life)).collect()
}
