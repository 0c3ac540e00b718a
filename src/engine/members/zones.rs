//! Zones: groups of members that are near each other, such as the regions of a cloud.

use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

use crate::engine::members::ring::Ring;
use crate::model::{Contact, LifeId, ZONE_TAG};

/// Maximum number of zones in use. The origin of a rumor sends a copy into each, so with more of
/// them one tree over all members is cheaper.
const ZONES_MAX: usize = 32;

/// Hash of the name of a zone. Members without a zone share the default one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ZoneId(u64);

impl ZoneId {
    /// The zone that a member publishes.
    pub(super) fn of(contact: &Contact) -> ZoneId {
        ZoneId(contact.tags.get(ZONE_TAG).map_or(0, |name| xxh3_64(name.as_bytes())))
    }
}

#[derive(Debug)]
struct Zone {
    ring: Ring,
    /// Smoothed round-trip time to its members in µs.
    rtt_us: Option<u32>,
}

/// The present members of each zone. Empty until a member has a zone, which saves memory.
#[derive(Debug, Default)]
pub(crate) struct Zones(BTreeMap<ZoneId, Zone>);

impl Zones {
    /// Whether rumors and timeouts follow the zones.
    pub(super) fn apply(&self) -> bool {
        (2..=ZONES_MAX).contains(&self.0.len())
    }

    /// Moves a life into a zone, or with `None` out of all. `all`: the ring of present members.
    pub(super) fn put(&mut self, all: &Ring, life: LifeId, zone: Option<ZoneId>) {
        if self.0.is_empty() {
            if zone.unwrap_or_default() == ZoneId::default() {
                return;
            }
            self.0.insert(ZoneId::default(), Zone { ring: all.clone(), rtt_us: None });
        }
        if let Some(id) = zone {
            let empty = || Zone { ring: all.without_members(), rtt_us: None };
            self.0.entry(id).or_insert_with(empty).ring.insert(life);
        }
        self.0.retain(|id, other| {
            if Some(*id) != zone {
                other.ring.remove(life);
            }
            other.ring.len() > 0
        });
    }

    /// Like [`Ring::set_hash_seed`], in each zone.
    pub(super) fn set_hash_seed(&mut self, cluster: u32) {
        self.0.values_mut().for_each(|zone| zone.ring.set_hash_seed(cluster));
    }

    /// All zones, if they apply.
    pub(crate) fn ids(&self) -> impl Iterator<Item = ZoneId> {
        self.0.keys().copied().take_while(|_| self.apply())
    }

    /// The present members of a zone.
    pub(super) fn ring(&self, id: ZoneId) -> Option<&Ring> {
        self.0.get(&id).map(|zone| &zone.ring)
    }

    /// Smoothed round-trip time to the members of a zone in µs.
    pub(super) fn rtt_us(&self, id: ZoneId) -> Option<u32> {
        self.0.get(&id)?.rtt_us
    }

    /// Like [`Zones::rtt_us`], for writing.
    pub(super) fn rtt_us_mut(&mut self, id: ZoneId) -> Option<&mut Option<u32>> {
        self.0.get_mut(&id).map(|zone| &mut zone.rtt_us)
    }

    /// Whether the zones have exactly these members.
    pub(super) fn agree_with(&self, members: &[(LifeId, ZoneId)]) -> bool {
        if self.0.is_empty() {
            return members.iter().all(|(_, id)| *id == ZoneId::default());
        }
        self.0.values().map(|zone| zone.ring.len()).sum::<usize>() == members.len()
            && members.iter().all(|(life, id)| self.ring(*id).is_some_and(|r| r.contains(*life)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zones_apply_from_two_up_to_the_limit() {
        let (mut all, mut zones, mut members) = (Ring::new(7), Zones::default(), Vec::new());
        for n in 0..=ZONES_MAX as u64 {
            assert_eq!(zones.apply(), n >= 2);
            all.insert(LifeId(n));
            zones.put(&all, LifeId(n), Some(ZoneId(n)));
            members.push((LifeId(n), ZoneId(n)));
            assert!(zones.agree_with(&members));
        }
        assert_eq!(zones.ids().count(), 0, "one too many");
        zones.put(&all, LifeId(1), Some(ZoneId(2)));
        assert_eq!(zones.ids().count(), ZONES_MAX);
        assert!(!zones.agree_with(&members), "a member has moved");
    }
}
