//! Contacts of members and claims about them, stored once for all nodes of a process, because each
//! node of a cluster knows all others.

use std::hash::BuildHasher;

use hashbrown::HashTable;
use triomphe::Arc;

use crate::collections::hash::HashState;
use crate::lock::Mutex;
use crate::model::{Claim, ClaimRef, Contact, LifeId};

/// The contacts in use. Unused ones are removed as the table grows, so its size is bounded by the
/// nodes' members.
#[derive(Debug, Default)]
pub struct Contacts {
    hasher: HashState,
    table: Mutex<Table>,
}

#[derive(Debug, Default)]
struct Table {
    /// The latest contact of each life, by nonce.
    contacts: HashTable<Arc<Contact>>,
    sweep_at: usize,
    claims: HashTable<ClaimRef>,
}

impl Contacts {
    /// The stored copy of a claim. Stores it if there is none.
    pub fn share(&self, claim: Claim) -> ClaimRef {
        let key = |c: &Claim| {
            let contact = Arc::as_ptr(&c.contact);
            (contact, c.since, c.incarnation, c.accuser, c.status, c.cause, c.is_revived)
        };
        let (hash, claims) = (self.hasher.hash_one(key(&claim)), &mut self.table.lock().claims);
        if let Some(known) = claims.find(hash, |known| key(known) == key(&claim)) {
            return known.clone();
        }
        let hash_of = |known: &ClaimRef| self.hasher.hash_one(key(known));
        if claims.len() == claims.capacity() {
            claims.retain(|known| !known.is_unique());
            // Many insertions must come before the next sweep.
            claims.shrink_to(claims.len() * 2, hash_of);
            claims.reserve(claims.len() / 2, hash_of);
        }
        claims.insert_unique(hash, ClaimRef::new(claim), hash_of).get().clone()
    }

    /// The contact of the life `nonce`, if it is stored and `same` accepts it.
    pub fn find(&self, nonce: LifeId, same: impl FnOnce(&Contact) -> bool) -> Option<Arc<Contact>> {
        let table = self.table.lock();
        let known =
            table.contacts.find(self.hasher.hash_one(nonce), |contact| contact.life.nonce == nonce);
        known.filter(|contact| same(contact)).cloned()
    }

    /// Stores a contact; replaces the former one of its life.
    pub fn keep(&self, contact: Contact) -> Arc<Contact> {
        let nonce = contact.life.nonce;
        let contact = Arc::new(contact);
        let hash = self.hasher.hash_one(nonce);
        let mut table = self.table.lock();
        if let Some(former) = table.contacts.find_mut(hash, |contact| contact.life.nonce == nonce) {
            *former = contact.clone();
            return contact;
        }
        if table.contacts.len() >= table.sweep_at {
            table.contacts.retain(|contact| Arc::count(contact) > 1);
            table.sweep_at = (table.contacts.len() * 2).max(64);
        }
        table.contacts.insert_unique(hash, contact.clone(), |contact| {
            self.hasher.hash_one(contact.life.nonce)
        });
        contact
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Life, LifeRef, MemberId};

    fn contact(nonce: LifeId, port: u16) -> Contact {
        let life = LifeRef::new(Life { id: MemberId::new("m").unwrap(), generation: 1, nonce });
        Contact {
            life,
            address: ([10, 0, 0, 1], port).into(),
            versions: (1, 1),
            tags: Default::default(),
            name: Default::default(),
            sealing: Default::default(),
            stage: Default::default(),
        }
    }

    #[test]
    fn share_joins_equal_claims_and_removes_unused() {
        let (contacts, contact) = (Contacts::default(), Arc::new(contact(LifeId(1), 1)));
        let claim = |incarnation| Claim {
            incarnation,
            ..Claim::first(contact.clone(), Default::default())
        };
        let kept = contacts.share(claim(1));
        assert!((2..10_000).all(|n| contacts.share(claim(n)).incarnation == n));
        assert!(Arc::ptr_eq(&kept, &contacts.share(claim(1))));
        assert!(contacts.table.lock().claims.len() < 16);
    }

    #[test]
    fn keep_shares_contacts_and_removes_unused() {
        let contacts = Contacts::default();
        let kept = contacts.keep(contact(LifeId(1), 1));
        let found = contacts.find(LifeId(1), |c| c.address.port() == 1).unwrap();
        assert!(Arc::ptr_eq(&kept, &found));
        assert!(contacts.find(LifeId(1), |c| c.address.port() == 2).is_none(), "it has changed");
        let moved = contacts.keep(contact(LifeId(1), 2));
        assert_eq!(
            (kept.address.port(), contacts.find(LifeId(1), |_| true).unwrap().address.port()),
            (1, 2)
        );
        for nonce in 2..100_000 {
            contacts.keep(contact(LifeId(nonce), 1));
        }
        assert!(contacts.table.lock().contacts.len() <= 128);
        assert!(Arc::ptr_eq(&moved, &contacts.find(LifeId(1), |_| true).unwrap()));
    }
}
