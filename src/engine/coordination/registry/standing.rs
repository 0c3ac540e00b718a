//! Notices that the registry has dropped this node, or lists it again.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::model::Listing;
use crate::model::event::Level;
use crate::time::Time;

#[derive(Debug, Default)]
pub(super) struct Standing {
    /// The address under which this node was last listed.
    listed_as: Option<SocketAddr>,
    /// Until then, a cache may give answers from before this node was first listed. Without this,
    /// two name servers would take turns to list and to drop each new pod.
    new_until: Time,
    /// The first answer that has listed this node since its last drop.
    listed_since: Option<Time>,
}

impl Standing {
    pub(super) fn was_listed(&self) -> bool {
        self.listed_as.is_some()
    }

    /// Notes that the registry has dropped this node, or may have.
    pub(super) fn count_drop(&mut self, cx: &mut Context) {
        self.listed_since = None;
        cx.members.registry.drops += 1;
        cx.members.registry.is_listed_everywhere = false;
    }

    /// Notes an answer that lists this node. Its lookup began at `asked_at`.
    pub(super) fn confirm(&mut self, cx: &mut Context, asked_at: Time, lag: Duration) {
        let since = *self.listed_since.get_or_insert(cx.now);
        cx.members.registry.is_listed_everywhere = since + lag <= asked_at;
    }

    pub(super) fn on_answer(&mut self, cx: &mut Context, listing: &Listing, lag: Duration) {
        let address = cx.members.local().claim.address;
        let is_listed = listing.contains(address);
        let Some(listed_as) = self.listed_as else {
            self.listed_as = is_listed.then_some(address);
            self.new_until = cx.now + lag;
            return;
        };
        // To members that have missed a change of address, the change looks like a drop.
        let is_missing = listed_as != address || !is_listed && self.new_until <= cx.now;
        if is_missing && !cx.members.registry.is_dropped {
            cx.members.registry.is_dropped = true;
            self.count_drop(cx);
        }
        if is_listed && cx.members.registry.is_dropped {
            self.listed_as = Some(address);
            cx.members.registry.is_dropped = false;
            cx.log(Level::Info, || format!("the registry lists this node again, at {address}"));
        }
    }
}
