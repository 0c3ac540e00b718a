//! Runs the health command periodically, without blocking the caller.

use std::ffi::OsString;
use std::io;
use std::time::Instant;

use super::job::HealthCheck;
use super::log::Log;
use super::probe::Probe;

pub struct Health<'a> {
    options: &'a HealthCheck,
    command: &'a OsString,
    term: u64,
    program: i32,
    /// When the program started; `None` once a check has passed.
    starting_since: Option<Instant>,
    idle_since: Instant,
    running: Option<Probe>,
    failures: u32,
}

impl<'a> Health<'a> {
    /// Returns `None` if there is no health command.
    pub fn new(options: &'a HealthCheck, term: u64, program: i32) -> Option<Health<'a>> {
        Some(Health {
            options,
            command: options.health_cmd.as_ref()?,
            term,
            program,
            starting_since: Some(Instant::now()),
            idle_since: Instant::now(),
            running: None,
            failures: 0,
        })
    }

    /// Starts or completes a check if one is due. Returns false once the program is unhealthy.
    pub fn poll(&mut self, log: &Log) -> bool {
        let HealthCheck { health_retries: retries, health_start_period, .. } = *self.options;
        match self.advance() {
            Ok(false) => return true,
            Ok(true) => (self.failures, self.starting_since) = (0, None),
            Err(_) if self.starting_since.is_some_and(|at| at.elapsed() < health_start_period) => {}
            Err(error) => {
                self.failures += 1;
                let text = format!("health check failed ({} of {retries}): {error}", self.failures);
                log.add("warning", Some(self.term), &text);
            }
        }
        (self.running, self.idle_since) = (None, Instant::now());
        self.failures < retries
    }

    /// Returns whether a check has just passed, or why it has failed.
    fn advance(&mut self) -> io::Result<bool> {
        let timeout = self.options.health_timeout;
        let Some(probe) = &mut self.running else {
            if self.idle_since.elapsed() >= self.options.health_interval {
                self.running = Some(Probe::start(self.command, self.term, self.program, timeout)?);
            }
            return Ok(false);
        };
        match probe.status() {
            Ok(Some(status @ 1..)) => Err(io::Error::other(format!("exit status {status}"))),
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                Err(io::Error::other(format!("timed out after {timeout:?}")))
            }
            result => result.map(|status| status.is_some()),
        }
    }
}
