//! The feature `serde`: values of the host's own types, settings, and records.
//!
//! Written without `derive`, so that the feature compiles no procedural macro.

mod config;
mod json;
mod records;
