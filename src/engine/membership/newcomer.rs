//! Adds a life whose record is accepted, or stops this node if that life has its id.

use crate::engine::address::proofs;
use crate::engine::context::{Context, TARGET};
use crate::engine::effects::Effect;
use crate::engine::log::Known;
use crate::engine::membership::{orphans, removal, update};
use crate::error::Status;
use crate::model::event::{Level, kind};
use crate::model::{Claim, LifeId, NodeState};

/// Adds a newcomer, or the later life of `former`. `returned`: highest known number of its entries,
/// if it had departed.
pub(super) fn add(cx: &mut Context, claim: Claim, former: Option<LifeId>, returned: Option<Known>) {
    let (life, address) = (claim.nonce, claim.address);
    orphans::give_way(cx, &claim);
    if returned.is_some() {
        cx.effects.push(Effect::Returned);
    }
    let was_dead =
        returned.is_some() || cx.membership.earlier_deaths.iter().any(|dead| dead.nonce == life);
    cx.effects.push(Effect::Added { life, was_dead });
    let was_present =
        former.and_then(|former| cx.members.get(former)).is_some_and(|m| m.is_present());
    cx.log(Level::Info, || format!("member {} joined at {address}", claim.label()));
    if was_present {
        let level = cx.note_loss();
        cx.log(level, || {
            format!("member {} has restarted at {address} without leaving", claim.label())
        });
    }
    warn_if_unreachable(cx, &claim);
    // A departed member with the same address is gone for good.
    if cx.members.vacated.contains(&address) {
        // A job with a fixed port must not erase the journal of its previous run.
        let publishers = cx.store.journal_owners();
        let is_kept = |old: &Claim| Some(old.nonce) == former || publishers.contains(&old.nonce);
        removal::end_grace(cx, |m| m.claim.address == address && !is_kept(&m.claim));
    }
    cx.members.insert(claim);
    proofs::on_added(cx, life, address);
    if let Some(known) = returned.filter(|known| known.highest > 0)
        && let Some(member) = cx.members.get_mut(life)
    {
        member.log.get_or_alloc().quarantine_up_to(known);
    }
    let event = match former.is_some_and(|former| removal::supersede(cx, former, Some(life))) {
        true if was_present => kind::MEMBER_RESTARTED,
        true => kind::MEMBER_RETURNED,
        false => kind::MEMBER_JOINED,
    };
    update::report(cx, life, event);
    if matches!(cx.store.state(), NodeState::Starting | NodeState::Alone) {
        cx.effects.push(Effect::FirstPeer);
    }
}

/// Warns the host if this node lacks the IP version of a member.
pub(crate) fn warn_if_unreachable(cx: &mut Context, claim: &Claim) {
    let family = cx.outbox.routes.family;
    if family.reaches(claim.address) || cx.members.role().follows_server() {
        return;
    }
    cx.warn("ip_version", Status::NotSupported, || {
        format!(
            "member {:?} advertises {}, but this node has only {}, so messages between them are \
             relayed. Bind this node to all addresses (bind=:PORT), or have all members advertise \
             the same IP version",
            claim.life.id,
            claim.address,
            family.word()
        )
    });
}

/// Stops this node because a later process has its id: reads and writes are refused, and the state
/// is failed.
pub(super) fn displace(cx: &mut Context, other: &Claim) {
    let text = format!(
        "member id {:?} has been taken over by a newer process at {}; give each process its own \
         id, or none",
        other.life.id, other.address
    );
    give_up_id(cx, &text);
}

/// Stops this node because another process stays the member. `text` has the reason.
pub(crate) fn give_up_id(cx: &mut Context, text: &str) {
    cx.store.refuse_writes(Some(Status::IdTaken));
    cx.store.warn("id_taken", Level::Error, Status::IdTaken, TARGET, text);
    cx.store.set_state(NodeState::Failed, text);
}
