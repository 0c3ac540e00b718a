//! `share`, `unshare`, and reading shared values.

use super::*;

#[test]
fn shared_value_outlives_the_command_until_it_is_deleted() {
    let ([a, b], seed) = cluster(&Config::new().cluster("cli-share"));
    let with = |more: &[&'static str]| [&["-a", &seed, "--timeout", "60"], more].concat();
    a.set("flags/limit", "an entry").unwrap();
    assert_eq!(failure(&with(&["get", "--shared"])).0, 1);

    for limit in ["-5", "7"] {
        let result = json(&with(&["--json", "share", "flags/limit", limit, "-t", "int"]));
        assert_eq!(
            result,
            serde_json::json!({ "key": "flags/limit", "shared": true, "saved": false })
        );
        let values = json(&with(&["--json", "get", "flags/", "--prefix", "--shared"]));
        assert_eq!(values.as_array().unwrap().len(), 1, "{values}");
        assert_eq!(values[0]["value"].to_string(), limit);
    }
    let held = |node: &Node| node.get_shared("flags/limit").ok().flatten().and_then(|e| e.value());
    until("both hold it", || [&a, &b].map(held) == [Some(7.into()), Some(7.into())]);
    assert_eq!(failure(&with(&["get", "flags/", "--shared"])).0, 1);

    assert_eq!(text(&with(&["unshare", "flags/limit"])), "flags/limit is no longer shared\n");
    assert_eq!(failure(&with(&["get", "flags/limit", "--shared"])).0, 1);
    until("both have dropped it", || [&a, &b].map(held) == [None, None]);
    let (status, why) = failure(&with(&["unshare", "flags/limit"]));
    assert!(status == 1 && why.contains("flags/limit"), "{why}");
    assert_eq!(failure(&with(&["share", "cluster:x", "v"])).0, 2);
    assert_eq!(failure(&with(&["get", "--shared", "--member", "a"])).0, 2);
}

#[test]
fn watch_follows_a_shared_value_to_its_end() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-share-watch"));
    a.wait_synced(Some(LONG)).unwrap();
    a.share("k", "a\u{1b}b").unwrap();
    a.share("other", 1).unwrap();
    let child = command(&["-a", &seed, "watch", "k", "--shared"]).stdout(Stdio::piped()).spawn();
    let mut child = Running(child.unwrap());
    let mut lines = BufReader::new(child.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.next().unwrap().ends_with(r"(a) set k a\u{1b}b"));
    let table = text(&["-a", &seed, "get", "--shared"]);
    assert!(table.starts_with("WRITER") && table.contains(r"a\u{1b}b"), "{table}");
    text(&["-a", &seed, "--timeout", "60", "share", "k", "brief", "--for", "500ms"]);
    // On a busy machine, the value may expire before it is read.
    let line = lines.find(|line| !line.ends_with("set k brief")).unwrap();
    assert!(line.ends_with(" deleted k"), "{line}");
}

#[test]
fn share_fails_if_no_member_can_inherit() {
    // This member stores the entry and has no room for the value.
    let mut config = Config::new().cluster("cli-no-heir").bind("127.0.0.1:0");
    config.set("max_shared_size", "1KiB").unwrap();
    let node = Node::open(&config).unwrap();
    let (seed, large) = (node.address().unwrap().to_string(), "x".repeat(60_000));
    until("it names the cause", || {
        let output = run(&["-a", &seed, "--timeout", "1", "share", "k", &large]);
        assert!(!output.status.success() && output.stdout.is_empty(), "{output:?}");
        let why = String::from_utf8(output.stderr).unwrap();
        output.status.code() == Some(4) && why.contains("no other member can keep")
    });
}

#[test]
fn default_changes_only_an_unset_key() {
    let ([a, _b], seed) = cluster(&Config::new().cluster("cli-default"));
    let share = ["-a", &seed, "--timeout", "60", "--json", "share", "--default", "k"];
    assert_eq!(json(&[&share[..], &["first"]].concat())["shared"], true);
    assert_eq!(json(&[&share[..], &["second"]].concat())["shared"], false);
    assert_eq!(a.get_shared("k").unwrap().unwrap().value(), Some("first".into()));
    assert_eq!(failure(&[&share[..], &["third", "--for", "1h"]].concat()).0, 2);
}

#[test]
fn file_of_a_service_is_used_only_with_wait_saved() {
    let config = Config::new().cluster("cli-saved");
    let ((_nodes, seed), folder) = (cluster(&config), Folder::new("saved"));
    let path = folder.path("shared");
    let file = folder.write("conf", &format!("shared_file={path}"));
    let access = ["-a", &seed, "--timeout", "60", "--config", &file];
    text(&[&access[..], &["share", "k", "one"]].concat());
    assert!(!std::fs::exists(&path).unwrap());
    text(&[&access[..], &["share", "k", "two", "--wait-saved"]].concat());
    let restored = Node::open(&config.bind("127.0.0.1:0").shared_file(&path)).unwrap();
    assert_eq!(restored.get_shared("k").unwrap().unwrap().value(), Some("two".into()));
    restored.close().unwrap();
    let (status, why) = failure(&["-a", &seed, "--timeout", "60", "unshare", "k", "--wait-saved"]);
    assert!(status == 2 && why.contains("shared_file"), "{why}");
}

/// A member that saves in a directory of `folder`.
fn saver(folder: &Folder, id: &str, seeds: &[&str]) -> Node {
    std::fs::create_dir(folder.path(id)).unwrap();
    let config = Config::new().cluster("cli-disks").id(id).bind("127.0.0.1:0").seeds(seeds);
    let node = Node::open(&config.shared_file(folder.path(&format!("{id}/shared")))).unwrap();
    node.wait_synced(Some(LONG)).unwrap();
    node
}

/// Makes a member's saves fail, even for root, by putting a file in the place of its directory.
#[cfg(unix)]
fn break_disk(folder: &Folder, id: &str) {
    std::fs::rename(folder.path(id), folder.path(&format!("{id}.old"))).unwrap();
    folder.write(id, "");
}

#[test]
fn write_is_on_a_disk_when_the_command_exits() {
    let folder = Folder::new("disk-saved");
    let node = saver(&folder, "a", &[]);
    let seed = node.address().unwrap().to_string();
    let output = run(&["-a", &seed, "--timeout", "60", "--json", "share", "k", "unmistakable"]);
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    assert_eq!(serde_json::from_slice::<Value>(&output.stdout).unwrap()["saved"], true);
    let files = std::fs::read_dir(folder.path("a")).unwrap();
    let mut contents = files.filter_map(|file| std::fs::read(file.unwrap().path()).ok());
    assert!(contents.any(|bytes| String::from_utf8_lossy(&bytes).contains("unmistakable")));
}

#[cfg(unix)]
#[test]
fn write_fails_only_if_no_member_with_a_disk_can_save() {
    let folder = Folder::new("disk-broken");
    let a = saver(&folder, "a", &[]);
    let seed = a.address().unwrap().to_string();
    let with = |more: &[&'static str]| [&["-a", &seed, "--timeout", "60"], more].concat();
    let backup = folder.path("backup.json");
    text(&with(&["share", "k", "saved"]));
    text(&[with(&["backup"]), vec![&backup]].concat());

    break_disk(&folder, "a");
    for (write, value) in [
        (with(&["share", "k", "unsaved"]), Some("unsaved")),
        (with(&["unshare", "k"]), None),
        ([with(&["restore"]), vec![&backup]].concat(), Some("saved")),
    ] {
        let (status, why) = failure(&write);
        assert!(status == 4 && why.contains("in effect, but no member has saved it"), "{why}");
        assert!(why.contains("(a): ") && !why.contains("no answer"), "{why}");
        assert_eq!(a.get_shared("k").unwrap().and_then(|it| it.value()), value.map(Into::into));
    }
    let _b = saver(&folder, "b", &[&seed]);
    until("a knows of both disks", || a.get("cluster:saved").unwrap().len() == 2);
    assert_eq!(json(&with(&["--json", "share", "k", "on b"]))["saved"], true);
}

#[test]
fn write_succeeds_and_says_so_if_no_member_has_a_disk() {
    let shop = scripts::Shop::open();
    for line in ["share k v", "unshare k"] {
        assert!(shop.errors(line, 0).contains("no member reports a disk"), "{line}");
    }
}
