//! Ways to members whose address is of an IP version that this node does not have.
//!
//! A member advertises one address, although it may have both IP versions. It sends from the one
//! that its receiver has, so packets to it go back to where its own come from. Until it has
//! answered a `PING` there, and to members with only the other version, there is no direct way:
//! other members pass on what concerns them.

use std::net::SocketAddr;

use crate::collections::hash::HashMap;
use crate::model::Family;

/// Entries beyond twice the number of members before the table is cleared, so that a few moves in a
/// small cluster do not clear it.
const SLACK: usize = 64;

/// Where packets to members go.
#[derive(Debug)]
pub(crate) struct Routes {
    /// The IP versions of this node.
    pub family: Family,
    /// This node is an observer. It may reach members only where their packets come from, for
    /// example behind address translation.
    pub is_of_observer: bool,
    /// Source addresses of members, by the address that they advertise.
    detours: HashMap<SocketAddr, SocketAddr>,
}

impl Routes {
    /// For a node that has these IP versions.
    pub(crate) fn new(family: Family) -> Routes {
        Routes { family, is_of_observer: false, detours: HashMap::default() }
    }

    /// Whether packets for a member at this address have a direct way.
    pub(crate) fn reaches(&self, advertised: SocketAddr) -> bool {
        self.family.reaches(advertised) || self.detours.contains_key(&advertised)
    }

    /// Where to send packets for a member at this address.
    pub(crate) fn towards(&self, advertised: SocketAddr) -> SocketAddr {
        if self.family.reaches(advertised) && !self.is_of_observer {
            return advertised;
        }
        self.detours.get(&advertised).copied().unwrap_or(advertised)
    }

    /// The address of the member to which packets for `address` go.
    pub(crate) fn advertised(&self, address: SocketAddr) -> SocketAddr {
        let detour = self.detours.iter().find(|(_, source)| **source == address);
        detour.map_or(address, |(advertised, _)| *advertised)
    }

    /// Whether packets for a member at `advertised` need a detour, and `from` can be one.
    pub(crate) fn is_detour(&self, advertised: SocketAddr, from: SocketAddr) -> bool {
        let is_needed =
            if self.is_of_observer { advertised != from } else { !self.family.reaches(advertised) };
        is_needed && self.family.reaches(from)
    }

    /// Notes that a member has answered a `PING` at `from`. Packets to it go there if they need a
    /// detour. `members`: the number of members.
    pub(crate) fn learn(&mut self, advertised: SocketAddr, from: SocketAddr, members: usize) {
        if !self.is_detour(advertised, from) {
            return;
        }
        if self.detours.len() > members * 2 + SLACK {
            // Those that are still needed return with the next packets.
            self.detours.clear();
        }
        self.detours.insert(advertised, from);
    }

    /// Forgets all detours. A stale one would also divert the requests to a seed at that address.
    pub(crate) fn forget_detours(&mut self) {
        self.detours.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets_go_back_to_where_a_member_sends_from() {
        let [v6, v4, other]: [SocketAddr; 3] =
            ["[fd00::1]:1", "10.0.0.1:1", "10.0.0.2:1"].map(|a| a.parse().unwrap());
        let mut routes = Routes::new(Family::V4);
        assert!(!routes.reaches(v6) && routes.reaches(v4));
        routes.learn(v4, other, 2);
        assert_eq!(routes.towards(v4), v4, "only the advertised address counts if it is usable");
        routes.learn(v6, v4, 2);
        assert!(routes.reaches(v6));
        assert_eq!((routes.towards(v6), routes.advertised(v4)), (v4, v6));
        assert_eq!((routes.towards(other), routes.advertised(other)), (other, other));
        assert!(!Routes::new(Family::Dual).is_detour(v6, v4));
    }

    #[test]
    fn routes_are_bounded() {
        let mut routes = Routes::new(Family::V4);
        for port in 1..1000 {
            let advertised = SocketAddr::new("fd00::1".parse().unwrap(), port);
            routes.learn(advertised, ([10, 0, 0, 1], port).into(), 2);
        }
        assert!(routes.detours.len() <= SLACK + 5);
    }
}
