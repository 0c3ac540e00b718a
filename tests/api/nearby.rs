//! The state file with real nodes. Multicast is tested in namespaces (tests/deployments/netns).

use std::fs;
use std::time::Duration;

use cluster_gossip::{Config, Event, EventKinds, Filter, Node};

/// Ends a wait that hangs.
const LIMIT: Option<Duration> = Some(Duration::from_secs(60));

/// An empty directory, and the settings of a cluster that no other test has.
fn prepare(name: &str) -> (String, Config) {
    let directory = format!("{}/state-{name}", env!("CARGO_TARGET_TMPDIR"));
    let _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(&directory).unwrap();
    (directory, Config::new().cluster(format!("state-{name}")).bind("127.0.0.1:0"))
}

/// Closes a node, and returns all its warnings.
fn close(node: Node) -> Vec<String> {
    let changes = node.changes(Filter::new(EventKinds::WARNING)).unwrap();
    node.close().unwrap();
    let text = |event| match event {
        Event::Warning(warning) => Some(warning.message().to_owned()),
        _ => None,
    };
    changes.filter_map(text).collect()
}

fn generation(node: &Node) -> u64 {
    node.members().unwrap().iter().find(|member| member.is_self()).unwrap().generation()
}

/// Opens a node without a file, and one with a file that has joined it.
fn pair(name: &str) -> (Node, Node, Config, String) {
    let (directory, config) = prepare(name);
    let path = format!("{directory}/state");
    let first = Node::open(&config).unwrap();
    let filed = config.id("second").state_file(&path);
    let second = Node::open(&filed.clone().seeds([first.address().unwrap()])).unwrap();
    second.wait_synced(LIMIT).unwrap();
    (first, second, filed, path)
}

fn wait_until_alone(node: &Node) {
    let mut changes = node.changes(Filter::new(EventKinds::MEMBERS)).unwrap();
    while node.members().unwrap().len() > 1 {
        changes.next();
    }
}

/// The case of Serf's `TestSerf_SnapshotRecovery`.
#[test]
fn node_that_failed_and_was_forgotten_returns_without_seeds() {
    let (first, second, filed, _) = pair("failed");
    let warnings = close(second);
    assert!(matches!(&warnings[..], [text] if text.contains("does not exist")), "{warnings:?}");
    wait_until_alone(&first);
    first.forget("second").unwrap();
    let second = Node::open(&filed).unwrap();
    first.wait_for_members(2, LIMIT).unwrap();
    second.wait_for_members(2, LIMIT).unwrap();
    assert_eq!(close(second), [""; 0]);
}

/// The case of Serf's `TestSerf_Leave_SnapshotRecovery`. Each orderly end is a departure here, so
/// the file outlasts it, as with Serf's `RejoinAfterLeave`. Deleting it keeps the node away.
#[test]
fn node_that_left_returns_unless_its_file_is_deleted() {
    let (first, mut second, filed, path) = pair("left");
    for is_deleted in [false, true] {
        second.leave(LIMIT).unwrap();
        close(second);
        wait_until_alone(&first);
        if is_deleted {
            fs::remove_file(&path).unwrap();
        }
        second = Node::open(&filed).unwrap();
        second.wait_for_members(if is_deleted { 1 } else { 2 }, LIMIT).unwrap();
        second.wait_synced(LIMIT).unwrap();
    }
    assert_eq!([&first, &second].map(|node| node.members().unwrap().len()), [1, 1]);
}

#[test]
fn lone_node_and_observer_keep_the_addresses_of_a_shared_file() {
    let (first, second, filed, path) = pair("shared");
    let line = format!("member {}\n", first.address().unwrap());
    close(second);
    let written = fs::read_to_string(&path).unwrap();
    let seeds = [first.address().unwrap()];
    let observer = Node::open(&filed.clone().id("").observer(true).seeds(seeds)).unwrap();
    observer.wait_synced(LIMIT).unwrap();
    close(observer);
    assert_eq!(fs::read_to_string(&path).unwrap(), written);

    // Another worker writes the file while this one runs.
    fs::remove_file(&path).unwrap();
    let lone = Node::open(&filed).unwrap();
    while !fs::exists(&path).unwrap() {
        std::thread::yield_now();
    }
    fs::write(&path, &written).unwrap();
    close(lone);
    assert!(fs::read_to_string(&path).unwrap().contains(&line));
}

#[test]
fn generation_rises_although_the_clock_went_back() {
    let (directory, config) = prepare("clock");
    let path = format!("{directory}/state");
    let config = config.id("a").state_file(&path);
    let node = Node::open(&config).unwrap();
    let now = generation(&node);
    close(node);
    let text = fs::read_to_string(&path).unwrap();
    for (stored, counts) in [(now + 86_400_000, true), (u64::MAX, false)] {
        fs::write(&path, text.replace(&now.to_string(), &stored.to_string())).unwrap();
        for run in 1..3 {
            let node = Node::open(&config).unwrap();
            assert_eq!(generation(&node).checked_sub(run) == Some(stored), counts);
            assert_eq!(close(node).len(), usize::from(!counts && run == 1));
        }
    }
}

#[test]
fn unusable_file_gives_one_warning_and_is_replaced_only_if_it_is_ours() {
    let (directory, config) = prepare("unusable");
    let first = Node::open(&config).unwrap();
    let config = config.seeds([first.address().unwrap()]);
    let ours = "cluster-gossip state 1\ncluster state-unusable\n";
    let huge = ours.to_owned() + &"x\n".repeat(1 << 20);
    let cases = [
        ("empty", Some(""), "damaged", true),
        ("cut", Some(ours), "damaged", true),
        ("huge", Some(huge.as_str()), "damaged", true),
        ("notes", Some("buy milk\n"), "is not a state file", false),
        ("later", Some("cluster-gossip state 2\n"), "version 2", false),
        ("foreign", Some("cluster-gossip state 1\ncluster b\nend\n"), "cluster \"b\"", false),
        ("", None, "is a directory", false),
        ("no/such/directory", None, "cannot be written", false),
    ];
    for (name, text, expected, is_replaced) in cases {
        let path = format!("{directory}/{name}");
        text.inspect(|text| fs::write(&path, text).unwrap());
        let node = Node::open(&config.clone().state_file(&path)).unwrap();
        node.wait_synced(LIMIT).unwrap();
        let warnings = close(node);
        let warnings: Vec<_> = warnings.iter().filter(|text| text.contains("state_file")).collect();
        assert!(matches!(&warnings[..], [w] if w.contains(expected)), "{name}: {warnings:?}");
        let now = fs::read_to_string(&path).ok();
        match is_replaced {
            true => assert!(now.unwrap().contains(&format!("member {}", first.address().unwrap()))),
            false => assert_eq!(now.as_deref(), text, "{name}"),
        }
    }
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 6, "no temporary file stays");
}

#[cfg(unix)]
#[test]
fn symbolic_link_stays_and_leads_to_the_file() {
    let (directory, config) = prepare("link");
    std::os::unix::fs::symlink("real", format!("{directory}/link")).unwrap();
    close(Node::open(&config.state_file(format!("{directory}/link"))).unwrap());
    assert!(fs::read_link(format!("{directory}/link")).is_ok());
    assert!(fs::read_to_string(format!("{directory}/real")).unwrap().ends_with("end\n"));
}

#[test]
#[ignore = "slow"]
fn idle_node_restores_a_deleted_file_and_warns() {
    let (first, second, _, path) = pair("deleted");
    let line = format!("member {}\n", first.address().unwrap());
    let is_written = || fs::read_to_string(&path).is_ok_and(|text| text.contains(&line));
    crate::node::until("the file is written", is_written);
    fs::remove_file(&path).unwrap();
    crate::node::until("the file is written again", is_written);
    let warnings = close(second);
    assert!(warnings.iter().any(|text| text.contains("was deleted")), "{warnings:?}");
}
