//! Passes a keyed request on to the next owner when its receiver has stopped listening.
//!
//! Suppose that a key ranks the listeners A, B, C, and A closes its listener with the request still
//! in its queue. A refuses the request, which proves that no handler has seen it. B is about to own
//! the key at every member, so the request goes to B. If A were only overloaded, it would keep the
//! key, and a retry at B would split the key's state between the two.

use crate::model::{LifeId, To};
use crate::store::Store;
use crate::store::messages::sending::Outgoing;
use crate::time::Time;

impl Store {
    /// Retries the request `id`, which `from` has refused. Returns false if the refusal is final.
    pub(super) fn retry_at_next_owner(&self, now: Time, id: u64, from: LifeId) -> bool {
        let Some(request) = self.messages.requests.find_open(now, id) else { return false };
        let Some(retry) = request.retry.get().filter(|_| !self.is_frozen()) else { return false };
        let message = Outgoing {
            to: if retry.excludes_self { To::OtherByKey(&retry.key) } else { To::Key(&retry.key) },
            topic: &request.topic,
            type_url: &retry.type_url,
            value: &retry.value,
        };
        let mut refused = retry.refused.lock().clone();
        refused.push(from);
        let owner = self.next_owner(&message, &refused).and_then(|life| self.members.get(life));
        let Some(owner) = owner else { return false };
        let envelope = message.envelope(request.kind(now));
        let is_sent = request.redirect(from, owner.life.clone(), || {
            *retry.refused.lock() = refused;
            owner.is_self || self.messages.buffer.push(&[owner.life.nonce], &envelope).is_ok()
        });
        if is_sent && owner.is_self {
            self.deliver_locally(now, envelope);
        } else if is_sent {
            self.wake_engine();
        }
        is_sent
    }
}
