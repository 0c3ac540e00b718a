//! What level 2 of the `defaults` setting changes, and `join`.

use std::sync::mpsc::channel;
use std::time::Duration;

use cluster_gossip::{
    Config, Error, ErrorKind, Event, JobOptions, MemberStatus, Node, NodeState, To,
};

use crate::node::{LONG, open, until};

const WAIT: Option<Duration> = Some(LONG);
const SECRET: &str = "0123456789abcdef0123456789abcdef";

fn at_level(level: &str) -> Node {
    open(&[("defaults", level)])
}

#[test]
fn join_returns_a_synced_node_at_level_2_that_mixes_with_level_1() {
    let old = open(&[("cluster", "join")]);
    old.share("checkout", false).unwrap();
    let settings = Config::new().bind("127.0.0.1:0").seeds([old.address().unwrap()]);
    let node = Node::join_with("join", &settings).unwrap();
    assert_eq!(node.setting("defaults").unwrap(), "2");
    assert!(!node.shared_value("checkout", true).unwrap());
}

#[test]
fn level_2_refuses_to_listen_beyond_loopback_in_plaintext() {
    let error = Node::open(&Config::new().defaults(2).bind("0.0.0.0:0")).unwrap_err();
    assert!(error.message().contains("CLUSTER_GOSSIP_SECRET"), "{error}");
}

#[test]
fn secret_file_gives_the_key_of_its_text() {
    let path = std::env::temp_dir().join(format!("gossip-secret-{}", std::process::id()));
    std::fs::write(&path, format!("\u{feff}{SECRET}\r\n")).unwrap();
    let first = open(&[("secret", SECRET)]);
    let config = Config::new().bind("127.0.0.1:0").seeds([first.address().unwrap()]);
    let config = config.secret_file(path.to_str().unwrap());
    let second = Node::open(&config).unwrap();
    second.wait_for_members(2, WAIT).unwrap();
    assert_eq!(second.reload(&config).unwrap().changed, [""; 0]);
    assert_eq!(second.setting("seal").unwrap(), "require");

    let both = Node::open(&config.clone().secret(SECRET).unwrap()).unwrap_err();
    assert!(both.message().contains("remove one"), "{both}");
    std::fs::write(&path, "\n").unwrap();
    assert!(Node::open(&config).unwrap_err().message().contains("is empty"));
    std::fs::remove_file(&path).unwrap();
    assert!(Node::open(&config).unwrap_err().message().contains("cannot be read"));
}

#[test]
fn job_is_retried_at_level_2_unless_that_is_turned_off() {
    let options = JobOptions::new().quorum(0);
    for (level, options, goes_on) in
        [("1", options, false), ("2", options, true), ("2", options.no_retry(), false)]
    {
        let node = at_level(level);
        let job = node.leader_job("job", options).unwrap();
        let lead = job.next_term(WAIT).unwrap().unwrap();
        assert_eq!(job.report_failure(lead, "no database"), goes_on, "{level} {options:?}");
        let [failure] = &node.job_failures().unwrap()[..] else { panic!("one failure") };
        assert_eq!((&*failure.name, &*failure.error), ("job", "no database"));
    }
}

#[test]
fn job_keeps_its_lease_beyond_leave_timeout_at_level_2() {
    let node = at_level("2");
    let job = node.leader_job("job", JobOptions::new().quorum(0)).unwrap();
    let lead = job.next_term(WAIT).unwrap().unwrap();
    std::thread::scope(|scope| {
        let leaving = scope.spawn(|| node.leave(None));
        assert!(lead.wait_end(WAIT));
        std::thread::sleep(Duration::from_millis(1500));
        assert_eq!(node.leader("job").unwrap().unwrap().id(), node.id());
        assert!(job.next_term(WAIT).unwrap().is_none());
        leaving.join().unwrap().unwrap();
    });
}

#[test]
fn text_that_spells_a_flag_counts_only_at_level_2() {
    for (level, expected) in [("1", (true, 1, 1.0)), ("2", (false, 20, 0.5))] {
        let node = at_level(level);
        for (key, text) in [("on", " False"), ("limit", "20"), ("rate", "0.5"), ("typo", "flase")] {
            node.share(key, text).unwrap();
        }
        let on = node.shared_value("on", true).unwrap();
        let limit = node.shared_value("limit", 1).unwrap();
        assert_eq!((on, limit, node.shared_value("rate", 1.0).unwrap()), expected);
        assert!(node.shared_value("typo", true).unwrap());
        assert_eq!(node.shared_value("limit", String::new()).unwrap(), "20");
    }
}

#[test]
fn leave_that_times_out_behind_a_handler_announces_the_departure_only_at_level_2() {
    for level in ["1", "2"] {
        let peer = open(&[]);
        let seed = peer.address().unwrap().to_string();
        let node = open(&[("defaults", level), ("seeds", &seed), ("leave_timeout", "5m")]);
        node.wait_synced(WAIT).unwrap();
        let ((entered, has_entered), (release, released)) = (channel(), channel::<()>());
        let handler = move |_| _ = entered.send(()).map(|()| released.recv());
        let _listener = node.on_message("work", Default::default(), handler).unwrap();
        let warnings =
            node.changes(cluster_gossip::Filter::new(cluster_gossip::EventKinds::WARNING));
        node.send(To::All, "work", 1).unwrap();
        has_entered.recv().unwrap();

        let error: Error = node.leave(Some(Duration::from_millis(50))).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Timeout);
        let expected = if level == "2" { "were not handled" } else { "looks like a crash" };
        let is_expected =
            |it: Event| matches!(it, Event::Warning(w) if w.message().contains(expected));
        assert!(warnings.unwrap().any(is_expected));
        if level == "2" {
            let has_left = |it: &cluster_gossip::Member| it.status() == MemberStatus::Left;
            until("the peer sees the departure", || {
                peer.all_members().unwrap().iter().any(has_left)
            });
        } else {
            assert_eq!(node.state(), NodeState::Joined);
        }
        drop(release);
    }
}

#[test]
fn workers_have_distinct_series_only_at_level_2() {
    assert!(!at_level("1").metrics().unwrap().to_string().contains("worker=\""));
    let node = at_level("2");
    let label = format!("worker=\"{}\"", node.address().unwrap().port());
    let text = node.metrics().unwrap().to_string();
    assert!(text.lines().all(|line| line.starts_with('#') || line.contains(&label)), "{text}");
}
