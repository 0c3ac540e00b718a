//! Waits for a condition of a node: threads on a condition variable, async hosts on a `Notify`.
//! Nothing polls.

#![allow(clippy::disallowed_methods, reason = "deadline of a waiting caller")]

use std::future::{Future, poll_fn};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering, fence};
use std::task::Context;
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use crate::lock::{Condvar, Mutex};
use crate::runtime::host::signals;
use crate::runtime::host::waker::guarded;
use crate::store::Waker;

/// Wakes the task of a node, and the callers that wait for the node.
#[derive(Debug)]
pub(crate) struct Signals {
    /// Whether own entries wait for the engine.
    dirty: AtomicBool,
    /// Wakes the task.
    task: std::task::Waker,
    /// Number of changes that a caller may wait for.
    steps: Mutex<u64>,
    stepped: Condvar,
    stepped_async: Notify,
    /// Number of async callers, and whether the task is to wake them.
    async_callers: AtomicUsize,
    wakes_async: AtomicBool,
    /// Wakes the task that saves the shared values.
    saver: Notify,
}

/// Counts an async caller until it is dropped.
struct Caller<'a>(&'a AtomicUsize);

impl Drop for Caller<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Signals {
    /// `task` wakes the task.
    pub(crate) fn new(task: std::task::Waker) -> Signals {
        Signals {
            dirty: AtomicBool::new(false),
            task,
            steps: Mutex::new(0),
            stepped: Condvar::new(),
            stepped_async: Notify::new(),
            async_callers: AtomicUsize::new(0),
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
            self.stepped_async.notify_waiters();
        }
    }

    /// Wakes all callers now: the task has ended, or is about to. Not under a lock.
    pub(crate) fn wake_all(&self) {
        *self.steps.lock() += 1;
        self.stepped.notify_all();
        self.stepped_async.notify_waiters();
    }

    /// Waits until `look` returns a value. Returns `None` after `timeout`: zero looks once, `None`
    /// waits for ever.
    pub(crate) fn wait<T>(
        &self,
        timeout: Option<Duration>,
        mut look: impl FnMut() -> Option<T>,
    ) -> Option<T> {
        let deadline = timeout.and_then(|t| Instant::now().checked_add(t));
        loop {
            let seen = *self.steps.lock();
            // Without the lock, because `progress` is called under locks that `look` may take.
            if let Some(found) = look() {
                return Some(found);
            }
            let mut steps = self.steps.lock();
            while *steps == seen {
                let Some(deadline) = deadline else {
                    steps = self.stepped.wait(steps);
                    continue;
                };
                let left = deadline.saturating_duration_since(Instant::now());
                if left.is_zero() {
                    drop(steps);
                    return look();
                }
                steps = self.stepped.wait_for(steps, left).0;
            }
        }
    }

    /// Completes when `is_due` holds. Only for the task that saves the shared values.
    pub(crate) async fn wait_as_saver(&self, is_due: impl Fn() -> bool) {
        while !is_due() {
            self.saver.notified().await;
        }
    }

    /// Completes when `look` returns a value. May be dropped at any time.
    pub(crate) async fn wait_async<T>(&self, mut look: impl FnMut() -> Option<T>) -> T {
        self.async_callers.fetch_add(1, Ordering::Relaxed);
        let _counted = Caller(&self.async_callers);
        // So that `progress` counts this caller, or `look` sees the change.
        fence(Ordering::SeqCst);
        loop {
            let stepped = self.stepped_async.notified();
            let mut stepped = std::pin::pin!(stepped);
            stepped.as_mut().enable();
            if let Some(found) = look() {
                return found;
            }
            poll_fn(|context| {
                let waker = guarded(context.waker());
                stepped.as_mut().poll(&mut Context::from_waker(&waker))
            })
            .await;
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
        *self.steps.lock() += 1;
        self.stepped.notify_all();
        fence(Ordering::SeqCst);
        if self.async_callers.load(Ordering::Relaxed) > 0
            && !self.wakes_async.swap(true, Ordering::AcqRel)
        {
            signals::uncancelled(|| self.wake_task());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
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
    fn dirty_is_said_once_until_it_is_taken() {
        let (signals, _) = signals();
        assert!(!signals.take_dirty());
        signals.wake_engine();
        signals.wake_engine();
        assert!(signals.take_dirty());
        assert!(!signals.take_dirty());
    }
}
