//! The first moments of the program's process: it ties its life to the guard, waits to be
//! resumed, and becomes the program. Between fork and exec, these steps would need unsafe code.

use std::ffi::{OsStr, OsString};
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::{Pid, Signal, getpid, getppid, kill_process};

use crate::failure::{Failure, Outcome};
use crate::output::note;

/// The first argument of this process. The ID of the guard and the program follow.
pub const FLAG: &str = "--lead-launch";

/// This executable with the flag of a helper, in a process group of its own.
pub fn helper(flag: &str) -> std::io::Result<Command> {
    // The link still works after an upgrade has replaced the file.
    let link = PathBuf::from("/proc/self/exe");
    let mut command = Command::new(if link.exists() { link } else { std::env::current_exe()? });
    // With another name, the guard survives when all `cluster-gossip` processes are killed.
    command.arg0("gossip-helper").arg(flag).process_group(0);
    Ok(command)
}

/// Finds a mistyped program now, and not on the day when this host must take over.
pub fn check(program: &OsStr) -> Outcome {
    let runs = |path: &Path| {
        path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
    };
    let why = if program.as_encoded_bytes().contains(&b'/') {
        (!runs(Path::new(program))).then_some("is not an executable file")
    } else {
        let lacks = |all| !std::env::split_paths(&all).any(|folder| runs(&folder.join(program)));
        let text = "is not in PATH; pass its full path, or use `sh -c COMMAND` for a shell command";
        std::env::var_os("PATH").is_some_and(lacks).then_some(text)
    };
    why.map_or(Ok(()), |why| Err(Failure::Usage(format!("the program {program:?} {why}"))))
}

/// Returns only if the program does not start. `None`: the arguments are not those of `lead`.
pub fn run(args: &[OsString]) -> Option<Outcome> {
    let [parent, program, args @ ..] = args else { return None };
    let parent = Pid::from_raw(parent.to_str()?.parse().ok().filter(|id| *id > 0)?);
    // For the case that command and guard are killed together. The signal is valid, so it works.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_parent_process_death_signal(Some(Signal::KILL));
    // The guard resumes this process once the sentinel and the terminal are set up.
    if getppid() != parent || kill_process(getpid(), Signal::STOP).is_err() || getppid() != parent {
        return Some(Err(Failure::Other("`lead` exited before its program started".into())));
    }
    let error = Command::new(program).args(args).exec();
    crate::output::stderr::write_in_background();
    note(&format!("cannot start the program {program:?}: {error}"));
    // As in a shell.
    Some(Err(Failure::Program(if error.kind() == ErrorKind::NotFound { 127 } else { 126 })))
}
