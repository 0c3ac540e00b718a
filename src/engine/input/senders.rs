//! Senders of packets: notes that members are alive, finds members that have moved, and identifies
//! strangers.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::Path;
use crate::engine::address::unproven::Stage;
use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::members::role::Relation;
use crate::engine::membership::inform;
use crate::engine::membership::removal::later_life;
use crate::model::LifeId;
use crate::wire::frame::Frame;

/// Minimum interval between record requests to a member that sends from an unexpected address.
/// Multi-homed hosts do so permanently, so this is their cost; a lost request delays a real move as
/// long.
const RECORD_REQUEST_INTERVAL: Duration = Duration::from_secs(10);

/// Bytes of padding behind a record when the sender expects a record in return. The answer may be
/// larger, because ages and numbers grow and an accusation adds an accuser.
const RECORD_PADDING: usize = 24;

/// Sender of the packet that is being handled.
#[derive(Clone, Copy, Debug)]
pub(in crate::engine) struct Sender {
    pub life: LifeId,
    pub address: SocketAddr,
    /// The way on which the packet has come.
    pub path: Path,
    /// The sender may have moved: the answer to this packet requests its record, or a proof of this
    /// address.
    pub has_moved: bool,
    /// The packet names this life, and is not for any node at the address.
    pub is_addressed: bool,
}

impl Sender {
    /// The life at the address from which it has sent.
    pub(in crate::engine) fn source(self) -> Target {
        Target { address: self.address, nonce: self.life }
    }
}

/// Notes that a member is alive. Returns true if it sends from an unexpected address and
/// [`locate`] should follow.
pub(in crate::engine) fn note_heard(
    cx: &mut Context,
    life: LifeId,
    from: SocketAddr,
    path: Path,
) -> bool {
    let now = cx.now;
    let Some(member) = cx.members.get_mut(life) else { return false };
    let contact = member.peer.contact_mut();
    (contact.heard, contact.unanswered, contact.missed_ack) = (now, 0, false);
    let address = member.claim.address;
    let routes = &cx.outbox.routes;
    if path != Path::Datagram || routes.towards(address) == from {
        return false;
    }
    if routes.is_detour(address, from) {
        return true;
    }
    let has_moved = member.peer.recent().record_request_after <= now;
    if has_moved {
        let recent = member.peer.recent_mut();
        (recent.record_request_after, recent.source) = (now + RECORD_REQUEST_INTERVAL, Some(from));
    }
    has_moved
}

/// Finds out whether packets to a member should go to `at`, from where it has sent. It may not
/// receive them at its known address.
pub(in crate::engine) fn locate(cx: &mut Context, at: Target) {
    let Some(address) = cx.members.get(at.nonce).map(|m| m.claim.address) else { return };
    let routes = &cx.outbox.routes;
    if routes.towards(address) == at.address {
        return; // this packet has proven it
    }
    let frame = if routes.is_detour(address, at.address) {
        if cx.members.relation(at.nonce) != Relation::Member {
            return; // only members exchange proofs; otherwise each answer would cause a new request
        }
        // The packet may be forged, so the old detour stays until the member answers.
        Frame::Prove(cx.address_token(at))
    } else {
        Frame::MembersRequest(vec![at.nonce])
    };
    cx.answer(at, &frame);
}

/// Sends the records that a member has requested. Returns whether this node's own is among them.
pub(in crate::engine) fn send_requested(
    cx: &mut Context,
    sender: Sender,
    mut lives: Vec<LifeId>,
) -> bool {
    let Some(claim) = cx.members.get(sender.life).map(|m| &m.claim) else { return false };
    let (to, is_accused) = (claim.target(), claim.status.is_accused());
    lives.sort_unstable();
    lives.dedup();
    if is_accused && lives == [cx.me()] {
        answer_where_sent(cx, to, sender);
    }
    inform::send_records(cx, to, &lives);
    let is_about_me = lives.contains(&cx.me());
    if is_about_me {
        // If the sender has no proof of this address, its answer must fit the size of this packet.
        cx.send(to, &Frame::Padding(RECORD_PADDING));
    }
    is_about_me
}

/// Sends this node's record to the address from which `sender` has requested it, if `to` is another
/// one. The sender has moved while each side counted the other as dead or departed. It must know
/// this node before it answers the probe that proves its new address.
pub(in crate::engine) fn answer_where_sent(cx: &mut Context, to: Target, sender: Sender) {
    if cx.outbox.routes.towards(to.address) != sender.address {
        let record = cx.members.local().claim.to_record(cx.now);
        let to = Target { address: sender.address, nonce: sender.life };
        cx.answer(to, &Frame::Members(vec![record]));
    }
}

/// Requests the record of a sender that is not a member. Answers once per packet.
pub(in crate::engine) fn identify(cx: &mut Context, sender: Sender) {
    if cx.members.role().follows_server() {
        return; // its server introduces itself
    }
    if cx.addresses.unproven.is_in(sender.life, Stage::Proving) || !cx.reply.may_answer_stranger() {
        return;
    }
    let departed = cx.members.departed.get(sender.life).filter(|d| d.is_proven);
    let departed = departed.map(|d| d.claim.clone());
    let Some(claim) = departed.as_ref().filter(|claim| claim.address == sender.address) else {
        // The sender is unknown or has moved. Its record states its address.
        cx.counters.dropped_unknown_sender += u64::from(departed.is_none());
        let to = Target { address: sender.address, nonce: sender.life };
        cx.answer(to, &Frame::MembersRequest(vec![sender.life]));
        return;
    };
    // The sender counts as departed, or another process has its id. Send it that record, so that it
    // can refute if it is alive.
    let known = later_life(cx, claim).unwrap_or(sender.life);
    if inform::may_send_record(cx, sender.life, known) {
        inform::send_records(cx, claim.target(), &[known]);
        cx.send(claim.target(), &Frame::MembersRequest(vec![sender.life]));
    }
}
