//! The members that can carry shared values.

use crate::engine::context::Context;
use crate::engine::coordination::succession::Successors;
use crate::model::keys::key;

/// Whether a member is present that is not synced yet.
pub(super) fn has_newcomer(cx: &Context) -> bool {
    cx.members.synced_peers() < cx.members.peer_count()
}

/// The other present members that have announced themselves.
pub(super) fn successors(cx: &Context) -> Successors {
    let entries = cx.store.get(cx.now, None, key::SHARES, false);
    Successors::among(cx, entries.iter().map(|view| view.entry.head().life.nonce))
}
