//! Speed: new entries and claims reach all members at once, down an acknowledged tree over the hash
//! ring.
//!
//! The origin splits the ring into ranges ([`tree`]) and sends a rumor to one member of each. That
//! member does the same within its range. One table ([`hops`]) repeats what is not acknowledged,
//! for all kinds of rumor. A rumor may still be lost; [`crate::engine::sync`] finds the gap.
//!
//! | carries | of one origin | of many, by a [`collector`] |
//! | --- | --- | --- |
//! | entries | [`entries`]: `RUMOR`, `ANNOUNCEMENT` | [`batches`]: `BATCH`, `BATCH_ACK` |
//! | claims | [`claims`]: `CLAIMS` | [`groups`]: `GROUP`, `GROUP_ACK` |
//!
//! A new kind is a file that implements [`hops::Payload`], a row in [`policy`], and an arm in
//! [`Rumors::on_frame`], to which `input/receive.rs` passes its frame. It needs no timer. With a
//! collector, it also needs a line in each method of [`Rumors`] that names `groups`.

mod batches;
mod claims;
mod collector;
mod entries;
mod groups;
mod hops;
mod meters;
mod own;
mod policy;
mod push;
mod records;
mod route;
pub(in crate::engine) mod tree;
mod versions;

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::link::fragments::{Reassembly, Received};
use crate::engine::pace::controller::COALESCE_TIME;
use crate::engine::sync::{Sync, Touched};
use crate::engine::timers::Timer;
use crate::model::{ClaimRank, LifeId, RingRange};
use crate::time::Time;
use crate::wire::frame::{Fragment, Frame};
use batches::BatchRumors;
use claims::ClaimRumors;
use groups::GroupRumors;
use hops::Hops;
use own::{OwnEntries, Ways};
use policy::Kind;
use tree::Branch;

/// State of all rumors.
#[derive(Debug)]
pub(in crate::engine) struct Rumors {
    hops: Hops,
    own: OwnEntries,
    batches: BatchRumors,
    claims: ClaimRumors,
    groups: GroupRumors,
    reassembly: Reassembly,
}

impl Rumors {
    /// No rumor yet.
    pub(super) fn new(now: Time) -> Rumors {
        Rumors {
            hops: Hops::new(now),
            own: OwnEntries::new(),
            batches: BatchRumors::new(),
            claims: ClaimRumors::new(),
            groups: GroupRumors::new(now),
            reassembly: Reassembly::default(),
        }
    }

    /// Handles a frame of this room that a member has sent.
    pub(super) fn on_frame(
        &mut self,
        cx: &mut Context,
        sync: &mut Sync,
        (sender, frame): (LifeId, Frame<'_>),
        touched: &mut Touched,
    ) {
        let hops = &mut self.hops;
        match frame {
            Frame::Rumor(rumor) => {
                touched.rumored.push(rumor.segment.head.owner);
                entries::on_rumor(cx, hops, sync, sender, (&rumor, false));
            }
            Frame::Fragment(fragment) => self.on_fragment(cx, sync, (sender, &fragment), touched),
            Frame::FragmentNack(nack) => push::on_nack(cx, sender, nack),
            Frame::Announcement(announcement) => {
                // Pushed entries need no request.
                match announcement.pushed_after {
                    Some(_) => touched.rumored.push(announcement.owner),
                    None => touched.lives.push(announcement.owner),
                }
                entries::on_announcement(cx, hops, sync, sender, announcement);
            }
            Frame::Claims(claims) => {
                touched.lives.extend(self.claims.on_claims(cx, hops, sender, claims));
            }
            Frame::Batch(batch) => self.batches.on_batch(cx, (hops, sync), sender, &batch),
            Frame::BatchAck(id) => batches::on_ack(cx, hops, sender, id),
            Frame::Group(group) => self.groups.on_group(cx, hops, sender, group),
            Frame::GroupAck(id) => _ = hops.on_ack(cx, Kind::Groups, sender, id),
            _ => {}
        }
    }

    /// Handles `FRAGMENT`, and the rumor that it completes.
    fn on_fragment(
        &mut self,
        cx: &mut Context,
        sync: &mut Sync,
        (sender, fragment): (LifeId, &Fragment<'_>),
        touched: &mut Touched,
    ) {
        let Some(to) = cx.members.target(sender) else { return };
        let rtt = cx.members.rtt(sender).unwrap_or_default();
        match self.reassembly.receive(cx.now, (sender, rtt), fragment) {
            Received::Nothing => {}
            Received::Nack(nack) => cx.send(to, &Frame::FragmentNack(nack)),
            Received::Frame(frame, began) => match Frame::decode(frame[0], &frame[1..]) {
                Ok(Frame::Rumor(rumor)) => {
                    let packet_began = std::mem::replace(&mut cx.began, began);
                    touched.rumored.push(rumor.segment.head.owner);
                    entries::on_rumor(cx, &mut self.hops, sync, sender, (&rumor, true));
                    cx.began = packet_began;
                }
                Ok(_) => {} // Later versions may fragment other frames.
                Err(_) => cx.counters.dropped_malformed += 1,
            },
        }
    }

    /// Sends the new entries of this node.
    pub(super) fn on_local_entries(&mut self, cx: &mut Context) {
        self.own.on_written(cx, &mut Ways { hops: &mut self.hops, batches: &mut self.batches });
    }

    /// Sends an entry of this node to one peer, unless a rumor has just carried it.
    pub(super) fn push_to_one_peer(&self, cx: &mut Context, seq: u64) {
        self.own.push_to_one_peer(cx, seq);
    }

    /// Passes on the announcements that have waited for entries of an owner.
    pub(super) fn on_entries_arrived(&mut self, cx: &mut Context, sync: &mut Sync, owner: LifeId) {
        for news in sync.take_announced(cx, owner) {
            entries::pass_on(cx, &mut self.hops, news);
        }
    }

    /// Sends the claim about a life to all members. A node that leaves cannot wait for a group.
    pub(super) fn announce(&mut self, cx: &mut Context, life: LifeId) {
        meters::note_claims(cx, 1);
        if cx.pace.expects_groups(cx.now) && cx.is_staying() {
            self.groups.announce(cx, life);
        } else {
            self.claims.announce(cx, &mut self.hops, life);
        }
    }

    /// Sends this node's new stage to all members. Members that start together become synced
    /// together, and a tree for each of them would cost as many packets as their joins.
    pub(super) fn announce_stage(&mut self, cx: &mut Context) {
        let (peers, synced) = (cx.members.peer_count(), cx.members.synced_peers());
        if peers >= cx.tuning.grouped_stage_peers && (1..peers).contains(&synced) {
            self.groups.announce(cx, cx.me());
        } else {
            self.announce(cx, cx.me());
        }
    }

    /// Passes on a claim of a rumor that has waited for the proof of its address.
    pub(super) fn pass_on_claim(&mut self, cx: &mut Context, range: RingRange, life: LifeId) {
        claims::spread(cx, &mut self.hops, Branch::Local(range), &[life]);
    }

    /// Notes a claim that did not arrive by a rumor, so that its rumor is still passed on.
    pub(super) fn note_learned(&mut self, now: Time, life: LifeId, rank: ClaimRank) {
        self.claims.note_learned(now, life, rank);
    }

    /// Sends what waits for a batch or a group, because this node is about to leave.
    pub(super) fn on_leave(&mut self, cx: &mut Context) {
        (cx.pace.load, cx.pace.flood) = Default::default();
        self.batches.flush(cx, &mut self.hops);
        let waiting = self.groups.take_waiting(cx.now);
        claims::spread(cx, &mut self.hops, Branch::Root, &waiting);
    }

    /// Sends the claims that wait for further ones.
    pub(super) fn flush_claims(&mut self, cx: &mut Context) {
        self.claims.send(cx, &mut self.hops, Duration::ZERO);
    }

    /// Sets the timers of this room. Call it at the end of each call of the engine.
    pub(super) fn schedule(&mut self, cx: &mut Context) {
        // Any packet may have had the acknowledgement that entries wait for.
        self.own.send(cx, &mut Ways { hops: &mut self.hops, batches: &mut self.batches });
        push::resume(cx);
        let due = [self.own.due(), self.batches.due(), self.claims.due(), self.groups.due()];
        cx.timers.set(Timer::Rumor, due.into_iter().fold(self.reassembly.due(), Time::min));
        cx.timers.set(Timer::Hop, self.hops.next_timeout());
    }

    /// Starts the rumors that are due.
    pub(super) fn on_timeout(&mut self, cx: &mut Context) {
        self.own.send(cx, &mut Ways { hops: &mut self.hops, batches: &mut self.batches });
        self.batches.send(cx, &mut self.hops);
        self.claims.send(cx, &mut self.hops, COALESCE_TIME);
        self.groups.send(cx, &mut self.hops);
        for (sender, nack) in self.reassembly.take_due(cx.now) {
            if let Some(to) = cx.members.target(sender) {
                cx.send(to, &Frame::FragmentNack(nack));
            }
        }
    }

    /// Checks the hops that are due, and collects the submissions that no collector has taken.
    pub(super) fn on_hop_timeout(&mut self, cx: &mut Context) {
        let me = cx.me();
        for (kind, body) in self.hops.on_timeout(cx) {
            match Frame::decode(kind, &body) {
                Ok(Frame::Batch(own)) => {
                    self.batches.collect(cx, &mut self.hops, me, &own.segments)
                }
                Ok(Frame::Group(own)) => {
                    self.groups.collect(cx, own.records.iter().map(|r| r.nonce))
                }
                _ => {}
            }
        }
    }

    /// Retransmits soon what was lost in the congestion. Otherwise a rumor that was lost in a 10 s
    /// queue would wait for another 10 s on a healthy network.
    pub(super) fn on_congestion_ended(&mut self, cx: &Context) {
        self.hops.shorten_deadlines(cx);
    }

    /// Forgets old state.
    pub(super) fn prune(&mut self, now: Time) {
        self.claims.prune(now);
        self.hops.prune();
        self.reassembly.prune(now);
    }

    /// Checks the table of hops. For the simulator.
    pub(super) fn check_invariants(&self) -> Result<(), String> {
        self.hops.check_invariants()
    }
}
