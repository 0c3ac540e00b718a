//! The two sides of observing: what an observer does with packets, timers and effects, and which
//! frames a member takes from an observer that it serves.

use std::net::SocketAddr;

use crate::engine::Engine;
use crate::engine::discovery::joining::first_request::send_join;
use crate::engine::discovery::observer::serving;
use crate::engine::effects::Effect;
use crate::engine::input::receive;
use crate::engine::input::senders::Sender;
use crate::engine::link::outbox::Target;
use crate::engine::members::role::{Relation, Role};
use crate::engine::membership::follow;
use crate::engine::membership::local;
use crate::engine::membership::merge::MergeOutcome;
use crate::engine::sync::Touched;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::store::members::MemberView;
use crate::wire::frame::{Challenge, Frame, Observe, Record};

/// Whether a role needs a timer. An observer has none of the tasks of members.
pub(in crate::engine) fn needs_timer(role: Role, timer: Timer) -> bool {
    use Timer::*;
    role == Role::Member
        || matches!(timer, Expiry | Gap | Repair | Backlog | Topology | Bans | Housekeeping)
        || timer == TestCut
        || matches!(timer, Seeds | Hints | Beacon | Observe | Roster | Shared | Registry)
}

/// Whether an effect concerns a role. Most of them lead to tasks of members.
pub(in crate::engine) fn needs_effect(role: Role, effect: &Effect) -> bool {
    use Effect::*;
    role == Role::Member
        || matches!(effect, RingChanged | Removed(_) | PathChanged(_) | Answered { .. })
}

impl Engine {
    /// Whether this node is an observer, and no member.
    pub fn observes(&self) -> bool {
        self.cx.members.role() == Role::Observer
    }

    /// This node's own record as hosts see it. An observer is not in the list of members.
    pub fn own_view(&self) -> MemberView {
        self.cx.members.local().claim.view(None, true)
    }

    /// Handles a frame of the member that serves this observer.
    pub(in crate::engine) fn handle_server_frame(
        &mut self,
        sender: Sender,
        frame: Frame<'_>,
        touched: &mut Touched,
    ) {
        let life = sender.life;
        match frame {
            Frame::Members(records) => self.follow(life, &records, touched),
            Frame::MembersRequest(_) => {
                // The server has forgotten this node, for example during a pause.
                self.observing.on_lost(&mut self.cx, life);
                send_join(&mut self.cx, sender.address);
            }
            Frame::Busy(_) => self.sync.on_busy(&mut self.cx, life, LifeId::NONE),
            Frame::Statement(statement) => {
                self.handle_statement((life, Relation::Server), statement)
            }
            Frame::Segment(_)
            | Frame::Part(_)
            | Frame::TransferBegin(..)
            | Frame::LogEnd(..)
            | Frame::Buckets(_)
            | Frame::Deaths(_)
            | Frame::Orphans(_) => self.handle_member_frame(sender, frame, touched),
            _ => self.handle_bystander_frame(sender, frame, touched),
        }
    }

    /// Handles a frame that an observer takes from any node, because it may lead to a new server.
    pub(in crate::engine) fn handle_bystander_frame(
        &mut self,
        sender: Sender,
        frame: Frame<'_>,
        touched: &mut Touched,
    ) {
        match frame {
            Frame::Challenge(challenge) => self.answer_challenge(sender, challenge),
            Frame::Members(records) => self.handle_answer(sender.source(), &records, touched),
            Frame::WrongTarget(former, _) if self.is_server_at(former, sender.address) => {
                self.observing.on_lost(&mut self.cx, former);
            }
            Frame::Prove(token) => receive::handle_prove(&mut self.cx, sender, token),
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
            self.follow_seal_of(record.nonce);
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
    pub(in crate::engine) fn handle_observer_frame(
        &mut self,
        sender: Sender,
        frame: Frame<'_>,
        touched: &mut Touched,
    ) {
        let (cx, life) = (&mut self.cx, sender.life);
        match frame {
            Frame::Observe(request) => self.handle_observe(sender, request),
            Frame::MembersRequest(lives) => touched.requested.extend(lives),
            Frame::Statement(statement) => {
                self.handle_statement((life, Relation::Observer), statement)
            }
            Frame::TransferBegin(LifeId::NONE, to) => {
                self.sync.on_transfer_begin(cx, life, LifeId::NONE, to)
            }
            Frame::Buckets(buckets) => self.sync.on_buckets(cx, life, &buckets),
            Frame::Prove(token) => receive::handle_prove(cx, sender, token),
            _ => {}
        }
    }

    /// Handles `OBSERVE`.
    pub(in crate::engine) fn handle_observe(&mut self, sender: Sender, request: Observe) {
        local::drain_for_newcomer(&mut self.cx);
        let from = Target { address: sender.address, nonce: sender.life };
        serving::on_observe(&mut self.cx, &mut self.sync, from, request);
    }
}
