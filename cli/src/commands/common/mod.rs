//! Helpers that several subcommands share: reading values from arguments, files and JSON, writing
//! files, running a user's shell command, printing the command that undoes a write, and serving
//! metrics.

pub mod exporter;
pub mod files;
pub mod input;
pub mod json_value;
pub mod orders;
pub mod shell;
pub mod undo;
