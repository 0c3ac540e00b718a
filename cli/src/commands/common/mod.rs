//! Helpers that several subcommands share: reading values from arguments, files and JSON, and
//! running a user's shell command.

pub mod input;
pub mod json_value;
pub mod shell;
