//! The two sides of observing: what an observer does with packets, timers and effects, and which
//! frames a member takes from an observer that it serves.

use std::net::SocketAddr;

use crate::engine::Engine;
use crate::engine::effects::Effect;
use crate::engine::input::receive;
use crate::engine::input::senders::Sender;
use crate::engine::link::outbox::Target;
use crate::engine::membership::follow;
use crate::engine::membership::merge::MergeOutcome;
use crate::engine::services::joining::seeds::send_join;
use crate::engine::services::observer::serving;
use crate::engine::sync::Touched;
use crate::engine::timers::Timer;
use crate::error::Status;
use crate::model::{LifeId, MemberStatus};
use crate::store::members::MemberView;
use crate::wire::frame::{Challenge, Frame, Observe, Record};

/// Whether an observer needs this timer. The others belong to tasks of members.
pub(in crate::engine) fn is_timer_of_observer(timer: Timer) -> bool {
    use Timer::*;
    matches!(
        timer,
        Expiry | Gap | Repair | Backlog | Topology | Bans | Seeds | Observe | Housekeeping
    ) || matches!(timer, Hints | Beacon)
}

/// Whether this effect concerns an observer. The others lead to tasks of members.
pub(in crate::engine) fn is_effect_of_observer(effect: &Effect) -> bool {
    use Effect::*;
    matches!(effect, RingChanged | BansChanged | Removed(_) | PathChanged(_) | Answered { .. })
}

impl Engine {
    /// Whether this node is an observer, and no member.
    pub fn observes(&self) -> bool {
        self.cx.members.observes()
    }

    /// This node's own record as hosts see it. An observer is not in the list of members.
    pub fn own_view(&self) -> MemberView {
        self.cx.members.local().claim.view(None, true)
    }

    /// Handles a frame that has arrived at an observer. Only its server informs it.
    pub(in crate::engine) fn handle_frame_at_observer(
        &mut self,
        sender: Sender,
        frame: Frame<'_>,
        touched: &mut Touched,
    ) {
        let life = sender.life;
        let from = Target { address: sender.address, nonce: life };
        let is_server = follow::server(&self.cx) == life;
        match frame {
            Frame::Challenge(challenge) => self.answer_challenge(sender, challenge),
            Frame::Members(records) if is_server => self.follow(life, &records, touched),
            Frame::Members(records) => self.handle_answer(from, &records, touched),
            Frame::WrongTarget(former, _) if self.is_server_at(former, sender.address) => {
                self.observing.on_lost(&mut self.cx, former);
            }
            Frame::Prove(token) => receive::handle_prove(&mut self.cx, sender, token),
            Frame::MembersRequest(_) if is_server => {
                // The server has forgotten this node, for example during a pause.
                self.observing.on_lost(&mut self.cx, life);
                send_join(&mut self.cx, sender.address);
            }
            Frame::Busy(_) if is_server => self.sync.on_busy(&mut self.cx, life, LifeId::NONE),
            Frame::Statement(_)
            | Frame::Segment(_)
            | Frame::Part(_)
            | Frame::TransferBegin(..)
            | Frame::Buckets(_)
            | Frame::Orphans(_)
                if is_server =>
            {
                self.handle_member_frame(sender, frame, touched);
            }
            _ => {}
        }
    }

    /// Answers a challenge. Several seeds may send one, and one server is enough.
    fn answer_challenge(&mut self, sender: Sender, challenge: Challenge) {
        if self.observing.expects(&self.cx, sender.life) {
            self.joining.on_challenge(
                &mut self.cx,
                sender.source(),
                challenge,
                sender.is_addressed,
            );
        }
    }

    /// Handles the answer to `OBSERVE`.
    fn handle_answer(&mut self, from: Target, records: &[Record], touched: &mut Touched) {
        if self.observing.on_answer(&mut self.cx, from, records) {
            self.follow(from.nonce, records, touched);
            self.observing.on_served(&mut self.cx);
        }
    }

    fn follow(&mut self, server: LifeId, records: &[Record], touched: &mut Touched) {
        for record in records {
            // The answer tells the server that this node lacks the entries of a new member.
            if follow::follow(&mut self.cx, record) != MergeOutcome::Deferred {
                touched.lives.push(record.nonce);
            }
        }
        if !self.cx.members.get(server).is_some_and(|m| m.is_present()) {
            self.observing.on_lost(&mut self.cx, server);
        }
    }

    /// Whether a life is the server, and has this address.
    fn is_server_at(&self, life: LifeId, address: SocketAddr) -> bool {
        let to = self.cx.members.target(life).map(|to| self.cx.outbox.routes.towards(to.address));
        follow::server(&self.cx) == life && to == Some(address)
    }

    /// Handles a report that nothing can be delivered at `to`.
    pub(in crate::engine) fn on_unreachable_at_observer(&mut self, to: SocketAddr) {
        let server = follow::server(&self.cx);
        if self.cx.members.target(server).is_some_and(|target| target.address == to) {
            self.observing.on_lost(&mut self.cx, server);
        }
    }

    /// Handles a frame of an observer that this member serves. It may compare and request, and
    /// changes nothing here.
    pub(in crate::engine) fn handle_frame_of_observer(
        &mut self,
        sender: Sender,
        frame: Frame<'_>,
        touched: &mut Touched,
    ) {
        let (cx, life) = (&mut self.cx, sender.life);
        match frame {
            Frame::Observe(request) => self.handle_observe(sender, request),
            Frame::MembersRequest(lives) => touched.requested.extend(lives),
            Frame::Statement(_) | Frame::TransferBegin(LifeId::NONE, _) => {
                self.handle_member_frame(sender, frame, touched)
            }
            Frame::Buckets(buckets) => self.sync.on_buckets(cx, life, &buckets),
            Frame::Prove(token) => receive::handle_prove(cx, sender, token),
            _ => {}
        }
    }

    /// Handles `OBSERVE`.
    pub(in crate::engine) fn handle_observe(&mut self, sender: Sender, request: Observe) {
        let from = Target { address: sender.address, nonce: sender.life };
        serving::on_observe(&mut self.cx, &mut self.sync, from, request);
    }

    /// Ends an observer. Its server gets a notice, so that no step of sealing waits for the end of
    /// the lease. The notice may be lost.
    pub(in crate::engine) fn leave_as_observer(&mut self) {
        let cx = &mut self.cx;
        if let Some(to) = cx.members.target(follow::server(cx)).filter(|_| cx.is_active()) {
            let own = cx.members.local().claim.to_record(cx.now);
            let record = Record { status: MemberStatus::Left, ..own };
            cx.send(to, &Frame::Observe(Observe { token: 0, is_handed_on: true, record }));
        }
        let store = &self.cx.store;
        store.refuse_writes(Some(Status::Left));
        self.cx.set_left(true, "an observer waits for no acknowledgement");
    }
}
