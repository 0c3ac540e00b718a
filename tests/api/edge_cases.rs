//! Runs tests/edge-cases.txt, which all languages share, and tests the calls that bindings rely on.

use std::time::Duration;

use cluster_gossip::{
    BanOptions, Config, ErrorKind, Filter, LeaderOptions, Merge, Node, OwnerOptions, Profile,
    Result, SetOptions, Value,
};
use prost_types::Any;

const LONG: Option<Duration> = Some(Duration::from_secs(60));

fn open(config: Config) -> Node {
    let node = Node::open(&config.bind("127.0.0.1:0")).unwrap();
    node.wait_synced(LONG).unwrap();
    node
}

/// `None` if Rust's types cannot express the argument: a negative number, or a tag without a value.
fn run(node: &Node, operation: &str, argument: &str) -> Option<Result<()>> {
    let (count, duration) =
        (argument.parse().ok(), argument.parse().ok().map(Duration::from_micros));
    let owners = match argument.split_once('=') {
        Some((name, value)) => Some(OwnerOptions::new().tag(name, value)),
        None => argument.is_empty().then(OwnerOptions::new),
    };
    let lead = |name, options| node.candidate(name, options)?.lead(LONG).map(drop);
    Some(match operation {
        "set" => node.set(argument, 1).map(drop),
        "share" => node.share(argument, 1).map(drop),
        "append" => node.append(argument, 1, 0).map(drop),
        "get" => node.get(argument).map(drop),
        "get_own" => node.get_own(argument).map(drop),
        "get_shared" => node.get_shared(argument).map(drop),
        "delete" => node.delete(argument).map(drop),
        "merge" => node.merged(argument, Merge::Sum).map(drop),
        "journal" => node.read_journal(node.id(), argument, 0, 1).map(drop),
        "set_ttl" => node.set_with("ttl", 1, SetOptions::new().ttl(duration?)).map(drop),
        "share_ttl" => node.share_with("ttl", 1, SetOptions::new().ttl(duration?)).map(drop),
        "keep" => node.append("keep", 1, count?).map(drop),
        "owners" => node.owners_with("k", &owners?).map(drop),
        "owns" => node.owner_place("k", &owners?).map(drop),
        "owner_count" => node.owners("k", count?).map(drop),
        "owners_changes" => node.changes(Filter::owners(&owners?)).map(drop),
        "consensus" => argument.is_empty().then(|| node.consensus("k").map(drop))?,
        "lead" => lead(argument, LeaderOptions::new()),
        "lease" => lead("lease", LeaderOptions::new().quorum(0).lease(duration?)),
        "leader" => node.leader(argument).map(drop),
        "ban" => node.ban(argument),
        "ban_for" => node.ban_with("other", BanOptions::new().duration(duration?)),
        "setting" => node.setting(argument).map(drop),
        "reset" => node.reset_setting(argument),
        "members" => node.members().map(drop),
        "roster" => node.next_roster(0, LONG).map(drop),
        "wait_synced" => node.wait_synced(LONG),
        "close" => node.close(),
        _ => panic!("unknown operation {operation}"),
    })
}

#[test]
fn edge_cases() {
    let (node, mut failures) = (open(Config::new()), Vec::new());
    let lines = include_str!("../edge-cases.txt").lines();
    for row in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let words: Vec<_> = row.split_whitespace().collect();
        let argument = match words[1].strip_prefix("x*") {
            Some(count) => "x".repeat(count.parse().unwrap()),
            None => words[1].trim_matches('"').replace("\\0", "\0"),
        };
        let Some(result) = run(&node, words[0], &argument) else {
            assert_eq!(words[2], "INVALID_ARGUMENT", "Rust cannot express {row}");
            continue;
        };
        // The released Rust API finds nothing under a key that cannot exist, while the released C
        // API fails. Programs may rely on either.
        if matches!(words[..3], ["get" | "get_own" | "merge" | "journal", _, "INVALID_KEY"]) {
            assert_eq!(result, Ok(()), "{row}");
            continue;
        }
        let (status, message) = match &result {
            Ok(()) => ("OK", ""),
            Err(error) => {
                (error.status().name().trim_start_matches("GOSSIP_ERR_"), error.message())
            }
        };
        if status != words[2] || !message.contains(&words[3..].join(" ")) {
            failures.push(format!("{row}: got {status} {message}"));
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn every_live_setting_resets_to_the_default_of_the_profile() {
    let fresh = open(Config::new().profile(Profile::Wan));
    let node = open(Config::new().profile(Profile::Wan).probe_interval(Duration::from_secs(3)));
    node.reconfigure_many([("tags", "role=web"), ("name", "renamed")]).unwrap();
    for name in Config::names() {
        match node.reset_setting(name) {
            Ok(()) => assert_eq!(node.setting(name), fresh.setting(name), "{name}"),
            Err(error) => assert_eq!(error.kind(), ErrorKind::NotLive, "{name}"),
        }
    }
    assert_eq!(node.setting("probe_interval").unwrap(), "2s");
}

#[test]
fn protobuf_any_round_trips() {
    let node = open(Config::new());
    let order = Any { type_url: "example.com/shop.Order".into(), value: vec![8, 1] };
    for value in [order.into(), Value::from(7), Value::from("text"), Value::from(b"bytes")] {
        let any = Any::from(value.clone());
        node.set("key", any.clone()).unwrap();
        let entry = node.get_own("key").unwrap().unwrap();
        assert_eq!((entry.to_any(), entry.value()), (any, Some(value)));
    }
}

#[test]
fn shared_value_falls_back_to_the_default() {
    let node = open(Config::new());
    node.share("rate", 20).unwrap();
    assert_eq!(node.shared_value("rate", 1.5), Ok(20.0));
    assert_eq!(node.shared_value("rate", true), Ok(true));
    assert_eq!(node.shared_value("missing", 3), Ok(3));
    assert_eq!(node.shared_value("", 3).unwrap_err().kind(), ErrorKind::InvalidKey);
}
