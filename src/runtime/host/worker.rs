//! A thread that drives some nodes: it waits for their datagrams, timers and calls, and gives each
//! of them turns.
//!
//! A node stays with one worker, so an event wakes one thread. docs/adr/0029-own-workers.md says
//! why tokio does not do this.

use std::cell::Cell;
use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Weak};
use std::task::{Wake, Waker};
use std::thread::JoinHandle;
use std::time::Duration;

use mio::{Events, Interest, Poll, Registry, Token};

use crate::collections::hash::HashMap;
use crate::lock::Mutex;
use crate::runtime::host::keeper::Keeper;
use crate::runtime::host::panics::caught;
use crate::runtime::host::{clock, signals};
use crate::time::Time;

/// Names the descriptor with which other threads wake the worker. Seats have the higher tokens.
const BELL: Token = Token(0);

/// Maximum number of events from one system call. The rest comes with the next one.
const EVENTS_MAX: usize = 1024;

/// Minimum time between two checks of the descriptors. The worker is awake for them anyway.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Pause after a wait that has failed, so that a lasting error does not take a whole core.
const ERROR_PAUSE: Duration = Duration::from_millis(5);

thread_local! {
    static SERVES_NODES: Cell<bool> = const { Cell::new(false) };
}

/// Notes that nodes cannot end without this thread.
pub(crate) fn serve_nodes() {
    SERVES_NODES.set(true);
}

/// Whether nodes may need this thread to end. The host's code runs on it only in wakers.
pub(crate) fn serves_nodes() -> bool {
    SERVES_NODES.get()
}

/// Why a task has its turn.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Cause {
    /// Its waker was called, or its time has come.
    pub is_called: bool,
    /// A datagram has arrived at its socket.
    pub is_readable: bool,
    /// Its socket has an error to read.
    pub has_error: bool,
}

impl Cause {
    const CALLED: Cause = Cause { is_called: true, is_readable: false, has_error: false };
    const ANY: Cause = Cause { is_called: true, is_readable: true, has_error: true };
}

/// What a worker drives.
pub(crate) trait Task: Send {
    /// Does a bounded amount of work, and must not panic. Returns the latest time of the next
    /// turn, or `None` to end. A datagram that it leaves in its socket causes no further turn.
    fn turn(&mut self, cause: Cause) -> Option<Time>;

    /// Called after the last turn.
    fn end(self: Box<Self>);
}

/// What other threads have left for the worker.
#[derive(Default)]
struct Mail {
    called: Vec<Token>,
    new: Vec<(Token, Placed)>,
    /// The worker waits in the system, or is about to. Otherwise it needs no system call to wake.
    is_asleep: bool,
    is_stopped: bool,
}

/// The side of a worker that other threads use.
pub(crate) struct Worker {
    mail: Mutex<Mail>,
    bell: mio::Waker,
    registry: Registry,
    keeper: Arc<Keeper>,
    last_token: AtomicUsize,
    tasks: AtomicUsize,
}

impl Worker {
    /// Starts the thread, and returns its first seat. The thread ends when no seat is left, so
    /// that closed nodes keep neither threads nor descriptors.
    pub(crate) fn start(keeper: Arc<Keeper>) -> io::Result<(Seat, JoinHandle<()>)> {
        let poll = Poll::new()?;
        let worker = Arc::new(Worker {
            mail: Mutex::default(),
            bell: mio::Waker::new(poll.registry(), BELL)?,
            registry: poll.registry().try_clone()?,
            keeper,
            last_token: AtomicUsize::new(BELL.0),
            tasks: AtomicUsize::new(1),
        });
        let (own, thread) = (worker.clone(), std::thread::Builder::new());
        let run = move || Turns::default().run(&own, poll);
        let thread = signals::with_quiet_mask(|| thread.name("gossip-worker".into()).spawn(run))?;
        Ok((worker.counted_seat(), thread))
    }

    /// Number of its seats that are taken.
    pub(crate) fn load(&self) -> usize {
        self.tasks.load(SeqCst)
    }

    /// Takes a further seat. `None` if the worker ends.
    pub(crate) fn seat(self: &Arc<Self>) -> Option<Seat> {
        self.tasks.try_update(SeqCst, SeqCst, |taken| (taken > 0).then_some(taken + 1)).ok()?;
        Some(self.counted_seat())
    }

    fn counted_seat(self: &Arc<Self>) -> Seat {
        let token = Token(self.last_token.fetch_add(1, SeqCst) + 1);
        let call = Call { worker: Arc::downgrade(self), token, is_pending: AtomicBool::new(false) };
        Seat { worker: self.clone(), call: Arc::new(call) }
    }

    /// Ends the thread without waiting.
    pub(crate) fn stop(&self) {
        self.post(|mail| mail.is_stopped = true);
    }

    fn post(&self, write: impl FnOnce(&mut Mail)) {
        let mut mail = self.mail.lock();
        write(&mut mail);
        let is_asleep = std::mem::take(&mut mail.is_asleep);
        drop(mail);
        // The number of a lost descriptor may name a file of the host.
        if is_asleep && !self.keeper.is_lost() {
            // Fails only if the host has closed the descriptor. The keeper ends the nodes then.
            let _ = self.bell.wake();
        }
    }
}

/// The waker of a task.
struct Call {
    /// Weak, because the handle of a closed node must not keep descriptors open.
    worker: Weak<Worker>,
    token: Token,
    is_pending: AtomicBool,
}

impl Wake for Call {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.is_pending.swap(true, SeqCst)
            && let Some(worker) = self.worker.upgrade()
        {
            worker.post(|mail| mail.called.push(self.token));
        }
    }
}

/// The place of one task at a worker.
pub(crate) struct Seat {
    worker: Arc<Worker>,
    call: Arc<Call>,
}

impl Seat {
    /// The worker, without keeping its descriptors open.
    pub(crate) fn worker(&self) -> Weak<Worker> {
        Arc::downgrade(&self.worker)
    }

    /// Gives the task a turn whenever a datagram or an error arrives, until the socket is closed.
    pub(crate) fn watch(&self, socket: &mut mio::net::UdpSocket) -> io::Result<()> {
        self.worker.registry.register(socket, self.call.token, Interest::READABLE)
    }

    /// A waker that gives the task a turn.
    pub(crate) fn waker(&self) -> Waker {
        self.call.clone().into()
    }

    /// Gives the task its first turn.
    pub(crate) fn start(self, task: Box<dyn Task>) {
        let (worker, token) = (self.worker.clone(), self.call.token);
        let placed = Placed { task, seat: self, due: Time::NEVER, cause: None };
        worker.post(|mail| mail.new.push((token, placed)));
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        if self.worker.tasks.fetch_sub(1, SeqCst) == 1 {
            self.worker.stop();
        }
    }
}

/// A task that has started.
struct Placed {
    task: Box<dyn Task>,
    seat: Seat,
    due: Time,
    /// `Some` while it waits for its turn.
    cause: Option<Cause>,
}

/// The state of the worker's thread.
#[derive(Default)]
struct Turns {
    tasks: HashMap<Token, Placed>,
    timers: BTreeSet<(Time, Token)>,
    /// The tasks that wait for their turn, in order.
    ready: VecDeque<Token>,
}

impl Turns {
    fn run(mut self, worker: &Worker, mut poll: Poll) {
        serve_nodes();
        let (mut events, mut checked) = (Events::with_capacity(EVENTS_MAX), clock::now());
        loop {
            let waited = poll.poll(&mut events, self.timeout(worker));
            let has_failed = waited.is_err_and(|e| e.kind() != io::ErrorKind::Interrupted);
            let now = clock::now();
            if has_failed || now.since(checked) >= CHECK_INTERVAL {
                checked = now;
                worker.keeper.detect_loss();
            }
            // The numbers of lost descriptors may name other files, so the worker stops for good.
            while worker.keeper.is_lost() {
                std::thread::park();
            }
            if has_failed {
                #[expect(clippy::disallowed_methods, reason = "timers need the wait that fails")]
                std::thread::sleep(ERROR_PAUSE);
            }
            for event in &events {
                let (is_readable, has_error) = (event.is_readable(), event.is_error());
                self.mark(event.token(), Cause { is_called: false, is_readable, has_error });
            }
            if !self.read_mail(worker) {
                return;
            }
            self.mark_due(now);
            // One at a time, so that each task learns of the answers that its timers wait for.
            if let Some(token) = self.ready.pop_front() {
                self.turn(token);
            }
        }
    }

    /// How long the worker may wait for events. If it will, others must wake it from now on.
    fn timeout(&self, worker: &Worker) -> Option<Duration> {
        if !self.ready.is_empty() {
            return Some(Duration::ZERO);
        }
        let timeout = self.timers.first().map(|(due, _)| due.since(clock::now()));
        let mut mail = worker.mail.lock();
        let has_mail = !mail.called.is_empty() || !mail.new.is_empty() || mail.is_stopped;
        mail.is_asleep = !has_mail && timeout != Some(Duration::ZERO);
        if mail.is_asleep { timeout } else { Some(Duration::ZERO) }
    }

    /// Returns false if the worker is to stop.
    fn read_mail(&mut self, worker: &Worker) -> bool {
        let mut mail = worker.mail.lock();
        mail.is_asleep = false;
        for (token, placed) in mail.new.drain(..) {
            self.tasks.insert(token, placed);
            // Its events until now were dropped.
            self.mark(token, Cause::ANY);
        }
        for token in mail.called.drain(..) {
            self.mark(token, Cause::CALLED);
        }
        !mail.is_stopped
    }

    fn mark_due(&mut self, now: Time) {
        while let Some(&(_, token)) = self.timers.first().filter(|(due, _)| *due <= now) {
            self.timers.pop_first();
            self.tasks.entry(token).and_modify(|placed| placed.due = Time::NEVER);
            self.mark(token, Cause::CALLED);
        }
    }

    /// Lets a task wait for a turn. Does nothing for one that has ended.
    fn mark(&mut self, token: Token, more: Cause) {
        let Some(placed) = self.tasks.get_mut(&token) else { return };
        if placed.cause.is_none() {
            self.ready.push_back(token);
        }
        let cause = placed.cause.get_or_insert_default();
        cause.is_called |= more.is_called;
        cause.is_readable |= more.is_readable;
        cause.has_error |= more.has_error;
    }

    fn turn(&mut self, token: Token) {
        let Some(placed) = self.tasks.get_mut(&token) else { return };
        let cause = placed.cause.take().unwrap_or_default();
        if cause.is_called {
            // A swap, so that the task sees all that its callers have written until now.
            placed.seat.call.is_pending.swap(false, SeqCst);
        }
        let next = placed.task.turn(cause);
        if next == Some(placed.due) {
            return;
        }
        self.timers.remove(&(placed.due, token));
        placed.due = next.unwrap_or(Time::NEVER);
        if placed.due != Time::NEVER {
            self.timers.insert((placed.due, token));
        } else if next.is_none()
            && let Some(Placed { task, seat, .. }) = self.tasks.remove(&token)
        {
            drop(seat);
            // A panic must not end the other tasks.
            let _ = caught(|| task.end());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, Sender, channel};

    use super::*;

    /// Reports each turn, and returns what its function says.
    struct Probe<F>(Sender<Option<Cause>>, F);

    impl<F: FnMut() -> Option<Time> + Send> Task for Probe<F> {
        fn turn(&mut self, cause: Cause) -> Option<Time> {
            let next = self.1();
            let _ = self.0.send(Some(cause));
            next
        }

        fn end(self: Box<Self>) {
            let _ = self.0.send(None);
        }
    }

    fn probe(
        seat: Seat,
        next: impl FnMut() -> Option<Time> + Send + 'static,
    ) -> Receiver<Option<Cause>> {
        let (sender, turns) = channel();
        seat.start(Box::new(Probe(sender, next)));
        turns
    }

    fn with_worker(test: impl FnOnce(&Arc<Worker>)) {
        let (keeper, _) = Keeper::start().unwrap();
        let (first, thread) = Worker::start(keeper.clone()).unwrap();
        let worker = first.worker.clone();
        test(&worker);
        worker.stop();
        thread.join().unwrap();
        keeper.stop();
    }

    #[test]
    fn no_call_is_lost_beside_a_task_that_is_always_busy() {
        for is_beside in [false, true] {
            with_worker(|worker| {
                let _busy = is_beside.then(|| probe(worker.seat().unwrap(), || Some(clock::now())));
                let seat = worker.seat().unwrap();
                let waker = seat.waker();
                // Before the start.
                waker.wake_by_ref();
                let turns = probe(seat, || Some(Time::NEVER));
                for _ in 0..1000 {
                    assert!(turns.recv().unwrap().unwrap().is_called);
                    waker.wake_by_ref();
                }
            });
        }
    }

    #[test]
    fn task_has_a_turn_at_its_time_and_frees_its_seat_at_its_end() {
        with_worker(|worker| {
            let due = clock::now() + Duration::from_millis(20);
            let turns = probe(worker.seat().unwrap(), move || (clock::now() < due).then_some(due));
            assert!(turns.iter().take_while(Option::is_some).count() <= 2);
            assert_eq!(worker.load(), 1);
        });
    }

    #[test]
    fn worker_ends_with_its_last_seat() {
        let (keeper, _) = Keeper::start().unwrap();
        let (first, thread) = Worker::start(keeper.clone()).unwrap();
        let worker = first.worker.clone();
        let turns = probe(worker.seat().unwrap(), || None);
        drop(first);
        thread.join().unwrap();
        assert!(turns.iter().last().unwrap().is_none(), "the task was ended");
        assert!(worker.seat().is_none());
        keeper.stop();
    }

    #[test]
    fn only_a_datagram_makes_a_turn_readable() {
        with_worker(|worker| {
            let mut socket = mio::net::UdpSocket::bind(([127, 0, 0, 1], 0).into()).unwrap();
            let seat = worker.seat().unwrap();
            seat.watch(&mut socket).unwrap();
            let waker = seat.waker();
            let turns = probe(seat, || Some(Time::NEVER));
            turns.recv().unwrap();
            socket.send_to(b"x", socket.local_addr().unwrap()).unwrap();
            let cause = turns.recv().unwrap().unwrap();
            assert!(cause.is_readable && !cause.is_called);
            waker.wake();
            let cause = turns.recv().unwrap().unwrap();
            assert!(cause.is_called && !cause.is_readable);
        });
    }
}
