//! The topology: the set of present members, with a version and a hash.

use std::collections::HashSet;

use xxhash_rust::xxh3::xxh3_64;

use crate::model::{ClaimRef, LifeId};
use crate::store::members::{MemberView, Members, Table};

/// Identifies a set of present members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopologyDigest {
    /// Number of members.
    pub members: usize,
    /// Hash of their ids: the same at every node that sees the same members.
    pub hash: u64,
}

/// The present members at one time.
#[derive(Clone, Debug, Default)]
pub struct Topology {
    /// Grows with each change of the set, at this node.
    pub version: u64,
    /// Hash as in [`TopologyDigest`].
    pub hash: u64,
    /// Present members, ordered by id.
    pub members: Vec<MemberView>,
    /// Banned members, ordered by id.
    pub banned: Vec<MemberView>,
}

impl Topology {
    /// The hash as 16 hex digits.
    pub fn hash_text(&self) -> String {
        format!("{:016x}", self.hash)
    }

    /// Members of this topology whose life is not in `other`.
    pub fn beyond(&self, other: &Topology) -> Vec<MemberView> {
        let known: HashSet<LifeId> = other.members.iter().map(|m| m.life.nonce).collect();
        self.members.iter().filter(|m| !known.contains(&m.life.nonce)).cloned().collect()
    }
}

/// Hash of a member id. Their sum is the hash of a topology, so that the order does not matter.
pub fn id_hash(id: &str) -> u64 {
    xxh3_64(id.as_bytes())
}

fn digest(table: &Table) -> TopologyDigest {
    let present = table.rows.values().filter(|row| row.status.is_present());
    present.fold(TopologyDigest::default(), |sum, row| {
        let life = &row.contact.life;
        TopologyDigest {
            members: sum.members + 1,
            hash: sum.hash.wrapping_add(id_hash(life.id.as_str())),
        }
    })
}

impl Members {
    /// The present members.
    pub fn topology(&self) -> Topology {
        let table = self.table.read();
        let list = |is: &dyn Fn(&&ClaimRef) -> bool| {
            let mut list: Vec<_> =
                table.rows.values().filter(is).map(|row| table.view(row)).collect();
            list.sort_by(|a, b| (&a.life.id, a.life.rank()).cmp(&(&b.life.id, b.life.rank())));
            list
        };
        Topology {
            version: table.version,
            hash: digest(&table).hash,
            members: list(&|row| row.status.is_present()),
            banned: list(&|row| table.banned.contains(&row.nonce)),
        }
    }

    /// Identifies the present members.
    pub fn digest(&self) -> TopologyDigest {
        digest(&self.table.read())
    }

    /// The version of the present members, without reading them.
    pub fn version(&self) -> u64 {
        self.table.read().version
    }
}
