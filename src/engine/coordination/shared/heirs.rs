//! The members that can carry shared values.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::coordination::succession::Successors;
use crate::model::keys::key;

/// Time after which a member of an older release is surely synced, unless it is cut off.
const NEW_TIME: Duration = Duration::from_secs(60);

/// Whether a member is present that may not be synced yet. Members of older releases do not state
/// that, and may never have a mark, so they count for a while.
pub(super) fn has_newcomer(cx: &Context) -> bool {
    cx.members.synced_peers() < cx.members.peer_count()
        || cx.members.others().any(|(life, member)| {
            member.is_present()
                && cx.now.since(member.claim.since) < NEW_TIME
                && cx.store.mark_of(life).is_none()
        })
}

/// The other present members that have announced themselves.
pub(super) fn successors(cx: &Context) -> Successors {
    let entries = cx.store.get(cx.now, None, key::SHARES, false);
    Successors::among(cx, entries.iter().map(|view| view.entry.head().life.nonce))
}
