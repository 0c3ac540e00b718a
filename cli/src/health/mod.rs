//! Diagnoses a cluster from an observer's state. `check` runs [`diagnosis`] once. `top` and the
//! dashboard run it continuously through [`Monitor`], which also remembers what the cluster
//! forgets, such as restarts and replaced members. Each problem is a [`Finding`] with a remedy.

mod abandoned;
pub mod activity;
pub mod applications;
pub mod candidates;
pub mod diagnosis;
pub mod endpoints;
pub mod finding;
pub mod groups;
mod history;
mod identity;
mod jobs;
mod lost_members;
mod lost_values;
mod monitor;
mod orders;
mod paths;
pub mod probes;
pub mod registry;
mod replacements;
mod replicas;
mod restarts;
mod snapshot;
mod versions;
mod warnings;
mod workload;

pub use finding::{Finding, Severity};
pub use monitor::{Monitor, unreachable_cluster};
pub use snapshot::Snapshot;
