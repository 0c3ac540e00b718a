//! Runs the health command periodically, without blocking the caller.

use std::ffi::OsString;
use std::io;
use std::time::{Duration, Instant};

use rustix::process::Pid;

use super::guard::{self, Deadlines, Guard, Order, Report, Spec, Streams};
use super::job::{HealthCheck, StopPolicy};
use super::log::Log;

pub struct Health<'a> {
    options: &'a HealthCheck,
    command: &'a OsString,
    term: u64,
    program: Pid,
    /// When the program started; `None` once a check has passed.
    starting_since: Option<Instant>,
    idle_since: Instant,
    running: Option<Guard>,
    failures: u32,
}

impl<'a> Health<'a> {
    /// Returns `None` if there is no health command.
    pub fn new(options: &'a HealthCheck, term: u64, program: Pid) -> Option<Health<'a>> {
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
        let Some(guard) = &mut self.running else {
            if self.idle_since.elapsed() >= self.options.health_interval {
                self.running = Some(self.start()?);
            }
            return Ok(false);
        };
        while let Some(report) = guard.receive()? {
            let failure = match report {
                Report::Finished(0) => return Ok(true),
                Report::Finished(status) => format!("exit status {status}"),
                Report::Expired => format!("timed out after {:?}", self.options.health_timeout),
                _ => continue,
            };
            return Err(io::Error::other(failure));
        }
        Ok(false)
    }

    fn start(&self) -> io::Result<Guard> {
        let deadline = guard::now().saturating_add(self.options.health_timeout);
        let spec = Spec {
            command: vec!["/bin/sh".into(), "-c".into(), self.command.clone()],
            term: self.term,
            checked_pid: Some(self.program.as_raw_pid()),
            policy: StopPolicy { stop_timeout: Some(Duration::ZERO), ..StopPolicy::default() },
            deadlines: Deadlines { terminate: deadline, kill: deadline },
        };
        let guard = Guard::start(spec, Streams::None)?;
        guard.send(&Order::Resume);
        Ok(guard)
    }
}
