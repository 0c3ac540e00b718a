//! Address validation: a record is accepted only when its process is known to receive packets at
//! its address. So nobody can make the cluster flood a third party.
//!
//! [`proofs`] keeps records until their address is proven, and [`vouching`] proves many at once by
//! [`queries`] to members. [`unreached`] handles addresses that this node cannot reach. Frames:
//! `PROVE`, `PROOF`, `VOUCH_QUERY`, `VOUCH`.

pub(in crate::engine) mod proofs;
pub(in crate::engine) mod queries;
pub(in crate::engine) mod state;
pub(in crate::engine) mod unreached;
pub(in crate::engine) mod vouching;
