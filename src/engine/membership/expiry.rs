//! Expires the entries whose TTL has passed.

use crate::engine::context::Context;

/// Expires entries whose time to live is over.
pub(in crate::engine) fn expire(cx: &mut Context) {
    while let Some(&(at, life)) = cx.members.expiries.first()
        && at <= cx.now
    {
        cx.members.expiries.remove(&(at, life));
        let is_own = life == cx.me();
        let Some(log) = cx.members.get_mut(life).and_then(|m| m.log.get_mut()) else { continue };
        log.noted_expiry = None;
        while let Some(entry) = log.pop_expired(cx.now) {
            // The store may have a newer version that is not drained yet.
            if !cx.store.entry(entry.key(), life).is_some_and(|e| e.same(&entry)) {
                continue;
            }
            cx.counters.entries_expired += 1;
            if is_own {
                cx.store.expire_own(cx.now, &entry);
            } else if entry.head().received < entry.head().expires {
                // An entry that arrived expired was never visible.
                cx.store.notify_expired(&entry, cx.now);
            }
        }
        cx.members.refresh_expiry(life);
    }
}
