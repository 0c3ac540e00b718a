//! The threads that all nodes of this process share: workers, and a tokio runtime for streams and
//! look-ups. The first node to open starts them, the last to end stops them.

use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime};

use crate::error::{Error, Result, Status};
use crate::lock::Mutex;
use crate::runtime::host::keeper::Keeper;
use crate::runtime::host::panics::caught;
use crate::runtime::host::worker::{self, Seat, Worker};
use crate::runtime::host::{exit, fork, signals};
use crate::store::members::contacts::Contacts;

/// Maximum time to wait for the runtime's threads at its end. They end at once, because calls that
/// block have threads of their own.
const END_WAIT: Duration = Duration::from_secs(1);

/// The runtime, the workers and their keeper. Dropping this ends them without waiting. Dropping a
/// bare runtime waits, or panics where waiting is forbidden.
struct EventLoop {
    /// `None` once it has ended.
    running: Option<(Runtime, JoinHandle<()>)>,
    handle: Handle,
    /// Also those that have ended and are not joined yet.
    workers: Mutex<Vec<(Weak<Worker>, JoinHandle<()>)>>,
    workers_max: usize,
    keeper: Arc<Keeper>,
    contacts: Arc<Contacts>,
}

type Pool = Weak<EventLoop>;

static POOL: fork::PerProcess<Mutex<Pool>> = fork::PerProcess::new();

/// A share in the runtime. Dropping the last one ends the runtime without waiting for its threads.
pub(crate) struct PoolRef(Arc<EventLoop>);

/// Takes a share in the runtime; starts it, for up to `worker_threads` workers, if there is none.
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
    let runtime = make(keeper.clone()).inspect_err(|_| keeper.stop())?;
    let event_loop = Arc::new(EventLoop {
        handle: runtime.handle().clone(),
        running: Some((runtime, thread)),
        workers: Mutex::default(),
        workers_max: worker_threads,
        keeper,
        contacts: Arc::default(),
    });
    *current = Arc::downgrade(&event_loop);
    Ok(PoolRef(event_loop))
}

fn not_started(why: std::io::Error) -> Error {
    Error::new(Status::NoResources, format!("cannot start the library's event loop: {why}"))
        .caused_by(why)
}

fn join(thread: JoinHandle<()>) {
    // Joining panics if the host has ended the thread by other means.
    let _ = caught(|| thread.join());
}

fn make(keeper: Arc<Keeper>) -> Result<Runtime> {
    // The numbers of lost descriptors may name other files, so the thread stops for good.
    let halt_if_lost = move || {
        while keeper.is_lost() {
            std::thread::park();
        }
    };
    let build = || {
        Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("gossip-streams")
            .on_thread_start(worker::serve_nodes)
            .on_thread_park(halt_if_lost.clone())
            .on_thread_unpark(halt_if_lost)
            .enable_io()
            .enable_time()
            .build()
    };
    // tokio panics if the system refuses a thread.
    match signals::with_quiet_mask(|| caught(build)) {
        Ok(built) => built.map_err(not_started),
        Err(_) => Err(Error::new(Status::NoResources, "cannot create the library's threads")),
    }
}

impl PoolRef {
    /// The runtime.
    pub(crate) fn handle(&self) -> &Handle {
        &self.0.handle
    }

    /// Takes a seat at the worker with the fewest nodes. Starts a further one if it may.
    pub(crate) fn seat(&self) -> Result<Seat> {
        let mut workers = self.0.workers.lock();
        workers.extract_if(.., |(_, thread)| thread.is_finished()).for_each(|(_, it)| join(it));
        let busy = || workers.iter().filter_map(|(it, _)| it.upgrade()).filter(|it| it.load() > 0);
        if busy().count() >= self.0.workers_max
            && let Some(seat) = busy().min_by_key(|it| it.load()).and_then(|it| it.seat())
        {
            return Ok(seat);
        }
        let (seat, thread) = Worker::start(self.keeper()).map_err(not_started)?;
        workers.push((seat.worker(), thread));
        Ok(seat)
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
    /// Stops the keeper and the workers, and returns the threads to end. A runtime that has lost
    /// its descriptors is leaked, because it would close their numbers. Workers keep theirs then.
    fn stop(&mut self) -> Option<(Runtime, Vec<JoinHandle<()>>)> {
        let (runtime, keeper) = self.running.take()?;
        if self.keeper.detect_loss() {
            std::mem::forget(runtime);
            return None;
        }
        self.keeper.stop();
        let workers = std::mem::take(&mut *self.workers.lock());
        workers.iter().filter_map(|(it, _)| it.upgrade()).for_each(|worker| worker.stop());
        Some((runtime, workers.into_iter().map(|(_, thread)| thread).chain([keeper]).collect()))
    }

    fn wait(&mut self) {
        if let Some((runtime, threads)) = self.stop() {
            runtime.shutdown_timeout(END_WAIT);
            threads.into_iter().for_each(join);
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
        assert_eq!(name.as_deref(), Some("gossip-streams"));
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
    fn workers_start_when_needed_and_share_the_nodes() {
        let pool = share(pool(), 2).unwrap();
        let loads = || -> Vec<usize> {
            let workers = pool.0.workers.lock();
            let loads = workers.iter().filter_map(|(it, _)| Some(it.upgrade()?.load()));
            loads.filter(|load| *load > 0).collect()
        };
        drop(pool.seat().unwrap());
        let first = pool.seat().unwrap();
        assert_eq!(loads(), [1]);
        let more: Vec<Seat> = (0..3).map(|_| pool.seat().unwrap()).collect();
        assert_eq!(loads(), [2, 2]);
        drop((first, more));
        pool.release_and_wait();
    }

    #[test]
    fn release_inside_host_runtime_waits() {
        let host = Builder::new_current_thread().build().unwrap();
        host.block_on(async { share(pool(), 1).unwrap().release_and_wait() });
    }
}
