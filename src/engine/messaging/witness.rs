//! Forwards a sender's departure to the receivers that it names as lacking messages.
//!
//! Example: B is cut off for a second, in which the job C joins, sends to B and exits. B misses the
//! rumors, and anti-entropy covers only present members, so B would never hear of C. The members
//! that have seen C leave therefore repeat the departure until B has it. B then reports the gap.

use std::collections::BTreeMap;

use crate::engine::context::Context;
use crate::engine::membership::inform;
use crate::engine::messaging::lanes::is_reachable;
use crate::engine::messaging::undelivered;
use crate::model::{Claim, LifeId, MemberStatus};
use crate::wire::frame::{Frame, Record};

/// Attempts after which a receiver that stays alive is assumed to have discarded the record. They
/// outlast a suspicion, and none is made while the receiver is dead.
const ATTEMPTS_MAX: u32 = 60;

/// Number of members that forward a departure, on average. It bounds the traffic in a large
/// cluster, and some of them are on the sender's side of almost any outage.
const WITNESSES: u64 = 32;

#[derive(Debug, Default)]
pub(super) struct Witness {
    /// Number of attempts so far, by receiver and departed sender.
    pending: BTreeMap<(LifeId, LifeId), u32>,
}

impl Witness {
    pub(super) fn on_left(&mut self, cx: &Context, sender: &Claim) {
        let rank = (cx.me().0 ^ sender.nonce.0) % (cx.members.peer_count() as u64 + 1);
        if rank >= WITNESSES || !undelivered::has_tag(&sender.tags) {
            return;
        }
        let is_named = |life: LifeId| undelivered::end_for(&sender.tags, life).is_some();
        let peers = cx.members.ring.iter().filter(|life| **life != cx.me() && is_named(**life));
        self.pending.extend(peers.map(|receiver| ((*receiver, sender.nonce), 0)));
    }

    /// Handles `MEMBERS`, which may show that a receiver has a departure.
    pub(super) fn on_records(&mut self, receiver: LifeId, records: &[Record]) {
        for record in records.iter().filter(|record| record.status == MemberStatus::Left) {
            self.pending.remove(&(receiver, record.nonce));
        }
    }

    /// Sends each pending departure, and requests it back. Call it about once a second.
    pub(super) fn repeat(&mut self, cx: &mut Context) {
        self.pending.retain(|&(receiver, sender), attempts| {
            if let Some(to) = cx.members.target(receiver).filter(|_| is_reachable(cx, receiver)) {
                inform::send_records(cx, to, &[sender]);
                cx.send(to, &Frame::MembersRequest(vec![sender]));
                *attempts += 1;
            }
            let may_run = cx.members.claim(receiver).is_some_and(|claim| !claim.has_exited());
            may_run && cx.members.claim(sender).is_some() && *attempts < ATTEMPTS_MAX
        });
    }
}
