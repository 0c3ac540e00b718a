//! Services with health among real nodes. The unit tests of `health.rs` cover the timing.

use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use cluster_gossip::{
    EndpointState, ErrorKind, InstanceState, Node, Registration, ServiceOptions, Value,
};

use crate::node::{LONG, open, until};

fn cluster<const N: usize>() -> [Node; N] {
    let mut seed = String::new();
    let nodes = [(); N].map(|()| {
        let node = open(&[("cluster", "services"), ("profile", "local"), ("seeds", &seed)]);
        seed = node.address().unwrap().to_string();
        node
    });
    nodes.iter().for_each(|node| node.wait_for_members(N, Some(LONG)).unwrap());
    nodes
}

fn register(node: &Node, endpoint: &str) -> Registration {
    node.register_service("web", endpoint, ServiceOptions::new()).unwrap()
}

fn register_checked(node: &Node, endpoint: &str, is_up: &Arc<AtomicBool>) -> Registration {
    let is_up = is_up.clone();
    let check = move || if is_up.load(Ordering::SeqCst) { Ok(()) } else { Err("no database") };
    node.register_service("web", endpoint, ServiceOptions::new().check(check)).unwrap()
}

fn until_endpoints(client: &Node, expected: &[&str]) {
    let what = format!("the endpoints are {expected:?}");
    until(&what, || client.service("web").endpoints().unwrap() == expected);
}

fn states(node: &Node) -> Vec<EndpointState> {
    let endpoints = node.services().unwrap().remove("web").unwrap_or_default();
    endpoints.iter().map(|it| it.state).collect()
}

#[test]
fn pick_takes_turns_among_distinct_endpoints_also_of_plain_entries() {
    let [worker, sibling, old, client] = cluster();
    let _registrations = [register(&worker, "a"), register(&sibling, "a")];
    old.set("service:web", "b").unwrap();
    until("all three have arrived", || client.get("service:web").unwrap().len() == 3);
    let mut picks = [(); 4].map(|()| client.service("web").pick().unwrap());
    assert_ne!(picks[0], picks[1]);
    picks.sort();
    assert_eq!(picks, ["a", "a", "b", "b"]);
    assert_eq!(client.value(worker.id(), "service:web").unwrap(), Some(Value::from("a")));
}

#[test]
fn endpoint_is_published_once_it_accepts_connections() {
    let [node] = cluster();
    let socket = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None).unwrap();
    socket.bind(&"127.0.0.1:0".parse::<std::net::SocketAddr>().unwrap().into()).unwrap();
    let port = socket.local_addr().unwrap().as_socket().unwrap().port();
    let _web = register(&node, &format!("http://:{port}"));
    let error = node.service("web").pick().unwrap_err();
    assert!(error.message().contains("has not accepted a connection"), "{error}");

    let options = ServiceOptions::new().no_probe();
    let _nat = node.register_service("nat", &format!("127.0.0.1:{port}"), options).unwrap();
    node.service("nat").pick().unwrap();

    socket.listen(8).unwrap();
    let _listener = TcpListener::from(socket);
    until_endpoints(&node, &[&format!("http://127.0.0.1:{port}")]);
}

#[test]
fn endpoint_that_was_never_healthy_is_not_offered() {
    let [server, client] = cluster();
    let is_up = Arc::new(AtomicBool::new(false));
    let _web = register_checked(&server, "a", &is_up);
    until("the check has failed", || states(&client) == [EndpointState::Failing]);
    let error = client.service("web").pick().unwrap_err();
    assert!(error.message().contains("no database"), "{error}");
    assert!(!client.services().unwrap()["web"][0].was_healthy);

    is_up.store(true, Ordering::SeqCst);
    until_endpoints(&client, &["a"]);
}

#[test]
#[ignore = "slow"]
fn failing_endpoints_are_offered_only_while_none_is_healthy() {
    let [first, second, client] = cluster();
    let [first_is_up, second_is_up] = [(); 2].map(|()| Arc::new(AtomicBool::new(true)));
    let _first = register_checked(&first, "a", &first_is_up);
    let _second = register_checked(&second, "b", &second_is_up);
    until_endpoints(&client, &["a", "b"]);
    first_is_up.store(false, Ordering::SeqCst);
    second_is_up.store(false, Ordering::SeqCst);
    until("both checks fail", || states(&client) == [EndpointState::Failing; 2]);
    until_endpoints(&client, &["a", "b"]);
    assert_eq!(client.service("web").instances().unwrap()[0].state(), InstanceState::Failing);
    until("the entries are deleted", || client.get("service:web").unwrap().is_empty());
    assert!(client.services().unwrap()["web"][0].reason.contains("no database"));
    let metrics = crate::node::series(&client);
    assert!(metrics.contains(r#"{service_name="web",state="failing"} 2"#), "{metrics}");

    second_is_up.store(true, Ordering::SeqCst);
    until_endpoints(&client, &["b"]);
}

#[test]
fn withdrawn_endpoint_is_gone_from_clients_and_never_offered_again() {
    let [server, client] = cluster();
    let _web = register(&server, "a");
    until_endpoints(&client, &["a"]);
    server.withdraw().unwrap();
    until("the endpoint is stopping", || states(&client) == [EndpointState::Stopping]);
    assert_eq!(client.service("web").pick().unwrap_err().kind(), ErrorKind::NotFound);

    let _late = server.register_service("late", "b", ServiceOptions::new()).unwrap();
    assert_eq!(server.service("late").endpoints().unwrap(), [""; 0]);
}

#[test]
fn client_that_is_cut_off_keeps_the_last_endpoints_but_not_those_of_a_killed_process() {
    let [killed, unreachable, client] = cluster();
    let _registrations = [register(&killed, "a"), register(&unreachable, "b")];
    until_endpoints(&client, &["a", "b"]);
    killed.close().unwrap();
    until_endpoints(&client, &["b"]);
    for (node, other) in [(&client, &unreachable), (&unreachable, &client)] {
        node.reconfigure("test_cut", &other.address().unwrap().to_string()).unwrap();
    }
    until("the client is alone", || client.members().unwrap().len() == 1);
    assert_eq!(client.service("web").endpoints().unwrap(), ["b"]);
    assert_eq!(client.service("web").instances().unwrap()[0].state(), InstanceState::Unreachable);
}

#[test]
fn name_is_free_again_after_its_registration_has_ended() {
    let [node] = cluster();
    let first = register(&node, "a");
    let error = node.register_service("web", "b", ServiceOptions::new()).unwrap_err();
    assert!(error.message().contains("already registered"), "{error}");
    first.withdraw();
    assert_eq!(states(&node), []);
    let _second = register(&node, "b");
    assert_eq!(node.service("web").pick().unwrap(), "b");
}

#[test]
fn published_error_of_a_check_has_no_credentials() {
    let [node] = cluster();
    let options = ServiceOptions::new().check(|| Err("no redis://:hunter2@cache"));
    let _web = node.register_service("web", "a", options).unwrap();
    until("the check has failed", || states(&node) == [EndpointState::Failing]);
    let services = format!("{:?}", node.services().unwrap());
    assert!(services.contains("no redis://***@cache"), "{services}");
}
