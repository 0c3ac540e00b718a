//! Makes futures and streams yield to their executor, although their results are ready.
//!
//! A task that always finds a result would keep timers and other tasks from running. tokio's own
//! budget does not serve here: other executors have none, and one that runs inside a task of tokio
//! would never be woken. The budget belongs to the thread, so that all streams in one `select!`
//! yield together.
#![allow(clippy::disallowed_methods, reason = "time slice of the host's task")]

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use crate::runtime::host::waker::guarded;

/// Maximum number of results between two yields; the same as for the channels of tokio.
const RESULTS_MAX: u32 = 128;

/// Time after which a thread yields with fewer results. A count is not enough, because executors
/// poll a task that has woken itself many times before they check their timers: tokio 61 times.
const SLICE: Duration = Duration::from_millis(1);

/// Number of results that come in any case, so that slow work does not yield for each one.
const RESULTS_MIN: u32 = 2;

thread_local! {
    /// Time of the first result since this thread has yielded, and the number of results.
    static SPENT: Cell<Option<(Instant, u32)>> = const { Cell::new(None) };
}

/// What one future or stream did at its last poll.
#[derive(Debug, Default)]
pub(super) struct Turn {
    has_waited: bool,
    has_yielded: bool,
}

impl Turn {
    /// Notes that there is no result yet.
    pub(super) fn note_wait(&mut self) {
        self.has_waited = true;
    }

    /// Whether a result may be returned now. If not, the task is woken, and the next call agrees.
    pub(super) fn poll(&mut self, context: &Context<'_>) -> Poll<()> {
        self.renew();
        let (since, results) = SPENT.get().unwrap_or_else(|| (Instant::now(), 0));
        let is_spent = results >= RESULTS_MAX || results >= RESULTS_MIN && since.elapsed() >= SLICE;
        if !std::mem::take(&mut self.has_waited) && is_spent {
            self.has_yielded = true;
            guarded(context.waker()).wake();
            return Poll::Pending;
        }
        SPENT.set(Some((since, results.saturating_add(1))));
        Poll::Ready(())
    }

    fn renew(&mut self) {
        if std::mem::take(&mut self.has_yielded) {
            SPENT.set(None);
        }
    }
}

/// A caller that polls each future only once would otherwise never get a result again.
impl Drop for Turn {
    fn drop(&mut self) {
        self.renew();
    }
}

/// Completes with the result of `future`, after a yield if one is due.
pub(super) async fn in_turn<T>(future: impl Future<Output = T>) -> T {
    let (mut future, mut turn) = (pin!(future), Turn::default());
    let result = poll_fn(|context| {
        let polled = future.as_mut().poll(context);
        if polled.is_pending() {
            turn.note_wait();
        }
        polled
    })
    .await;
    poll_fn(|context| turn.poll(context)).await;
    result
}
