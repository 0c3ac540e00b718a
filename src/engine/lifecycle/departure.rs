//! The departure: a node notifies some members until enough of them have acknowledged. Rumors and
//! exchanges notify the others.
//!
//! A node that leaves while it joins may know nobody, although a seed has admitted it already. It
//! notifies each such seed with a `JOIN` that states its departure. The seed acknowledges with a
//! `CHALLENGE` whose token and generation are 0.

use std::fmt;
use std::net::SocketAddr;

use crate::collections::hash::HashSet;
use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::coordination::confirmation::{self, Confirmation};
use crate::engine::discovery::joining::seed::{Admission, DEPARTURE_ACK};
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::members::claim::shared_tags;
use crate::engine::members::member::Member;
use crate::engine::membership::inform;
use crate::engine::membership::last_append;
use crate::engine::membership::{local, update};
use crate::engine::messaging::Messaging;
use crate::error::Status;
use crate::model::event::{Level, kind};
use crate::model::keys::key;
use crate::model::{LifeId, MemberStatus, NodeState};
use crate::store::entries::writer::SetRequest;
use crate::time::Time;
use crate::wire::frame::{Challenge, Frame, Join};

/// Type of an entry without a value.
const EMPTY_TYPE_URL: &str = "type.googleapis.com/google.protobuf.Empty";

/// The notice of a leaving node, and its acknowledgements.
#[derive(Debug)]
pub(crate) struct Departure {
    until: Time,
    /// Number of other members when the announcement started.
    peers_at_start: usize,
    /// Seeds that may have admitted this node, but were unknown to it when it left.
    seeds: Vec<Admission>,
    /// The members and seeds that were notified, and may still acknowledge.
    notified: Confirmation,
    acknowledged: HashSet<LifeId>,
    /// Those whose process has exited without an acknowledgement.
    exited: HashSet<LifeId>,
}

/// Whether the departure is known as widely as it must be, and why.
#[derive(Debug)]
pub(crate) struct Verdict {
    pub is_acknowledged: bool,
    pub reason: String,
}

/// Acknowledgements that a leaving node has and needs.
#[derive(Clone, Copy, Debug)]
struct Progress {
    acknowledged: usize,
    needed: usize,
    /// Seeds of a node that leaves while it joins.
    seeds_missing: usize,
}

impl Progress {
    fn is_complete(self) -> bool {
        self.acknowledged >= self.needed && self.seeds_missing == 0
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Progress { acknowledged, needed, seeds_missing } = self;
        let needed = needed.max(&(acknowledged + seeds_missing)).to_owned();
        write!(f, "{acknowledged} of {needed} members have acknowledged the departure")
    }
}

/// Publishes that this node has left, for readers of Proto.Actor's key, and refuses further writes.
pub(super) fn publish(cx: &mut Context) {
    let request = SetRequest::if_changed(EMPTY_TYPE_URL, &[]);
    if let Err(error) = local::publish(cx, key::LEFT, Some(request)) {
        cx.log(Level::Debug, || format!("{} is not published: {error}", key::LEFT));
    }
    cx.store.refuse_writes(Some(Status::Left));
}

fn verdict(cx: &Context, progress: Progress) -> Verdict {
    let cut_off = || cx.members.others().filter(|(_, member)| member.claim.is_cut_off()).count();
    let (is_acknowledged, reason) = if cx.settings.leave_acks == 0 {
        (true, "leave_acks is 0, so this node does not wait for acknowledgements".to_owned())
    } else if !progress.is_complete() {
        let within = cx.settings.leave_timeout.as_secs_f64();
        (false, format!("only {progress} within {within} s (leave_timeout)"))
    } else if progress.acknowledged > 0 {
        (true, "enough members have acknowledged the departure".to_owned())
    } else if cut_off() == 0 {
        (true, "there is no other member".to_owned())
    } else {
        (false, format!("no member can acknowledge the departure: {} do not answer", cut_off()))
    };
    Verdict { is_acknowledged, reason }
}

impl Departure {
    /// Starts to leave, and sends the first notices. `seeds`: those that may have admitted this
    /// node, but are unknown to it.
    pub(super) fn start(
        cx: &mut Context,
        seeds: Vec<Admission>,
        messaging: &Messaging,
    ) -> Departure {
        cx.set_state(NodeState::Leaving, "leave was called");
        let now = cx.now;
        let tags = last_append::add_tag(cx, messaging.tags_of_departure(cx));
        cx.members.edit_claim(cx.me(), |claim| {
            if *claim.tags != tags {
                claim.contact_mut().tags = shared_tags(&tags);
            }
            claim.status = MemberStatus::Left;
            claim.since = now;
            claim.incarnation += 1;
        });
        update::report(cx, cx.me(), kind::MEMBER_LEFT);
        cx.effects.push(Effect::Announce(cx.me()));
        let mut notified = Confirmation::new(&confirmation::LEAVING, now);
        seeds.iter().for_each(|seed| notified.add(now, seed.to));
        // They may have no other way to learn that they have missed messages.
        notified.add_members(cx, messaging.unacknowledged_receivers());
        let mut departure = Departure {
            until: now + cx.settings.leave_timeout,
            peers_at_start: cx.members.peer_count(),
            seeds,
            notified,
            acknowledged: HashSet::default(),
            exited: HashSet::default(),
        };
        departure.notify(cx);
        departure
    }

    /// Notes that a member or seed knows that this node has left.
    pub(crate) fn on_acknowledged(&mut self, peer: LifeId) {
        self.notified.remove(peer);
        self.exited.remove(&peer);
        self.acknowledged.insert(peer);
    }

    /// Handles `CHALLENGE`: a seed acknowledges the departure, or requests a new token.
    pub(crate) fn on_challenge(&mut self, cx: &mut Context, sender: LifeId, challenge: Challenge) {
        let Some(seed) = self.seeds.iter_mut().find(|seed| seed.to.nonce == sender) else { return };
        if challenge == DEPARTURE_ACK {
            cx.effects.push(Effect::LeaveAcknowledged(sender));
        } else if challenge.token != 0 {
            // This node has changed its address. The next notice has the new token.
            seed.token = challenge.token;
        }
    }

    /// Handles `WRONG_TARGET`: the process of a seed has ended, and another one has its address.
    /// Only that one knows the token of the notice.
    pub(crate) fn on_wrong_target(&mut self, cx: &Context, at: Target, token: u64) {
        if cx.is_proof(at, token) {
            self.seeds.retain(|seed| seed.to != at);
        }
    }

    /// Notes that a peer has answered on a TCP connection.
    pub(super) fn on_greeting_answered(&mut self, to: SocketAddr) {
        self.notified.on_greeting_answered(to);
    }

    /// Notes the result of a TCP connection.
    pub(super) fn on_connected(&mut self, now: Time, to: SocketAddr, reached: Reached) {
        self.notified.on_connected(now, to, reached);
    }

    /// Repeats the notice when it is due. Returns the verdict once enough members have
    /// acknowledged, nobody is left who could, or the time is over.
    pub(super) fn advance(&mut self, cx: &mut Context) -> Option<Verdict> {
        self.exited.extend(self.notified.take_exited(cx));
        let progress = self.progress(cx);
        if cx.settings.leave_acks == 0 || progress.is_complete() || self.until <= cx.now {
            if cx.members.peer_count() < self.peers_at_start {
                self.notify_remaining(cx);
            }
            return Some(verdict(cx, progress));
        }
        if self.notified.due() <= cx.now {
            self.notify(cx);
        }
        None
    }

    pub(super) fn due(&self) -> Time {
        self.notified.due().min(self.until)
    }

    /// The acknowledgements so far, in words.
    pub(super) fn describe(&self, cx: &Context) -> String {
        let is_flushing = cx.store.flush.is_running();
        let flush = if is_flushing { "; its last writes are still being flushed" } else { "" };
        format!("{}{flush}", self.progress(cx))
    }

    fn progress(&self, cx: &Context) -> Progress {
        let gone = self.exited.iter().filter(|life| cx.members.ring.contains(**life)).count();
        let is_missing = |seed: &&Admission| {
            let life = seed.to.nonce;
            let has_departed = cx.members.claim(life).is_some_and(|c| !c.status.is_present());
            self.notified.is_missing(life) && !has_departed
        };
        Progress {
            acknowledged: self.acknowledged.len(),
            // In a small cluster half of the members are enough: one of them may be dead without
            // anybody knowing it yet. Other members may leave at the same time.
            needed: cx.settings.leave_acks.min((cx.members.peer_count() - gone).div_ceil(2)),
            seeds_missing: self.seeds.iter().filter(is_missing).count(),
        }
    }

    /// Repeats the notice, and adds members while acknowledgements are missing, because those that
    /// were notified earlier may have crashed.
    fn notify(&mut self, cx: &mut Context) {
        let is_seed = |life| self.seeds.iter().any(|seed| seed.to.nonce == life);
        self.notified.retain(|life| cx.members.ring.contains(life) || is_seed(life));
        let Progress { acknowledged, needed, .. } = self.progress(cx);
        if acknowledged < needed {
            let peers = self.next_peers(cx, needed - acknowledged);
            self.notified.add_members(cx, peers);
        }
        for to in self.notified.poll(cx) {
            if cx.members.ring.contains(to.nonce) {
                inform::send_records(cx, to, &[cx.me()]);
            }
            if let Some(seed) = self.seeds.iter().find(|seed| seed.to.nonce == to.nonce) {
                let record = cx.members.local().claim.to_record(cx.now);
                cx.prove(seed.to);
                cx.send(seed.to, &Frame::Join(Join { token: seed.token, record }));
            }
        }
    }

    /// Sends the notice once to the members that were left to the rumor, because its relays may be
    /// leaving too. Waiting for their answers would delay the shutdown of a whole cluster.
    ///
    /// Example: A and B leave together, and C stays. B acknowledges A's departure, but exits before
    /// it has told C. Without a direct notice, C would declare A dead.
    fn notify_remaining(&self, cx: &mut Context) {
        for life in self.unnotified(cx, confirmation::LEAVING.queries_max) {
            if let Some(to) = cx.members.target(life) {
                inform::send_records(cx, to, &[cx.me()]);
            }
        }
    }

    /// Picks a member for each `missing` acknowledgement, or more if the member list is stale.
    fn next_peers(&self, cx: &mut Context, missing: usize) -> Vec<LifeId> {
        let Some(count) = self.notified.sweep_size() else {
            let is_new = |member: &Member| self.is_new(member.claim.nonce);
            let mut peers = cx.members.pick_peers(&mut cx.rng, missing, is_new);
            peers.retain(|peer| self.is_new(*peer));
            return peers;
        };
        self.unnotified(cx, count.max(missing))
    }

    /// Up to `count` members that this node has not notified yet.
    fn unnotified(&self, cx: &Context, count: usize) -> Vec<LifeId> {
        let others = cx.members.ring.iter().copied().filter(|life| *life != cx.me());
        let mut peers: Vec<LifeId> = others.filter(|life| self.is_new(*life)).collect();
        // Nodes that leave together should not all notify the same members.
        peers.sort_unstable_by_key(|life| life.0 ^ cx.me().0);
        peers.truncate(count);
        peers
    }

    fn is_new(&self, life: LifeId) -> bool {
        !self.notified.is_missing(life)
            && !self.acknowledged.contains(&life)
            && !self.exited.contains(&life)
    }
}
