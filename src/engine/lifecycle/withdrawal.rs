//! Makes the other members stop sending work to a leaving node.
//!
//! Keys go before topics. Suppose that A owns a key, and B sends requests to the key's owner. If A
//! withdrew its topic first, B would find an owner that has no handler, and so would every retry.
//! Once B has confirmed that A owns nothing, the topic can go.

use crate::engine::context::Context;
use crate::engine::coordination::announcement;
use crate::engine::coordination::confirmation::{self, Confirmation, is_late};
use crate::engine::effects::Effect;
use crate::engine::members::claim::shared_tags;
use crate::engine::messaging::Messaging;
use crate::model::{LifeId, Tags, WEIGHT_TAG, with_tag};
use crate::time::Time;
use crate::wire::frame::DigestRow;

/// The step of the withdrawal.
#[derive(Debug)]
pub(crate) enum Withdrawal {
    /// Peers are confirming the record with the weight 0.
    Keys { incarnation: u64, began: Time, confirmation: Confirmation },
    /// Peers are confirming that the topics are gone.
    Topics,
    /// Until this time, a request that a peer's confirmation has overtaken may still arrive.
    Stragglers(Time),
}

/// This node's tags with the weight 0. `None` if it need not or cannot give up its keys early: a
/// node without work announces its departure right away, which takes its keys too, and lookups at
/// its peers would fail if too few other members could take them.
pub(super) fn tags_without_keys(cx: &Context) -> Option<Tags> {
    let store = &cx.store;
    let has_work =
        store.has_topics() || store.has_busy_handlers(cx.now) || store.has_open_requests();
    let heirs = cx.members.others().filter(|(_, it)| it.is_present() && it.claim.weight() > 0);
    if !has_work || cx.settings.weight == 0 || heirs.count() < cx.settings.owners_min.max(1) {
        return None;
    }
    with_tag(&cx.members.local().claim.tags, WEIGHT_TAG, "0")
}

impl Withdrawal {
    /// Starts with the keys. Only the peers learn of the new tags: for its own application, the
    /// node owns its keys until it has left.
    pub(super) fn of_keys(cx: &mut Context, messaging: &Messaging, tags: &Tags) -> Withdrawal {
        cx.store.members.keep_own_keys();
        cx.members.edit_claim(cx.me(), |claim| {
            claim.contact_mut().tags = shared_tags(tags);
            claim.incarnation += 1;
        });
        cx.effects.push(Effect::Announce(cx.me()));
        let mut confirmation = Confirmation::new(&confirmation::ROUTING, cx.now);
        // No member assigns keys to a node that is not synced.
        if cx.store.is_synced() {
            confirmation.add_members(cx, messaging.responsive_peers(cx));
        }
        let incarnation = cx.members.local().claim.incarnation;
        Withdrawal::Keys { incarnation, began: cx.now, confirmation }
    }

    /// Starts with the topics.
    pub(super) fn of_topics(cx: &Context) -> Withdrawal {
        cx.store.withdraw_topics(cx.now);
        Withdrawal::Topics
    }

    pub(super) fn due(&self) -> Time {
        match self {
            Withdrawal::Keys { confirmation, .. } => confirmation.due(),
            // The messaging module runs this confirmation, with its own timer.
            Withdrawal::Topics => Time::NEVER,
            Withdrawal::Stragglers(until) => *until,
        }
    }

    pub(super) fn on_rows(&mut self, cx: &Context, sender: LifeId, rows: &[DigestRow]) {
        if let Withdrawal::Keys { incarnation, confirmation, .. } = self
            && rows.iter().any(|row| row.nonce == cx.me() && row.incarnation >= *incarnation)
        {
            confirmation.remove(sender);
        }
    }

    /// Takes the steps that are possible now. Returns whether the withdrawal is complete.
    pub(super) fn advance(&mut self, cx: &mut Context, messaging: &mut Messaging) -> bool {
        if let Withdrawal::Keys { began, confirmation, .. } = self {
            if confirmation.due() <= cx.now {
                confirmation.retain(|life| {
                    let is_awaited = cx.members.ring.contains(life) && !is_late(cx, life, *began);
                    if !is_awaited {
                        messaging.stop_awaiting(life);
                    }
                    is_awaited
                });
            }
            for to in confirmation.poll(cx) {
                announcement::query(cx, to);
            }
            if confirmation.is_complete() {
                *self = Withdrawal::of_topics(cx);
                messaging.confirm_topics(cx);
            }
        }
        let is_confirmed = cx.store.messages.interest.unconfirmed().is_none();
        if matches!(self, Withdrawal::Topics) && (is_confirmed || !cx.store.is_synced()) {
            *self = Withdrawal::Stragglers(cx.now + messaging.straggler_delay(cx));
        }
        matches!(self, Withdrawal::Stragglers(until) if *until <= cx.now)
    }
}
