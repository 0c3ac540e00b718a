//! The thread that acts for the nodes of an event loop when the process exits, or when the host has
//! closed the library's file descriptors.
//!
//! The exiting thread cannot act itself: it has no thread-local variables any more, and a signal
//! handler may have called `exit` while the thread holds a lock of the library or of `malloc`.

#![allow(clippy::disallowed_methods, reason = "deadline of the exiting thread")]

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use crate::lock::{Condvar, Mutex};
use crate::runtime::host::fork::{Canary, PerProcess};
use crate::runtime::host::panics::caught;
use crate::runtime::host::signals;

/// Interval between checks of the descriptors. Long, because each check wakes an idle process.
/// Workers check more often, and calls that close or drive a node check at once.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Time for which an exit keeps a loss of the descriptors from the tenants.
const EXIT_TIME: Duration = Duration::from_secs(1);

/// Minimum time for which an exit waits for the notices, because `leave_timeout` may be 0.
const EXIT_WAIT_MIN: Duration = Duration::from_millis(100);

/// Maximum of that time. A closed node may have had a much longer `leave_timeout`.
const EXIT_WAIT_MAX: Duration = Duration::from_secs(5);

/// A node, as the keeper sees it.
pub(crate) trait Tenant: Send + Sync {
    /// The process exits.
    fn on_exit(&self);
    /// All tenants have handled the exit. For work that may wait for the host or the network.
    fn after_exit(&self) {}
    /// The event loop has lost its descriptors, and runs no task any more.
    fn on_lost(self: Arc<Self>);
}

/// The state that the keepers of a process share with the exiting thread.
#[derive(Default)]
struct Process {
    lock: Mutex<()>,
    bell: Condvar,
    is_exiting: AtomicBool,
    /// Number of keepers that an exit waits for.
    on_duty: AtomicUsize,
    exit_wait_ms: AtomicU64,
    /// A child of `vfork` shares this state, and no handler of `fork` runs for it.
    pid: AtomicU32,
}

static PROCESS: PerProcess<Process> = PerProcess::new();

/// Guard: an exit waits while this exists.
struct Duty(&'static Process);

impl Drop for Duty {
    fn drop(&mut self) {
        self.0.on_duty.fetch_sub(1, SeqCst);
    }
}

/// Waits until all tenants have handled the exit. Takes no lock and allocates nothing. A forked
/// child has none of its parent's tenants.
#[cfg(any(target_os = "linux", target_os = "macos"))]
pub(crate) extern "C" fn at_exit() {
    let Some(process) = PROCESS.existing().filter(|p| p.pid.load(SeqCst) == std::process::id())
    else {
        return;
    };
    let start = std::time::Instant::now();
    // Read again and again, because a flush extends it.
    let wait = || Duration::from_millis(process.exit_wait_ms.load(SeqCst));
    process.is_exiting.store(true, SeqCst);
    while process.on_duty.load(SeqCst) > 0 && start.elapsed() < wait() {
        // Repeated, because a keeper may miss a notification that comes without the lock.
        process.bell.notify_all();
        signals::uncancelled(|| std::thread::sleep(Duration::from_micros(200)));
    }
    // A later destructor may open a node.
    process.is_exiting.store(false, SeqCst);
}

/// The keeper of one event loop.
pub(crate) struct Keeper {
    process: &'static Process,
    /// `None` once the keeper was stopped.
    canary: Mutex<Option<Canary>>,
    is_lost: AtomicBool,
    /// `None` once the tenants were notified of the loss.
    tenants: Mutex<Option<Vec<Weak<dyn Tenant>>>>,
}

impl Keeper {
    /// Starts the thread, which runs until [`Keeper::stop`] or the loss of the descriptors.
    pub(crate) fn start() -> io::Result<(Arc<Keeper>, JoinHandle<()>)> {
        let process = PROCESS.get(Process::default);
        let keeper = Arc::new(Keeper {
            process,
            canary: Mutex::new(Some(Canary::new()?)),
            is_lost: AtomicBool::new(false),
            tenants: Mutex::new(Some(Vec::new())),
        });
        process.pid.store(std::process::id(), SeqCst);
        process.on_duty.fetch_add(1, SeqCst);
        let (running, duty) = (keeper.clone(), Duty(process));
        let thread = std::thread::Builder::new().name("gossip-keeper".into());
        let thread = signals::with_quiet_mask(|| thread.spawn(move || running.run(duty)))?;
        Ok((keeper, thread))
    }

    /// Ends the thread without waiting.
    pub(crate) fn stop(&self) {
        *self.canary.lock() = None;
        self.ring();
    }

    /// Adds a tenant, without keeping it alive.
    pub(crate) fn add(&self, tenant: Arc<dyn Tenant>) {
        if let Some(tenants) = self.tenants.lock().as_mut() {
            tenants.retain(|other| other.strong_count() > 0);
            return tenants.push(Arc::downgrade(&tenant));
        }
        tenant.on_lost();
    }

    /// Lets an exit wait this long for a tenant that is blocked, within the limits above.
    pub(crate) fn allow_at_exit(&self, wait: Duration) {
        let wait_ms = wait.clamp(EXIT_WAIT_MIN, EXIT_WAIT_MAX).as_millis() as u64;
        self.process.exit_wait_ms.fetch_max(wait_ms, SeqCst);
    }

    /// Lets the exit in progress wait this much longer, for work that tenants do one at a time.
    pub(crate) fn add_to_exit(&self, wait: Duration) {
        self.process.exit_wait_ms.fetch_add(wait.as_millis() as u64, SeqCst);
    }

    /// Lets the exit in progress wait for a flush that takes up to `timeout`, and for its report.
    pub(crate) fn extend_exit(&self, timeout: Duration) {
        let wait_ms = (timeout + EXIT_TIME).as_millis() as u64;
        self.process.exit_wait_ms.fetch_max(wait_ms, SeqCst);
    }

    /// Whether the descriptors are known to be lost.
    pub(crate) fn is_lost(&self) -> bool {
        self.is_lost.load(SeqCst)
    }

    /// Checks with a system call whether the descriptors are lost. If so, the thread notifies the
    /// tenants.
    pub(crate) fn detect_loss(&self) -> bool {
        if self.canary.lock().as_ref().is_some_and(Canary::is_gone) {
            self.is_lost.store(true, SeqCst);
            self.ring();
        }
        self.is_lost()
    }

    fn ring(&self) {
        let _lock = self.process.lock.lock();
        self.process.bell.notify_all();
    }

    fn run(&self, duty: Duty) {
        let mut duty = Some(duty);
        while !self.detect_loss() {
            if self.process.is_exiting.load(SeqCst)
                && let Some(_duty) = duty.take()
            {
                let tenants = self.tenants.lock().clone();
                notify(tenants.clone(), |tenant| tenant.on_exit());
                notify(tenants, |tenant| tenant.after_exit());
            }
            let lock = self.process.lock.lock();
            if self.canary.lock().is_none() {
                return;
            }
            if !self.is_lost() {
                drop(self.process.bell.wait_for(lock, CHECK_INTERVAL));
            }
        }
        if self.process.is_exiting.load(SeqCst) {
            // Lets the process end first, because a failure would cause errors and callbacks.
            drop(duty);
            std::thread::sleep(EXIT_TIME);
        }
        let tenants = self.tenants.lock().take();
        notify(tenants, Tenant::on_lost);
    }
}

fn notify(tenants: Option<Vec<Weak<dyn Tenant>>>, call: impl Fn(Arc<dyn Tenant>)) {
    for tenant in tenants.iter().flatten().filter_map(Weak::upgrade) {
        // A panic must not cost the other tenants their turn.
        let _ = caught(|| call(tenant));
    }
}
