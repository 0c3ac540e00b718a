//! Cluster Gossip: programs of any language form a cluster and share small pieces of state.
//!
//! A [`Node`] is one member. It finds the others through seeds, notices when members fail, and
//! holds the entries of all members. Each member sets its own entries; every member reads all of
//! them from memory.
//!
//! ```
//! use cluster_gossip::{Config, Event, Filter, Node};
//!
//! let config = Config::new().cluster("shop").bind("127.0.0.1:0");
//! let first = Node::open(&config)?;
//! let second = Node::open(&config.clone().seeds([first.address()?]))?;
//!
//! first.set("load", 0.7)?;
//! for event in second.changes(Filter::entries().key("load").initial())? {
//!     if let Event::EntryChanged(entry) = event {
//!         println!("{} has load {:?}", entry.member(), entry.value());
//!         break;
//!     }
//! }
//! # Ok::<(), cluster_gossip::Error>(())
//! ```
//!
//! # Settings
//!
//! [`Config`] has a method for each setting. It also reads a file, and variables such as
//! `CLUSTER_GOSSIP_SEEDS`, but only in a call that asks for it. The later call wins:
//!
//! ```no_run
//! use cluster_gossip::{Config, Node};
//!
//! let from_variables = Node::open(&Config::from_env()?)?;
//!
//! let mut config = Config::from_file("cluster-gossip.conf")?;
//! config.read_env()?;
//! let from_all = Node::open(&config.tag("role", "web"))?;
//! # Ok::<(), cluster_gossip::Error>(())
//! ```
//!
//! With the feature `serde`, a `Config` can be a section of your own configuration.
//!
//! # Threads and async
//!
//! Every call works from synchronous code. Calls that wait have a twin whose name ends in `_async`,
//! which works with every async runtime. Futures and streams yield to their executor now and then,
//! also if results are ready. All nodes of the process share a pool of threads; a node with
//! callbacks has one more thread.
//!
//! # Logging
//!
//! Log lines go to [`tracing`], and to subscriptions of [`EventKinds::LOG`]. The setting
//! [`log_level`](Config::log_level) holds for both. A subscriber of `tracing` runs on a thread of
//! its own, so it cannot delay the node. If it falls 4,096 lines behind, the oldest are dropped,
//! and the metric `log_lines_dropped` counts them. [`Node::open`] and [`Node::close`] wait for it
//! to take their lines: 1 s at most for one line, and 5 s for all.
//!
//! # Features
//!
//! None is on by default.
//!
//! | feature | adds |
//! | --- | --- |
//! | `serde` | `Node::set_json`, `Node::get_json` and `Entry::parse` for your own types |
//! | | `Deserialize` for [`Config`]; `Serialize` for entries, members, events and other records |
//! | `messages` | `Value::message`, `Entry::to_message` and `Node::get_state` for `prost` 0.14 |
//! | `metrics` | `Metrics::record`, which hands the metrics to the crate `metrics` 0.25 |
//! | `capi` | the functions of the C ABI, for the package that links the shared library |
// Without `internals` or `capi`, code that only the C ABI, the simulator and tests use is dead.
#![cfg_attr(not(all(feature = "internals", feature = "capi")), allow(dead_code, unused_imports))]
// Without the feature all modules are private, so the lint would reject most `pub` items.
#![cfg_attr(feature = "internals", deny(unreachable_pub))]
#![cfg_attr(not(feature = "internals"), warn(missing_debug_implementations))]
// Clocks and randomness: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

// Simulator, tests and fuzz targets reach the modules through the feature `internals`. It is not
// part of the API.
mod collections;
#[cfg(not(feature = "internals"))]
mod config;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod config;
#[cfg(not(feature = "internals"))]
mod engine;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod engine;
#[cfg(not(feature = "internals"))]
mod error;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod error;
#[cfg(feature = "capi")]
#[allow(unsafe_code, missing_debug_implementations)] // the border to C
#[doc(hidden)]
pub mod ffi;
mod lock;
#[cfg(not(feature = "internals"))]
mod model;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod model;
#[cfg(not(feature = "internals"))]
mod runtime;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod runtime;
#[cfg(not(feature = "internals"))]
mod seal;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod seal;
#[cfg(not(feature = "internals"))]
mod store;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod store;
#[cfg(not(feature = "internals"))]
mod time;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod time;
#[cfg(not(feature = "internals"))]
mod wire;
#[cfg(feature = "internals")]
#[doc(hidden)]
pub mod wire;

pub use config::document::ConfigFormat;
pub use config::reload::Reloaded;
pub use config::{Config, Profile, RosterRule};
pub use engine::Accusation;
pub use error::{Error, ErrorKind, Result, Status};
pub use model::event::Level;
pub use model::{
    Ban, BanOptions, Cause, Holders, JobOptions, LeaderOptions, ListenOptions, Listener,
    MemberStatus, Metric, NodeState, ReplyStatus, SealMode, To,
};
// The dashboard compares the members with the registry.
#[doc(hidden)]
pub use model::{Endpoint, Listing};
pub use runtime::api::{
    Agreement, Candidate, ChangeStream, Changes, Consensus, Election, Entry, Event, EventKinds,
    Filter, Lead, LeaderJob, Member, Message, Metrics, Node, OwnerOptions, Query, Reply, Roster,
    SetOptions, Subscription, Topology, Value, View, ViewChange, cluster_name, new_key,
};
pub use runtime::api::{
    PickOptions, Registration, Run, ScheduleOptions, ScheduledJob, Service, ServiceOptions,
};
pub use store::services::offer::{Instance, InstanceState};
// The CLI and the dashboard report services, schedules and failed jobs with these.
#[doc(hidden)]
pub use {
    model::EndpointState, model::keys::SCHEDULE_RECORD_PREFIX, store::leaders::JobFailure,
    store::leaders::schedule::ScheduleStatus, store::services::ServiceEndpoint,
};
// The CLI drains members and steers schedules with these, and the dashboard shows the result.
#[doc(hidden)]
pub use {
    model::keys::{DRAIN_PREFIX, SCHEDULE_ORDER_PREFIX, schedule_pause_key},
    store::drains::{DrainState, DrainStatus},
    store::leaders::schedule::{OrderStatus, RunStatus, ScheduleVariant},
    store::orders::ORDER_TEXT_MAX,
    wire::order::Order,
};
// The CLI refuses to guess among the clusters of a host.
#[doc(hidden)]
pub use runtime::api::cluster_names;
// The CLI writes backups with these.
#[doc(hidden)]
pub use runtime::host::files::{rename_file, sync_file};
// The CLI decodes text files as the library does.
#[doc(hidden)]
pub use runtime::host::text_file::decode_text;
// The command hides keys in its messages with it.
#[doc(hidden)]
pub use seal::key::has_key;
pub use store::merge::Merge;
