//! Finding members without the address of a seed: connects hints, beacons and the state file with
//! each other, with joining, and with the driver.

use std::net::SocketAddr;

use crate::engine::link::outbox::{Form, Target};
use crate::engine::{Engine, Path, Remembered};
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{Frame, kind};
use crate::wire::packet::{self, Reject};
use crate::wire::sealed;

impl Engine {
    /// Handles a datagram that has arrived by multicast. Other clusters and other programs may use
    /// the same port, so one that is of no use causes no warning.
    pub fn handle_beacon(&mut self, now: Time, from: SocketAddr, bytes: &[u8]) {
        let is_own = packet::head_of(bytes).is_some_and(|head| head.sender == self.cx.me());
        if is_own || !self.beacons.is_on() {
            return;
        }
        self.begin(now);
        match self.open_beacon(from, bytes) {
            Ok(_) if !self.cx.members.role().informs() => {}
            Ok((nonce, token)) => {
                self.beacons.on_beacon(&mut self.cx, Target { address: from, nonce }, token);
            }
            Err(why) => self.beacons.on_refused(from, why),
        }
        self.finish();
    }

    /// Returns the sender and the token of a beacon, and prepares the answer.
    fn open_beacon(&mut self, from: SocketAddr, bytes: &[u8]) -> Result<(LifeId, u64), Reject> {
        let cx = &mut self.cx;
        let mut plain = Vec::new();
        let (sender, target, form, mut frames) = if sealed::is_sealed(bytes) {
            let opened = cx.sealer.open(Path::Datagram, bytes, &mut plain)?;
            if !opened.is_new {
                return Err(Reject::Replayed);
            }
            (opened.head.sender, opened.head.target, opened.form, packet::frames(&plain))
        } else {
            let (head, frames) =
                packet::open(bytes, packet::tag_for(bytes, self.cluster, &cx.settings))?;
            if cx.sealer.refuses_plain(head.sender) {
                return Err(Reject::Plain);
            }
            (head.sender, head.target, Form::Plain, frames)
        };
        let Some(Ok((kind::PROVE, body))) = frames.next().filter(|_| target == LifeId::NONE) else {
            return Err(Reject::Malformed);
        };
        let Ok(Frame::Prove(token)) = Frame::decode(kind::PROVE, body) else {
            return Err(Reject::Malformed);
        };
        cx.trace_received(Target { address: from, nonce: sender }, kind::PROVE, body);
        cx.reply.reset(bytes.len() + packet::HEAD - form.overhead());
        cx.sealer.begin_packet(from, form);
        Ok((sender, token))
    }

    /// Handles a change of the networks on which beacons travel. `fault`: why they cannot.
    pub fn handle_networks(&mut self, now: Time, fault: Option<String>) {
        self.begin(now);
        self.beacons.on_networks(&mut self.cx, fault);
        self.finish();
    }

    /// What the state file should hold; `None` if this node writes none. For the end of the node,
    /// when [`Action::Remember`](crate::engine::Action::Remember) would come too late.
    pub fn remembered(&mut self) -> Option<Remembered> {
        self.remembering.current(&self.cx)
    }

    /// Whether a packet comes from a node of another cluster that has the same range of ports. It
    /// tries this node's port as a hint, which is no fault.
    pub(in crate::engine) fn is_knock_of_other_cluster(
        &self,
        from: SocketAddr,
        bytes: &[u8],
    ) -> bool {
        let cluster = || packet::tag_for(bytes, self.cluster, &self.cx.settings);
        self.hints.is_neighbor(&self.cx, from)
            && packet::head_of(bytes).is_some_and(|head| head.cluster != cluster())
    }

    /// Handles a `PROOF` that answers a beacon or a knock. Returns whether it is one.
    pub(in crate::engine) fn handle_answer_to_search(&mut self, from: Target, token: u64) -> bool {
        let cx = &mut self.cx;
        if self.beacons.on_proof(cx, from, token) {
            return true;
        }
        let is_answer = self.hints.on_proof(cx, from, token);
        if is_answer {
            self.join_found();
        }
        is_answer
    }

    /// Joins where hints have led to strangers.
    pub(in crate::engine) fn join_found(&mut self) {
        for address in self.hints.take_found(&mut self.cx) {
            self.joining.join_at(&mut self.cx, address);
        }
    }
}
