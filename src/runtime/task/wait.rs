//! Decides whom a change of a node wakes: its task, or the callers that wait for that change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::Notify;

use crate::lock::Mutex;
use crate::runtime::host::signals;
use crate::runtime::task::waiters::Waiters;
use crate::store::Waker;

/// Wakes the task of a node, and the callers that wait for the node.
#[derive(Debug)]
pub(crate) struct Signals {
    /// Whether own entries wait for the engine.
    dirty: AtomicBool,
    /// Wakes the task.
    task: std::task::Waker,
    /// The callers that wait for anything but a request.
    node: Arc<Waiters>,
    /// The callers of each request and their number, by watch ID. A reply wakes only its own.
    requests: Mutex<BTreeMap<u64, (Arc<Waiters>, usize)>>,
    /// The waiters whose async callers the task is to wake, and whether there are any.
    due: Mutex<Vec<Arc<Waiters>>>,
    wakes_async: AtomicBool,
    /// Wakes the task that saves the shared values.
    saver: Notify,
}

/// Keeps the waiters of a request registered until its last caller is done.
struct RequestWait<'a> {
    signals: &'a Signals,
    watch: u64,
    waiters: Arc<Waiters>,
}

impl RequestWait<'_> {
    fn new(signals: &Signals, watch: u64) -> RequestWait<'_> {
        let mut requests = signals.requests.lock();
        let (waiters, callers) = requests.entry(watch).or_default();
        *callers += 1;
        RequestWait { signals, watch, waiters: waiters.clone() }
    }
}

impl Drop for RequestWait<'_> {
    fn drop(&mut self) {
        let mut requests = self.signals.requests.lock();
        match requests.get_mut(&self.watch) {
            Some((_, callers @ 2..)) => *callers -= 1,
            _ => drop(requests.remove(&self.watch)),
        }
    }
}

impl Signals {
    /// `task` wakes the task.
    pub(crate) fn new(task: std::task::Waker) -> Signals {
        Signals {
            dirty: AtomicBool::new(false),
            task,
            node: Arc::default(),
            requests: Mutex::default(),
            due: Mutex::default(),
            wakes_async: AtomicBool::new(false),
            saver: Notify::new(),
        }
    }

    /// Wakes the task, because an API call has driven the engine or the node is closing.
    pub(crate) fn wake_task(&self) {
        self.task.wake_by_ref();
    }

    /// The waker of the task.
    pub(crate) fn task(&self) -> &std::task::Waker {
        &self.task
    }

    /// Whether own entries were written since the last call.
    pub(crate) fn take_dirty(&self) -> bool {
        // A swap is expensive on a cache line that writers share, and most wake-ups are not theirs.
        self.dirty.load(Ordering::Relaxed) && self.dirty.swap(false, Ordering::AcqRel)
    }

    /// Wakes the async callers if something has changed. Called by the task, which holds no lock: a
    /// waker may poll the caller at once, and that takes locks of the store.
    pub(crate) fn wake_async_callers(&self) {
        if self.wakes_async.load(Ordering::Relaxed)
            && self.wakes_async.swap(false, Ordering::AcqRel)
        {
            let due = std::mem::take(&mut *self.due.lock());
            due.iter().for_each(|waiters| waiters.wake_async());
        }
    }

    /// Wakes all callers now: the task has ended, or is about to. Not under a lock.
    pub(crate) fn wake_all(&self) {
        for waiters in self.request_waiters().iter().chain([&self.node]) {
            waiters.wake_threads();
            waiters.wake_async();
        }
    }

    /// Waits until `look` returns a value. Returns `None` after `timeout`: zero looks once, `None`
    /// waits for ever.
    pub(crate) fn wait<T>(
        &self,
        timeout: Option<Duration>,
        look: impl FnMut() -> Option<T>,
    ) -> Option<T> {
        self.node.wait(timeout, look)
    }

    /// Like [`Signals::wait`], but looks only when this request ends or the node's state changes.
    pub(crate) fn wait_for_request<T>(
        &self,
        watch: u64,
        timeout: Option<Duration>,
        look: impl FnMut() -> Option<T>,
    ) -> Option<T> {
        RequestWait::new(self, watch).waiters.wait(timeout, look)
    }

    /// Completes when `is_due` holds. Only for the task that saves the shared values.
    pub(crate) async fn wait_as_saver(&self, is_due: impl Fn() -> bool) {
        while !is_due() {
            self.saver.notified().await;
        }
    }

    /// Completes when `look` returns a value. May be dropped at any time.
    pub(crate) async fn wait_async<T>(&self, look: impl FnMut() -> Option<T>) -> T {
        self.node.wait_async(look).await
    }

    /// [`Signals::wait_for_request`] without blocking the thread.
    pub(crate) async fn wait_for_request_async<T>(
        &self,
        watch: u64,
        look: impl FnMut() -> Option<T>,
    ) -> T {
        RequestWait::new(self, watch).waiters.wait_async(look).await
    }

    fn request_waiters(&self) -> Vec<Arc<Waiters>> {
        self.requests.lock().values().map(|(waiters, _)| waiters.clone()).collect()
    }

    /// Leaves the async callers to the task, so it may be called under a lock.
    fn wake(&self, waiters: &Arc<Waiters>) {
        if waiters.wake_threads() {
            self.due.lock().push(waiters.clone());
            if !self.wakes_async.swap(true, Ordering::AcqRel) {
                signals::uncancelled(|| self.wake_task());
            }
        }
    }
}

impl Waker for Signals {
    fn wake_engine(&self) {
        if !self.dirty.swap(true, Ordering::AcqRel) {
            signals::uncancelled(|| self.wake_task());
        }
    }

    fn wake_saver(&self) {
        signals::uncancelled(|| self.saver.notify_one());
    }

    fn progress(&self) {
        self.wake(&self.node);
    }

    fn wake_request(&self, watch: u64) {
        let found = self.requests.lock().get(&watch).cloned();
        if let Some((waiters, _)) = found {
            self.wake(&waiters);
        }
    }

    fn wake_all_requests(&self) {
        self.request_waiters().iter().for_each(|waiters| self.wake(waiters));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::AtomicU32;

    /// Stands for the task.
    #[derive(Default)]
    struct Task(Notify);

    impl std::task::Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.notify_one();
        }
    }

    fn signals() -> (Arc<Signals>, Arc<Task>) {
        let task = Arc::new(Task::default());
        (Arc::new(Signals::new(task.clone().into())), task)
    }

    #[test]
    fn a_wait_ends_when_it_holds_or_when_its_time_is_over() {
        let (signals, _) = signals();
        let value = Arc::new(AtomicU32::new(0));
        let look = |v: &AtomicU32| (v.load(Ordering::SeqCst) >= 3).then_some("three");
        assert_eq!(signals.wait(Some(Duration::ZERO), || look(&value)), None);
        assert_eq!(signals.wait(Some(Duration::from_millis(5)), || look(&value)), None);
        let waiters: Vec<_> = (0..3)
            .map(|_| {
                let (signals, value) = (signals.clone(), value.clone());
                std::thread::spawn(move || signals.wait(None, || look(&value)))
            })
            .collect();
        for _ in 0..3 {
            value.fetch_add(1, Ordering::SeqCst);
            signals.progress();
        }
        for waiter in waiters {
            assert_eq!(waiter.join().unwrap(), Some("three"));
        }
        assert_eq!(signals.wait(Some(Duration::ZERO), || look(&value)), Some("three"));
    }

    #[test]
    fn an_async_wait_misses_no_step() {
        let (signals, task) = signals();
        let value = Arc::new(AtomicU32::new(0));
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(2).build().unwrap();
        let node = signals.clone();
        runtime.spawn(async move {
            loop {
                task.0.notified().await;
                node.wake_async_callers();
            }
        });
        runtime.block_on(async {
            for n in 1..=1000 {
                let (s, v) = (signals.clone(), value.clone());
                let step = tokio::spawn(async move {
                    v.store(n, Ordering::SeqCst);
                    s.progress();
                });
                signals.wait_async(|| (value.load(Ordering::SeqCst) == n).then_some(())).await;
                step.await.unwrap();
            }
        });
    }

    #[test]
    fn request_wait_is_woken_only_by_its_own_request_or_the_node_state() {
        let (signals, _) = signals();
        let looks = AtomicU32::new(0);
        let mut wait = Box::pin(signals.wait_for_request_async(1, || {
            looks.fetch_add(1, Ordering::SeqCst);
            None::<()>
        }));
        let mut count_looks = || {
            signals.wake_async_callers();
            let mut context = std::task::Context::from_waker(std::task::Waker::noop());
            assert!(wait.as_mut().poll(&mut context).is_pending());
            looks.load(Ordering::SeqCst)
        };
        assert_eq!(count_looks(), 1);
        signals.progress();
        signals.wake_request(2);
        assert_eq!(count_looks(), 1);
        // A second caller that gives up does not unregister the first.
        signals.wait_for_request(1, Some(Duration::ZERO), || None::<()>);
        signals.wake_request(1);
        assert_eq!(count_looks(), 2);
        signals.wake_all_requests();
        assert_eq!(count_looks(), 3);
        drop(wait);
        assert!(signals.requests.lock().is_empty());
    }

    #[test]
    fn dirty_is_said_once_until_it_is_taken() {
        let (signals, _) = signals();
        assert!(!signals.take_dirty());
        signals.wake_engine();
        signals.wake_engine();
        assert!(signals.take_dirty());
        assert!(!signals.take_dirty());
    }
}
