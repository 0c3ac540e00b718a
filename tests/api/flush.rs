//! Real nodes flush their last writes however they end, except by a bare `close`.

use cluster_gossip::{ErrorKind, MemberStatus, Node};

use crate::alone::alone_with;
use crate::node::{LONG, open, until};

/// Is set in a child process to the address of its seed.
const SEED: &str = "CLUSTER_GOSSIP_TEST_SEED";

/// Joins, and writes more than a datagram can carry.
fn writer(seed: &str, leave_timeout: &str) -> Node {
    let settings =
        [("cluster", "flush"), ("id", "writer"), ("seeds", seed), ("leave_timeout", leave_timeout)];
    let node = open(&settings);
    node.wait_synced(Some(LONG)).unwrap();
    node.share("config", vec![7u8; 4 << 20]).unwrap();
    node.append("log", vec![8u8; 1 << 20], 0).unwrap();
    node
}

fn reader() -> (Node, String) {
    let node = open(&[("cluster", "flush")]);
    let address = node.address().unwrap().to_string();
    (node, address)
}

fn has_writes(node: &Node) -> bool {
    node.get_shared("config").unwrap().is_some()
        && node.read_journal("writer", "log", 0, 10).unwrap().len() == 1
}

#[test]
fn leave_returns_when_another_member_has_the_writes() {
    let ends: [fn(&Node); 2] = [|n| n.leave(None).unwrap(), |n| n.leave_flush().unwrap()];
    for end in ends {
        let (reader, seed) = reader();
        let writer = writer(&seed, "60s");
        end(&writer);
        assert!(has_writes(&reader));
        assert_eq!(writer.share("late", true).unwrap_err().kind(), ErrorKind::Left);
    }
}

#[test]
fn node_that_ends_without_waiting_flushes_in_the_background() {
    let ends: [fn(Node); 2] = [drop, |n| n.leave_nowait().and(n.close_nowait()).unwrap()];
    for end in ends {
        let (reader, seed) = reader();
        end(writer(&seed, "60s"));
        until("the writes have arrived", || has_writes(&reader));
    }
}

#[test]
fn leave_without_time_reports_the_loss() {
    let (_reader, seed) = reader();
    let error = writer(&seed, "0").leave_flush().unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Timeout);
    assert!(error.message().contains("raise leave_timeout"), "{error}");
}

#[test]
#[cfg(any(target_os = "linux", target_os = "macos"))]
fn exit_flushes_or_warns() {
    for timeout in ["60s", "0"] {
        let (reader, seed) = reader();
        let errors = alone_with(&[(SEED, &format!("{seed} {timeout}"))], || {
            let given = std::env::var(SEED).unwrap();
            let (seed, timeout) = given.split_once(' ').unwrap();
            std::mem::forget(writer(seed, timeout));
        });
        let Some(errors) = errors else { return };
        let is_left = |member: cluster_gossip::Member| member.status() == MemberStatus::Left;
        until("the writer has left", || reader.all_members().unwrap().into_iter().any(is_left));
        // Without time to flush, the writes may still have arrived before the exit.
        let has_warned = errors.contains("may be lost");
        assert!(has_writes(&reader) || has_warned, "{timeout}: {errors}");
        assert!(timeout == "0" || !has_warned, "{errors}");
    }
}

#[test]
fn append_before_joining_is_flushed() {
    let (reader, seed) = reader();
    for id in ["a", "b", "c", "d", "e"] {
        let writer =
            open(&[("cluster", "flush"), ("id", id), ("seeds", &seed), ("leave_timeout", "60s")]);
        writer.append("log", "early", 0).unwrap();
        writer.leave(None).unwrap();
        assert_eq!(reader.read_journal(id, "log", 0, 10).unwrap().len(), 1);
    }
}

#[test]
fn append_that_finds_no_cluster_is_reported() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let seed = silent.local_addr().unwrap().to_string();
    let writer = open(&[("seeds", &seed), ("bootstrap_timeout", "0"), ("leave_timeout", "50ms")]);
    writer.append("log", "early", 0).unwrap();
    let error = writer.leave(None).unwrap_err();
    assert!(error.message().contains("before it had joined"), "{error}");
}

#[test]
#[cfg(any(target_os = "linux", target_os = "macos"))]
fn last_holder_warns_on_standard_error_at_exit_and_when_a_service_closes() {
    let errors = alone_with(&[], || {
        let [test, exiting] = ["test", "exiting"].map(|id| open(&[("id", id)]));
        let port = std::net::UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let range = format!("127.0.0.1:{port}-{}", port.saturating_add(9));
        let lasting = [("cluster", "last-holder"), ("bind", &range), ("state_dir", "off")];
        let service = open(&[&[("id", "service")], &lasting[..]].concat());
        for node in [&test, &exiting, &service] {
            node.wait_synced(Some(LONG)).unwrap();
            node.share("flag", true).unwrap();
        }
        test.close().unwrap();
        service.close().unwrap();
        std::mem::forget(exiting);
    });
    let Some(errors) = errors else { return };
    for (id, count) in [("test", 0), ("exiting", 1), ("service", 1)] {
        let warning = format!("{id:?} left: this node is the last member");
        assert_eq!(errors.matches(&warning).count(), count, "{errors}");
    }
}
