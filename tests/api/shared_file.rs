//! The shared values file with real nodes. bindings/python/tests/test_shared_file.py has the tests
//! that need several processes.

use std::fs;
use std::time::Duration;

use cluster_gossip::wire::shared_file::{Content, Unreadable, decode, encode};
use cluster_gossip::{Config, ErrorKind, Event, EventKinds, Filter, Node, SetOptions, Value};

const LONG: Option<Duration> = Some(Duration::from_secs(60));

/// A path in an empty directory, and settings with that path.
fn prepare(name: &str) -> (String, Config) {
    let directory = format!("{}/shared-file-{name}", env!("CARGO_TARGET_TMPDIR"));
    let _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(&directory).unwrap();
    let path = format!("{directory}/shared");
    (path.clone(), Config::new().cluster("golden").bind("127.0.0.1:0").shared_file(path))
}

fn golden() -> Vec<u8> {
    let hex: String = include_str!("../golden/shared-file-1.hex").split_whitespace().collect();
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn keys(node: &Node) -> Vec<String> {
    node.get_shared_prefix("").unwrap().iter().map(|entry| entry.key().to_owned()).collect()
}

fn value(node: &Node, key: &str) -> Option<Value> {
    node.get_shared(key).unwrap().and_then(|entry| entry.value())
}

/// The keys that have a value in a file.
fn saved_keys(path: &str) -> Vec<String> {
    let records = decode(&fs::read(path).unwrap()).unwrap().records;
    records.into_iter().filter(|record| !record.deleted).map(|record| record.key).collect()
}

/// Closes a node, and returns its warnings about the file.
fn close(node: Node) -> Vec<String> {
    let changes = node.changes(Filter::new(EventKinds::WARNING)).unwrap();
    node.close().unwrap();
    let text = |event| match event {
        Event::Warning(warning) => Some(warning.message().to_owned()),
        _ => None,
    };
    changes.filter_map(text).filter(|text| text.contains("shared_file")).collect()
}

#[test]
fn golden_file_opens_and_encodes_to_the_same_bytes() {
    assert_eq!(encode(&decode(&golden()).unwrap()), golden());
    let (path, config) = prepare("golden");
    fs::write(&path, golden()).unwrap();
    let node = Node::open(&config).unwrap();
    assert_eq!(keys(&node), ["bytes", "default", "expiring", "flag"]);
    assert_eq!(value(&node, "bytes"), Some(vec![0u8, 255].into()));
    let flag = node.get_shared("flag").unwrap().unwrap();
    assert_eq!((flag.value(), flag.member()), (Some(true.into()), "web-1"));
    assert_eq!(node.share_default("deleted", 1).unwrap(), None, "the deletion is remembered");
    assert!(node.share_default("expired", 1).unwrap().is_some(), "an expiry yields to a default");
}

#[test]
fn value_that_expired_in_the_file_is_removed_from_it() {
    let (path, config) = prepare("expired");
    fs::write(&path, golden()).unwrap();
    assert!(saved_keys(&path).contains(&"expired".to_owned()));
    let nodes = [(); 2].map(|()| Node::open(&config).unwrap());
    for node in nodes {
        node.wait_saved(LONG).unwrap();
        assert_eq!(close(node), [""; 0]);
    }
    assert_eq!(saved_keys(&path), ["bytes", "default", "expiring", "flag"]);
}

#[test]
fn close_and_leave_save_values_deletions_and_ttls() {
    let (path, config) = prepare("restart");
    let node = Node::open(&config).unwrap();
    node.share("deleted", 1).unwrap();
    node.wait_saved(LONG).unwrap();
    node.unshare("deleted").unwrap();
    node.share("kept", "text").unwrap();
    node.share_with("lasting", 2, SetOptions::new().ttl(Duration::from_secs(3600))).unwrap();
    node.share_with("passing", 3, SetOptions::new().ttl(Duration::from_millis(500))).unwrap();
    assert_eq!(close(node), [""; 0]);

    let node = Node::open(&config).unwrap();
    crate::node::until("the TTL is over", || keys(&node) == ["kept", "lasting"]);
    assert_eq!(value(&node, "kept"), Some("text".into()));
    node.share("last", 4).unwrap();
    node.leave(LONG).unwrap();
    assert_eq!(saved_keys(&path), ["kept", "last", "lasting"]);
    #[cfg(unix)]
    assert_eq!(std::os::unix::fs::MetadataExt::mode(&fs::metadata(&path).unwrap()) & 0o777, 0o600);
}

#[test]
fn change_is_saved_without_a_wait() {
    let (path, config) = prepare("background");
    let node = Node::open(&config).unwrap();
    node.wait_saved(LONG).unwrap();
    node.share("k", 1).unwrap();
    crate::node::until("the file has it", || saved_keys(&path) == ["k"]);
}

#[test]
fn nodes_on_one_path_merge_their_writes() {
    let (_, config) = prepare("merge");
    let (a, b) = (Node::open(&config).unwrap(), Node::open(&config).unwrap());
    for (node, key, text) in [(&a, "a", "a"), (&a, "both", "old"), (&b, "both", "new")] {
        node.share(key, text).unwrap();
    }
    b.close().unwrap();
    a.close().unwrap();
    let node = Node::open(&config).unwrap();
    assert_eq!([value(&node, "a"), value(&node, "both")], [Some("a".into()), Some("new".into())]);
}

#[test]
fn deletion_reaches_the_file_although_its_tombstone_was_dropped() {
    let (path, config) = prepare("churn");
    let node = Node::open(&config.max_shared_size(1024)).unwrap();
    node.share("first", 1).unwrap();
    node.wait_saved(LONG).unwrap();
    node.unshare("first").unwrap();
    for key in (0..200).map(|n| format!("k{n}")) {
        node.share(&key, 1).and_then(|_| node.unshare(&key)).unwrap();
    }
    node.wait_saved(LONG).unwrap();
    let records = decode(&fs::read(&path).unwrap()).unwrap().records;
    let left: Vec<_> = records.iter().map(|record| (&*record.key, record.deleted)).collect();
    assert_eq!(left, [("k197", true), ("k198", true), ("k199", true)]);
}

#[test]
fn every_truncation_and_bit_flip_is_detected() {
    let whole = golden();
    for at in 0..whole.len() {
        assert_eq!(decode(&whole[..at]), Err(Unreadable::Corrupt), "cut at {at}");
        for bit in 0..8 {
            let mut flipped = whole.clone();
            flipped[at] ^= 1 << bit;
            assert!(decode(&flipped).is_err(), "bit {bit} of byte {at}");
        }
    }
}

fn assert_refused(config: &Config, path: &str) {
    let before = fs::read(path).unwrap();
    let error = Node::open(config).unwrap_err();
    let has_advice = error.message().contains("corrupt") && error.message().contains("delete");
    assert!(has_advice && error.message().contains(path), "{error}");
    assert_eq!(fs::read(path).unwrap(), before);
}

#[test]
fn lone_node_refuses_a_truncated_file() {
    let ((path, config), whole) = (prepare("cut"), golden());
    for end in (0..whole.len()).step_by(97) {
        fs::write(&path, &whole[..end]).unwrap();
        assert_refused(&config, &path);
    }
    fs::remove_file(&path).unwrap();
    let pending = format!("{path}.pending.ab");
    fs::write(&pending, &whole[..40]).unwrap();
    assert_refused(&config, &pending);
}

#[test]
fn peer_repairs_a_truncated_file_only_if_it_has_values() {
    let (path, config) = prepare("repair");
    fs::write(&path, &golden()[..90]).unwrap();
    let earlier = std::time::SystemTime::now() - Duration::from_secs(60);
    fs::File::options().write(true).open(&path).unwrap().set_modified(earlier).unwrap();
    let peer = Node::open(&config.clone().shared_file("")).unwrap();
    peer.share("schedule:job", "a run").unwrap();
    let config = config.seeds([peer.address().unwrap()]);
    let node = Node::open(&config).unwrap();
    let error = node.wait_synced(LONG).unwrap_err();
    assert!(error.message().contains(&path), "{error}");
    node.close().unwrap();
    assert_eq!(fs::read(&path).unwrap(), golden()[..90]);

    peer.share("k", 1).unwrap();
    let node = Node::open(&config).unwrap();
    node.wait_synced(LONG).unwrap();
    node.wait_saved(LONG).unwrap();
    assert_eq!(saved_keys(&path), ["k", "schedule:job"]);
    assert_eq!(fs::read(format!("{path}.broken")).unwrap(), golden()[..90]);
}

/// Opens a node whose data file is so large that changes stay in the log.
fn open_large(name: &str) -> (Node, String, Config) {
    let (path, config) = prepare(name);
    let node = Node::open(&config).unwrap();
    node.share("large", vec![7u8; 100_000]).unwrap();
    node.close().unwrap();
    (Node::open(&config).unwrap(), path, config)
}

fn pending_files(path: &str) -> Vec<String> {
    let entries = fs::read_dir(std::path::Path::new(path).parent().unwrap()).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path().display().to_string());
    paths.filter(|path| path.contains(".pending.")).collect()
}

/// Copies the files of a running node, as a crash would leave them.
fn crash_copy(path: &str, name: &str) -> (String, Config) {
    let (copy, config) = prepare(name);
    for file in pending_files(path).iter().map(String::as_str).chain([path]) {
        fs::copy(file, format!("{copy}{}", &file[path.len()..])).unwrap();
    }
    (copy, config)
}

#[test]
fn returned_write_is_in_the_log_and_leaves_the_data_file_alone() {
    let (node, path, _) = open_large("log");
    let before = fs::read(&path).unwrap();
    node.share("new", 1).unwrap();
    node.unshare("large").unwrap();
    assert_eq!(keys(&Node::open(&crash_copy(&path, "log-copy").1).unwrap()), ["new"]);
    node.wait_saved(LONG).unwrap();
    let [log] = &pending_files(&path)[..] else { panic!("{:?}", pending_files(&path)) };
    assert!(fs::read(log).unwrap().len() < 500 && fs::read(&path).unwrap() == before);
    node.close().unwrap();
    assert_eq!((saved_keys(&path), pending_files(&path)), (vec!["new".to_owned()], vec![]));
}

#[test]
fn log_is_compacted_when_it_outgrows_the_data_file() {
    let (node, path, _) = open_large("compaction");
    for round in 0..30 {
        node.share("k", vec![round; 10_000]).unwrap();
        node.wait_saved(LONG).unwrap();
        let size: usize = pending_files(&path).iter().map(|it| fs::read(it).unwrap().len()).sum();
        assert!(size <= fs::read(&path).unwrap().len(), "round {round}");
    }
    let restarted = Node::open(&crash_copy(&path, "compaction-copy").1).unwrap();
    assert_eq!(value(&restarted, "k"), Some(vec![29u8; 10_000].into()));
}

#[test]
fn torn_log_opens_and_damaged_log_is_refused() {
    let (node, path, _) = open_large("torn");
    ["first", "second"].iter().for_each(|key| _ = node.share(key, 1).unwrap());
    let with_log = |name, change: fn(&mut Vec<u8>)| {
        let (copy, config) = crash_copy(&path, name);
        let log = pending_files(&copy).remove(0);
        let mut bytes = fs::read(&log).unwrap();
        change(&mut bytes);
        fs::write(&log, bytes).unwrap();
        (log, config)
    };
    let (_, config) = with_log("torn-end", |bytes| bytes.truncate(bytes.len() - 1));
    assert!(keys(&Node::open(&config).unwrap()).starts_with(&["first".into(), "large".into()]));
    let (log, config) = with_log("torn-middle", |bytes| bytes[70] ^= 1);
    assert_refused(&config, &log);

    let peer = Node::open(&config.clone().shared_file("")).unwrap();
    peer.share("of-peer", 1).unwrap();
    let repaired = Node::open(&config.seeds([peer.address().unwrap()])).unwrap();
    repaired.wait_synced(LONG).unwrap();
    assert_eq!(keys(&repaired), ["large", "of-peer"], "the data file is intact");
}

#[test]
fn running_worker_publishes_a_write_that_only_the_disk_has() {
    let (survivor, _, config) = open_large("adoption");
    let writer = Node::open(&config).unwrap();
    writer.share("unsent", 1).unwrap();
    crate::node::until("the survivor has it", || value(&survivor, "unsent").is_some());
}

#[test]
fn unusable_file_fails_the_open_and_stays_as_it_is() {
    let (path, config) = prepare("unusable");
    let directory = path.strip_suffix("/shared").unwrap();
    let mut later = golden();
    later["cluster-gossip shared values\n".len()] = 2;
    let cases = [
        (b"buy milk\n".to_vec(), config.clone(), "is not a shared values file"),
        (later, config.clone(), "format version 2"),
        (golden(), config.clone().cluster("other"), "belongs to the cluster \"golden\""),
        (golden(), config.clone().max_keys_per_member(2), "max_keys_per_member is 2"),
        (golden(), config.clone().max_value_size(1), "max_value_size is 1"),
        (golden(), config.clone().shared_file(directory), "is a directory"),
        (golden(), config.clone().shared_file(format!("{path}-none/x")), "cannot be written"),
    ];
    for (bytes, config, expected) in cases {
        fs::write(&path, &bytes).unwrap();
        let error = Node::open(&config).unwrap_err();
        let is_clear = error.message().contains(expected) && error.message().contains(directory);
        assert!(error.kind() == ErrorKind::BadSetting && is_clear, "{error}");
        assert_eq!(fs::read(&path).unwrap(), bytes);
        assert_eq!(fs::read_dir(directory).unwrap().count(), 1, "{expected}");
    }
}

#[test]
fn file_beyond_the_limit_opens_unless_the_limit_was_lowered() {
    let (path, config) = prepare("limit");
    let config = config.max_shared_size(2048);
    // The sides of a partition do not see each other's writes.
    let [a, b] = ["a", "b"].map(|key| {
        let node = Node::open(&config).unwrap();
        node.share(key, vec![0u8; 1500]).unwrap();
        node.close().unwrap();
        let bytes = fs::read(&path).unwrap();
        fs::remove_file(&path).unwrap();
        decode(&bytes).unwrap()
    });
    fs::write(&path, encode(&Content { records: [a.records, b.records].concat(), ..a })).unwrap();
    let error = Node::open(&config.clone().max_shared_size(2000)).unwrap_err();
    assert!(error.message().contains("max_shared_size is 2000"), "{error}");
    assert_eq!(keys(&Node::open(&config).unwrap()), ["a", "b"]);
}

#[test]
fn file_follows_a_renamed_cluster() {
    let (path, config) = prepare("rename");
    fs::write(&path, golden()).unwrap();
    let renamed = config.cluster("renamed");
    Node::open(&renamed.clone().cluster_alias("golden")).unwrap().close().unwrap();
    assert_eq!(value(&Node::open(&renamed).unwrap(), "flag"), Some(true.into()));
}

#[test]
fn failed_save_ends_the_wait_and_is_retried() {
    let (path, config) = prepare("replaced");
    let node = Node::open(&config).unwrap();
    node.wait_saved(LONG).unwrap();
    fs::write(&path, "buy milk\n").unwrap();
    node.share("k", 1).unwrap();
    let error = node.wait_saved(LONG).unwrap_err();
    assert!(error.message().contains("is not a shared values file"), "{error}");
    assert_eq!(fs::read_to_string(&path).unwrap(), "buy milk\n");
    fs::remove_file(&path).unwrap();
    crate::node::until("the retry has saved", || fs::exists(&path).unwrap());
    assert_eq!(saved_keys(&path), ["k"]);
    assert_eq!(close(node).len(), 1, "one warning for all attempts");
}

#[test]
fn observer_ignores_the_file() {
    let (path, config) = prepare("observer");
    let member = Node::open(&config.clone().shared_file("")).unwrap();
    fs::write(&path, golden()).unwrap();
    let observer = Node::open(&config.observer(true).seeds([member.address().unwrap()])).unwrap();
    observer.wait_synced(LONG).unwrap();
    assert_eq!(keys(&observer), [""; 0]);
    for node in [&observer, &member] {
        assert_eq!(node.wait_saved(LONG).unwrap_err().kind(), ErrorKind::BadSetting);
    }
    observer.close().unwrap();
    assert_eq!(fs::read(&path).unwrap(), golden());
}

#[test]
fn only_the_last_holder_without_a_file_warns() {
    let config = prepare("last").1.shared_file("");
    for leaves in [false, true] {
        let a = Node::open(&config).unwrap();
        a.share("k", 1).unwrap();
        let b = Node::open(&config.clone().seeds([a.address().unwrap()])).unwrap();
        b.wait_synced(LONG).unwrap();
        a.leave(LONG).unwrap();
        assert_eq!(close(a), [""; 0]);
        crate::node::until("b is alone", || b.members().unwrap().len() == 1);
        if leaves {
            b.leave(LONG).unwrap();
        }
        let warnings = close(b);
        assert!(matches!(&warnings[..], [w] if w.contains("last member")), "{warnings:?}");
    }
    assert_eq!(close(Node::open(&config).unwrap()), [""; 0], "it has no values");
}

#[test]
fn new_worker_loads_what_an_old_one_saves_before_they_meet() {
    let (_, config) = prepare("late-save");
    let old = Node::open(&config).unwrap();
    old.share("limit", 1).unwrap();
    old.wait_saved(LONG).unwrap();
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let new = Node::open(&config.clone().seeds([silent.local_addr().unwrap()])).unwrap();
    old.share("limit", 2).unwrap();
    old.wait_saved(LONG).unwrap();
    old.close().unwrap();
    new.reconfigure("seeds", "").unwrap();
    new.wait_synced(LONG).unwrap();
    let deadline = std::time::Instant::now() + Duration::from_secs(60);
    while value(&new, "limit") != Some(Value::Int(2)) {
        assert!(std::time::Instant::now() < deadline, "the saved value was not loaded");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// What a deployment or a cleanup job does to the file. `older` is an earlier content.
const DAMAGES: [&str; 4] = ["deleted", "directory", "truncated", "older"];

/// Opens a node that has saved the key `kept`, and then damages its file. Also returns the path.
fn open_and_damage(test: &str, damage: &str) -> (Node, String) {
    let (path, config) = prepare(&format!("{test}-{damage}"));
    let node = Node::open(&config).unwrap();
    node.share("deleted", 1).unwrap();
    node.wait_saved(LONG).unwrap();
    let older = fs::read(&path).unwrap();
    node.unshare("deleted").unwrap();
    node.share("kept", 2).unwrap();
    node.wait_saved(LONG).unwrap();
    // Lets the node record the file as intact.
    node.wait_saved(LONG).unwrap();
    let directory = std::path::Path::new(&path).parent().unwrap();
    let elsewhere = format!("{}-new", directory.display());
    let _ = fs::remove_dir_all(&elsewhere);
    // Each damage is one step, so that a periodic check cannot see half of it.
    match damage {
        "deleted" => fs::remove_file(&path),
        "directory" => fs::rename(directory, &elsewhere),
        "truncated" => {
            fs::File::options().write(true).open(&path).and_then(|file| file.set_len(40))
        }
        _ => fs::write(format!("{path}.old"), older)
            .and_then(|()| fs::rename(format!("{path}.old"), &path)),
    }
    .unwrap();
    (node, path)
}

#[test]
fn wait_saved_leave_and_close_restore_a_damaged_file() {
    for call in ["wait_saved", "leave", "close"] {
        for damage in DAMAGES {
            let (node, path) = open_and_damage(call, damage);
            match call {
                "wait_saved" => node.wait_saved(LONG),
                "leave" => node.leave(LONG),
                _ => node.close(),
            }
            .unwrap();
            assert_eq!(saved_keys(&path), ["kept"], "{call}, {damage}");
        }
    }
}

#[test]
fn idle_node_restores_a_damaged_file_and_warns_once() {
    let damaged = ["deleted", "truncated", "older"].map(|damage| open_and_damage("idle", damage));
    let texts = ["was deleted", "truncated or corrupt", "older copy"];
    for ((node, path), text) in damaged.into_iter().zip(texts) {
        let is_valid = || fs::read(&path).is_ok_and(|bytes| decode(&bytes).is_ok());
        crate::node::until("the file is restored", || is_valid() && saved_keys(&path) == ["kept"]);
        let warnings = close(node);
        assert!(matches!(&warnings[..], [w] if w.contains(text)), "{text}: {warnings:?}");
    }
}

#[test]
fn idle_node_leaves_a_deleted_directory_to_the_deployment_that_replaces_it() {
    let (node, path) = open_and_damage("idle", "directory");
    let directory = std::path::Path::new(&path).parent().unwrap();
    let warning = node.changes(Filter::new(EventKinds::WARNING)).unwrap().next();
    assert!(matches!(warning, Some(Event::Warning(it)) if it.message().contains("shared_file")));
    assert!(!directory.exists());
    fs::create_dir(directory).unwrap();
    crate::node::until("the file is restored", || fs::exists(&path).unwrap());
    node.wait_saved(LONG).unwrap();
    assert_eq!(saved_keys(&path), ["kept"]);
}

#[cfg(unix)]
#[test]
fn restored_file_and_directory_keep_their_modes() {
    use std::os::unix::fs::PermissionsExt;

    let (path, config) = prepare("modes");
    let directory = std::path::Path::new(&path).parent().unwrap();
    fs::write(&path, golden()).unwrap();
    let modes = [(directory, 0o710), (path.as_ref(), 0o640)];
    for (path, mode) in modes {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    }
    let node = Node::open(&config).unwrap();
    node.wait_saved(LONG).unwrap();
    fs::remove_dir_all(directory).unwrap();
    node.wait_saved(LONG).unwrap();
    for (path, mode) in modes {
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, mode, "{path:?}");
    }
}

#[test]
fn wait_saved_and_leave_fail_if_the_file_cannot_be_restored() {
    let (path, config) = prepare("unrestorable");
    let node = Node::open(&config).unwrap();
    node.share("k", 1).unwrap();
    node.wait_saved(LONG).unwrap();
    fs::write(format!("{path}.new"), "buy milk\n").unwrap();
    fs::rename(format!("{path}.new"), &path).unwrap();
    assert_eq!(node.wait_saved(LONG).unwrap_err().kind(), ErrorKind::BadSetting);
    assert!(node.leave(LONG).unwrap_err().message().contains("may be lost"));
}

#[test]
fn workers_restore_their_own_values_and_then_leave_the_file_alone() {
    let (path, config) = prepare("workers");
    // They never meet, and each would write its own limits.
    let workers = [1 << 20, 2 << 20].map(|size| Node::open(&config.clone().max_shared_size(size)));
    let workers = workers.map(Result::unwrap);
    let check_all = || workers.iter().for_each(|worker| worker.wait_saved(LONG).unwrap());
    workers[0].share("a", 1).unwrap();
    workers[1].share("b", 2).unwrap();
    check_all();
    fs::remove_file(&path).unwrap();
    check_all();
    assert_eq!(saved_keys(&path), ["a", "b"]);

    let modified = || fs::metadata(&path).unwrap().modified().unwrap();
    let before = modified();
    fs::remove_file(format!("{path}.lock")).unwrap();
    check_all();
    crate::node::until("a wait without a timeout succeeds", || {
        workers[0].wait_saved(Some(Duration::ZERO)).is_ok()
    });
    workers.iter().for_each(|worker| worker.close().unwrap());
    assert_eq!(modified(), before);
    assert!(!fs::exists(format!("{path}.lock")).unwrap(), "a check takes no lock");
}

#[cfg(unix)]
#[test]
fn deleted_lock_file_lets_no_worker_undo_a_save() {
    let (path, config) = prepare("lock");
    let slow = Node::open(&config).unwrap();
    let quick = Node::open(&config).unwrap();
    for round in 0..5 {
        // A large value keeps the first worker in its save while the second saves.
        slow.share("large", vec![round; 1 << 19]).unwrap();
        std::thread::scope(|scope| {
            let saving = scope.spawn(|| slow.wait_saved(LONG).unwrap());
            while !saving.is_finished() && !fs::exists(format!("{path}.tmp")).unwrap() {}
            let _ = fs::remove_file(format!("{path}.lock"));
            quick.share(&format!("key-{round}"), 1).unwrap();
            quick.wait_saved(LONG).unwrap();
        });
        let restarted = Node::open(&crash_copy(&path, "lock-copy").1).unwrap();
        assert!(keys(&restarted).contains(&format!("key-{round}")));
    }
    assert_eq!([close(slow), close(quick)], [[""; 0]; 2]);
}
