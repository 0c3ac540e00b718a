//! Address validation: a record is accepted only when its process is known to receive packets at
//! its address. So nobody can make the cluster flood a third party.
//!
//! Records wait in one table, [`unproven`]. [`proofs`] adds them, and decides when they are proven.
//! [`vouching`] requests members to vouch for them, by [`queries`] if there are many. [`unreached`]
//! reports addresses that do not answer. Frames: `PROVE`, `PROOF`, `VOUCH_QUERY`, `VOUCH`.

pub(in crate::engine) mod proofs;
pub(in crate::engine) mod queries;
pub(in crate::engine) mod state;
pub(in crate::engine) mod unproven;
pub(in crate::engine) mod unreached;
pub(in crate::engine) mod vouching;
