//! Futures and streams let other tasks run, although their results are always ready.

use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use cluster_gossip::{Filter, Holders};
use futures_core::Stream;
use tokio::runtime::Builder;

use crate::node::open;

/// More steps than a task may take without a yield.
const STEPS: usize = 300;

#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, SeqCst);
    }
}

/// Repeats `step` in an executor that is not tokio. Returns the number of yields.
fn yields(mut step: impl AsyncFnMut()) -> usize {
    let woken = Arc::new(Woken::default());
    let waker = Waker::from(woken.clone());
    let mut task = pin!(async {
        for _ in 0..STEPS {
            step().await;
        }
    });
    let mut count = 0;
    while task.as_mut().poll(&mut Context::from_waker(&waker)).is_pending() {
        count += 1;
        crate::node::until("the task is woken", || woken.0.swap(false, SeqCst));
    }
    count
}

#[test]
fn each_future_and_stream_yields() {
    let node = open(&[]);
    let seq = node.set("k", 0).unwrap();
    let consensus = node.consensus("k").unwrap();
    let mut changes = node.changes(Filter::entries()).unwrap();
    let next = async || {
        node.set("k", 1).unwrap();
        changes.next_async().await.unwrap();
    };
    assert!(yields(next) > 0);
    let mut stream = changes.into_stream();
    let next = async || {
        node.set("k", 1).unwrap();
        poll_fn(|context| Pin::new(&mut stream).poll_next(context)).await.unwrap();
    };
    assert!(yields(next) > 0);
    assert!(yields(async || node.wait_synced_async().await.unwrap()) > 0);
    assert!(yields(async || node.wait_for_members_async(1).await.unwrap()) > 0);
    assert!(yields(async || drop(consensus.wait_async().await.unwrap())) > 0);
    node.close().unwrap();
    // A loop that ignores errors must not hang the executor either.
    assert!(yields(async || drop(consensus.wait_next_async().await)) > 0);
    assert!(yields(async || drop(node.wait_held_async(seq, Holders::All).await)) > 0);
    assert!(yields(async || drop(node.leave_async().await)) > 0);
    assert!(yields(async || node.close_async().await.unwrap()) > 0);
}

#[test]
fn busy_streams_in_one_select_yield_together() {
    let node = open(&[]);
    let [mut a, mut b] = [(); 2].map(|()| node.changes(Filter::entries()).unwrap());
    let step = async || {
        node.set("k", 1).unwrap();
        tokio::select! {
            _ = a.next_async() => {}
            _ = b.next_async() => {}
        }
    };
    assert!(yields(step) > 0);
}

#[test]
fn timer_of_tokio_fires_beside_a_slow_reader() {
    let node = open(&[]);
    let mut changes = node.changes(Filter::entries()).unwrap();
    let taken = Arc::new(AtomicUsize::new(0));
    let count = taken.clone();
    let read = async move {
        while count.fetch_add(1, SeqCst) < STEPS {
            node.set("k", 1).unwrap();
            changes.next_async().await.unwrap();
            std::thread::sleep(Duration::from_millis(1));
        }
    };
    Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
        tokio::spawn(read);
        tokio::time::sleep(Duration::from_millis(5)).await;
    });
    assert!(taken.load(SeqCst) < STEPS);
}

#[test]
fn executor_inside_a_task_of_tokio_is_woken_after_a_yield() {
    let node = open(&[]);
    let task = async { yields(async || node.wait_synced_async().await.unwrap()) };
    assert!(Builder::new_current_thread().build().unwrap().block_on(task) > 0);
}

#[test]
fn future_that_is_polled_once_succeeds_after_one_that_yielded() {
    let node = open(&[]);
    let context = &mut Context::from_waker(Waker::noop());
    let polls: Vec<_> = (0..STEPS).map(|_| pin!(node.wait_synced_async()).poll(context)).collect();
    assert!(polls.contains(&Poll::Pending));
    assert!(polls.windows(2).all(|pair| pair.iter().any(Poll::is_ready)));
}
