//! The terms that all layers share: members, lives, statuses, sequence number ranges, keys.
//!
//! Plain values and their arithmetic. May use `error` and `time`. Nothing here locks, waits or does
//! I/O.

mod ban;
mod claim;
mod claim_rank;
mod contact;
mod cron;
mod election;
pub mod event;
mod family;
mod fingerprint;
mod held;
mod histogram;
mod holders;
mod job;
pub mod keys;
mod life;
mod listing;
mod messaging;
pub(crate) mod metric;
mod ring_range;
mod sealing;
mod service;
mod stage;
mod state_disk;
mod status;
mod timetable;
mod voters;

pub use ban::{Ban, BanOptions};
pub use claim::{Claim, ClaimRef};
pub use claim_rank::{ClaimRank, claim_rank};
pub(crate) use contact::PUBLISHER_TAG;
pub(crate) use contact::with_tag;
pub use contact::{Contact, NAME_MAX, TAGS_MAX, Tags, WEIGHT_TAG, ZONE_TAG};
pub use election::{Clocks, LeaderOptions};
pub use family::{Family, plain};
pub use fingerprint::{Roots, member_term, state_term};
pub use held::{Held, INTERVALS_MAX};
pub use histogram::Histogram;
pub use holders::Holders;
pub use job::JobOptions;
pub use life::{Life, LifeId, LifeRef, MemberId};
pub use listing::{Endpoint, Listing};
pub(crate) use messaging::ListenStart;
pub use messaging::{ListenOptions, Listener, ReplyStatus, To};
pub use metric::Metric;
pub use ring_range::RingRange;
pub use sealing::{KEYS_MAX, KeyIds, SealMode, Sealing};
pub use service::{EndpointState, ServiceAddress};
pub(crate) use service::{HEALTH_TTL, is_loopback_endpoint};
pub use stage::JoinStage;
pub use state_disk::StateDisk;
pub use status::{Cause, MemberStatus, NodeState};
pub use timetable::Timetable;
pub(crate) use timetable::{shown_time, system_time};
pub use voters::{Delegation, VOTERS_MAX, Voters, VotersVersion};
