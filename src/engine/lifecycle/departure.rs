//! Leaving: a node notifies some members until enough of them have acknowledged. Rumors and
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
use crate::engine::members::member::Member;
use crate::engine::membership::inform;
use crate::engine::membership::{local, update};
use crate::engine::timers::Timer;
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
pub(crate) struct Leaving {
    until: Time,
    /// Seeds that may have admitted this node, but were unknown to it when it left.
    seeds: Vec<Admission>,
    /// The members and seeds that were notified, and may still acknowledge.
    notified: Confirmation,
    acknowledged: HashSet<LifeId>,
    /// Those whose process has exited without an acknowledgement.
    exited: HashSet<LifeId>,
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
pub(crate) fn publish(cx: &mut Context) {
    let request = SetRequest::if_changed(EMPTY_TYPE_URL, &[]);
    if let Err(error) = local::publish(cx, key::LEFT, Some(request)) {
        cx.log(Level::Debug, || format!("{} is not published: {error}", key::LEFT));
    }
    cx.store.refuse_writes(Some(Status::Left));
}

impl Leaving {
    /// Starts to leave, and sends the first notices. `seeds`: those that may have admitted this
    /// node, but are unknown to it.
    pub(crate) fn start(cx: &mut Context, seeds: Vec<Admission>) -> Leaving {
        cx.set_state(NodeState::Leaving, "leave was called");
        let now = cx.now;
        cx.members.edit_claim(cx.me(), |claim| {
            claim.status = MemberStatus::Left;
            claim.since = now;
            claim.incarnation += 1;
        });
        update::report(cx, cx.me(), kind::MEMBER_LEFT);
        cx.effects.push(Effect::Announce(cx.me()));
        let mut notified = Confirmation::new(&confirmation::LEAVING, now);
        seeds.iter().for_each(|seed| notified.add(now, seed.to));
        let mut leaving = Leaving {
            until: now + cx.settings.leave_timeout,
            seeds,
            notified,
            acknowledged: HashSet::default(),
            exited: HashSet::default(),
        };
        leaving.notify(cx);
        leaving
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

    /// Notes the result of a TCP connection.
    pub(crate) fn on_connected(&mut self, now: Time, to: SocketAddr, reached: Reached) {
        self.notified.on_connected(now, to, reached);
    }

    /// Ends leaving if enough members have acknowledged, if nobody is left who could, or if the
    /// time is over, and the flush has ended. Otherwise repeats the notice when it is due. Returns
    /// whether the node has left.
    pub(crate) fn advance(&mut self, cx: &mut Context) -> bool {
        self.exited.extend(self.notified.take_exited(cx));
        if (self.is_acknowledged(cx) || self.until <= cx.now) && !cx.store.flush.is_running() {
            let (is_known, why) = self.outcome(cx, self.progress(cx));
            cx.set_left(is_known, &why);
            cx.timers.stop(Timer::Exchange);
            cx.timers.stop(Timer::Leave);
            return true;
        }
        if self.notified.due() <= cx.now {
            self.notify(cx);
        }
        // The flush of messages can outlast `until`, and calls this again when it ends.
        if cx.now < self.until {
            cx.timers.hasten(Timer::Leave, self.notified.due().min(self.until));
        }
        false
    }

    /// Whether the departure needs no further acknowledgement.
    pub(crate) fn is_acknowledged(&self, cx: &Context) -> bool {
        cx.settings.leave_acks == 0 || self.progress(cx).is_complete()
    }

    /// The acknowledgements so far, in words.
    pub(crate) fn describe(&self, cx: &Context) -> String {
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

    /// Whether the departure is known as far as it has to be, and why, in words.
    fn outcome(&self, cx: &Context, progress: Progress) -> (bool, String) {
        if let Some(why) = cx.store.flush.failure() {
            return (false, why.to_owned());
        }
        if cx.settings.leave_acks == 0 {
            return (
                true,
                "leave_acks is 0, so this node does not wait for acknowledgements".to_owned(),
            );
        }
        if !progress.is_complete() {
            let within = cx.settings.leave_timeout.as_secs_f64();
            return (false, format!("only {progress} within {within} s (leave_timeout)"));
        }
        if progress.acknowledged > 0 {
            return (true, "enough members have acknowledged the departure".to_owned());
        }
        match cx.members.others().filter(|(_, m)| m.claim.is_cut_off()).count() {
            0 => (true, "there is no other member".to_owned()),
            n => (false, format!("no member can acknowledge the departure: {n} do not answer")),
        }
    }

    /// Repeats the notice, and adds a member for each missing acknowledgement, because those that
    /// were notified earlier may have crashed.
    fn notify(&mut self, cx: &mut Context) {
        let is_seed = |life| self.seeds.iter().any(|seed| seed.to.nonce == life);
        self.notified.retain(|life| cx.members.ring.contains(life) || is_seed(life));
        let Progress { acknowledged, needed, .. } = self.progress(cx);
        if acknowledged < needed {
            let is_new = |member: &Member| self.is_new(member.claim.nonce);
            let mut peers = cx.members.pick_peers(&mut cx.rng, needed - acknowledged, is_new);
            peers.retain(|peer| self.is_new(*peer));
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

    fn is_new(&self, life: LifeId) -> bool {
        !self.notified.is_missing(life)
            && !self.acknowledged.contains(&life)
            && !self.exited.contains(&life)
    }
}
