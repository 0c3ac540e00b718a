//! One run of the program as `lead` sees it: relays the lease, signals and health to the guard.

use std::io::{self, IsTerminal};
use std::time::Instant;

use cluster_gossip::Lead;
use rustix::process::{Pid, Signal};

use super::foreground::Foreground;
pub use super::guard::check_program as check;
use super::guard::{self, Guard, Order, Report, Spec, Streams};
use super::health::Health;
use super::job::{Job, StopMode};
use super::log::Log;
use super::reminder::{Reminder, SLOW_STOP, slow_stop_warning};
use super::schedule::{Cause, Schedule};
use super::signals::{STOPPING, Signals};

struct Run<'a> {
    job: &'a Job,
    term: u64,
    guard: Guard,
    foreground: Foreground,
    health: Option<Health<'a>>,
    /// The first reason to stop.
    cause: Option<Cause>,
    /// Set during a graceful stop that has no time limit.
    slow_stop: Option<Reminder>,
}

/// Runs the program until it and all its descendants have exited. Returns its exit status.
pub fn run(job: &Job, lead: Lead, signals: &mut Signals, log: &mut Log) -> io::Result<(u8, Cause)> {
    let (term, foreground) = (lead.term(), Foreground::new());
    let mut schedule = Schedule::new(job.lease, job.lease_grace);
    // The clock is read first, so that a pause between the two reads shortens the deadlines.
    let deadlines = schedule.deadlines(guard::now(), lead.left());
    let command = job.program.clone();
    let spec = Spec { command, term, checked_pid: None, policy: job.stop, deadlines };
    // Reading from the terminal would suspend a background job.
    let has_input = !(io::stdin().is_terminal() && foreground.is_background());
    let guard = Guard::start(spec, if has_input { Streams::All } else { Streams::Output })?;
    let mut run = Run { job, term, guard, foreground, health: None, cause: None, slow_stop: None };
    loop {
        run.guard.set_deadlines(schedule.deadlines(guard::now(), lead.left()));
        while let Some(report) = run.guard.receive()? {
            if let Some(status) = run.on_report(report, log) {
                return Ok((status, run.cause.unwrap_or(Cause::Exited)));
            }
        }
        for signal in signals.take(run.foreground.is_lent()) {
            run.on_signal(signal);
        }
        if lead.is_drained() && !job.once && run.cause.is_none() {
            run.stop(Cause::Drained, Signal::TERM);
        }
        run.check_health(log);
        run.warn_of_slow_stop(log);
        log.add_warnings();
        guard::reap_children();
        std::thread::park_timeout(schedule.poll_interval(lead.left()));
    }
}

impl Run<'_> {
    /// Returns the exit status when the run is over.
    fn on_report(&mut self, report: Report, log: &Log) -> Option<u8> {
        match report {
            Report::Started(pid) => {
                let pid = Pid::from_raw(pid)?;
                self.foreground.offer(pid);
                self.health = Health::new(&self.job.health, self.term, pid.as_raw_pid());
                self.guard.send(&Order::Resume);
            }
            Report::Suspended(signal) if self.foreground.has_terminal() => {
                let signal = Signal::from_named_raw(signal)?;
                self.foreground.on_suspended(self.guard.program()?, signal);
                self.guard.send(&Order::Resume);
            }
            Report::Suspended(_) => {}
            Report::Exited { signal } => {
                if let Some(signal) = signal.and_then(Signal::from_named_raw) {
                    self.foreground.on_killed(signal, self.cause.is_some());
                }
                self.set_cause(Cause::Exited);
            }
            Report::Expired => self.set_cause(Cause::LeaseLost),
            Report::Warning(text) => log.add("warning", Some(self.term), &text),
            Report::Finished(status) => return Some(status),
        }
        None
    }

    fn on_signal(&mut self, signal: Signal) {
        if STOPPING.contains(&signal) {
            self.stop(Cause::Signaled, signal);
        } else {
            self.guard.send(&Order::Forward(signal.as_raw()));
        }
    }

    /// Stops the program gracefully, while the lease is still renewed.
    fn stop(&mut self, cause: Cause, signal: Signal) {
        self.set_cause(cause);
        let timeout = self.job.stop.stop_timeout;
        if timeout.is_none() {
            self.slow_stop.get_or_insert_with(|| Reminder::after(SLOW_STOP));
        }
        self.guard.send(&Order::Stop { signal: signal.as_raw(), timeout });
    }

    fn warn_of_slow_stop(&mut self, log: &Log) {
        let Some(reminder) = &mut self.slow_stop else { return };
        let Some(seconds) = reminder.take_due(Instant::now()) else { return };
        let mut text = slow_stop_warning(seconds);
        if self.job.stop.stop_mode != StopMode::All {
            text += ", or --stop-mode all if it is waiting for children that got no signal";
        }
        log.add("warning", Some(self.term), &text);
    }

    fn check_health(&mut self, log: &Log) {
        if self.cause.is_some() {
            // A program that is shutting down is expected to fail its checks.
            self.health = None;
        } else if self.health.as_mut().is_some_and(|health| !health.poll(log)) {
            self.set_cause(Cause::Unhealthy);
            // A hung program may never react to SIGTERM, so this stop always has a limit.
            let timeout = self.job.stop.stop_timeout.or(Some(self.job.lease));
            self.guard.send(&Order::Stop { signal: Signal::TERM.as_raw(), timeout });
        }
    }

    fn set_cause(&mut self, cause: Cause) {
        self.cause.get_or_insert(cause);
    }
}
