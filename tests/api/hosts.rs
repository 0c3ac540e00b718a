//! What Rust hosts do to a node: runtimes inside runtimes, cancelled futures, panics, any order of
//! drops.

use std::cell::RefCell;
use std::future::Future;
use std::pin::pin;
use std::sync::{Arc, mpsc};
use std::task::{Context, Wake, Waker};
use std::thread;
use std::time::Duration;

use cluster_gossip::{
    Changes, Config, ErrorKind, Event, EventKinds, Filter, Node, NodeState, Subscription, Value,
};
use tokio::runtime::{Builder, Runtime};

const LONG: Duration = Duration::from_secs(60);

fn open() -> Node {
    Node::open(&Config::new().cluster("hosts").bind("127.0.0.1:0")).unwrap()
}

fn runtimes() -> [Runtime; 2] {
    [Builder::new_current_thread(), Builder::new_multi_thread()]
        .map(|mut builder| builder.enable_all().build().unwrap())
}

#[test]
fn nodes_live_and_end_inside_any_runtime() {
    for runtime in runtimes() {
        let left = runtime.block_on(async {
            // The blocking calls work as well, each as the last of the process or not.
            let node = open();
            node.on_change(EventKinds::ENTRIES, |_| {}).unwrap().detach();
            node.set("k", 1).unwrap();
            node.leave(None).unwrap();
            node.close().unwrap();
            drop(open());
            let left = open();
            let waiting = left.clone();
            tokio::spawn(async move { waiting.wait_for_members_async(2).await });
            tokio::task::yield_now().await;
            left
        });
        // Drops the task that waits.
        drop(runtime);
        left.close().unwrap();
    }
}

#[test]
fn callback_may_run_a_runtime() {
    let [current, host] = runtimes();
    let node = open();
    let (tx, rx) = mpsc::channel();
    let (own, handle) = (node.clone(), host.handle().clone());
    let subscription = node.on_change(Filter::entries().key("k"), move |_| {
        let of_host = handle.block_on(async { own.wait_synced_async().await });
        let of_callback = current.block_on(own.wait_for_members_async(1));
        // Would wait for this callback. The node stays open.
        let closed = current.block_on(own.close_async()).map_err(|e| e.kind());
        assert_eq!(closed, Err(ErrorKind::WouldDeadlock));
        tx.send((of_host, of_callback)).unwrap();
    });
    node.set("k", 1).unwrap();
    assert!(matches!(rx.recv_timeout(LONG), Ok((Ok(()), Ok(())))));
    subscription.unwrap().end().unwrap();
    node.close().unwrap();
}

/// A future that is polled once and dropped, just as an event arrives.
#[test]
fn cancelled_futures_lose_no_event() {
    const SETS: u64 = 20_000;
    let node = open();
    let mut changes = node.changes(Filter::entries().key("n")).unwrap();
    let writer = {
        let node = node.clone();
        thread::spawn(move || (1..=SETS).for_each(|n| _ = node.set("n", n as i64).unwrap()))
    };
    let (mut counted, mut last) = (0, None);
    while counted < SETS {
        let mut context = Context::from_waker(Waker::noop());
        let polled = pin!(changes.next_async()).poll(&mut context);
        let event = match polled {
            std::task::Poll::Ready(event) => event,
            // So that a lost event fails the test instead of hanging it.
            std::task::Poll::Pending if writer.is_finished() => changes.next_timeout(LONG),
            std::task::Poll::Pending => continue,
        };
        let Some(Event::EntryChanged(entry)) = event else { panic!("{event:?} after {counted}") };
        counted += entry.changes();
        last = entry.value();
    }
    assert_eq!((counted, last), (SETS, Some(Value::Int(SETS as i64))));
    writer.join().unwrap();
    // A leave goes on without its future.
    drop(pin!(node.leave_async()).poll(&mut Context::from_waker(Waker::noop())));
    node.leave(Some(LONG)).unwrap();
}

/// The library wakes tasks in the midst of writes, and in the task of a node.
#[test]
fn panicking_waker_costs_only_its_own_wakeup() {
    struct Panics;

    impl Wake for Panics {
        fn wake(self: Arc<Self>) {
            panic!("on purpose");
        }
    }

    struct Wakes(mpsc::Sender<()>);

    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            let _ = self.0.send(());
        }
    }

    let (tx, woken) = mpsc::channel();
    // The good waker comes second, so that a panic of the first would cost its wake-up too.
    let wakers = [Waker::from(Arc::new(Panics)), Waker::from(Arc::new(Wakes(tx)))];
    let node = open();
    let seed = node.address().unwrap().to_string();
    let mut streams = [(); 2].map(|()| node.changes(Filter::entries().key("k")).unwrap());
    for (changes, waker) in streams.iter_mut().zip(&wakers) {
        let polled = pin!(changes.next_async()).poll(&mut Context::from_waker(waker));
        assert!(polled.is_pending());
    }
    node.set("k", 1).unwrap();
    woken.recv_timeout(LONG).unwrap();

    let mut waits = [(); 2].map(|()| Box::pin(node.wait_for_members_async(2)));
    for (wait, waker) in waits.iter_mut().zip(&wakers) {
        assert!(wait.as_mut().poll(&mut Context::from_waker(waker)).is_pending());
    }
    let config = Config::new().cluster("hosts").bind("127.0.0.1:0").seeds([seed]);
    let other = Node::open(&config).unwrap();
    woken.recv_timeout(LONG).unwrap();
    node.wait_for_members(2, Some(LONG)).unwrap();
    // The state follows the members.
    let joins = |_| {
        thread::sleep(Duration::from_millis(1));
        node.state() == NodeState::Joined
    };
    assert!((0..60_000).any(joins), "{:?}", node.state());
    drop(waits);
    other.close().unwrap();
    node.close().unwrap();
}

/// Handles in the thread-local variables of a thread are dropped while the thread ends, when others
/// of its variables are gone. A panic there would abort the process.
#[test]
fn handles_may_be_dropped_at_the_end_of_a_thread() {
    thread_local! {
        static HELD: RefCell<Option<(Subscription, Node, Changes)>> = const { RefCell::new(None) };
    }
    let (tx, rx) = mpsc::channel();
    thread::spawn(move || {
        HELD.with_borrow_mut(|held| {
            let node = open();
            let callback = node.on_change(EventKinds::MEMBERS, move |event| drop(tx.send(event)));
            let changes = node.changes(Filter::members().initial()).unwrap();
            *held = Some((callback.unwrap(), node, changes));
        });
    })
    .join()
    .unwrap();
    // The callback is gone, and with it the sender.
    while rx.recv_timeout(LONG).is_ok() {}
    assert_eq!(rx.try_recv().unwrap_err(), mpsc::TryRecvError::Disconnected);
}

/// The library writes log lines in the midst of its work.
#[test]
fn panicking_subscriber_of_tracing_does_not_end_the_node() {
    struct Panics;

    impl tracing::Subscriber for Panics {
        fn enabled(&self, _: &tracing::Metadata<'_>) -> bool {
            true
        }
        fn new_span(&self, _: &tracing::span::Attributes<'_>) -> tracing::span::Id {
            tracing::span::Id::from_u64(1)
        }
        fn record(&self, _: &tracing::span::Id, _: &tracing::span::Record<'_>) {}
        fn record_follows_from(&self, _: &tracing::span::Id, _: &tracing::span::Id) {}
        fn event(&self, _: &tracing::Event<'_>) {
            panic!("on purpose");
        }
        fn enter(&self, _: &tracing::span::Id) {}
        fn exit(&self, _: &tracing::span::Id) {}
    }

    tracing::subscriber::with_default(Panics, || {
        let node = open();
        node.set("k", 1).unwrap();
        node.leave(Some(LONG)).unwrap();
        node.close().unwrap();
    });
}

#[test]
fn what_outlives_its_node_says_so() {
    let node = open();
    let mut changes = node.changes(EventKinds::NODE_STATE).unwrap();
    let subscription = node.on_change(EventKinds::ENTRIES, |_| panic!("on purpose")).unwrap();
    let other = node.clone();
    node.set("k", 1).unwrap();
    node.close().unwrap();
    drop(node);
    assert!(matches!(changes.by_ref().last(), Some(Event::Closed(_))));
    assert_eq!(subscription.end().unwrap_err().kind(), ErrorKind::NotFound);
    assert_eq!(other.set("k", 1).unwrap_err().kind(), ErrorKind::Closed);
    other.close().unwrap();
}
