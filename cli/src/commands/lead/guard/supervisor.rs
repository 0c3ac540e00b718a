//! The main loop of the guard process.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::sync::mpsc::TryRecvError;
use std::time::Duration;

use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitOptions, WaitStatus, getppid, kill_process, wait, waitpid};

use super::launch;
use super::protocol::{self, Deadlines, Order, POLL_INTERVAL, Report, Spec, now};
use super::sentinel::Sentinel;
use super::shutdown::{Reach, Shutdown};
use super::tree::{self, Tree};
use crate::commands::lead::job::{StopMode, StopPolicy};
use crate::commands::lead::schedule::LEFTOVER_TIMEOUT;
use crate::commands::lead::signals::{self, STOPPING};
use crate::failure::{Failure, Outcome};

/// The only argument of a guard process.
pub const FLAG: &str = "--lead-guard";

/// Delay before a stop signal is sent. A service manager signals processes one by one, and the
/// sentinel must have time to reveal that.
const SETTLE_TIME: Duration = Duration::from_millis(100);

/// A stop request within this time of a signal to the whole group is the same request.
const DUPLICATE_WINDOW: Duration = Duration::from_secs(1);

/// Runs the guard. Returns `None` if `lead` has not started this process.
pub fn run() -> Option<Outcome> {
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned().ok()?);
    let input = protocol::receive_input(&socket).ok()?;
    Some(supervise(&socket, input).map_err(|error| {
        // `lead` logs it, because writing to standard error could block.
        let text = format!("cannot start the program: {error}");
        let _ = protocol::send(&socket, &Report::Warning(text));
        Failure::Program(1)
    }))
}

fn supervise(socket: &UnixStream, input: OwnedFd) -> io::Result<()> {
    let (lead, signals, orders) = (getppid(), signals::subscribe()?, protocol::subscribe(socket)?);
    let Ok(Order::Start(spec)) = orders.recv() else { return Ok(()) };
    let mut guard = Supervisor::start(socket, &spec, input)?;
    loop {
        for signal in signals.try_iter() {
            guard.own_signal = Some((signal, now()));
            // A program that signals its parent means `lead`.
            if let Some(lead) = lead.filter(|_| getppid() == lead) {
                let _ = kill_process(lead, signal);
            }
        }
        let end = loop {
            match orders.try_recv() {
                Ok(order) => guard.on_order(order),
                Err(end) => break end,
            }
        };
        guard.is_killing |= end == TryRecvError::Disconnected;
        guard.reap();
        guard.enforce_deadlines();
        if let Some(status) = guard.final_status() {
            guard.report(&Report::Finished(status));
            return Ok(());
        }
        guard.continue_stop();
        std::thread::park_timeout(guard.sleep_time());
    }
}

/// A stop while the lease is held.
struct Stop {
    /// False if the program has exited by itself, and only its leftovers are being stopped.
    is_requested: bool,
    /// The first signal, until it has been sent.
    pending: Option<Signal>,
    /// When to signal processes next.
    step_at: Duration,
    kill_at: Option<Duration>,
}

struct Supervisor<'a> {
    socket: &'a UnixStream,
    policy: StopPolicy,
    deadlines: Deadlines,
    program: Pid,
    /// The program's exit status, and when it exited.
    exit: Option<(u8, Duration)>,
    tree: Tree,
    sentinel: Option<Sentinel>,
    /// The last signals that the sentinel and the guard got, and when.
    group_signal: Option<(Signal, Duration)>,
    own_signal: Option<(Signal, Duration)>,
    stop: Option<Stop>,
    shutdown: Shutdown,
    is_suspended: bool,
    is_expired: bool,
    is_killing: bool,
    has_warned: bool,
}

impl<'a> Supervisor<'a> {
    fn start(socket: &'a UnixStream, spec: &Spec, input: OwnedFd) -> io::Result<Supervisor<'a>> {
        tree::adopt_orphans()?;
        let mut command = launch::helper(launch::FLAG)?;
        command.arg(std::process::id().to_string()).args(&spec.command).stdin(input);
        // With the CLUSTER_GOSSIP_ prefix, a node in the program would take these for settings.
        command.env("LEADER_TERM", spec.term.to_string());
        command.envs(spec.checked_pid.map(|pid| ("LEADER_PID", pid.to_string())));
        let program = Pid::from_child(&command.spawn()?);
        let first = retry_on_intr(|| waitpid(Some(program), WaitOptions::UNTRACED))?;
        let mut guard = Supervisor {
            socket,
            policy: spec.policy,
            deadlines: spec.deadlines,
            program,
            exit: None,
            tree: Tree::default(),
            sentinel: None,
            group_signal: None,
            own_signal: None,
            stop: None,
            shutdown: Shutdown::default(),
            is_suspended: true,
            is_expired: false,
            is_killing: false,
            has_warned: false,
        };
        guard.tree.group = Some(program);
        guard.tree.excludes_daemons = spec.policy.keep_daemons;
        guard.replace_sentinel(Sentinel::start(program));
        guard.report(&Report::Started(program.as_raw_pid()));
        if let Some((pid, status)) = first {
            guard.on_child(pid, status);
        }
        Ok(guard)
    }

    /// Never blocks, because only a few reports are sent without an order from `lead`.
    fn report(&self, report: &Report) {
        // The reader notices if `lead` has exited.
        let _ = protocol::send(self.socket, report);
    }

    fn running_program(&self) -> Option<Pid> {
        self.exit.is_none().then_some(self.program)
    }

    fn signal_program(&self, signal: Option<Signal>) {
        if let (Some(program), Some(signal)) = (self.running_program(), signal) {
            let _ = kill_process(program, signal);
        }
    }

    fn replace_sentinel(&mut self, sentinel: Option<Sentinel>) -> Option<Sentinel> {
        self.tree.sentinel = sentinel.as_ref().map(Sentinel::pid);
        std::mem::replace(&mut self.sentinel, sentinel)
    }

    fn on_order(&mut self, order: Order) {
        match order {
            // A late renewal must not keep a half-stopped program alive.
            Order::Deadlines(new) if self.is_expired => {
                self.deadlines.kill = self.deadlines.kill.min(new.kill);
            }
            Order::Deadlines(new) => self.deadlines = new,
            Order::Resume if now() < self.deadlines.terminate => {
                self.is_suspended = false;
                self.tree.signal_group(Signal::CONT);
            }
            Order::Resume => self.enforce_deadlines(),
            Order::Forward(signal) => self.signal_program(Signal::from_named_raw(signal)),
            Order::Stop { signal, timeout } => {
                self.begin_stop(Signal::from_named_raw(signal), timeout);
            }
            Order::Start(_) => {}
        }
    }

    fn begin_stop(&mut self, requested: Option<Signal>, timeout: Option<Duration>) {
        let earlier = self.stop.take().filter(|stop| stop.is_requested);
        // Repeated requests postpone neither the signal nor the timeout.
        let unsent = earlier.as_ref().filter(|stop| stop.pending.is_some());
        let step_at = unsent.map_or(now() + SETTLE_TIME, |stop| stop.step_at);
        let kill_at = timeout.map(|timeout| step_at.saturating_add(timeout));
        let kill_at = earlier.and_then(|stop| stop.kill_at).or(kill_at);
        let (is_requested, pending) = (requested.is_some(), requested.or(Some(Signal::TERM)));
        self.stop = Some(Stop { is_requested, pending, step_at, kill_at });
    }

    /// Handles children that have exited or were suspended. Returns whether any child remains.
    fn reap(&mut self) -> bool {
        loop {
            match wait(WaitOptions::NOHANG | WaitOptions::UNTRACED) {
                Ok(Some((pid, status))) => self.on_child(pid, status),
                result => return result.is_ok(),
            }
        }
    }

    fn on_child(&mut self, pid: Pid, status: WaitStatus) {
        let is_sentinel = Some(pid) == self.tree.sentinel;
        if !is_sentinel && Some(pid) != self.running_program() {
            return;
        }
        if let Some(signal) = status.stopping_signal() {
            if signal != Signal::STOP.as_raw() && !self.is_suspended {
                self.is_suspended = true;
                self.report(&Report::Suspended(signal));
            }
            return;
        }
        let signal = status.terminating_signal();
        let code = status.exit_status().unwrap_or(128 + signal.unwrap_or_default());
        if is_sentinel {
            let signal = STOPPING.into_iter().find(|signal| code == 128 + signal.as_raw());
            self.group_signal = signal.map(|signal| (signal, now()));
            self.replace_sentinel(signal.and(self.running_program()).and_then(Sentinel::start));
            return;
        }
        self.exit = Some((code as u8, now()));
        if !self.policy.forking || code != 0 {
            self.report(&Report::Exited { signal });
            if self.stop.is_none() {
                self.begin_stop(None, self.policy.stop_timeout.or(Some(LEFTOVER_TIMEOUT)));
                self.warn_of_leftovers();
            }
        }
    }

    fn warn_of_leftovers(&self) {
        let is_daemon = |process: &tree::Process| process.group != self.tree.group;
        if matches!(self.exit, Some((0, _)))
            && !self.is_expired
            && self.tree.list().iter().flatten().any(is_daemon)
        {
            let text = "the program has exited, so its background processes are being stopped; if \
                        it daemonizes, pass --forking, or --keep-daemons to leave daemons running";
            self.report(&Report::Warning(text.into()));
        }
    }

    fn enforce_deadlines(&mut self) {
        let time = now();
        self.is_killing |= time >= self.deadlines.kill;
        if time >= self.deadlines.terminate && !self.is_expired {
            self.is_expired = true;
            self.report(&Report::Expired);
            if !self.is_killing {
                self.ask(Signal::TERM, StopMode::All);
            }
        }
        if self.is_killing {
            self.kill();
        }
    }

    fn kill(&mut self) {
        match self.tree.kill() {
            // Where only the group can be reached, the program may have left it.
            None => self.signal_program(Some(Signal::KILL)),
            Some(process) if !self.has_warned => {
                self.has_warned = true;
                self.report(&Report::Warning(format!(
                    "not permitted to kill process {} ({}), so it may outlive the lease; run lead \
                     as the same user or as root",
                    process.pid.as_raw_pid(),
                    process.name()
                )));
            }
            Some(_) => {}
        }
    }

    fn ask(&mut self, signal: Signal, mode: StopMode) {
        let is_duplicate = |(seen, at)| seen == signal && now() - at < DUPLICATE_WINDOW;
        if self.group_signal.is_some_and(is_duplicate) {
            let is_all = self.own_signal.is_some_and(is_duplicate);
            self.shutdown.record(
                &self.tree,
                signal,
                if is_all { Reach::All } else { Reach::Group },
            );
        }
        self.shutdown.ask(&self.tree, self.running_program(), signal, mode);
    }

    fn ask_orphans(&mut self) {
        // A program that has ignored SIGINT is not stopping, so it must not get SIGTERM.
        if self.running_program().is_none_or(|program| self.shutdown.has_asked(program)) {
            self.ask(Signal::TERM, StopMode::Auto);
        }
    }

    fn continue_stop(&mut self) {
        let time = now();
        let is_due = |stop: &&mut Stop| time >= stop.step_at && !self.is_killing;
        let Some(stop) = self.stop.as_mut().filter(is_due) else { return };
        stop.step_at = time + SETTLE_TIME;
        let (kill_at, mode) = (stop.kill_at, self.policy.stop_mode);
        match stop.pending.take() {
            Some(signal) if stop.is_requested => {
                // Each request is forwarded, because a second one often means "hurry up".
                self.shutdown = Shutdown::default();
                // Programs expect keyboard signals to reach their children too.
                let is_for_all = signal != Signal::TERM && mode == StopMode::Auto;
                self.ask(signal, if is_for_all { StopMode::All } else { mode });
            }
            Some(signal) => self.ask(signal, StopMode::All),
            None => self.ask_orphans(),
        }
        self.is_killing = match kill_at {
            Some(at) => time >= at,
            None => {
                self.exit.is_some_and(|(_, at)| time >= at + LEFTOVER_TIMEOUT)
                    && self.shutdown.is_ignored(&self.tree)
            }
        };
        if self.is_killing {
            self.report(&Report::Warning("processes did not stop in time; sending SIGKILL".into()));
            self.kill();
        }
    }

    /// The program's exit status, once all its descendants have exited too.
    fn final_status(&mut self) -> Option<u8> {
        let (status, exited_at) = self.exit?;
        // While other processes remain, the sentinel may be about to reveal a signal to the group.
        if self.sentinel.is_some() && (now() >= exited_at + SETTLE_TIME || self.tree.is_empty()) {
            self.replace_sentinel(None)?.dismiss();
        }
        // A list can miss a process that is forking, but a subreaper without children is certain.
        // Daemons that are kept remain its children, so then the list must do.
        let awaits_children = self.reap() && !self.policy.keep_daemons;
        (!awaits_children && self.tree.is_empty()).then_some(status)
    }

    fn sleep_time(&self) -> Duration {
        if self.is_killing {
            return POLL_INTERVAL;
        }
        let deadline = if self.is_expired { self.deadlines.kill } else { self.deadlines.terminate };
        let next = self.stop.as_ref().map_or(deadline, |stop| stop.step_at.min(deadline));
        next.saturating_sub(now()).min(POLL_INTERVAL)
    }
}
