//! The guard: a process that stops the program before the last deadline that it has got.
//!
//! The command sends the end of each renewed lease over a socket. A paused command sends none, and
//! a killed one closes the socket. Deadlines are readings of a clock that both processes share, so
//! a late message cannot extend a lease. The guard answers with one byte before it stops anything.

use std::ffi::OsString;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::{Child, Stdio};
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use rustix::time::{ClockId, clock_gettime};

use super::{launch, signals};
use crate::failure::{Failure, Outcome};

/// The first argument of a guard. The process group and the lease in microseconds follow.
pub const FLAG: &str = "--lead-guard";

/// A clock that goes on while the host sleeps, as leases do.
#[cfg(target_os = "linux")]
const CLOCK: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const CLOCK: ClockId = ClockId::Monotonic;

/// The time on the clock of deadlines.
pub fn now() -> Duration {
    Duration::try_from(clock_gettime(CLOCK)).unwrap_or_default()
}

/// What is left of a lease at SIGTERM. While renewals work, over half of it is left.
pub fn term_margin(lease: Duration) -> Duration {
    lease / 3
}

/// What is left of a lease at SIGKILL: time for late timers, and for the system to end processes.
pub fn kill_margin(lease: Duration) -> Duration {
    lease / 10
}

/// Interval at which command and guard look at the lease: a small part of the margins.
pub fn look_interval(lease: Duration) -> Duration {
    (lease / 50).clamp(Duration::from_millis(1), Duration::from_millis(50))
}

/// The command's end of a guard. Dropping it ends the guard, which then stops nothing.
pub struct Guard {
    process: Child,
    socket: UnixStream,
    lease: Duration,
    deadline: Duration,
    has_acted: bool,
}

impl Guard {
    /// Starts the guard of a process group that waits for its first deadline.
    pub fn start(group: Pid, lease: Duration) -> io::Result<Guard> {
        let (socket, far_end) = UnixStream::pair()?;
        socket.set_nonblocking(true)?;
        let process = launch::helper(FLAG)?
            .args([group.as_raw_nonzero().to_string(), lease.as_micros().to_string()])
            .stdin(OwnedFd::from(far_end))
            .stdout(Stdio::null())
            .spawn()?;
        Ok(Guard { process, socket, lease, deadline: Duration::ZERO, has_acted: false })
    }

    /// Sends the end of the lease, if a renewal has moved it.
    pub fn extend(&mut self, deadline: Duration) {
        if deadline > self.deadline + look_interval(self.lease) {
            self.deadline = deadline;
            // A guard that misses a deadline acts too early, which is safe.
            let _ = self.socket.write(&(deadline.as_micros() as u64).to_le_bytes());
        }
    }

    /// Whether the guard has begun to stop the program. Fails if it has ended without that.
    pub fn has_acted(&mut self) -> io::Result<bool> {
        if !self.has_acted {
            match self.socket.read(&mut [0]) {
                Ok(1) => self.has_acted = true,
                Err(error) if is_silence(&error) => {}
                _ => return Err(io::Error::other("its guard process has exited")),
            }
        }
        Ok(self.has_acted)
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        // Both fail only if it has ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn is_silence(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted)
}

/// The work of a guard. `None`: the arguments are not those of `lead`.
pub fn run(args: &[OsString]) -> Option<Outcome> {
    let [group, lease] = args else { return None };
    // For `kill`, the group 1 means all processes.
    let group = Pid::from_raw(group.to_str()?.parse().ok().filter(|id| *id > 1)?)?;
    let lease = Duration::from_micros(lease.to_str()?.parse().ok()?);
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned().ok()?);
    socket.local_addr().ok()?;
    let watched = watch(socket, group, lease);
    // It fails only if the processes have ended already.
    let _ = kill_process_group(group, Signal::KILL);
    Some(watched.map_err(|e| Failure::Other(format!("cannot guard the program: {e}"))))
}

/// Returns when the program must be killed.
fn watch(mut socket: UnixStream, group: Pid, lease: Duration) -> io::Result<()> {
    // A service manager may send these to all processes, and the program may outlast them.
    for signal in signals::all() {
        signal_hook::flag::register(signal.as_raw(), Arc::default())?;
    }
    socket.set_read_timeout(Some(look_interval(lease)))?;
    let (mut deadline, mut has_begun, mut has_acted) = (None, false, false);
    let (mut part, mut unread) = ([0; 4096], Vec::new());
    loop {
        match socket.read(&mut part) {
            Ok(length @ 1..) => unread.extend_from_slice(&part[..length]),
            Err(error) if is_silence(&error) => {}
            _ => return Ok(()), // the command has ended
        }
        let (messages, rest) = unread.as_chunks::<8>();
        // After SIGTERM, a late renewal must not keep a half-stopped program alive.
        if let Some(last) = messages.last().filter(|_| !has_acted) {
            deadline = Some(Duration::from_micros(u64::from_le_bytes(*last)));
        }
        unread = rest.to_vec();
        let Some(left) = deadline.map(|end| end.saturating_sub(now())) else { continue };
        if left <= term_margin(lease) && !has_acted {
            has_acted = true;
            // The next read shows if the command has ended.
            let _ = socket.write(&[1]);
            let _ = kill_process_group(group, Signal::TERM);
        }
        if left <= kill_margin(lease) {
            return Ok(());
        }
        if !has_begun && !has_acted {
            has_begun = true;
            let _ = kill_process_group(group, Signal::CONT);
        }
    }
}
