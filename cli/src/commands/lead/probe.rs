//! One run of the health command.

use std::ffi::OsStr;
use std::io;
use std::time::Duration;

use super::guard::{self, Deadlines, Guard, Order, Report, Spec, Streams};
use super::job::StopPolicy;

/// Dropping it kills the command.
pub struct Probe(Guard);

impl Probe {
    pub fn start(line: &OsStr, term: u64, pid: i32, timeout: Duration) -> io::Result<Probe> {
        let deadline = guard::now().saturating_add(timeout);
        let spec = Spec {
            command: vec!["/bin/sh".into(), "-c".into(), line.into()],
            term,
            checked_pid: Some(pid),
            policy: StopPolicy { stop_timeout: Some(Duration::ZERO), ..StopPolicy::default() },
            deadlines: Deadlines { terminate: deadline, kill: deadline },
        };
        let guard = Guard::start(spec, Streams::None)?;
        guard.send(&Order::Resume);
        Ok(Probe(guard))
    }

    /// The exit status once the command has finished, or a `TimedOut` error.
    pub fn status(&mut self) -> io::Result<Option<u8>> {
        while let Some(report) = self.0.receive()? {
            match report {
                Report::Finished(status) => return Ok(Some(status)),
                Report::Expired => return Err(io::ErrorKind::TimedOut.into()),
                _ => {}
            }
        }
        Ok(None)
    }
}
