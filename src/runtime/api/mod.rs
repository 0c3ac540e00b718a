//! The Rust API: nodes, their entries, members and events.
//!
//! Checks and converts arguments and results. May use the other rooms and the layers below
//! `runtime`. Rust hosts call it by the names that `lib.rs` exports. The C ABI calls it too, and
//! takes the store's own events through `node::raw`. Contains no rule of the protocol and no timer.
// The crate cannot have this lint with `internals`, which makes every type public.
#![warn(missing_debug_implementations)]

mod app_metrics;
mod background;
pub(in crate::runtime) mod change_stream;
mod config;
pub(in crate::runtime) mod consensus;
mod convert;
pub(in crate::runtime) mod delivery;
mod discovery;
mod display;
mod drains;
pub(in crate::runtime) mod entry;
pub(in crate::runtime) mod event;
pub(in crate::runtime) mod filter;
pub(crate) mod goal;
pub(in crate::runtime) mod handles;
mod heartbeat;
mod holders;
mod job_heartbeat;
pub(crate) mod join;
pub(in crate::runtime) mod key;
mod leader;
mod leader_job;
mod loops;
pub(in crate::runtime) mod member;
#[cfg(feature = "messages")]
mod message;
mod messaging;
pub(in crate::runtime) mod name;
pub(crate) mod node;
mod owners;
mod prometheus;
pub(in crate::runtime) mod query;
pub(crate) mod rejection;
pub(crate) mod report;
mod roster;
mod schedules;
#[cfg(feature = "serde")]
mod serde;
mod services;
pub(in crate::runtime) mod subscription;
mod terms;
pub(in crate::runtime) mod topology;
mod turn;
#[cfg(any(feature = "messages", feature = "serde"))]
mod typed;
pub(in crate::runtime) mod value;
mod view;
pub(crate) mod watch;

pub use change_stream::{ChangeStream, Changes};
pub use consensus::{Agreement, Consensus};
pub use discovery::{PickOptions, Service};
pub use entry::Entry;
pub use event::Event;
pub use filter::{EventKinds, Filter};
pub use key::new_key;
pub use leader::{Candidate, Election, Lead};
pub use leader_job::LeaderJob;
pub use member::Member;
pub use messaging::{Message, Reply};
pub use name::{cluster_name, cluster_names};
pub use node::{Node, SetOptions};
pub use owners::OwnerOptions;
pub use query::Query;
pub use report::Metrics;
pub use roster::Roster;
pub use schedules::{Run, ScheduleOptions, ScheduledJob};
pub use services::{Registration, ServiceOptions};
pub use subscription::Subscription;
pub use topology::Topology;
pub use value::Value;
pub use view::{View, ViewChange};
