//! Packets on the network: encryption, keys and restricted paths.

mod keys;
mod paths;
pub(crate) mod sealing;
mod test_cut;
