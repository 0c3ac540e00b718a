//! The state directory. tests/deployments/test_state.py has the tests without any settings.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cluster_gossip::{Config, ErrorKind, Node, Value, new_key};

use crate::node::until;

const LONG: Option<Duration> = Some(Duration::from_secs(60));

fn prepare(name: &str) -> (PathBuf, Config) {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("state-dir-{name}"));
    let _ = fs::remove_dir_all(&root);
    let config = Config::new().cluster("shop").bind("127.0.0.1:0");
    (root.clone(), config.state_dir(root.display().to_string()))
}

fn value(node: &Node, key: &str) -> Option<Value> {
    node.get_shared(key).unwrap().and_then(|entry| entry.value())
}

/// Runs a node, which replaces the value of `k`. Returns the value that it has found.
fn swap(config: &Config, new: &str) -> Option<Value> {
    let node = Node::open(config).unwrap();
    let old = value(&node, "k");
    node.share("k", new).unwrap();
    node.close().unwrap();
    old
}

fn with(config: &Config, settings: &[(&str, &str)]) -> Config {
    let mut config = config.clone();
    settings.iter().for_each(|(name, value)| config.set(name, value).unwrap());
    config
}

fn data_files(root: &Path) -> Vec<PathBuf> {
    let directories = fs::read_dir(root).unwrap().map(|entry| entry.unwrap().path());
    directories.map(|directory| directory.join("shared")).filter(|file| file.exists()).collect()
}

#[test]
fn directory_is_created_by_the_first_value_and_is_private() {
    let (root, config) = prepare("lazy");
    let node = Node::open(&config).unwrap();
    node.set("entry", 1).unwrap();
    node.wait_saved(LONG).unwrap();
    node.close().unwrap();
    assert!(!root.exists());
    assert_eq!([swap(&config, "a"), swap(&config, "b")], [None, Some("a".into())]);
    #[cfg(unix)]
    for path in data_files(&root)[0].ancestors().take(3) {
        use std::os::unix::fs::MetadataExt;
        assert_eq!(fs::metadata(path).unwrap().mode() & 0o077, 0, "{path:?}");
    }
}

#[test]
fn values_stay_with_their_name_and_their_key() {
    let (_, config) = prepare("apart");
    let [a, b] = [(); 2].map(|()| new_key().unwrap());
    let clusters = [
        config.clone(),
        config.clone().cluster("Shop"),
        with(&config, &[("keys", &a), ("seal", "require")]),
        with(&config, &[("keys", &b), ("seal", "require")]),
    ];
    for (number, config) in clusters.iter().enumerate() {
        assert_eq!(swap(config, &number.to_string()), None, "cluster {number}");
    }
    for (number, config) in clusters.iter().enumerate() {
        assert_eq!(swap(config, ""), Some(number.to_string().into()));
    }
}

#[test]
fn values_follow_encryption_a_rotation_and_a_rename() {
    let (root, config) = prepare("follow");
    let [old, new] = [(); 2].map(|()| new_key().unwrap());
    let both = format!("{old},{new}");
    swap(&config, "v");
    let steps: [&[_]; 6] = [
        &[("keys", old.as_str()), ("seal", "off")],
        &[("keys", &old), ("seal", "require")],
        &[("keys", &both), ("seal", "require")],
        &[("keys", &new), ("seal", "require")],
        &[("keys", &new), ("seal", "require"), ("cluster", "store"), ("cluster_alias", "shop")],
        &[("keys", &new), ("seal", "require"), ("cluster", "store")],
    ];
    for (number, step) in steps.into_iter().enumerate() {
        let node = Node::open(&with(&config, step)).unwrap();
        assert_eq!(value(&node, "k"), Some("v".into()), "step {number}");
        node.close().unwrap();
    }
    assert_eq!(data_files(&root).len(), 1);
}

#[test]
fn start_with_a_mistaken_key_hides_no_value_from_a_rotation_or_a_revert() {
    let [old, new] = [(); 2].map(|()| new_key().unwrap());
    let config = with(&prepare("mistake").1, &[("keys", &old), ("seal", "require")]);
    swap(&config, "real");
    let mistaken = Node::open(&with(&config, &[("keys", &new)])).unwrap();
    mistaken.share_default("k", "default").unwrap();
    mistaken.share("other", 1).unwrap();
    mistaken.close().unwrap();
    for keys in [format!("{new},{old}"), old, new] {
        let node = Node::open(&with(&config, &[("keys", &keys)])).unwrap();
        assert_eq!(
            [value(&node, "k"), value(&node, "other")],
            [Some("real".into()), Some(1.into())]
        );
        node.close().unwrap();
    }
}

#[test]
fn values_follow_a_rotation_without_a_restart() {
    let [old, new] = [(); 2].map(|()| new_key().unwrap());
    let config = with(&prepare("live").1, &[("keys", &old), ("seal", "require")]);
    let node = Node::open(&config).unwrap();
    node.share("k", "v").unwrap();
    for keys in [format!("{old},{new}"), format!("{new},{old}"), new.clone()] {
        node.reconfigure("keys", &keys).unwrap();
    }
    node.close().unwrap();
    assert_eq!(swap(&with(&config, &[("keys", &new)]), ""), Some("v".into()));
}

#[test]
fn loaded_default_yields_to_the_running_code_and_otherwise_stays() {
    let (_, config) = prepare("default");
    for code in [Some(1), Some(2), Some(3), Some(4), Some(5), None] {
        let node = Node::open(&config).unwrap();
        for default in code.into_iter().flat_map(|first| [first, 99]) {
            node.share_default("limit", default).unwrap();
        }
        assert_eq!(value(&node, "limit"), Some(code.unwrap_or(5).into()));
        node.close().unwrap();
    }
}

#[test]
fn member_keeps_no_copy_beside_a_member_with_a_shared_file() {
    let (root, config) = prepare("yield");
    let node = Node::open(&config).unwrap();
    node.share("k", 1).unwrap();
    node.wait_saved(LONG).unwrap();
    let file = prepare("yield-file").0.with_extension("db").display().to_string();
    let _ = fs::remove_file(&file);
    let agent = config.clone().shared_file(file).seeds([node.address().unwrap()]);
    // Only a member with a fixed port counts, so it takes the first free port after the node's.
    let first = node.address().unwrap().port();
    let agent = agent.bind(format!("127.0.0.1:{first}-{}", first.saturating_add(63)));
    let agent = Node::open(&agent).unwrap();
    until("the copy is deleted", || data_files(&root).is_empty());
    node.share("k", 2).unwrap();
    assert!(node.wait_saved(LONG).unwrap_err().message().contains("another member"));
    let is_log = |entry: std::io::Result<fs::DirEntry>| {
        entry.unwrap().file_name().to_string_lossy().contains("pending")
    };
    let directory = fs::read_dir(&root).unwrap().next().unwrap().unwrap().path();
    until("the log is deleted", || !fs::read_dir(&directory).unwrap().any(is_log));
    agent.leave(LONG).unwrap();
    until("the agent has left", || node.members().unwrap().len() == 1);
    node.share("later", 3).unwrap();
    node.close().unwrap();
    let node = Node::open(&config).unwrap();
    assert_eq!([value(&node, "k"), value(&node, "later")], [None, Some(3.into())]);
}

#[test]
fn unusable_directory_fails_the_open_and_off_saves_nothing() {
    let (root, config) = prepare("unusable");
    let _ = fs::remove_file(&root);
    fs::write(&root, "a file").unwrap();
    let error = Node::open(&config).unwrap_err();
    assert!(error.kind() == ErrorKind::BadSetting && error.message().contains("state_dir"));
    let off = config.state_dir("off");
    assert_eq!([swap(&off, "a"), swap(&off, "b")], [None, None]);
}
