//! The feature `serde`, and that no output of the crate shows a key.

use std::collections::BTreeMap;
use std::error::Error as _;
use std::time::Duration;

use cluster_gossip::{Config, ErrorKind, EventKinds, Filter, Level, Node, Profile, Value, new_key};
use serde_json::{from_value, json, to_string, to_value};

use crate::node::open;

#[test]
fn own_types_are_json_and_read_back_exactly() {
    type Own = (String, Option<u64>, BTreeMap<String, Vec<f64>>);
    let node = open(&[("id", "a")]);
    // A fast parser misreads the last digit of some of these.
    let floats = (1..200).map(|n| f64::from(n).sqrt() * 1e-9).collect();
    let own: Own = ("é".into(), Some(u64::MAX), [("load".into(), floats)].into());
    node.set_json("k", &own).unwrap();
    assert_eq!(node.get("k").unwrap()[0].type_url(), "application/json");
    assert_eq!(node.get_json::<Own>("k").unwrap(), [("a".into(), own)].into());

    node.set_json("k", &["x"]).unwrap();
    assert_eq!(node.get_json::<u8>("k"), Ok(BTreeMap::new()));
    let error = node.get("k").unwrap()[0].parse::<u8>().unwrap_err();
    assert_eq!(error.kind(), ErrorKind::WrongType);
    assert!(error.message().starts_with("\"k\" of a: the value is the JSON"), "{error}");
    assert!(error.source().unwrap().is::<serde_json::Error>());
    let error = node.set_json("k", &BTreeMap::from([((1, 2), 3)])).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidArgument);
}

#[test]
fn plain_values_parse_as_their_json() {
    assert_eq!(Value::from("x").parse(), Ok(Some(String::from("x"))));
    assert_eq!(Value::from(2.0).parse(), Ok(2u8));
    assert_eq!(Value::from(2).parse(), Ok(2.0));
    assert!(Value::from(2.5).parse::<u8>().is_err());
    assert!(Value::from(f64::NAN).parse::<Option<f64>>().is_err());
}

#[test]
fn records_serialize_with_the_names_of_their_methods() {
    let node = open(&[("id", "a"), ("tags", "role=db")]);
    let mut changes = node.changes(Filter::entries()).unwrap();
    node.set_json("k", &json!({"list": [1, 2]})).unwrap();
    let event = to_value(changes.next()).unwrap();
    assert_eq!([&event["kind"], &event["entry"]["member"]], ["entry_changed", "a"]);
    assert_eq!(event["entry"]["value"], json!({"list": [1, 2]}));
    let me = &to_value(node.topology().unwrap()).unwrap()["members"][0];
    assert_eq!([&me["id"], &me["status"], &me["tags"]["role"]], ["a", "alive", "db"]);
    assert_eq!(me["address"], node.address().unwrap().to_string());
    node.ban("b").unwrap();
    let bans = json!([{"member": "b", "by": "a", "reason": "", "left": null}]);
    assert_eq!(to_value(node.bans().unwrap()).unwrap(), bans);
    assert_eq!(to_value(node.metrics().unwrap()).unwrap()["members_present"], 1);
}

#[test]
fn config_reads_lists_maps_numbers_and_booleans() {
    let config: Config = from_value(json!({
        "cluster": "shop # 1", "id": 7, "name": null, "seeds": ["a:1", "b:2"],
        "tags": {"role": "web", "port": 8080, "spare": true}, "gossip_interval": 250,
        "probe_interval": "2s", "max_members": 100.0, "lifeguard": false, "log_level": false,
    }))
    .unwrap();
    let typed = Config::new().cluster("shop # 1").id("7").seeds(["a:1", "b:2"]);
    let typed = typed.tag("role", "web").tag("port", "8080").tag("spare", "true");
    let typed = typed.gossip_interval(Duration::from_millis(250)).max_members(100);
    let typed = typed.probe_interval(Duration::from_secs(2)).lifeguard(false).log_level(None);
    assert_eq!(format!("{config:?}"), format!("{typed:?}"));
    assert_eq!(format!("{:?}", from_value::<Config>(json!(null)).unwrap()), "Config");
}

#[test]
fn config_reads_back_what_it_wrote() {
    let default = Config::new().get("probe_interval").unwrap();
    let mut config = Config::new().profile(Profile::Wan).tag("role", "db");
    config.set("probe_interval", &default).unwrap();
    let written = to_value(&config).unwrap();
    assert_eq!(written, json!({"profile": "wan", "probe_interval": default, "tags": "role=db"}));
    assert_eq!(format!("{:?}", from_value::<Config>(written).unwrap()), format!("{config:?}"));
}

#[test]
fn config_names_what_is_wrong() {
    for (text, part) in [
        (r#"{"seed": "a:1"}"#, "did you mean seeds"),
        (r#"{"id": "a", "id": "b"}"#, "id is given twice"),
        (r#"{"cluster": ["a"]}"#, "cluster: the value is a list"),
        (r#"{"cluster": 1.10}"#, "put it in quotes"),
        (r#"{"tags": {"version": 1.10}}"#, "put it in quotes"),
        (r#"{"tags": {"a": "1,b=2"}}"#, "comma"),
        (r#"{"tags": {"a=b": "1"}}"#, "a name that contains ="),
        (r#"{"max_members": true}"#, "takes a number"),
        (r#"{"gossip_interval": 1.5}"#, "gossip_interval: \"1.5\""),
        (r#"["cluster"]"#, "must be a map"),
    ] {
        let error = serde_json::from_str::<Config>(text).unwrap_err().to_string();
        assert!(error.contains(part), "{text}: {error}");
    }
}

fn assert_hidden(key: &str, output: &str) {
    assert!(!output.contains(&key[4..16]), "{output}");
}

#[test]
fn key_in_any_form_or_place_of_a_config_is_not_shown() {
    let key = new_key().unwrap();
    let twice = format!("{key},{key}");
    let forms = json!([key, [key], [twice], [key, 1.5], [[key]], {"a": [key]}, {&key: 1}, twice]);
    for form in forms.as_array().unwrap() {
        let sections = Config::names().map(|name| json!({name: form}));
        for section in sections.chain([form.clone()]) {
            match from_value::<Config>(section) {
                Ok(config) => assert_hidden(&key, &to_string(&config).unwrap()),
                Err(error) => assert_hidden(&key, &error.to_string()),
            }
        }
    }
    let new = Config::new;
    for config in [new().keys_file(&key), new().seeds([&key]), new().bind(&twice)] {
        assert_hidden(&key, &format!("{config:?} {}", to_string(&config).unwrap()));
    }
}

#[test]
fn no_output_of_a_sealed_node_shows_a_key() {
    let keys = [(); 2].map(|()| new_key().unwrap());
    let config = Config::new().bind("127.0.0.1:0").log_level(Level::Trace);
    let config = config.keys(&keys[0]).unwrap().seal(cluster_gossip::SealMode::Require);
    let a = Node::open(&config).unwrap();
    let all = EventKinds::LOG | EventKinds::MEMBERS | EventKinds::NODE | EventKinds::ENTRIES;
    let changes = a.changes(all).unwrap();
    let b = Node::open(&config.clone().seeds([a.address().unwrap()])).unwrap();
    a.wait_for_members(2, None).unwrap();
    a.reconfigure("keys", &keys.join(",")).unwrap();
    let refused = a.reconfigure("keys", &keys[1]).unwrap_err();
    let (members, metrics) = (a.members().unwrap(), a.metrics().unwrap());
    let mut output = format!("{config:#?} {a:?} {changes:?} {refused:?} {members:?} {metrics:?}");
    output += &format!("{:?} {:?} {metrics}", members[0], config.settings());
    output += &to_string(&(&config, &members, &metrics, &refused)).unwrap();
    output += &[a.describe().unwrap(), a.setting("keys").unwrap()].concat();
    output += &String::from_utf8_lossy(&a.snapshot().unwrap());
    drop(b);
    a.close().unwrap();
    for event in changes {
        output += &format!("{event} {event:?} {}", to_string(&event).unwrap());
    }
    assert!(output.contains("close: the node is shutting down"));
    keys.iter().for_each(|key| assert_hidden(key, &output));
}
