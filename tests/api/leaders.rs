//! Leaders among real nodes.

use std::time::Duration;

use cluster_gossip::{Config, ErrorKind, LeaderOptions, Node};

const LONG: Option<Duration> = Some(Duration::from_secs(60));

fn config() -> Config {
    Config::new().cluster("leaders").bind("127.0.0.1:0")
}

#[test]
fn successor_has_a_higher_term_and_is_named() {
    let a = Node::open(&config().id("a")).unwrap();
    let b = Node::open(&config().id("b").seeds([a.address().unwrap()])).unwrap();
    let options = LeaderOptions::new().quorum(0).lease(Duration::from_secs(60));
    let first = a.candidate("cron", options).unwrap();
    let term = first.lead(LONG).unwrap().term();
    let second = b.candidate("cron", options).unwrap();
    while b.elections().ok().is_none_or(|all| all.first().is_none_or(|one| one.leader.is_none())) {
        std::thread::yield_now();
    }
    let error = second.lead(Some(Duration::ZERO)).unwrap_err();
    assert!(error.message().contains(&format!("is the leader, in term {term}")), "{error}");
    drop(first);
    let lead = second.lead(LONG).unwrap();
    assert!(lead.term() > term && lead.is_held() && !lead.wait_end(Some(Duration::ZERO)));
    assert_eq!(b.leader("cron").unwrap().unwrap().id(), "b");
    b.leave(LONG).unwrap();
    assert!(lead.wait_end(LONG) && !lead.is_held());
    assert_eq!(second.lead(LONG).unwrap_err().kind(), ErrorKind::Left);
}

#[tokio::test]
async fn work_is_dropped_when_the_quorum_is_lost() {
    let a = Node::open(&config()).unwrap();
    let b = Node::open(&config().seeds([a.address().unwrap()])).unwrap();
    let options = LeaderOptions::new().quorum(2).lease(Duration::from_millis(500));
    let both = [&a, &b].map(|node| node.candidate("cron", options).unwrap());
    let (lead, other) = tokio::select! {
        lead = both[0].lead_async() => (lead.unwrap(), &b),
        lead = both[1].lead_async() => (lead.unwrap(), &a),
    };
    other.close_async().await.unwrap();
    assert_eq!(lead.run(std::future::pending::<()>()).await, None);
    assert_eq!(lead.left(), Duration::ZERO);
}

#[test]
fn bad_input_changes_nothing() {
    let (node, plain) = (Node::open(&config()).unwrap(), LeaderOptions::new());
    let refusal = |name: &str, options| node.candidate(name, options).unwrap_err();
    for (error, part) in [
        (refusal("", plain), "1 to 242"),
        (refusal(&"n".repeat(243), plain), "243 bytes"),
        (refusal("n", plain.quorum(usize::MAX - 1)), "can never be reached"),
        (refusal("n", plain.lease(Duration::from_millis(499))), "499ms"),
    ] {
        assert!(
            error.kind() == ErrorKind::InvalidArgument && error.message().contains(part),
            "{error}"
        );
    }
    let all: Vec<_> = (0..64).map(|n| node.candidate(&n.to_string(), plain).unwrap()).collect();
    assert!(refusal("0", plain).message().contains("already"));
    assert_eq!(refusal("more", plain).kind(), ErrorKind::Limit);
    assert_eq!(node.elections().unwrap().len(), 64);
    drop(all);
    assert!(node.elections().unwrap().is_empty());
    let observer = Node::open(&config().observer(true).seeds([node.address().unwrap()])).unwrap();
    assert_eq!(observer.candidate("n", plain).unwrap_err().kind(), ErrorKind::Observer);
}
