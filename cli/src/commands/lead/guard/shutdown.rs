//! Chooses the processes that get a stop signal, so that each is asked once.
//!
//! For example, in `sh -c 'celery worker; echo done'`, the shell gets it,
//! and so does Celery's main process, because shells do not forward signals. Celery's pool
//! processes do not, so they finish their tasks. They would get it if Celery exited before them.

use std::collections::{HashMap, HashSet};

use rustix::process::{Pid, Signal, getpid, kill_process};

use super::tree::{Identity, Process, Tree};
use crate::commands::lead::job::StopMode;

const SHELLS: [&str; 12] =
    ["sh", "ash", "bash", "busybox", "csh", "dash", "fish", "ksh", "ksh93", "mksh", "tcsh", "zsh"];

fn may_forward(process: &Process, signal: Signal) -> bool {
    !process.ignores(signal) && !SHELLS.contains(&process.name().as_str())
}

/// The processes that a signal from another sender has reached.
#[derive(Clone, Copy, PartialEq)]
pub enum Reach {
    Group,
    All,
}

#[derive(Default)]
pub struct Shutdown {
    /// The processes that were asked to stop, and whether each could notice the signal.
    asked: HashMap<Identity, bool>,
    /// Replaces `asked` on systems that cannot list processes.
    is_group_asked: bool,
}

impl Shutdown {
    /// Records a signal from another sender, so that it is not repeated.
    pub fn record(&mut self, tree: &Tree, signal: Signal, reach: Reach) {
        self.is_group_asked = true;
        for process in tree.list().unwrap_or_default() {
            let is_reached = reach == Reach::All || process.group == tree.group;
            // A process may ignore SIGTERM by now because it is already shutting down.
            if is_reached && (signal == Signal::TERM || !process.ignores(signal)) {
                self.asked.entry(process.identity()).or_insert(true);
            }
        }
    }

    /// Signals the guard's children that have not been asked yet, and their descendants according
    /// to `mode`. `program` is the main process, if it is still running.
    pub fn ask(&mut self, tree: &Tree, program: Option<Pid>, signal: Signal, mode: StopMode) {
        let Some(processes) = tree.list() else {
            if self.is_group_asked {
                return;
            }
            match program.filter(|_| mode == StopMode::Main) {
                Some(pid) => _ = kill_process(pid, signal),
                None => {
                    self.is_group_asked = true;
                    tree.signal_group(signal);
                }
            }
            return tree.signal_group(Signal::CONT);
        };
        let mut parents = HashSet::from([getpid()]);
        for process in processes {
            let is_selected = mode == StopMode::All || parents.contains(&process.parent);
            // Skipping a shell that was asked earlier spares the commands of its trap.
            if !is_selected || self.asked.contains_key(&process.identity()) {
                continue;
            }
            if mode == StopMode::Auto && !may_forward(&process, signal) {
                parents.insert(process.pid);
            }
            process.signal(signal);
            // A script's background jobs ignore SIGINT, so they still need SIGTERM later.
            if signal == Signal::TERM || !process.ignores(signal) {
                self.asked.insert(process.identity(), !process.ignores(signal));
            }
        }
    }

    pub fn has_asked(&self, pid: Pid) -> bool {
        self.asked.keys().any(|(asked, _)| *asked == pid)
    }

    /// Whether waiting is pointless, because all of the guard's children ignore SIGTERM.
    pub fn is_ignored(&self, tree: &Tree) -> bool {
        let has_ignored = |process: &Process| self.asked.get(&process.identity()) == Some(&false);
        let is_child = |process: &&Process| process.parent == getpid();
        tree.list().is_some_and(|all| all.iter().filter(is_child).all(has_ignored))
    }
}
