//! One run of the health command.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::windows::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use super::system::{Tree, now};

/// Dropping it kills the command.
pub struct Probe {
    tree: Tree,
    deadline: Duration,
}

impl Probe {
    pub fn start(line: &OsStr, term: u64, pid: i32, timeout: Duration) -> io::Result<Probe> {
        let (mut command, quote) = (Command::new("cmd"), OsStr::new("\""));
        command.args(["/D", "/S", "/C"]).raw_arg(OsString::from_iter([quote, line, quote]));
        command.env("LEADER_TERM", term.to_string()).env("LEADER_PID", pid.to_string());
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let tree = Tree::spawn(&mut command)?;
        tree.resume()?;
        Ok(Probe { tree, deadline: now().saturating_add(timeout) })
    }

    /// The exit status once the command has finished, or a `TimedOut` error.
    pub fn status(&mut self) -> io::Result<Option<u8>> {
        match self.tree.status()? {
            None if now() >= self.deadline => Err(io::ErrorKind::TimedOut.into()),
            status => Ok(status),
        }
    }
}
