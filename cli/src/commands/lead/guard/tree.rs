//! Finds and signals the descendants of this process. Without Linux's `/proc`, only the program's
//! process group can be reached.

use std::collections::{HashMap, HashSet};
use std::{fs, io};

use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, getpid, kill_process, kill_process_group, test_kill_process,
    test_kill_process_group,
};

/// Makes orphaned descendants children of this process instead of init.
pub fn adopt_orphans() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    rustix::process::set_child_subreaper(Some(getpid()))?;
    Ok(())
}

/// A process ID and start time, which stays unique when IDs are reused.
pub type Identity = (Pid, u64);

#[derive(Clone, Copy)]
pub struct Process {
    pub pid: Pid,
    pub parent: Pid,
    pub group: Option<Pid>,
    session: u64,
    start_time: u64,
    ignored_signals: u64,
}

impl Process {
    /// Parses `/proc/PID/stat`, in which the name can contain spaces and parentheses.
    fn parse(pid: Pid, stat: &str) -> Option<Process> {
        let fields: Vec<_> = stat.rsplit_once(") ")?.1.split(' ').collect();
        // Fields are numbered as in proc(5).
        let field = |number: usize| fields.get(number - 3)?.parse::<u64>().ok();
        let id = |number| Pid::from_raw(field(number)?.try_into().ok()?);
        let (start_time, ignored_signals) = (field(22)?, field(33)?);
        Some(Process {
            pid,
            parent: id(4)?,
            group: id(5),
            session: field(6)?,
            start_time,
            ignored_signals,
        })
    }

    fn read(entry: &fs::DirEntry) -> Option<Process> {
        let pid = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?)?;
        Process::parse(pid, &String::from_utf8_lossy(&fs::read(entry.path().join("stat")).ok()?))
    }

    pub fn identity(&self) -> Identity {
        (self.pid, self.start_time)
    }

    pub fn ignores(&self, signal: Signal) -> bool {
        self.ignored_signals >> (signal.as_raw() - 1) & 1 == 1
    }

    /// The file name of the executable, which for a script is the interpreter. The command line is
    /// not used, because reading it can block on a hung process.
    pub fn name(&self) -> String {
        let path = |file| format!("/proc/{}/{file}", self.pid.as_raw_pid());
        let name = match fs::read_link(path("exe")) {
            Ok(file) => file.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            // The link is unreadable if the process has switched user.
            Err(_) => fs::read_to_string(path("comm")).unwrap_or_default(),
        };
        name.trim_end().trim_end_matches(" (deleted)").to_owned()
    }

    /// Sends a signal, and resumes the process so that it can react.
    pub fn signal(&self, signal: Signal) {
        // These fail only if the process has exited, or belongs to another user.
        let _ = kill_process(self.pid, signal);
        let _ = kill_process(self.pid, Signal::CONT);
    }
}

/// The processes of one command.
#[derive(Default)]
pub struct Tree {
    /// The program's process group.
    pub group: Option<Pid>,
    /// The sentinel, which is not part of the command.
    pub sentinel: Option<Pid>,
    /// Leaves out the processes of other sessions.
    pub excludes_daemons: bool,
    unrelated: HashSet<Identity>,
    /// Wrappers that were asked to end another user's process.
    relays: HashSet<Identity>,
}

impl Tree {
    /// Excludes the current descendants, such as the sidecar in `sidecar & exec cluster-gossip`.
    pub fn of_future_children() -> Tree {
        let unrelated = Tree::default().list().iter().flatten().map(Process::identity).collect();
        Tree { unrelated, ..Tree::default() }
    }

    /// Lists the processes, parents first. Returns `None` if the system cannot list them.
    pub fn list(&self) -> Option<Vec<Process>> {
        // The IDs in a `/proc` that was mounted for another PID namespace are meaningless here.
        if !cfg!(target_os = "linux")
            || fs::read_link("/proc/self").ok()?.to_str()? != std::process::id().to_string()
        {
            return None;
        }
        let mut children: HashMap<Pid, Vec<Process>> = HashMap::new();
        let entries = fs::read_dir("/proc").ok()?;
        let mut all: Vec<Process> =
            entries.filter_map(|entry| Process::read(&entry.ok()?)).collect();
        if self.excludes_daemons {
            let session = all.iter().find(|process| process.pid == getpid())?.session;
            all.retain(|process| process.session == session);
        }
        for process in all {
            if Some(process.pid) != self.sentinel && !self.unrelated.contains(&process.identity()) {
                children.entry(process.parent).or_default().push(process);
            }
        }
        let (mut found, mut next) = (children.remove(&getpid()).unwrap_or_default(), 0);
        while let Some(parent) = found.get(next) {
            found.extend(children.remove(&parent.pid).unwrap_or_default());
            next += 1;
        }
        Some(found)
    }

    pub fn is_empty(&self) -> bool {
        match self.list() {
            Some(processes) => processes.is_empty(),
            None => self.group.is_none_or(|group| test_kill_process_group(group).is_err()),
        }
    }

    pub fn signal_group(&self, signal: Signal) {
        if let Some(group) = self.group {
            // This fails only if the processes have exited, or belong to another user.
            let _ = kill_process_group(group, signal);
        }
    }

    /// Sends SIGKILL to all processes. Repeat it until none remain, because they may be forking.
    /// Returns a process that this user is not permitted to kill, if there is one.
    pub fn kill(&mut self) -> Option<Process> {
        let Some(processes) = self.list() else {
            self.signal_group(Signal::KILL);
            return None;
        };
        let (protected, killable): (Vec<Process>, Vec<Process>) =
            processes.iter().partition(|each| test_kill_process(each.pid) == Err(Errno::PERM));
        if protected.is_empty() && killable.iter().any(|process| process.group == self.group) {
            // This is atomic, so no process in the group can react to the death of another.
            self.signal_group(Signal::KILL);
        }
        for process in killable {
            if protected.iter().all(|child| child.parent != process.pid) {
                process.signal(Signal::KILL);
            } else if self.relays.insert(process.identity()) {
                // Only this wrapper can reach its child. sudo takes SIGALRM as the command's
                // timeout, and escalates to SIGKILL.
                process.signal(if process.name() == "sudo" { Signal::ALARM } else { Signal::TERM });
            }
        }
        protected.first().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_with_parentheses_does_not_shift_the_fields() {
        let stat = "9 (a) S 1 (b) S 7 8 7 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 555 0 0 0 0 0 0 0 0 0 0 \
                    16384 2 0";
        let process = Process::parse(getpid(), stat).unwrap();
        assert_eq!((process.parent.as_raw_pid(), process.start_time), (7, 555));
        assert!(process.ignores(Signal::TERM) && !process.ignores(Signal::INT));
    }
}
