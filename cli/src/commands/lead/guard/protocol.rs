//! The messages between `lead` and a guard: lines of JSON on a Unix socket.

use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, IoSlice, IoSliceMut, Write};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use rustix::io::{FdFlags, fcntl_setfd};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use rustix::time::{ClockId, clock_gettime};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::commands::lead::job::StopPolicy;
pub use crate::commands::lead::schedule::{Deadlines, POLL_INTERVAL};

/// A clock that keeps running while the host is suspended, as leases do.
#[cfg(target_os = "linux")]
const CLOCK: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const CLOCK: ClockId = ClockId::Monotonic;

/// Reads a clock that both processes share, so that a delayed message cannot extend a lease.
pub fn now() -> Duration {
    Duration::try_from(clock_gettime(CLOCK)).unwrap_or_default()
}

/// What to run. It is not passed in arguments, so that killing by name does not match the guard.
#[derive(Deserialize, Serialize)]
pub struct Spec {
    pub command: Vec<OsString>,
    pub term: u64,
    /// For a health command, the process that it checks.
    pub checked_pid: Option<i32>,
    pub policy: StopPolicy,
    pub deadlines: Deadlines,
}

/// A message to the guard.
#[derive(Deserialize, Serialize)]
pub enum Order {
    /// Always the first message.
    Start(Spec),
    Deadlines(Deadlines),
    /// Lets the program run after [`Report::Started`] or [`Report::Suspended`].
    Resume,
    /// Sends a signal to the program alone.
    Forward(i32),
    /// Begins a graceful stop.
    Stop {
        signal: i32,
        timeout: Option<Duration>,
    },
}

/// A message from the guard.
#[derive(Deserialize, Serialize)]
pub enum Report {
    /// The program has this process ID, and waits for [`Order::Resume`].
    Started(i32),
    /// This job control signal has suspended the program.
    Suspended(i32),
    /// A deadline has passed, so the guard is stopping all processes.
    Expired,
    /// The program has ended, but its descendants may still be running.
    Exited {
        signal: Option<i32>,
    },
    Warning(String),
    /// All processes have ended. Carries the program's exit status as a shell reports it.
    Finished(u8),
}

pub fn send(mut socket: &UnixStream, message: &impl Serialize) -> io::Result<()> {
    socket.write_all((serde_json::to_string(message)? + "\n").as_bytes())
}

/// Reads messages in the background. Each message, and the end, unparks the calling thread.
pub fn subscribe<T: DeserializeOwned + Send + 'static>(
    socket: &UnixStream,
) -> io::Result<Receiver<T>> {
    let lines = BufReader::new(socket.try_clone()?).lines();
    let ((sender, receiver), caller) = (channel(), thread::current());
    thread::Builder::new().spawn(move || {
        for message in lines.map_while(|line| serde_json::from_str(&line.ok()?).ok()) {
            let _ = sender.send(message);
            caller.unpark();
        }
        drop(sender);
        caller.unpark();
    })?;
    Ok(receiver)
}

/// Passes the program's standard input. The guard cannot inherit it, because the socket takes its
/// place.
pub fn send_input(socket: &UnixStream, input: BorrowedFd) -> io::Result<()> {
    let (mut space, fds) = ([MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))], [input]);
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&fds));
    sendmsg(socket, &[IoSlice::new(&[0])], &mut control, SendFlags::empty())?;
    Ok(())
}

pub fn receive_input(socket: &UnixStream) -> io::Result<OwnedFd> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    recvmsg(socket, &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::empty())?;
    let input = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut fds) => fds.next(),
        _ => None,
    });
    let input = input.ok_or(io::ErrorKind::InvalidData)?;
    fcntl_setfd(&input, FdFlags::CLOEXEC)?;
    Ok(input)
}
