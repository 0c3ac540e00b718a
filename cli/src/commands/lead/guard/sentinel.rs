//! An idle shell in the program's process group, whose fate shows which signals the group got.
//!
//! systemd sends SIGTERM to every process of a service, and many programs take a second SIGTERM as
//! a request to abort. `lead` must therefore not forward a signal that the program already has. The
//! guard cannot detect that by itself, because a tool that selects processes by their executable
//! signals `lead` and the guard, but not the program.
//!
//! The sentinel also kills the group if `lead` and the guard are killed together.

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use rustix::process::Pid;

/// `read` returns when the guard's end of the pipe closes.
const SCRIPT: &str = "trap '' HUP USR1 USR2 TSTP; trap 'exit 130' INT; trap 'exit 131' QUIT; \
                      read -r line; kill -s KILL 0";

pub struct Sentinel(Child);

impl Sentinel {
    /// Returns `None` if the system has no shell, or the group no longer exists.
    pub fn start(group: Pid) -> Option<Sentinel> {
        let mut command = Command::new("/bin/sh");
        // Variables such as TMOUT would change how the script behaves.
        command.args(["-c", SCRIPT]).env_clear().process_group(group.as_raw_pid());
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn().ok().map(Sentinel)
    }

    pub fn pid(&self) -> Pid {
        Pid::from_child(&self.0)
    }

    /// Ends a sentinel that has not been reaped, without harming the group.
    pub fn dismiss(mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
