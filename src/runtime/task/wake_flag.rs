//! Polls futures only after they have woken their task.
//!
//! A task with several futures does not know which one has woken it. To poll all of them reads
//! memory that is rarely in the processor's cache.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

/// Shows whether a group of futures may be ready. It belongs to the task that has made it.
pub(crate) struct WakeFlag(Arc<Flag>);

struct Flag {
    is_set: AtomicBool,
    task: Waker,
}

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.is_set.store(true, Ordering::SeqCst);
        self.task.wake_by_ref();
    }
}

impl WakeFlag {
    /// A flag of the present task. It is set.
    pub(crate) async fn new() -> WakeFlag {
        let task = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
        WakeFlag(Arc::new(Flag { is_set: AtomicBool::new(true), task }))
    }

    /// False if all futures were pending at their last poll, and none has woken the task since.
    pub(crate) fn is_set(&self) -> bool {
        self.0.is_set.load(Ordering::SeqCst)
    }

    /// Sets the flag. Necessary after a future of the group was replaced, or polled elsewhere.
    pub(crate) fn set(&self) {
        self.0.is_set.store(true, Ordering::SeqCst);
    }

    /// Completes when `poll` is ready, and calls it only while the flag is set. The futures that
    /// it polls must outlive this one.
    pub(crate) async fn wait<T>(&self, mut poll: impl FnMut(&mut Context<'_>) -> Poll<T>) -> T {
        poll_fn(|_| {
            if !self.0.is_set.swap(false, Ordering::SeqCst) {
                return Poll::Pending;
            }
            let result = poll(&mut Context::from_waker(&self.0.clone().into()));
            if result.is_ready() {
                self.set();
            }
            result
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;
    use tokio::task::yield_now;

    use super::*;

    #[tokio::test]
    async fn wait_polls_only_after_a_wake_up() {
        let (flag, mut polls) = (WakeFlag::new().await, 0);
        let (sender, mut receiver) = mpsc::channel(2);
        let mut poll = |context: &mut Context<'_>| {
            polls += 1;
            receiver.poll_recv(context)
        };
        for _ in 0..5 {
            tokio::select! {
                biased;
                _ = flag.wait(&mut poll) => panic!("nothing was sent"),
                () = yield_now() => assert!(!flag.is_set()),
            }
        }
        // One wake-up for two messages.
        tokio::spawn(async move { [1, 2].map(|n| sender.try_send(n).unwrap()) });
        assert_eq!([flag.wait(&mut poll).await, flag.wait(&mut poll).await], [Some(1), Some(2)]);
        assert_eq!(polls, 3);
    }
}
