//! The tokio runtime that all nodes of this process share. The first node to open starts it, the
//! last to end stops it.

use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime};

use crate::error::{Error, Result, Status};
use crate::lock::Mutex;
use crate::runtime::host::keeper::Keeper;
use crate::runtime::host::panics::caught;
use crate::runtime::host::{exit, fork, signals};
use crate::store::members::contacts::Contacts;

/// Maximum time to wait for the runtime's threads at its end. They end at once, because calls that
/// block have threads of their own.
const END_WAIT: Duration = Duration::from_secs(1);

/// The runtime and its keeper. Dropping this ends both without waiting. Dropping a bare runtime
/// waits, or panics where waiting is forbidden.
struct EventLoop {
    /// `None` once it has ended.
    running: Option<(Runtime, JoinHandle<()>)>,
    handle: Handle,
    keeper: Arc<Keeper>,
    contacts: Arc<Contacts>,
}

type Pool = Weak<EventLoop>;

static POOL: fork::PerProcess<Mutex<Pool>> = fork::PerProcess::new();

/// A share in the runtime. Dropping the last one ends the runtime without waiting for its threads.
pub(crate) struct PoolRef(Arc<EventLoop>);

/// Takes a share in the runtime; starts it with `worker_threads` workers if there is none.
pub(crate) fn acquire(worker_threads: usize) -> Result<PoolRef> {
    share(POOL.get(Mutex::default), worker_threads)
}

fn share(pool: &'static Mutex<Pool>, worker_threads: usize) -> Result<PoolRef> {
    let mut current = pool.lock();
    if let Some(event_loop) = current.upgrade().filter(|it| !it.keeper.detect_loss()) {
        return Ok(PoolRef(event_loop));
    }
    exit::link();
    let (keeper, thread) = Keeper::start().map_err(not_started)?;
    let runtime = make(worker_threads, keeper.clone()).inspect_err(|_| keeper.stop())?;
    let event_loop = Arc::new(EventLoop {
        handle: runtime.handle().clone(),
        running: Some((runtime, thread)),
        keeper,
        contacts: Arc::default(),
    });
    *current = Arc::downgrade(&event_loop);
    Ok(PoolRef(event_loop))
}

fn not_started(why: std::io::Error) -> Error {
    Error::new(Status::NoResources, format!("the library's event loop cannot be started: {why}"))
        .caused_by(why)
}

fn make(worker_threads: usize, keeper: Arc<Keeper>) -> Result<Runtime> {
    // The numbers of lost descriptors may name other files, so the workers stop for good.
    let halt_if_lost = move || {
        while keeper.is_lost() {
            std::thread::park();
        }
    };
    let build = || {
        Builder::new_multi_thread()
            .worker_threads(worker_threads.max(1))
            .thread_name("gossip-worker")
            .on_thread_park(halt_if_lost.clone())
            .on_thread_unpark(halt_if_lost)
            .enable_io()
            .enable_time()
            .build()
    };
    // tokio panics if the system refuses a thread.
    match signals::with_quiet_mask(|| caught(build)) {
        Ok(built) => built.map_err(not_started),
        Err(_) => Err(Error::new(
            Status::NoResources,
            "the operating system refuses the library's threads",
        )),
    }
}

impl PoolRef {
    /// The runtime.
    pub(crate) fn handle(&self) -> &Handle {
        &self.0.handle
    }

    /// The keeper of the runtime.
    pub(crate) fn keeper(&self) -> Arc<Keeper> {
        self.0.keeper.clone()
    }

    /// The contacts of members, shared by all nodes of this process.
    pub(crate) fn contacts(&self) -> Arc<Contacts> {
        self.0.contacts.clone()
    }

    /// Releases the share. If it is the last one, waits for the runtime's threads, at most
    /// [`END_WAIT`].
    pub(crate) fn release_and_wait(self) {
        let Some(mut runtime) = Arc::into_inner(self.0) else { return };
        if Handle::try_current().is_ok() {
            // tokio panics if a thread of one runtime, the host's, waits for the end of another; a
            // new thread may wait.
            let thread = std::thread::Builder::new().name("gossip-end".into());
            if let Ok(thread) = signals::with_quiet_mask(|| thread.spawn(move || runtime.wait())) {
                let _ = thread.join();
            }
        } else {
            runtime.wait();
        }
    }
}

impl EventLoop {
    /// Stops the keeper, and returns the threads to end. A runtime that has lost its descriptors is
    /// leaked, because it would close their numbers.
    fn stop(&mut self) -> Option<(Runtime, JoinHandle<()>)> {
        let (runtime, keeper) = self.running.take()?;
        if self.keeper.detect_loss() {
            std::mem::forget(runtime);
            return None;
        }
        self.keeper.stop();
        Some((runtime, keeper))
    }

    fn wait(&mut self) {
        if let Some((runtime, keeper)) = self.stop() {
            runtime.shutdown_timeout(END_WAIT);
            // Joining panics if the host has ended the thread by other means.
            let _ = caught(|| keeper.join());
        }
    }
}

impl Drop for EventLoop {
    fn drop(&mut self) {
        if let Some((runtime, _)) = self.stop() {
            runtime.shutdown_background();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A pool for one test, because other tests share the one of the process.
    fn pool() -> &'static Mutex<Pool> {
        Box::leak(Box::default())
    }

    #[test]
    fn shares_end_and_restart_one_runtime() {
        let pool = pool();
        let a = share(pool, 2).unwrap();
        let b = share(pool, 7).unwrap();
        assert_eq!(a.handle().id(), b.handle().id());
        let name = a.handle().clone().block_on(async {
            tokio::spawn(async { std::thread::current().name().map(str::to_owned) }).await.unwrap()
        });
        assert_eq!(name.as_deref(), Some("gossip-worker"));
        let id = a.handle().id();
        drop(a);
        // From a task of the runtime itself, as a node's task does.
        let handle = b.handle().clone();
        let (tx, rx) = std::sync::mpsc::channel();
        handle.spawn(async move {
            drop(b);
            let _ = tx.send(());
        });
        let _ = rx.recv();
        let c = share(pool, 1).unwrap();
        assert_ne!(c.handle().id(), id);
        c.release_and_wait();
    }

    #[test]
    fn release_inside_host_runtime_waits() {
        let host = Builder::new_current_thread().build().unwrap();
        host.block_on(async { share(pool(), 1).unwrap().release_and_wait() });
    }
}
