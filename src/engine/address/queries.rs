//! Queries about many lives. A member answers with the lives that it holds to be alive.

use std::collections::BTreeMap;

use triomphe::Arc;

use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::model::{Claim, Contact, LifeId, MemberStatus};
use crate::wire::frame::{Frame, SideQuery, Vouch, VouchQuery};

/// Maximum number of open queries. A further one replaces the oldest. At about 100 lives in a
/// query, they cover the default `max_members` six times.
const OPEN_MAX: usize = 1024;

/// A query that is not answered yet.
#[derive(Debug)]
struct Query {
    peer: LifeId,
    token: u64,
    contacts: Vec<Arc<Contact>>,
}

impl Query {
    fn send(&self, cx: &mut Context, to: Target) {
        let (token, mut buffer) = (self.token, Vec::new());
        let life = |c: &Arc<Contact>| (c.life.nonce, VouchQuery::checksum(token, c, &mut buffer));
        let lives = self.contacts.iter().map(life).collect();
        cx.send(to, &Frame::VouchQuery(VouchQuery { token, lives }));
    }
}

/// Open queries by their number, which is the low part of their token.
#[derive(Debug, Default)]
pub(in crate::engine) struct Queries {
    open: BTreeMap<u16, Query>,
    last: u16,
}

impl Queries {
    /// Sends as many queries as the contacts need.
    pub(in crate::engine) fn send(
        &mut self,
        cx: &mut Context,
        to: Target,
        contacts: &[Arc<Contact>],
    ) {
        for contacts in contacts.chunks(capacity(cx)) {
            self.last = self.last.wrapping_add(1);
            self.open.remove(&self.last.wrapping_sub(OPEN_MAX as u16));
            // The first life keeps the tokens of two users of this type apart.
            let secret = cx.address_token(to) ^ contacts[0].life.nonce.0;
            let token = secret << u16::BITS | u64::from(self.last);
            let query = Query { peer: to.nonce, token, contacts: contacts.to_vec() };
            query.send(cx, to);
            self.open.insert(self.last, query);
        }
    }

    /// Closes the query that `sender` has answered. Returns the contacts that are alive there.
    pub(in crate::engine) fn close(
        &mut self,
        sender: LifeId,
        vouch: Vouch,
    ) -> Option<Vec<Arc<Contact>>> {
        let number = vouch.token as u16;
        self.open.get(&number).filter(|q| (q.peer, q.token) == (sender, vouch.token))?;
        let contacts = self.open.remove(&number)?.contacts.into_iter().enumerate();
        Some(contacts.filter(|(i, _)| vouch.alive >> i & 1 == 1).map(|(_, c)| c).collect())
    }

    /// Sends the open queries to a member again.
    pub(in crate::engine) fn repeat(&self, cx: &mut Context, to: Target) {
        self.open.values().filter(|q| q.peer == to.nonce).for_each(|query| query.send(cx, to));
    }

    /// Closes all queries.
    pub(in crate::engine) fn close_all(&mut self) {
        self.open.clear();
    }

    /// Number of open queries.
    pub(in crate::engine) fn len(&self) -> usize {
        self.open.len()
    }
}

/// Number of lives in one query.
pub(in crate::engine) fn capacity(cx: &Context) -> usize {
    VouchQuery::capacity(cx.outbox.room())
}

/// Handles `VOUCH_QUERY`. The sender may be unknown: a newcomer, or a member behind a partition.
pub(crate) fn answer(cx: &mut Context, from: Target, query: &VouchQuery) {
    let (token, mut alive, mut buffer) = (query.token, 0, Vec::new());
    for (i, (life, checksum)) in query.lives.iter().enumerate() {
        let member = cx.members.get(*life).filter(|_| cx.members.role_of(*life).is_listed());
        let is_alive = member.is_some_and(|m| {
            m.claim.status == MemberStatus::Alive
                && VouchQuery::checksum(token, &m.claim, &mut buffer) == *checksum
        });
        alive |= u128::from(is_alive) << i;
    }
    cx.answer(from, &Frame::Vouch(Vouch { token, alive }));
}

/// A query whether the dead members of `side` are alive at a peer.
pub(in crate::engine) fn about_side(cx: &Context, to: Target, side: &[&Claim]) -> SideQuery {
    let token = cx.address_token(to);
    let ranges =
        side.len().div_ceil(cx.tuning.side_range).min(SideQuery::capacity(cx.outbox.room()));
    let both =
        sums(token, ranges, side.iter().copied()).into_iter().zip(sums(token, ranges, alive(cx)));
    SideQuery { token, sums: both.map(|(side, own)| [side, side.wrapping_add(own)]).collect() }
}

/// Answers `SIDE_QUERY`. Without `may_sum`, all ranges are reported as different.
pub(in crate::engine) fn answer_side(
    cx: &mut Context,
    from: Target,
    query: &SideQuery,
    may_sum: bool,
) {
    let mut vouch = Vouch { token: query.token, alive: 0 };
    if !query.sums.is_empty() && may_sum {
        let ours = sums(query.token, query.sums.len(), alive(cx));
        for (i, (ours, theirs)) in ours.iter().zip(&query.sums).enumerate() {
            vouch.alive |= u128::from(theirs.contains(ours)) << i;
        }
    }
    cx.answer(from, &Frame::Vouch(vouch));
}

fn alive(cx: &Context) -> impl Iterator<Item = &Claim> {
    cx.members.iter().map(|(_, m)| &*m.claim).filter(|claim| claim.status == MemberStatus::Alive)
}

fn sums<'a>(token: u64, ranges: usize, claims: impl Iterator<Item = &'a Claim>) -> Vec<u32> {
    let (mut sums, mut buffer) = (vec![0u32; ranges], Vec::new());
    for claim in claims {
        let sum = &mut sums[SideQuery::range_of(claim.nonce, ranges)];
        *sum = sum.wrapping_add(SideQuery::term(token, claim, &mut buffer));
    }
    sums
}
