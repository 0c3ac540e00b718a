//! Lives that departed before this node knew them, and whose journals it has fetched. They are not
//! in the table of members, so hosts see nothing else of them.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::collections::hash::HashMap;
use crate::lock::RwLock;
use crate::model::{ClaimRef, LifeId};

/// The claims about the owners of orphaned journals. Only the engine changes them.
#[derive(Debug, Default)]
pub struct Orphans {
    claims: RwLock<HashMap<LifeId, ClaimRef>>,
    /// Saves the lock for each entry that arrives.
    has_any: AtomicBool,
}

impl Orphans {
    /// Adds a life.
    pub fn insert(&self, claim: ClaimRef) {
        self.claims.write().insert(claim.nonce, claim);
        self.has_any.store(true, Ordering::Release);
    }

    /// Removes a life.
    pub fn remove(&self, life: LifeId) {
        let mut claims = self.claims.write();
        claims.remove(&life);
        self.has_any.store(!claims.is_empty(), Ordering::Release);
    }

    /// Whether a life is one of them.
    pub fn contains(&self, life: LifeId) -> bool {
        self.has_any.load(Ordering::Acquire) && self.claims.read().contains_key(&life)
    }

    /// The claim about a life.
    pub fn get(&self, life: LifeId) -> Option<ClaimRef> {
        self.claims.read().get(&life).cloned()
    }

    /// All lives. For the simulator.
    pub fn lives(&self) -> Vec<LifeId> {
        self.claims.read().keys().copied().collect()
    }

    /// The life of a member id.
    pub fn by_id(&self, id: &str) -> Option<ClaimRef> {
        self.claims.read().values().find(|claim| claim.life.id.as_str() == id).cloned()
    }
}
