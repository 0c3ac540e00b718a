//! Hash maps whose order of iteration the simulator can repeat.
//!
//! foldhash with one seed for the whole process: random, unless [`fix_seed`] was called first. A
//! random seed makes it hard to choose keys that all fall into one bucket.

use std::hash::{BuildHasher, RandomState};

use foldhash::SharedSeed;
use foldhash::fast::FoldHasher;
use once_cell::race::OnceBox;

/// A map that hashes with the seed of the process.
pub(crate) type HashMap<K, V> = hashbrown::HashMap<K, V, HashState>;
/// A set that hashes with the seed of the process.
pub(crate) type HashSet<T> = hashbrown::HashSet<T, HashState>;
/// A map that hashes with the seed of the process, and keeps its rows in a vector.
pub(crate) type IndexMap<K, V> = indexmap::IndexMap<K, V, HashState>;

/// Never blocks. With a `OnceLock`, a child that is forked while another thread initializes the
/// seed would wait forever for a thread that it does not have.
static SEED: OnceBox<SharedSeed> = OnceBox::new();

/// Avoids `SharedSeed::global_random`, whose spin lock has the same problem after a fork.
#[cold]
fn random_seed() -> Box<SharedSeed> {
    Box::new(SharedSeed::from_u64(RandomState::new().hash_one(())))
}

/// Makes the hashers with the seed of the process. Equal values have equal hashes in all maps.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HashState;

impl BuildHasher for HashState {
    type Hasher = FoldHasher<'static>;

    #[inline]
    fn build_hasher(&self) -> FoldHasher<'static> {
        FoldHasher::with_seed(0, SEED.get_or_init(random_seed))
    }
}

/// Hashes with the same seed in each process from now on, so that a run can be repeated. Call it
/// before anything is hashed; later calls do nothing.
pub fn fix_seed() {
    let _ = SEED.set(Box::new(SharedSeed::global_fixed().clone()));
}
