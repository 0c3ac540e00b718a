//! What nodes take from the process of their host: threads, descriptors and memory, also in a fork.

use cluster_gossip::{ErrorKind, Filter, Node, Value};

use crate::alone::alone;
use crate::node::{LONG, open, until};

/// The number of the library's threads that have not exited.
pub(crate) fn threads() -> usize {
    std::fs::read_dir("/proc/self/task")
        .unwrap()
        .filter_map(|task| std::fs::read_to_string(task.ok()?.path().join("stat")).ok())
        .filter(|stat| stat.contains(" (gossip-") && !is_exiting(stat))
        .count()
}

/// The kernel wakes the caller of `join` before it removes the thread from `/proc`, but after it
/// has flagged the thread as exiting. `stat` has the format of proc_pid_stat(5).
fn is_exiting(stat: &str) -> bool {
    let flags = stat.rsplit_once(')').and_then(|(_, fields)| fields.split_whitespace().nth(6));
    flags.unwrap().parse::<u32>().unwrap() & libc::PF_EXITING.cast_unsigned() != 0
}

fn descriptors() -> usize {
    std::fs::read_dir("/proc/self/fd").unwrap().count()
}

/// Anonymous memory of this process in bytes.
fn allocated() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("RssAnon")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse::<usize>().unwrap() * 1024
}

fn rounds(n: usize) {
    for round in 0..n {
        let node = open(&[("cluster", "rounds")]);
        node.set("k", vec![7u8; 10_000]).unwrap();
        match round % 4 {
            0 => node.close().unwrap(),
            1 => {
                node.on_change(Filter::entries(), |_| ()).unwrap().detach();
                node.close().unwrap();
            }
            2 => {
                let mut changes = node.changes(Filter::entries().initial()).unwrap();
                assert!(changes.next_timeout(LONG).is_some());
                drop(changes);
                node.leave(Some(LONG)).unwrap();
                node.close().unwrap();
            }
            _ => drop(node),
        }
    }
}

#[test]
fn a_thousand_opens_and_closes_leave_nothing_behind() {
    alone(|| {
        // The first rounds allocate what a process allocates only once.
        rounds(100);
        until("all threads are gone", || threads() == 0);
        let (fds, memory) = (descriptors(), allocated());
        rounds(1000);
        until("all threads are gone", || threads() == 0);
        until("all file descriptors are closed", || descriptors() <= fds);
        // A leak of each node's 10 kB value would exceed this.
        let grown = allocated().saturating_sub(memory);
        assert!(grown < 5 << 20, "memory has grown by {grown} bytes");
    });
}

#[test]
fn close_returns_when_the_threads_are_gone() {
    alone(|| {
        for _ in 0..20 {
            let nodes: Vec<Node> = (0..3).map(|_| open(&[("cluster", "gone")])).collect();
            let _subscription = nodes[0].on_change(Filter::entries(), |_| ()).unwrap();
            // A thread sets its name when it starts to run.
            until("two workers, tokio, keeper and dispatcher have started", || threads() == 5);
            nodes.iter().for_each(|node| node.close().unwrap());
            assert_eq!(threads(), 0);
        }
    });
}

#[test]
fn threads_are_few_and_shared_by_all_nodes() {
    alone(|| {
        let first = open(&[("cluster", "many")]);
        until("a worker, tokio and the keeper have started", || threads() == 3);
        let nodes: Vec<Node> = (0..50).map(|_| open(&[("cluster", "many")])).collect();
        until("the second worker has started", || threads() >= 4);
        assert_eq!(threads(), 4);
        drop((first, nodes));
        until("all threads are gone", || threads() == 0);
    });
}

#[test]
#[allow(unsafe_code)]
fn a_forked_child_has_nodes_of_its_own_only() {
    alone(|| {
        let node = open(&[("cluster", "fork"), ("id", "parent")]);
        let subscription = node.on_change(Filter::entries(), |_| ()).unwrap();
        let mut changes = node.changes(Filter::entries()).unwrap();
        let address = node.address().unwrap().to_string();
        // SAFETY: the child leaves by _exit, and runs nothing of the test harness.
        let pid = unsafe { libc::fork() };
        if pid == 0 {
            let child = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
                let forked = |result: Result<(), cluster_gossip::Error>| {
                    result.unwrap_err().kind() == ErrorKind::Forked
                };
                assert!(forked(node.set("k", 1i64).map(drop)));
                assert!(forked(node.get("k").map(drop)));
                assert!(forked(node.wait_for_members(2, None)));
                assert!(forked(node.leave(None)));
                assert!(forked(subscription.end()));
                assert!(forked(node.close_nowait()));
                assert!(forked(node.close()));
                drop(changes);
                drop(node);
                let own = open(&[("cluster", "fork"), ("id", "child"), ("seeds", &address)]);
                own.on_change(Filter::entries(), |_| ()).unwrap().detach();
                own.set("k", "from the child").unwrap();
                own.wait_for_members(2, Some(LONG)).unwrap();
                until("the parent's answer", || own.value("parent", "answer").unwrap().is_some());
                own.leave(Some(LONG)).unwrap();
                own.close().unwrap();
                assert_eq!(threads(), 0);
            }));
            // SAFETY: ends the child at once.
            unsafe { libc::_exit(i32::from(child.is_err())) };
        }
        until("the child's value is read", || {
            node.value("child", "k").unwrap() == Some(Value::from("from the child"))
        });
        node.set("answer", true).unwrap();
        assert!(changes.next_timeout(LONG).is_some());
        let mut status = -1;
        // SAFETY: waits for the child made above.
        assert_eq!(unsafe { libc::waitpid(pid, &mut status, 0) }, pid);
        assert_eq!(status, 0);
        node.close().unwrap();
        until("all threads are gone", || threads() == 0);
    });
}
