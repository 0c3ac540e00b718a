//! Starts and controls a guard from within `lead`.

use std::fs::File;
use std::io;
use std::net::Shutdown;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::Stdio;
use std::sync::mpsc::{Receiver, TryRecvError};
use std::time::Duration;

use rustix::process::{Pid, Signal, WaitOptions, kill_process, wait};

use super::protocol::{self, Deadlines, Order, POLL_INTERVAL, Report, Spec};
use super::tree::{self, Tree};
use super::{launch, supervisor};

/// Smaller changes of a deadline are noise from reading two clocks, and are not sent.
const DEADLINE_RESOLUTION: Duration = Duration::from_millis(1);

/// The standard streams that a command inherits. The others are `/dev/null`.
#[derive(Clone, Copy, PartialEq)]
pub enum Streams {
    All,
    Output,
    None,
}

/// A running guard. Dropping it makes the guard kill its processes.
pub struct Guard {
    pid: Pid,
    socket: UnixStream,
    reports: Receiver<Report>,
    deadlines: Deadlines,
    /// The processes that `lead` adopts if the guard dies.
    tree: Tree,
}

/// Reaps finished guards, and the orphans that `lead` inherits as PID 1 or as a subreaper.
pub fn reap_children() {
    while let Ok(Some(_)) = wait(WaitOptions::NOHANG) {}
}

impl Guard {
    pub fn start(spec: Spec, streams: Streams) -> io::Result<Guard> {
        tree::adopt_orphans()?;
        let mut tree = Tree::of_future_children();
        tree.excludes_daemons = spec.policy.keep_daemons;
        let deadlines = spec.deadlines;
        let (socket, far_end) = UnixStream::pair()?;
        match streams {
            Streams::All => protocol::send_input(&socket, io::stdin().as_fd())?,
            _ => protocol::send_input(&socket, File::open("/dev/null")?.as_fd())?,
        }
        let output = || if streams == Streams::None { Stdio::null() } else { Stdio::inherit() };
        let child = launch::helper(supervisor::FLAG)?
            .stdin(OwnedFd::from(far_end))
            .stdout(output())
            .stderr(output())
            .spawn()?;
        protocol::send(&socket, &Order::Start(spec))?;
        socket.set_write_timeout(Some(POLL_INTERVAL))?;
        let reports = protocol::subscribe(&socket)?;
        Ok(Guard { pid: Pid::from_child(&child), socket, reports, deadlines, tree })
    }

    /// The program's process ID, once it has started.
    pub fn program(&self) -> Option<Pid> {
        self.tree.group
    }

    pub fn send(&self, order: &Order) {
        // A guard that misses a renewal acts too early, which is safe.
        if protocol::send(&self.socket, order).is_ok() {
            // A guard that someone has paused could not enforce its deadlines.
            let _ = kill_process(self.pid, Signal::CONT);
        }
    }

    pub fn set_deadlines(&mut self, deadlines: Deadlines) {
        if deadlines.terminate.abs_diff(self.deadlines.terminate) > DEADLINE_RESOLUTION
            || deadlines.terminate <= protocol::now()
        {
            self.deadlines = deadlines;
            self.send(&Order::Deadlines(deadlines));
        }
    }

    /// Returns the next report, if any. If the guard has died, kills its processes and fails.
    pub fn receive(&mut self) -> io::Result<Option<Report>> {
        match self.reports.try_recv() {
            Ok(report) => {
                if let Report::Started(pid) = report {
                    self.tree.group = Pid::from_raw(pid);
                }
                Ok(Some(report))
            }
            Err(TryRecvError::Empty) => Ok(None),
            Err(TryRecvError::Disconnected) => {
                while !self.tree.is_empty() {
                    self.tree.kill();
                    std::thread::sleep(POLL_INTERVAL);
                    reap_children();
                }
                Err(io::Error::other("its guard process has exited"))
            }
        }
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        // Closing would not be enough, because the reader thread has a copy of the socket.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}
