//! Which backplane nodes may send while they are alone.

use std::net::UdpSocket;
use std::time::Duration;

use cluster_gossip::{Config, ErrorKind, ListenOptions, Node, To};

const LONG: Option<Duration> = Some(Duration::from_secs(60));

fn config() -> Config {
    Config::new().cluster("backplane-jobs").backplane(true).bind("127.0.0.1:0")
}

/// A node on a seed host, so that it bootstraps a cluster of its own.
fn open_with_seeds(config: &Config) -> Node {
    let open = || {
        let address = UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        Node::open(&config.clone().bind(address).seeds([address])).ok()
    };
    let node = (0..10).find_map(|_| open()).expect("a free port");
    node.wait_synced(LONG).unwrap();
    node
}

fn send(node: &Node) -> Result<usize, ErrorKind> {
    node.send(To::All, "news", "text").map_err(|error| error.kind())
}

#[test]
fn job_with_seeds_sends_only_once_it_has_met_a_member() {
    let job = open_with_seeds(&config());
    assert_eq!(send(&job), Err(ErrorKind::NotReady));
    let worker = Node::open(&config().seeds([job.address().unwrap()])).unwrap();
    job.wait_send_room(4, LONG).unwrap();
    worker.leave(LONG).unwrap();
    assert_eq!(send(&job), Ok(0));
}

#[test]
fn lone_worker_and_job_without_seeds_send() {
    let worker = open_with_seeds(&config());
    let _listener = worker.on_message("other", ListenOptions::new(), |_| ()).unwrap();
    assert_eq!(send(&worker), Ok(0));
    let job = Node::open(&config()).unwrap();
    job.wait_synced(LONG).unwrap();
    assert_eq!(send(&job), Ok(0));
}

#[test]
fn job_that_turns_require_peer_off_sends_alone() {
    assert_eq!(send(&open_with_seeds(&config().require_peer(false))), Ok(0));
}
