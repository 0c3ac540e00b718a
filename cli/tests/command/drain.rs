//! `drain` and `undrain`.

use std::sync::Arc;
use std::sync::mpsc::channel;

use cluster_gossip::{EndpointState, JobOptions, Registration, ScheduleOptions, ServiceOptions};

use super::*;

/// A worker of the service `web`, whose endpoint is its name.
fn worker(config: &Config, name: &str) -> (Node, Registration) {
    let node = Node::open(&config.clone().bind("127.0.0.1:0").name(name)).unwrap();
    let registration = node.register_service("web", name, ServiceOptions::new()).unwrap();
    (node, registration)
}

fn site(name: &str) -> ([Node; 2], String, Config) {
    let config = Config::new().cluster(name);
    let (nodes, seed) = cluster(&config);
    let mut config = config;
    config.set("seeds", &seed).unwrap();
    (nodes, seed, config)
}

fn await_endpoints(client: &Node, expected: &[&str]) {
    until("the endpoints", || client.service("web").endpoints().unwrap() == expected);
}

/// The notes of a command that succeeds.
fn notes(args: &[&str]) -> String {
    let output = run(args);
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{notes}");
    notes
}

/// Repeats a drain that cannot complete, because its short timeout also bounds the connection.
fn until_incomplete(seed: &str, target: &str, reason: &str) {
    until(reason, || {
        let (status, error) = failure(&["-a", seed, "drain", target, "--timeout", "3"]);
        println!("{error}");
        status == 4 && error.contains(reason)
    });
}

#[test]
fn drain_of_a_cut_off_host_is_incomplete_but_clients_drop_it() {
    let ([a, b], seed, config) = site("cli-drain-cut");
    let (node, _registration) = worker(&config, "web1/1");
    await_endpoints(&a, &["web1/1"]);
    let address = |node: &Node| node.address().unwrap().to_string();
    node.reconfigure("test_cut", &[address(&a), address(&b)].join(",")).unwrap();
    for other in [&a, &b] {
        other.reconfigure("test_cut", &address(&node)).unwrap();
    }
    until("it is dead", || a.members().unwrap().len() == 2);
    await_endpoints(&a, &["web1/1"]);
    until_incomplete(&seed, "web1", "may only be cut off");
    await_endpoints(&a, &[]);
    text(&["-a", &seed, "undrain", "web1", "--timeout", "60"]);
    await_endpoints(&a, &["web1/1"]);
}

#[test]
fn drained_host_has_no_weight_at_the_moment_of_its_sync() {
    let (_nodes, seed, config) = site("cli-drain-sync");
    text(&["-a", &seed, "drain", "web1", "--force", "--timeout", "60"]);
    for process in 0..10 {
        let config = config.clone().bind("127.0.0.1:0").name(format!("web1/{process}"));
        let node = Node::open(&config).unwrap();
        let (start, mut me) = (Instant::now(), node.me().unwrap());
        while !me.is_synced() {
            assert!(start.elapsed() < LONG);
            std::thread::yield_now();
            me = node.me().unwrap();
        }
        assert_eq!(me.tags().get("cluster.weight").map(String::as_str), Some("0"));
        node.leave(None).unwrap();
    }
}

#[test]
fn drained_host_has_no_endpoints_or_keys_even_after_a_restart() {
    let ([a, _b], seed, config) = site("cli-drain");
    let (first, _other) = (worker(&config, "web1/1"), worker(&config, "web10/1"));
    await_endpoints(&a, &["web1/1", "web10/1"]);
    let drained = json(&["-a", &seed, "drain", "web1", "--reason", "disk <swap>", "--json"]);
    assert_eq!(drained["members"], serde_json::json!([first.0.id()]));
    await_endpoints(&a, &["web10/1"]);
    assert_eq!(first.0.me().unwrap().tags()["cluster.weight"], "0");
    let listed = text(&["-a", &seed, "members"]);
    assert!(listed.contains("alive,drained") && listed.contains(": disk <swap>"), "{listed}");
    let row = &json(&["-a", &seed, "members", "--name", "web1/*", "--json"])[0]["drain"];
    assert!(row["state"] == "drained" && row["by"] == drained["by"], "{row}");
    let metrics = text(&["-a", &seed, "metrics"]);
    assert!(metrics.contains("cluster_gossip_drained_members{target=\"web1\""), "{metrics}");

    // The new process registers before it has synced.
    let mut changes = a.changes(cluster_gossip::EventKinds::ENTRIES).unwrap();
    first.0.leave(None).unwrap();
    let restarted = worker(&config, "web1/2");
    until("the new process is drained", || {
        let is_it = |it: &cluster_gossip::ServiceEndpoint| it.endpoint == "web1/2";
        a.services().unwrap()["web"]
            .iter()
            .any(|it| is_it(it) && it.state == EndpointState::Drained)
    });
    while let Some(event) = changes.next_timeout(Duration::ZERO) {
        let entry = event.entry().filter(|entry| entry.key() == "service:web");
        assert!(entry.is_none_or(|entry| entry.member() != restarted.0.id()), "{event:?}");
    }

    assert_eq!(failure(&["-a", &seed, "undrain", "web1/2"]).0, 1);
    text(&["-a", &seed, "undrain", "web1"]);
    await_endpoints(&a, &["web1/2", "web10/1"]);
    assert!(!restarted.0.me().unwrap().tags().contains_key("cluster.weight"));
}

#[test]
fn last_instance_needs_force_and_clients_do_not_fail_open_to_it() {
    let ([a, _b], seed, config) = site("cli-drain-last");
    let _only = worker(&config, "web1/1");
    await_endpoints(&a, &["web1/1"]);
    let (status, error) = failure(&["-a", &seed, "drain", "web1"]);
    assert!(status == 4 && error.contains("\"web\"") && error.contains("--force"), "{error}");
    assert_eq!(failure(&["-a", &seed, "drain", "web2"]).0, 1);
    assert_eq!(failure(&["-a", &seed, "drain", "web1", "--reason", "a\nb"]).0, 2);
    assert!(a.drains().unwrap().is_empty());

    let notes = notes(&["-a", &seed, "drain", "web1/1", "--force"]);
    assert!(notes.contains("does not survive a restart"), "{notes}");
    await_endpoints(&a, &[]);
    assert!(a.service("web").pick().unwrap_err().message().contains("drained by"));
    text(&["-a", &seed, "drain", "web1/1", "--for", "2s"]);
    await_endpoints(&a, &["web1/1"]);
}

#[test]
fn drain_waits_for_a_run_and_hands_over_jobs_while_the_member_votes() {
    let ([a, b], seed, _) = site("cli-drain-jobs");
    let ((started, starts), (finish, finished)) = (channel(), channel::<()>());
    let schedule = a.schedule("report", "1s", ScheduleOptions::new(), move |run| {
        started.send(()).unwrap();
        let _ = finished.recv();
        if run.lead.is_held() { Ok(()) } else { Err("the run was canceled") }
    });
    let job = Arc::new(a.leader_job("sync", JobOptions::new().no_retry()).unwrap());
    let (running, (led, leads)) = (job.clone(), channel());
    let thread = std::thread::spawn(move || {
        running.run(|lead| {
            led.send(()).unwrap();
            lead.wait_end(None);
            Err(Box::<dyn std::error::Error + Send + Sync>::from("aborted"))
        })
    });
    starts.recv_timeout(LONG).and(leads.recv_timeout(LONG)).unwrap();
    let heir = b.leader_job("sync", JobOptions::new()).unwrap();
    let (ran, runs) = channel();
    let _heir = b.schedule("report", "1s", ScheduleOptions::new(), move |_| ran.send(()));

    until_incomplete(&seed, "a", "still runs a job");
    assert!(heir.next_term(Some(LONG)).unwrap().is_some());
    drop(finish);
    text(&["-a", &seed, "drain", "a", "--timeout", "60"]);
    runs.recv_timeout(LONG).unwrap();
    assert!(starts.try_recv().is_err() && a.job_failures().unwrap().is_empty());
    assert!(b.schedules().unwrap()[0].last_failure.is_none());

    drop((heir, schedule));
    text(&["-a", &seed, "undrain", "a", "--timeout", "60"]);
    leads.recv_timeout(LONG).unwrap();
    job.stop();
    thread.join().unwrap().unwrap_err();
}
