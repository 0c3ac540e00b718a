//! Finds out which keys a peer has, because the ids in its record may stand for other keys.
//!
//! The peer gets a `PROVE` under each key that it states and has not used here yet. It answers
//! under the key of the request. A node that requires seals and has one key sends none of this.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::link::outbox::Form;
use crate::engine::link::sealing::Asked;
use crate::engine::link::sealing::forms::{Has, TRIES_MAX};
use crate::engine::members::member::Member;
use crate::model::{LifeId, MemberStatus, SealMode};
use crate::wire::frame::Frame;

/// Maximum number of peers that are asked at a time, so that a new key causes no burst in a large
/// cluster.
const ASKED_MAX: usize = 8;

/// Minimum interval of requests to a peer. It is longer than a round trip.
const INTERVAL: Duration = Duration::from_millis(500);

/// The same after the peer has ignored several requests. A peer never answers for a key that it
/// lacks.
const SLOW_INTERVAL: Duration = Duration::from_secs(30);

/// Asks some peers whose keys are not proven. Call it about once a second.
pub(crate) fn look(cx: &mut Context) {
    let members = &cx.members;
    cx.sealer.asked.retain(|life, _| members.contains(*life));
    if !cx.sealer.has_choice() || !cx.is_staying() {
        return;
    }
    // An observer sends to few members, so it needs proofs only where ids cannot decide.
    let doubt = if cx.members.role().follows_server() { Has::Perhaps } else { Has::Probably };
    let peers = cx.members.others().map(|(_, m)| m).chain(cx.members.observers.values());
    let due = peers.filter(|peer| unproven(cx, peer, doubt).next().is_some());
    let due: Vec<LifeId> = due.map(|peer| peer.claim.nonce).take(ASKED_MAX).collect();
    due.into_iter().for_each(|life| ask(cx, life, doubt));
}

/// Asks a member at once if its new record leaves open which key to seal with.
pub(crate) fn on_changed(cx: &mut Context, life: LifeId) {
    if cx.sealer.has_choice() && life != cx.me() && cx.is_staying() {
        ask(cx, life, Has::Perhaps);
    }
}

/// The forms in which to ask a peer now: those of its keys that are no more certain than `doubt`.
fn unproven<'a>(cx: &'a Context, peer: &'a Member, doubt: Has) -> impl Iterator<Item = Form> {
    let claim = &*peer.claim;
    let asked = cx.sealer.asked.get(&claim.nonce).filter(|a| a.incarnation == claim.incarnation);
    // A peer that does not seal answers in plain.
    let can_answer = claim.status == MemberStatus::Alive
        && claim.sealing.mode != SealMode::Off
        && cx.outbox.routes.reaches(claim.address);
    let is_due = can_answer && asked.is_none_or(|asked| asked.next <= cx.now);
    let keys = is_due.then(|| cx.sealer.keys_of(claim)).into_iter().flatten();
    keys.filter(move |(_, has)| (Has::Perhaps..=doubt).contains(has)).map(|(form, _)| form)
}

fn ask(cx: &mut Context, life: LifeId, doubt: Has) {
    let Some(peer) = cx.members.get(life) else { return };
    let forms: Vec<Form> = unproven(cx, peer, doubt).collect();
    if forms.is_empty() {
        return;
    }
    let (to, incarnation) = (peer.claim.target(), peer.claim.incarnation);
    let tries = cx.sealer.tries(&peer.claim).saturating_add(1);
    let next = cx.now + if tries <= TRIES_MAX { INTERVAL } else { SLOW_INTERVAL };
    cx.sealer.asked.insert(life, Asked { incarnation, tries, next });
    // The seal of the answer is the proof, so no token is needed.
    forms.into_iter().for_each(|form| cx.send_as(to, form, &Frame::Prove(0)));
}
