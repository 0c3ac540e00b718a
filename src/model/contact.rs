//! What a member publishes about itself.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use super::{JoinStage, LifeRef, Sealing};

/// Tags of a member, name to value.
pub type Tags = BTreeMap<String, String>;

/// Name of the tag that has the zone of a member.
pub const ZONE_TAG: &str = "zone";

/// The tag of a member that has `require_peer`. Unlike an entry, it arrives with the member.
pub(crate) const PUBLISHER_TAG: &str = "cluster.publisher";

/// Name of the tag that has the weight of a member, unless that is 1.
pub const WEIGHT_TAG: &str = "cluster.weight";

/// The highest weight. Each unit of it costs time in each question for owners.
const WEIGHT_MAX: u8 = 100;

/// Maximum size of a member's name in bytes.
pub const NAME_MAX: usize = 64;

/// Maximum size in bytes of all tags of a member, so that its record fits a packet. Each name and
/// each value counts one byte for its length.
pub const TAGS_MAX: usize = 600;

/// The tags with one more, or with a changed value. `None` if they would exceed [`TAGS_MAX`].
pub(crate) fn with_tag(tags: &Tags, name: &str, value: &str) -> Option<Tags> {
    let mut tags = tags.clone();
    tags.insert(name.to_owned(), value.to_owned());
    // On the wire, each name and each value has a length byte.
    let size: usize = tags.iter().map(|(name, value)| name.len() + value.len() + 2).sum();
    (size <= TAGS_MAX).then_some(tags)
}

/// A member's record of itself. It changes rarely, and all nodes of a process share it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contact {
    /// The life: id, generation, nonce.
    pub life: LifeRef,
    /// The address that the member advertises.
    pub address: SocketAddr,
    /// Lowest and highest wire version that it reads.
    pub versions: (u8, u8),
    /// Its tags.
    pub tags: Arc<Tags>,
    /// Its name for people; empty if it has none. Need not be unique.
    pub name: Arc<str>,
    /// How it seals packets.
    pub sealing: Sealing,
    /// Whether it is synced.
    pub stage: JoinStage,
}

impl Contact {
    /// Its share of the keys that have owners; 1 if its tag states none, and 0 until it is
    /// synced, because it could not serve them.
    pub fn weight(&self) -> u8 {
        if self.stage != JoinStage::Synced {
            return 0;
        }
        let stated = self.tags.get(WEIGHT_TAG).and_then(|text| text.parse().ok());
        stated.filter(|weight| *weight <= WEIGHT_MAX).unwrap_or(1)
    }

    /// The member for people, as in `db1/4242 (5f3a9c01)`: its name and the short form of its id.
    pub fn label(&self) -> String {
        let id = self.life.id.short();
        if self.name.is_empty() || *self.name == *id {
            return id.to_owned();
        }
        format!("{} ({id})", self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Life, LifeId, MemberId};

    #[test]
    fn label_has_name_and_short_id() {
        let label = |id: &str, name: &str| {
            let life = Life { id: MemberId::new(id).unwrap(), generation: 1, nonce: LifeId(1) };
            let contact = Contact {
                life: LifeRef::new(life),
                address: ([10, 0, 0, 1], 1).into(),
                versions: (1, 1),
                tags: Arc::default(),
                name: name.into(),
                sealing: Sealing::default(),
                stage: Default::default(),
            };
            contact.label()
        };
        let random = "5f3a9c01e2b47d6880aa11bb22cc33dd";
        assert_eq!(label(random, "db1/4242"), "db1/4242 (5f3a9c01)");
        assert_eq!(label(random, ""), "5f3a9c01");
        assert_eq!(label("payments-1", "db1/4242"), "db1/4242 (payments-1)");
        assert_eq!(label("payments-1", "payments-1"), "payments-1");
        // Only ids that the library has drawn are cut.
        let chosen = "5F3A9C01E2B47D6880AA11BB22CC33DD";
        assert_eq!(label(chosen, ""), chosen);
    }
}
