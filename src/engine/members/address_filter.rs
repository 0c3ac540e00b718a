//! A set of addresses in four bytes each. It saves a search of all members for each newcomer.

use std::hash::BuildHasher;
use std::net::SocketAddr;

use crate::collections::hash::{HashSet, HashState};

/// Hashes of addresses.
#[derive(Debug, Default)]
pub(crate) struct AddressFilter(HashSet<u32>);

impl AddressFilter {
    pub(super) fn insert(&mut self, address: SocketAddr) {
        self.0.insert(HashState.hash_one(address) as u32);
    }

    /// True for each inserted address, and rarely for another one.
    pub(crate) fn may_contain(&self, address: SocketAddr) -> bool {
        self.0.contains(&(HashState.hash_one(address) as u32))
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}
