//! Sends records to peers that lack them, and notifies members of their accusation.

use std::net::SocketAddr;

use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::pace::repeat_guard::RepeatKey;
use crate::model::{Cause, LifeId};
use crate::wire::frame::{Frame, Record, kind};

/// Sends the records of all lives in `lives` that are known. Those of observers stay here, and
/// an observer sends none.
pub(in crate::engine) fn send_records(cx: &mut Context, to: Target, lives: &[LifeId]) {
    if !cx.members.role().informs() {
        return;
    }
    let lives = with_successors(cx, lives).into_iter();
    let listed = lives.filter(|life| cx.members.role_of(*life).is_listed());
    let records = listed.filter_map(|life| Some(cx.members.claim(life)?.to_record(cx.now)));
    let records = records.collect();
    send_in_packets(cx, to, kind::MEMBERS, records);
}

/// Sends records in frames of the type `kind`, each of which fits in a datagram.
pub(super) fn send_in_packets(cx: &mut Context, to: Target, kind: u8, records: Vec<Record>) {
    let mut body = Vec::new();
    for record in records {
        let start = body.len();
        record.put(&mut body);
        if body.len() > cx.outbox.room() && start > 0 {
            let last = body.split_off(start);
            cx.send_encoded(to, kind, &body);
            body = last;
        }
    }
    if !body.is_empty() {
        cx.send_encoded(to, kind, &body);
    }
}

/// Puts the present life of an id before each one that it has replaced. The receiver would
/// otherwise take the member for dead until it learns of the restart.
fn with_successors(cx: &Context, lives: &[LifeId]) -> Vec<LifeId> {
    let successor = |life: LifeId| {
        let claim = &cx.members.departed.get(life)?.claim;
        let (later, _) = cx.store.members.find(claim.life.id.as_str())?;
        let is_present = cx.members.get(later)?.is_present();
        (claim.cause == Cause::Replaced && is_present).then_some(later)
    };
    lives.iter().flat_map(|life| successor(*life).into_iter().chain([*life])).collect()
}

/// Returns whether the record of `life` may be sent to `peer`, and notes it as sent. False if
/// the same record was sent a moment ago.
pub(in crate::engine) fn may_send_record(cx: &mut Context, peer: LifeId, life: LifeId) -> bool {
    let Some(claim) = cx.members.claim(life) else { return false };
    let key = RepeatKey::Sent(
        claim.life.generation,
        claim.incarnation,
        claim.status as u8,
        claim.cause as u8,
    );
    cx.may_repeat_about(peer, life, key)
}

/// Sends a member its own accusation, and requests its record: a member that is alive refutes.
pub(in crate::engine) fn notify_accused(
    cx: &mut Context,
    life: LifeId,
    address: Option<SocketAddr>,
) {
    if !cx.members.role().informs() {
        return;
    }
    let Some(claim) = cx.members.claim(life) else { return };
    let (mut to, record) = (claim.target(), claim.to_record(cx.now));
    to.address = address.unwrap_or(to.address);
    cx.send(to, &Frame::Members(vec![record]));
    cx.send(to, &Frame::MembersRequest(vec![life]));
}
