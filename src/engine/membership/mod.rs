//! Changes the table of members: decides which claims are accepted, which must be proven first, and
//! when a member is gone.
//!
//! [`merge`] compares claims, [`newcomer`] adds lives, and [`refute`] answers wrong claims about
//! this node. [`local`] moves the writes of hosts into this node's log, and
//! [`revival`] brings back the other side of a partition. [`update`]
//! reports each change, [`removal`] ends the state of members that are gone, [`pieces`] changes
//! large logs in steps, and [`follow`] is what an observer does instead of all that.
//! [`orphans`] keeps the journals of lives that departed before this node knew them. [`inform`]
//! sends records, and [`changes`] plans the comparison after a change. [`isolation`] notices that
//! most members are unreachable, [`key_proofs`] verifies which keys a member has, and [`renaming`]
//! follows a change of the cluster's name.
//!
//! The room changes the table of [`crate::engine::members`], may call the logs and the store, and
//! reports to the rooms above by [`crate::engine::effects::Effect`]. Frames: `MEMBERS`,
//! `MEMBERS_REQUEST`, `SIDE_QUERY`, `DEATHS`.

pub(in crate::engine) mod changes;
pub(in crate::engine) mod deaths;
pub(in crate::engine) mod expiry;
pub(in crate::engine) mod follow;
pub(in crate::engine) mod inform;
pub(in crate::engine) mod isolation;
pub(in crate::engine) mod key_proofs;
pub(in crate::engine) mod last_append;
pub(in crate::engine) mod local;
pub(in crate::engine) mod merge;
pub(in crate::engine) mod newcomer;
pub(in crate::engine) mod orphans;
pub(in crate::engine) mod pieces;
pub(in crate::engine) mod refute;
pub(in crate::engine) mod removal;
pub(in crate::engine) mod renaming;
pub(in crate::engine) mod revival;
pub(in crate::engine) mod state;
pub(in crate::engine) mod update;
