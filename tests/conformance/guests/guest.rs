//! The Rust program of `test_situations.py`: `guest SITUATION SETTINGS` (`../README.md`).

#![allow(unsafe_code, reason = "calls of libc that std does not have")]

use std::pin::pin;
use std::process::ExitCode;
use std::sync::{Barrier, Mutex, OnceLock, mpsc};
use std::task::{Context, Poll, Waker};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use cluster_gossip::{Config, ErrorKind, Event, EventKinds, Filter, Node};

unsafe extern "C" {
    safe fn quick_exit(status: libc::c_int) -> !;
}

/// Not dropped at exit, because threads use it until the process ends.
static NODE: OnceLock<Node> = OnceLock::new();

fn node() -> &'static Node {
    NODE.get().expect("set by main")
}

fn everything() -> Filter {
    Filter::new(EventKinds::ENTRIES | EventKinds::MEMBERS | EventKinds::NODE).initial()
}

fn open_another() -> Result<Node, cluster_gossip::Error> {
    Node::open(&Config::new().cluster("another").bind("127.0.0.1:0"))
}

extern "C" fn leave_and_close() {
    let _ = node().leave(None);
    node().close().expect("closing again is no error");
}

extern "C" fn close_in_callback() {
    assert_eq!(node().close().map_err(|e| e.kind()), Err(ErrorKind::WouldDeadlock));
}

fn call_back(callback: impl FnMut(Event) + Send + 'static) {
    node().on_change(everything(), callback).expect("the node is open").detach();
}

/// Starts threads that are in all kinds of calls until the node is closed.
fn start_threads() {
    thread::spawn(|| while node().set("n", 1).is_ok() && node().get("n").is_ok() {});
    thread::spawn(|| {
        while let Ok(mut changes) = node().changes(everything()) {
            let _ = (changes.next(), node().describe());
        }
    });
    thread::spawn(|| node().changes(everything()).map(Iterator::count));
    thread::spawn(|| node().wait_for_members(1000, None));
}

/// Until a signal, a thread or a callback ends the process.
fn stay() -> ! {
    loop {
        thread::park();
    }
}

fn exit() -> ! {
    std::process::exit(3)
}

fn at_exit(handler: extern "C" fn()) {
    // SAFETY: the handler lives as long as the process and does not unwind into libc.
    assert_eq!(unsafe { libc::atexit(handler) }, 0);
}

extern "C" fn open_and_close() {
    let other = open_another().expect("exit handlers may open nodes");
    other.on_change(everything(), |_| {}).expect("a callback").detach();
    other.set("n", 1).expect("the node is open");
    other.close().expect("no callback runs here");
    leave_and_close();
}

fn close_everywhere() {
    call_back(|_| {
        let _ = node().leave(None);
        node().close_nowait().expect("not forked");
    });
    let threads: Vec<_> = (0..4).map(|_| thread::spawn(|| leave_and_close())).collect();
    leave_and_close();
    threads.into_iter().for_each(|thread| thread.join().expect("no panic"));
}

fn is_socket(fd: i32) -> bool {
    let file = std::fs::read_link(format!("/proc/self/fd/{fd}"));
    file.is_ok_and(|file| file.to_string_lossy().starts_with("socket:"))
}

fn forks() {
    let quiet = || node().changes(Filter::entries().key("quiet")).expect("the node is open");
    let (mut blocking, mut polled) = (quiet(), quiet());
    for _ in 0..20 {
        // SAFETY: the child only uses the inherited node, which refuses, and exits.
        match unsafe { libc::fork() } {
            0 => {
                assert!(!(3..64).any(is_socket));
                for last in [blocking.next(), poll_once(polled.next_async()).flatten()] {
                    let Some(Event::Closed(why)) = last else { panic!("{last:?}") };
                    assert_eq!(why.kind(), ErrorKind::Forked);
                }
                let forked = node().set("k", 1).map_err(|e| e.kind());
                std::process::exit(i32::from(forked != Err(ErrorKind::Forked)));
            }
            child => {
                let mut status = 0;
                // SAFETY: waits for the child, with a place for its status.
                assert_eq!(unsafe { libc::waitpid(child, &mut status, 0) }, child);
                assert_eq!(status, 0);
            }
        }
    }
    leave_and_close();
}

/// Runs `call` while the soft limit of a resource is lower.
fn limited(what: libc::__rlimit_resource_t, soft: u64, call: impl FnOnce()) {
    let mut full = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: writes the limit to its place.
    assert_eq!(unsafe { libc::getrlimit(what, &mut full) }, 0);
    let little = libc::rlimit { rlim_cur: soft, ..full };
    // SAFETY: reads a limit.
    assert_eq!(unsafe { libc::setrlimit(what, &little) }, 0);
    call();
    // SAFETY: as before.
    assert_eq!(unsafe { libc::setrlimit(what, &full) }, 0);
}

/// What needs a resource is refused, and the node goes on.
fn refused_for_now() {
    assert_eq!(open_another().expect_err("no resources").kind(), ErrorKind::NoResources);
    node().set("m", 1).expect("the node goes on");
}

fn works_again() {
    open_another().expect("there are resources again").close().expect("no callback runs here");
    let (sender, called) = mpsc::channel();
    call_back(move |_| _ = sender.send(blocks_signals()));
    assert_eq!(called.recv(), Ok(true));
    leave_and_close();
}

fn blocks_signals() -> bool {
    // SAFETY: zero is a valid set, into which this thread's mask is read.
    unsafe {
        let mut mask = std::mem::zeroed();
        libc::pthread_sigmask(libc::SIG_BLOCK, std::ptr::null(), &mut mask);
        libc::sigismember(&mask, libc::SIGRTMIN()) == 1
    }
}

fn no_threads() {
    // SAFETY: plain system calls. The limit does not hold for root.
    assert!(unsafe { libc::geteuid() != 0 || libc::setuid(65534) == 0 });
    limited(libc::RLIMIT_NPROC, 1, || {
        refused_for_now();
        let refused = node().on_change(everything(), |_| {}).expect_err("no threads");
        assert_eq!(refused.kind(), ErrorKind::NoResources);
    });
    works_again();
}

fn no_memory() {
    let statm = std::fs::read_to_string("/proc/self/statm").expect("Linux");
    let pages: u64 = statm.split(' ').next().and_then(|n| n.parse().ok()).expect("a number");
    limited(libc::RLIMIT_AS, pages * 4096 + (96 << 20), || {
        let is_refused = |n| {
            let mut value = Vec::<u8>::new();
            if value.try_reserve_exact(8 << 20).is_err() {
                return true; // not even this program has memory for it
            }
            value.resize(8 << 20, 0);
            let result = node().set(&format!("large-{n}"), value);
            result.is_err_and(|e| e.kind() == ErrorKind::NoResources)
        };
        assert!((0..20).any(is_refused));
        node().set("m", 1).expect("the node goes on");
    });
    works_again();
}

fn another() -> Node {
    open_another().expect("there are resources")
}

/// Opens a node, and waits until it has joined `seed`.
fn open_beside(seed: &Node, id: &str) -> Node {
    let seeds = [seed.address().expect("the seed is open").to_string()];
    let config = Config::new().cluster("another").bind("127.0.0.1:0").id(id).seeds(seeds);
    let opened = Node::open(&config).expect("there are resources");
    opened.wait_synced(None).expect("the seed answers");
    opened
}

/// Cancels a future unless it is ready at once.
fn poll_once<T>(future: impl Future<Output = T>) -> Option<T> {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => Some(value),
        Poll::Pending => None,
    }
}

fn exit_joins_reader() -> ! {
    static READER: Mutex<Option<JoinHandle<usize>>> = Mutex::new(None);
    extern "C" fn close_and_join() {
        leave_and_close();
        let reader = READER.lock().expect("no panic").take();
        reader.expect("started").join().expect("no panic");
    }
    let changes = node().changes(everything()).expect("the node is open");
    *READER.lock().expect("no panic") = Some(thread::spawn(|| changes.count()));
    at_exit(close_and_join);
    exit()
}

static SEED: OnceLock<Node> = OnceLock::new();

/// An exit handler from before the opening.
extern "C" fn admit_a_member() {
    open_beside(SEED.get().expect("set before the exit"), "late");
}

fn exit_unnoticed() -> ! {
    SEED.get_or_init(another);
    thread::spawn(|| {
        while node().set("m", 1).is_ok() && node().value(node().id(), "m").unwrap().is_some() {}
        std::process::abort()
    });
    thread::spawn(|| exit());
    let _ = node().wait_for_members(1000, None);
    std::process::abort()
}

fn interrupted_read() {
    let writer = another();
    let mut changes = writer.changes(Filter::entries()).expect("the node is open");
    thread::spawn(move || (0..2000).try_for_each(|n| writer.set(&n.to_string(), n).map(drop)));
    for n in 0..2000 {
        let event = std::iter::repeat_with(|| poll_once(changes.next_async())).flatten().next();
        let Some(Some(Event::EntryChanged(entry))) = event else { panic!("{event:?}") };
        assert_eq!(entry.value(), Some(n.into()));
    }
}

fn interrupted_close() {
    for _ in 0..20 {
        let closing = another();
        poll_once(closing.leave_async());
        poll_once(closing.close_async());
        assert_eq!(closing.set("k", 1).map_err(|e| e.kind()), Err(ErrorKind::Closed));
        closing.close().expect("closing again is no error");
    }
}

fn subscribe_at_close() {
    for _ in 0..40 {
        let (closing, started) = (another(), Barrier::new(2));
        (0..500).for_each(|n| _ = closing.set(&n.to_string(), n));
        thread::scope(|threads| {
            threads.spawn(|| {
                started.wait();
                while closing.on_change(everything(), |_| {}).is_ok() {}
            });
            started.wait();
            closing.close().expect("no callback runs here");
        });
    }
}

fn failing_callback() {
    /// Panics once more if the library drops it.
    struct Bomb;
    impl Drop for Bomb {
        fn drop(&mut self) {
            panic!("on purpose");
        }
    }
    let (sender, called) = mpsc::channel();
    let _logger = node().on_change(EventKinds::LOG, |_| panic!("on purpose"));
    let _fails = node().on_change(Filter::entries().key("fails"), move |_| {
        let _ = sender.send(());
        std::panic::panic_any(Bomb)
    });
    for n in 0..3 {
        node().set("fails", n).expect("the node is open");
        called.recv().expect("the callback stays subscribed");
    }
    works_again();
}

fn hopeless_waits() {
    let end_of_wait = |at: &Node| at.wait_for_members(1000, None).expect_err("too many").kind();
    let seed = another();
    let leaves = open_beside(&seed, "leaves");
    leaves.leave_nowait().expect("the node is open");
    assert_eq!(end_of_wait(&leaves), ErrorKind::Left);
    let banned = open_beside(&seed, "banned");
    seed.ban("banned").expect("a member");
    assert_eq!(end_of_wait(&banned), ErrorKind::Banned);
    let first = open_beside(&seed, "twin");
    let changes = first.changes(everything()).expect("the node is open");
    let _second = open_beside(&seed, "twin");
    assert_eq!(end_of_wait(&first), ErrorKind::Failed);
    assert!(matches!(changes.last(), Some(Event::Closed(_))));
}

fn odd_timeouts() {
    let at_once = node().wait_for_members(1000, Some(Duration::ZERO));
    assert_eq!(at_once.map_err(|e| e.kind()), Err(ErrorKind::Timeout));
    let mut changes = node().changes(Filter::entries()).expect("the node is open");
    for huge in [Duration::MAX, Duration::from_secs(u64::MAX / 4)] {
        node().wait_for_members(1, Some(huge)).expect("this node is one");
        assert!(changes.next_timeout(huge).is_some());
    }
}

fn slow_reader() {
    let seed = another();
    let slow = seed.changes(Filter::members()).expect("the node is open");
    let mut quick = seed.changes(EventKinds::MEMBER_LEFT).expect("the node is open");
    for id in ["a", "b", "c"] {
        drop(open_beside(&seed, id));
        quick.next();
    }
    seed.close().expect("no callback runs here");
    let events: Vec<_> = slow.collect();
    assert_eq!(events.iter().filter(|e| matches!(e, Event::MemberJoined(_))).count(), 3);
    assert_eq!(events.iter().filter(|e| matches!(e, Event::MemberLeft(_))).count(), 3);
}

fn main() -> ExitCode {
    let [_, situation, settings] =
        <[String; 3]>::try_from(std::env::args().collect::<Vec<_>>()).expect("two arguments");
    match situation.as_str() {
        "exit-handlers" => at_exit(leave_and_close),
        "exit-in-callback-closes" => at_exit(close_in_callback),
        "exit-unnoticed" => at_exit(admit_a_member),
        "exit-on-signal" => {
            let mut signals = signal_hook::iterator::Signals::new([libc::SIGTERM]).expect("Linux");
            thread::spawn(move || signals.forever().next().inspect(|_| exit()));
        }
        _ => {}
    }
    let config = Config::from_text(&settings).expect("settings");
    let owned = Node::open(&config).expect("the node opens");
    owned.wait_for_members(2, None).expect("the witness is there");
    if situation == "scope-ends" {
        return ExitCode::from(3);
    }
    NODE.set(owned).expect("set once");
    if situation != "no-threads" {
        call_back(|_| {});
    }
    start_threads();
    println!("ready");
    play(&situation)
}

fn play(situation: &str) -> ExitCode {
    match situation {
        "return" => return ExitCode::from(3),
        "exit" => exit(),
        "exit-in-thread" => {
            thread::spawn(|| exit());
            stay()
        }
        "exit-in-callback" | "exit-in-callback-closes" => {
            call_back(|_| exit());
            stay()
        }
        "exit-handlers" => {
            at_exit(leave_and_close);
            exit()
        }
        "open-at-exit" => {
            at_exit(open_and_close);
            exit()
        }
        // SAFETY: ends the process.
        "immediate-exit" => unsafe { libc::_exit(3) },
        "quick-exit" => quick_exit(3),
        "uncaught" => panic!("on purpose"),
        "sigterm" | "sigint" | "exit-on-signal" => stay(),
        "close-everywhere" => close_everywhere(),
        "fork" => forks(),
        "no-descriptors" => {
            limited(libc::RLIMIT_NOFILE, 3, refused_for_now);
            works_again();
        }
        "no-threads" => no_threads(),
        "no-memory" => no_memory(),
        "exit-joins-reader" => exit_joins_reader(),
        "exit-unnoticed" => exit_unnoticed(),
        "interrupted-read" => interrupted_read(),
        "interrupted-close" => interrupted_close(),
        "subscribe-at-close" => subscribe_at_close(),
        "failing-callback" => failing_callback(),
        "hopeless-waits" => hopeless_waits(),
        "odd-timeouts" => odd_timeouts(),
        "slow-reader" => slow_reader(),
        "context" => works_again(),
        unknown => panic!("there is no situation {unknown}"),
    }
    ExitCode::SUCCESS
}
