//! What a node does with no settings, and `join`.

use std::sync::mpsc::channel;
use std::time::Duration;

use cluster_gossip::{
    Config, Error, ErrorKind, Event, JobOptions, LeaderOptions, MemberStatus, Node, To,
};

use crate::alone::alone_with;
use crate::node::{LONG, open, until};

const WAIT: Option<Duration> = Some(LONG);
const SECRET: &str = "3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3";

#[test]
fn join_returns_a_synced_node() {
    let first = open(&[("cluster", "join")]);
    first.share("checkout", false).unwrap();
    let settings = Config::new().bind("127.0.0.1:0").seeds([first.address().unwrap()]);
    let node = Node::join_with("join", &settings).unwrap();
    assert!(!node.shared_value("checkout", true).unwrap());
}

#[test]
fn open_refuses_to_listen_beyond_loopback_in_plaintext() {
    let error = Node::open(&Config::new().bind("0.0.0.0:0")).unwrap_err();
    assert!(error.message().contains("CLUSTER_GOSSIP_SECRET"), "{error}");
}

#[test]
fn guessable_secret_is_refused_beyond_loopback() {
    let (config, weak) = (Config::new().bind("0.0.0.0:0"), "x".repeat(32));
    let error = Node::open(&config.clone().secret(&weak).unwrap()).unwrap_err();
    assert!(error.message().contains("repeats a short text"), "{error}");

    let strong = config.clone().secret(&cluster_gossip::new_key().unwrap()).unwrap();
    let error = Node::open(&strong).unwrap().reload(&config.secret(&weak).unwrap()).unwrap_err();
    assert!(error.message().contains("repeats a short text"), "{error}");
}

#[test]
fn open_refuses_a_member_without_a_name_or_an_address() {
    let error = Node::open(&Config::new()).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::BadSetting);
    assert!(error.message().contains("set cluster"), "{error}");
}

fn check_that_open_needs_discovery(config: Config, reason: &str) {
    let error = Node::open(&config.clone().bind("0.0.0.0:0")).unwrap_err();
    assert!(error.message().contains(reason), "{error}");
    Node::open(&config.bind("127.0.0.1:0")).unwrap();
}

#[test]
fn open_refuses_an_empty_seeds_variable() {
    let mut config = Config::new();
    config.read_variables([("CLUSTER_GOSSIP_SEEDS", "")]).unwrap();
    check_that_open_needs_discovery(config, "but empty");
}

#[test]
fn open_refuses_a_pod_without_seeds() {
    let pod = [("KUBERNETES_SERVICE_HOST", "127.0.0.1")];
    alone_with(&pod, || check_that_open_needs_discovery(Config::new(), "Kubernetes pod"));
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
fn job_is_retried_unless_that_is_turned_off() {
    let options = JobOptions::new().quorum(0);
    for (options, goes_on) in [(options, true), (options.no_retry(), false)] {
        let node = open(&[]);
        let job = node.leader_job("job", options).unwrap();
        let lead = job.next_term(WAIT).unwrap().unwrap();
        assert_eq!(job.report_failure(lead, "no database"), goes_on, "{options:?}");
        let [failure] = &node.job_failures().unwrap()[..] else { panic!("one failure") };
        assert_eq!((&*failure.name, &*failure.error), ("job", "no database"));
    }
}

#[test]
fn job_keeps_its_lease_beyond_leave_timeout() {
    let node = open(&[]);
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
fn candidate_keeps_its_lease_while_another_thread_leaves() {
    let node = open(&[]);
    let candidate = node.candidate("job", LeaderOptions::new()).unwrap();
    let lead = candidate.lead(WAIT).unwrap();
    assert_eq!(candidate.lead(WAIT).unwrap().term(), lead.term());
    std::thread::scope(|scope| {
        let leaving = scope.spawn(|| node.leave(None));
        assert!(lead.wait_end(WAIT));
        assert_eq!(node.leader("job").unwrap().unwrap().id(), node.id());
        let late = node.candidate("other", LeaderOptions::new()).unwrap();
        assert_eq!(late.lead(WAIT).unwrap_err().kind(), ErrorKind::Left);
        assert_eq!(candidate.lead(WAIT).unwrap_err().kind(), ErrorKind::Left);
        leaving.join().unwrap().unwrap();
    });
}

#[test]
fn leave_does_not_wait_for_the_term_of_its_own_thread() {
    let node = open(&[("leave_timeout", "10m")]);
    let candidate = node.candidate("job", LeaderOptions::new()).unwrap();
    let lead = candidate.lead(WAIT).unwrap();
    node.leave(WAIT).unwrap();
    assert!(!lead.is_held());
}

#[test]
fn text_that_spells_a_flag_is_read_as_that_flag() {
    let node = open(&[]);
    for (key, text) in [("on", " False"), ("limit", "20"), ("rate", "0.5"), ("typo", "flase")] {
        node.share(key, text).unwrap();
    }
    let on = node.shared_value("on", true).unwrap();
    let limit = node.shared_value("limit", 1).unwrap();
    assert_eq!((on, limit, node.shared_value("rate", 1.0).unwrap()), (false, 20, 0.5));
    assert!(node.shared_value("typo", true).unwrap());
    assert_eq!(node.shared_value("limit", String::new()).unwrap(), "20");
}

#[test]
fn leave_that_times_out_behind_a_handler_announces_the_departure() {
    let peer = open(&[]);
    let seed = peer.address().unwrap().to_string();
    let node = open(&[("seeds", &seed), ("leave_timeout", "5m")]);
    node.wait_synced(WAIT).unwrap();
    let ((entered, has_entered), (release, released)) = (channel(), channel::<()>());
    let handler = move |_| _ = entered.send(()).map(|()| released.recv());
    let _listener = node.on_message("work", Default::default(), handler).unwrap();
    let warnings = node.changes(cluster_gossip::Filter::new(cluster_gossip::EventKinds::WARNING));
    node.send(To::All, "work", 1).unwrap();
    has_entered.recv().unwrap();

    let error: Error = node.leave(Some(Duration::from_millis(50))).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Timeout);
    let is_expected =
        |it: Event| matches!(it, Event::Warning(w) if w.message().contains("were not handled"));
    assert!(warnings.unwrap().any(is_expected));
    let has_left = |it: &cluster_gossip::Member| it.status() == MemberStatus::Left;
    until("the peer sees the departure", || peer.all_members().unwrap().iter().any(has_left));
    drop(release);
}

#[test]
fn workers_have_distinct_series() {
    let node = open(&[]);
    let label = format!("worker=\"{}\"", node.address().unwrap().port());
    let text = node.metrics().unwrap().to_string();
    assert!(text.lines().all(|line| line.starts_with('#') || line.contains(&label)), "{text}");
}
