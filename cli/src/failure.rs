//! Why the command fails, and its exit status.

use std::io;
use std::process::ExitCode;

use cluster_gossip::{Error, ErrorKind};

/// Result of a command.
pub type Outcome<T = ()> = Result<T, Failure>;

/// Why a command fails.
#[derive(Debug)]
pub enum Failure {
    /// There is nothing that fits the request.
    NotFound(String),
    /// Wrong arguments or settings.
    Usage(String),
    /// The cluster cannot be reached.
    NoAccess(String),
    /// Anything else.
    Other(String),
    /// `check` has found a problem, and has printed it.
    Unhealthy,
    /// The program of `lead` has ended with this status.
    Program(u8),
    /// The reader of the output has ended, for example `head`.
    Closed,
}

impl Failure {
    /// Failure to write the output.
    pub fn output(error: io::Error) -> Failure {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Failure::Closed,
            _ => Failure::Other(format!("cannot write the output: {error}")),
        }
    }

    /// The message, if there is something to say.
    pub fn text(&self) -> Option<&str> {
        match self {
            Failure::NotFound(text)
            | Failure::Usage(text)
            | Failure::NoAccess(text)
            | Failure::Other(text) => Some(text),
            Failure::Unhealthy | Failure::Program(_) | Failure::Closed => None,
        }
    }

    /// The exit status, as `--help` lists it.
    pub fn exit_code(&self) -> ExitCode {
        match self {
            Failure::Closed => ExitCode::SUCCESS,
            Failure::NotFound(_) => ExitCode::from(1),
            Failure::Usage(_) => ExitCode::from(2),
            Failure::NoAccess(_) => ExitCode::from(3),
            Failure::Other(_) => ExitCode::from(4),
            Failure::Unhealthy => ExitCode::from(5),
            Failure::Program(status) => ExitCode::from(*status),
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        let text = error.message().to_owned();
        match error.kind() {
            ErrorKind::UnknownSetting
            | ErrorKind::BadSetting
            | ErrorKind::InvalidArgument
            | ErrorKind::InvalidKey
            | ErrorKind::ReservedKey
            | ErrorKind::ValueTooLarge => Failure::Usage(text),
            _ => Failure::Other(text),
        }
    }
}
