//! The task of a node: passes inputs to the engine and carries out its outputs, until the node is
//! closed.

#![allow(clippy::disallowed_methods, reason = "sleeps until the engine's next timer")]

use std::cell::RefCell;
use std::future::Future;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::runtime::host::clock;
use crate::runtime::host::panics::caught;
use crate::runtime::net::inbox::Input;
use crate::runtime::net::tasks::Tasks;
use crate::runtime::net::udp::Udp;
use crate::runtime::task::node_core::{Core, DRAIN, Shared};
use crate::runtime::task::state_file;
use crate::runtime::task::wake_flag::WakeFlag;
use crate::time::Time;

/// Maximum number of datagrams, and of other inputs, in one turn, so that the other nodes of the
/// process get theirs.
const DATAGRAMS: usize = 64;
const INPUTS: usize = 16;
/// Maximum number of datagrams in a turn whose outputs did not fit, so that incoming packets do not
/// starve.
const DATAGRAMS_BUSY: usize = 8;
/// Maximum time for datagrams after a turn that has left some. With equal turns, the busiest node
/// of a process would fall seconds behind, and the others would accuse it.
const CATCH_UP_TIME: Duration = Duration::from_millis(20);
/// Maximum size of a datagram in bytes.
const BUFFER: usize = 64 << 10;

thread_local! {
    /// The receive buffer of a worker thread, shared by the nodes that it serves.
    static RECEIVED: RefCell<Vec<u8>> = RefCell::new(vec![0; BUFFER]);
}

/// The parts of a node that only its task uses.
pub(crate) struct Driver {
    pub shared: Arc<Shared>,
    pub udp: Arc<Udp>,
    pub tasks: Arc<Tasks>,
    pub inbox: mpsc::Receiver<Input>,
}

/// Runs the node until it is closed, then ends it; also after a panic.
pub(crate) async fn run(driver: Driver) {
    let (shared, tasks) = (driver.shared.clone(), driver.tasks.clone());
    if let Err(panic) = polled(Box::pin(drive(driver))).await {
        shared.fail(&format!("the node's task has died: {panic}"));
    }
    if shared.keeper.detect_loss() {
        // The keeper ends the node. This task would close numbers that may name other files.
        return std::future::pending().await;
    }
    if let Ok(Some(write)) = caught(|| shared.remember()) {
        let _ = timeout(state_file::DISK_WAIT, write.ended()).await;
    }
    tasks.end().await;
    // An engine that panicked may panic again while it is dropped.
    let core = shared.core.lock().take();
    let _ = caught(move || drop(core));
    if let Some(flush) = shared.tracer.end() {
        let _ = flush.ended().await;
    }
    shared.task_ended();
}

/// Polls `future`; a panic becomes an error with its text.
fn polled<T>(
    mut future: Pin<Box<impl Future<Output = T>>>,
) -> impl Future<Output = Result<T, String>> {
    std::future::poll_fn(move |context| match caught(|| future.as_mut().poll(context)) {
        Ok(Poll::Pending) => Poll::Pending,
        Ok(Poll::Ready(value)) => Poll::Ready(Ok(value)),
        Err(panic) => Poll::Ready(Err(panic)),
    })
}

async fn drive(mut driver: Driver) {
    let shared = driver.shared.clone();
    let mut deadline = Instant::now();
    let mut timer = pin!(sleep_until(deadline));
    let mut woken = pin!(shared.signals.task_woken());
    // Most turns are for datagrams. The flag shows whether there may be anything else.
    let others = WakeFlag::new().await;
    let mut first = None;
    loop {
        shared.signals.wake_async_callers();
        let round = RECEIVED.with_borrow_mut(|buffer| driver.round(buffer, first.take(), &others));
        if shared.is_closing() {
            return shared.depart();
        }
        if shared.store.is_frozen() {
            woken.as_mut().await;
            woken.set(shared.signals.task_woken());
            others.set();
            continue;
        }
        if others.is_set() && driver.tasks.reap() {
            panic!("a task of its streams or look-ups has panicked");
        }
        if round.more {
            tokio::task::yield_now().await;
            continue;
        }
        let next = Instant::from_std(clock::instant_of(round.now, round.next));
        // Moving a timer is expensive.
        if next != deadline {
            deadline = next;
            // After a `reset` to a later time, the event loop would still wake at the former one.
            timer.set(sleep_until(deadline));
            others.set();
        }
        let other = others.wait(|context| {
            if woken.as_mut().poll(context).is_ready() {
                woken.set(shared.signals.task_woken());
                return Poll::Ready(None);
            }
            match timer.as_mut().poll(context) {
                Poll::Ready(()) => Poll::Ready(None),
                Poll::Pending => driver.inbox.poll_recv(context),
            }
        });
        tokio::select! {
            result = driver.udp.readable() => {
                if result.is_err() {
                    // The event loop is ending; the node will be closed as well.
                    sleep(Duration::from_millis(5)).await;
                }
            }
            input = other => first = input,
        }
    }
}

/// The result of one turn.
struct Round {
    now: Time,
    /// Whether there may be more to do now.
    more: bool,
    /// The engine's next timeout.
    next: Time,
}

impl Driver {
    /// One turn, with a bounded amount of work. Carries out all outputs after each input.
    fn round(&mut self, buffer: &mut [u8], first: Option<Input>, others: &WakeFlag) -> Round {
        let shared = &self.shared;
        let store = &*shared.store;
        // A busy node would otherwise keep API calls out for many turns.
        shared.core.let_others_in();
        let mut guard = shared.core.lock();
        let mut now = clock::now();
        let Some(core) = guard.as_mut().filter(|_| !store.is_frozen()) else {
            return Round { now, more: false, next: Time::NEVER };
        };
        core.note_sleep(now);
        // The last turn, or a call of the host, may have had more outputs than fit.
        let mut more = core.drain(store, now, DRAIN);
        for (to, report) in self.udp.reports() {
            shared.stats.udp_unreachable.one();
            core.engine.handle_report(now, to, report);
            more |= core.drain(store, now, DRAIN);
        }
        // Before timers and new entries, because answers and signs of load may wait in the socket.
        let until = if core.backlog_since.is_some() { now + CATCH_UP_TIME } else { now };
        more |= self.receive(core, buffer, now, more);
        // Streams and results of connections have a quota for each turn, so they end the wait.
        while core.backlog_since.is_some() && now < until && self.inbox.is_empty() {
            now = clock::now();
            more |= self.receive(core, buffer, now, core.engine.has_output());
        }
        if shared.signals.take_dirty() {
            core.engine.handle_dirty(now);
            more |= core.drain(store, now, DRAIN);
        }
        if core.engine.next_timeout() <= now {
            core.engine.handle_timeout(now);
            more |= core.drain(store, now, DRAIN);
        }
        let waiting = std::iter::from_fn(|| others.is_set().then(|| self.inbox.try_recv().ok())?);
        for input in first.into_iter().chain(waiting).take(INPUTS) {
            let large = core.handle(store, now, input);
            more |= core.drain(store, now, DRAIN);
            if large {
                // Bulk data must not delay datagrams.
                more = true;
                break;
            }
        }
        debug_assert!(more || !core.engine.has_output(), "outputs must not wait for an input");
        Round { now, more, next: core.engine.next_timeout() }
    }

    /// Passes the waiting datagrams to the engine, fewer if the node is `busy` sending. Returns
    /// whether there may be more to do.
    fn receive(&self, core: &mut Core, buffer: &mut [u8], now: Time, busy: bool) -> bool {
        let (store, stats) = (&*self.shared.store, &self.shared.stats);
        let mut more = busy;
        if let Some(since) = core.backlog_since {
            core.engine.note_backlog(now, since);
        }
        for received in 0.. {
            // The rest stays in the socket's buffer, which bounds it.
            if received >= if more { DATAGRAMS_BUSY } else { DATAGRAMS } {
                core.backlog_since.get_or_insert(now);
                return true;
            }
            match self.udp.try_receive(buffer) {
                Ok((n, from)) => {
                    stats.udp_received_packets.one();
                    stats.udp_received_bytes.add(n);
                    core.note_clocks();
                    core.engine.handle_datagram(now, from, &buffer[..n]);
                    more |= core.drain(store, now, DRAIN);
                }
                Err(e) if e.kind() == std::io::ErrorKind::WouldBlock => break,
                // Some systems report here that an earlier packet was refused.
                Err(_) => stats.udp_receive_errors.one(),
            }
        }
        core.backlog_since = None;
        more
    }
}
