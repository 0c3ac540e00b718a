//! What a node reports about itself.
//!
//! [`describe`] and [`accusations`] answer the application's calls. [`alerts`], [`path_faults`] and
//! [`version`] publish entries for `check` and the dashboard. They only read the other modules.

pub(in crate::engine) mod accusations;
pub(in crate::engine) mod alerts;
pub(in crate::engine) mod describe;
pub(in crate::engine) mod path_faults;
pub(in crate::engine) mod version;
