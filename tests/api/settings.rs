//! Settings from files, as a host opens a node with them.

use std::error::Error;
use std::path::{Path, PathBuf};

use cluster_gossip::{Config, ErrorKind, Event, EventKinds, Node, new_key};

fn saved(name: &str, content: impl AsRef<[u8]>) -> PathBuf {
    let name = format!("settings-{}-{name}", std::process::id());
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&path, content).unwrap();
    path
}

#[test]
fn sample_file_is_valid_also_with_its_commented_settings() {
    let sample = include_str!("../../examples/cluster-gossip.conf");
    let is_setting = |line: &&str| Config::names().any(|n| line.starts_with(&format!("{n} = ")));
    let lines = sample.lines().map(|l| l.strip_prefix("# ").filter(is_setting).unwrap_or(l));
    let config = Config::from_file(saved("sample", lines.collect::<Vec<_>>().join("\n"))).unwrap();
    let settings = config.settings().unwrap();
    assert_eq!((settings.cluster.as_str(), settings.tags.len()), ("shop", 2));
    assert_eq!(config.get("seal").unwrap(), "require");
    assert!(!settings.name.is_empty() && !settings.name.contains('$'), "{}", settings.name);
    assert!(config.warnings().is_empty());
}

#[test]
fn files_of_windows_and_variables_join_a_sealed_cluster() {
    let key = new_key().unwrap();
    let clean = format!("cluster=shop\nbind=127.0.0.1:0\nseal=require\nkeys={key}");
    let seed = Node::open(&Config::from_text(&clean).unwrap()).unwrap();
    let wide = |text: String| -> Vec<u8> {
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
    };
    let keys = saved("keys", wide(format!("# new\r\n\"{key}\" # of today\r\n")));
    let text = format!(
        "[gossip]\r\nCLUSTER=\"shop\" # live\r\nbind: 127.0.0.1:0\r\nseal=require\r\n\
         seeds=127.0.0.1:1\r\nkeys_file='{}'\r\n",
        keys.display()
    );
    let mut config = Config::from_file(saved("wide", wide(text))).unwrap();
    let address = seed.address().unwrap().to_string();
    config.read_variables([("CLUSTER_GOSSIP_SEEDS", format!("udp://{address}"))]).unwrap();
    assert_eq!(config.get("seeds").unwrap(), address);
    Node::open(&config).unwrap().wait_for_members(2, None).unwrap();
}

#[test]
fn doubt_about_a_file_reaches_the_host() {
    let config = Config::from_file(saved("twice", "bind=127.0.0.1:0\nname=a\nname=b")).unwrap();
    let node = Node::open(&config).unwrap();
    let mut changes = node.changes(EventKinds::WARNING).unwrap();
    let Some(Event::Warning(warning)) = changes.next() else { panic!("no warning") };
    assert!(warning.message().contains("line 3: name overrides the value on line 2"), "{warning}");
}

#[test]
fn file_that_cannot_be_read_is_named_with_the_cause() {
    let error = Config::from_file("no/such.conf").unwrap_err();
    assert_eq!(error.kind(), ErrorKind::BadSetting);
    assert!(error.message().contains("cannot read the settings file \"no/such.conf\""), "{error}");
    let cause = error.source().and_then(|e| e.downcast_ref::<std::io::Error>());
    assert_eq!(cause.unwrap().kind(), std::io::ErrorKind::NotFound);
    let error = Config::from_file(saved("large", "#".repeat(2 << 20))).unwrap_err();
    assert!(error.message().contains("larger than 1048576 bytes"), "{error}");
    let key = new_key().unwrap();
    let error = Config::from_file(format!("keys={key}")).unwrap_err();
    assert!(!error.message().contains(&key[..8]), "{error}");
}
