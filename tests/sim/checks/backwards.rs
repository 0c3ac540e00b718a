//! No entry goes back to an older version, even for one step of an engine, and even if its owner
//! was removed in between. Events do not show that, because a queue conflates those of one key.

use std::collections::BTreeMap;

use cluster_gossip::model::LifeId;

use crate::world::SimNode;

/// The watched entries, and the highest version of each that each reader has shown.
#[derive(Debug, Default)]
pub struct Backwards(BTreeMap<(LifeId, &'static str), BTreeMap<LifeId, u64>>);

impl Backwards {
    /// Watches a key of an owner from now on. Each one costs a lookup in every step.
    pub fn watch(&mut self, owner: LifeId, key: &'static str) {
        self.0.entry((owner, key)).or_default();
    }

    /// Checks what a node shows after a step.
    pub fn check(&mut self, node: &SimNode) -> Result<(), String> {
        for ((owner, key), readers) in &mut self.0 {
            let shown = node.store.entry(key, *owner).filter(|entry| !entry.head().deleted);
            let Some(entry) = shown else { continue };
            // Of a member that departed before this node joined, only journals are readable.
            if node.store.members.orphans.contains(*owner) {
                continue;
            }
            let highest = readers.insert(node.nonce, entry.seq()).unwrap_or(0);
            if entry.seq() < highest {
                return Err(format!(
                    "backwards: {} shows version {} of {key:?} of {} after version {highest}",
                    node.id,
                    entry.seq(),
                    entry.head().life.id.as_str()
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::at_rest;
    use crate::world::Network;

    #[test]
    fn older_version_after_a_newer_one_is_found() {
        let (mut world, mut backwards) = (at_rest(0, Network::default(), 1), Backwards::default());
        let (seq, life) = (world.set(0, "k", b"v", None).unwrap(), world.nodes[0].nonce);
        backwards.watch(life, "k");
        assert!(backwards.check(&world.nodes[0]).is_ok());
        backwards.0.get_mut(&(life, "k")).unwrap().insert(life, seq + 1);
        assert!(backwards.check(&world.nodes[0]).unwrap_err().starts_with("backwards"));
    }
}
