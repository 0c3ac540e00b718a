//! SIGINT, SIGTERM and SIGHUP, for the commands that have no signal handling of their own.
//!
//! A member that a signal kills counts as crashed. So once a command has joined, a signal makes it
//! leave first, and only then takes its default effect, which keeps the exit status that scripts
//! expect. A command that has work to finish takes over with [`Interrupt::catch`].

use std::ffi::c_int;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use cluster_gossip::Node;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;

use crate::failure::{Failure, Outcome};

/// Interval at which a waiting command checks for a signal.
pub const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Interval at which the watcher thread checks for a signal. It is short, because the command
/// continues its work until then.
const WATCH_INTERVAL: Duration = Duration::from_millis(5);

/// Whether a signal terminates PID 1 immediately. Cleared once the command has a cluster to leave.
static EXITS_AS_INIT: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| Arc::new(true.into()));

/// The number of the latest SIGINT or SIGTERM, or 0.
static STOP_SIGNAL: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// The number of SIGHUP once it has arrived, or 0.
static HANGUP_SIGNAL: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// Locked by a thread that terminates the process, so that no other thread exits first.
static MEMBERSHIP: Mutex<Membership> = Mutex::new(Membership { node: None, is_caught: false });

struct Membership {
    node: Option<Node>,
    /// Whether the command handles SIGINT and SIGTERM, and chooses their exit status.
    is_caught: bool,
}

impl Membership {
    fn lock() -> MutexGuard<'static, Membership> {
        MEMBERSHIP.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Leaves and terminates the process, if a signal has arrived that decides its exit status.
    fn obey_signal(&self) {
        let stop = received(&STOP_SIGNAL).filter(|_| !self.is_caught);
        let Some(signal) = stop.or_else(|| received(&HANGUP_SIGNAL)) else { return };
        // The process ends even if the departure is not acknowledged.
        let _ = self.node.as_ref().map(|node| node.leave(None));
        terminate(signal);
    }
}

fn received(signal: &AtomicUsize) -> Option<c_int> {
    c_int::try_from(signal.load(Ordering::SeqCst)).ok().filter(|number| *number != 0)
}

fn record(signal: c_int, target: &Arc<AtomicUsize>) -> Outcome {
    flag::register_usize(signal, target.clone(), signal as usize).map(drop).map_err(install_failed)
}

fn install_failed(error: std::io::Error) -> Failure {
    Failure::Other(format!("cannot install signal handlers: {error}"))
}

/// The kernel delivers only signals with a handler to PID 1.
fn is_init() -> bool {
    std::process::id() == 1
}

/// Records the signals that would kill the process. A handler for an ignored signal would undo
/// `nohup`, or let Ctrl-C reach a background job of a script.
#[cfg(unix)]
fn record_fatal_signals() -> Outcome {
    use crate::output::terminal::is_ignored;
    use signal_hook::consts::SIGHUP;

    for signal in [SIGINT, SIGTERM].into_iter().filter(|signal| !is_ignored(*signal)) {
        record(signal, &STOP_SIGNAL)?;
    }
    if is_init() || is_ignored(SIGHUP) { Ok(()) } else { record(SIGHUP, &HANGUP_SIGNAL) }
}

#[cfg(windows)]
fn record_fatal_signals() -> Outcome {
    record(SIGINT, &STOP_SIGNAL)
}

/// Ends the process as the signal would without a handler.
#[cfg(unix)]
fn terminate(signal: c_int) -> ! {
    if !is_init() {
        let _ = signal_hook::low_level::emulate_default_handler(signal);
    }
    signal_hook::low_level::exit(128 + signal)
}

#[cfg(windows)]
fn terminate(_signal: c_int) -> ! {
    std::process::exit(windows_sys::Win32::Foundation::STATUS_CONTROL_C_EXIT)
}

/// Lets SIGINT and SIGTERM terminate PID 1.
pub fn emulate_default_as_init() -> Outcome {
    if is_init() {
        for signal in [SIGINT, SIGTERM] {
            flag::register_conditional_shutdown(signal, 128 + signal, EXITS_AS_INIT.clone())
                .map_err(install_failed)?;
        }
    }
    Ok(())
}

/// Opens the command's member, which leaves before a signal terminates the process.
pub fn leave_on_signal(open: impl FnOnce() -> Outcome<Node>) -> Outcome<Node> {
    // The cluster may know the member before `open` returns.
    record_fatal_signals()?;
    EXITS_AS_INIT.store(false, Ordering::SeqCst);
    let node = open()?;
    Membership::lock().node = Some(node.clone());
    std::thread::spawn(|| {
        loop {
            std::thread::sleep(WATCH_INTERVAL);
            let membership = Membership::lock();
            if membership.is_caught {
                break;
            }
            membership.obey_signal();
        }
    });
    Ok(node)
}

/// Call this when the command has ended, before its failure is reported: leaving at a signal makes
/// the command's calls fail. Does not return if the signal decides the exit status.
pub fn finish() {
    let mut membership = Membership::lock();
    membership.obey_signal();
    membership.is_caught = true;
    membership.node = None;
}

/// Lets a member finish its work after a signal, and leave by itself.
pub struct Interrupt(());

impl Interrupt {
    /// Takes over the signals for the rest of the process. SIGHUP still decides the exit status.
    pub fn catch() -> Outcome<Interrupt> {
        let mut membership = Membership::lock();
        // Work must not begin after a signal that the watcher has not seen yet.
        membership.obey_signal();
        membership.is_caught = true;
        // This includes a signal that the parent process has ignored.
        [SIGINT, SIGTERM].into_iter().try_for_each(|signal| record(signal, &STOP_SIGNAL))?;
        Ok(Interrupt(()))
    }

    pub fn is_received(&self) -> bool {
        received(&STOP_SIGNAL).or_else(|| received(&HANGUP_SIGNAL)).is_some()
    }
}
