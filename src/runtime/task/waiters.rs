//! Callers that wait for the same changes: threads on a condition variable, async callers on a
//! `Notify`. Nothing polls.

#![allow(clippy::disallowed_methods, reason = "deadline of a waiting caller")]

use std::future::{Future, poll_fn};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering, fence};
use std::task::Context;
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use crate::lock::{Condvar, Mutex};
use crate::runtime::host::waker::guarded;

/// Callers that are woken together.
#[derive(Debug, Default)]
pub(super) struct Waiters {
    /// Number of changes so far.
    steps: Mutex<u64>,
    stepped: Condvar,
    stepped_async: Notify,
    /// Number of async callers, and whether their wake-up is already arranged.
    async_callers: AtomicUsize,
    wakes_async: AtomicBool,
}

/// Counts an async caller until it is dropped.
struct Caller<'a>(&'a AtomicUsize);

impl Drop for Caller<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Waiters {
    /// Wakes the threads. Returns whether the caller must arrange [`Waiters::wake_async`].
    pub(super) fn wake_threads(&self) -> bool {
        *self.steps.lock() += 1;
        self.stepped.notify_all();
        fence(Ordering::SeqCst);
        self.async_callers.load(Ordering::Relaxed) > 0
            && !self.wakes_async.swap(true, Ordering::AcqRel)
    }

    /// Wakes the async callers. Hold no lock, because a waker may poll its caller at once.
    pub(super) fn wake_async(&self) {
        // A swap, to synchronize with each thread that has found the wake-up already arranged.
        self.wakes_async.swap(false, Ordering::AcqRel);
        self.stepped_async.notify_waiters();
    }

    /// Waits until `look` returns a value. Returns `None` after `timeout`: zero looks once, `None`
    /// waits for ever.
    pub(super) fn wait<T>(
        &self,
        timeout: Option<Duration>,
        mut look: impl FnMut() -> Option<T>,
    ) -> Option<T> {
        let deadline = timeout.and_then(|t| Instant::now().checked_add(t));
        loop {
            let seen = *self.steps.lock();
            // Without the lock, because `wake_threads` is called under locks that `look` may take.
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

    /// Completes when `look` returns a value. May be dropped at any time.
    pub(super) async fn wait_async<T>(&self, mut look: impl FnMut() -> Option<T>) -> T {
        self.async_callers.fetch_add(1, Ordering::Relaxed);
        let _counted = Caller(&self.async_callers);
        // So that `wake_threads` counts this caller, or `look` sees the change.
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
