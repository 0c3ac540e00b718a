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
}

impl Standing {
    pub(super) fn was_listed(&self) -> bool {
        self.listed_as.is_some()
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
            cx.members.registry.drops += 1;
        }
        if is_listed && cx.members.registry.is_dropped {
            self.listed_as = Some(address);
            cx.members.registry.is_dropped = false;
            cx.log(Level::Info, || format!("the registry lists this node again, at {address}"));
        }
    }
}
