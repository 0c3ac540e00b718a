//! Members publish their library version, and applications see it only if they ask for it.

use std::time::Duration;

use cluster_gossip::{Event, Filter, Holders, Query, Value};

use crate::node::{LONG, open, until};

#[test]
fn version_is_readable_but_hidden_and_uncounted() {
    let limits = [("cluster", "version"), ("max_keys_per_member", "1"), ("topology_members", "0")];
    let a = open(&limits);
    let seed = a.address().unwrap().to_string();
    let b = open(&[&limits[..], &[("seeds", &seed)]].concat());
    let mut changes = a.changes(Filter::entries().initial()).unwrap();
    let version = Some(Value::from(env!("CARGO_PKG_VERSION")));
    until("both versions have arrived", || {
        [&a, &b].iter().all(|node| a.value(node.id(), "cluster:version").unwrap() == version)
    });

    assert!(a.get(Query::prefix("")).unwrap().is_empty());
    assert!(a.members().unwrap().iter().all(|member| member.tags().is_empty()));
    assert!(!String::from_utf8_lossy(&a.snapshot().unwrap()).contains("cluster:version"));
    let page = a.describe().unwrap();
    assert_eq!(page.matches(concat!(", version ", env!("CARGO_PKG_VERSION"))).count(), 2, "{page}");
    assert_eq!(page.matches(" 0 keys, 0 bytes").count(), 2, "{page}");
    let metrics = a.metrics().unwrap();
    assert_eq!([metrics.get("keys"), metrics.get("state_bytes")], [Some(0); 2]);

    b.set_and_wait("only", 1, Holders::All, Some(LONG)).unwrap();
    let events = std::iter::from_fn(|| changes.next_timeout(Duration::ZERO));
    let keys: Vec<String> =
        events.filter_map(|event: Event| Some(event.entry()?.key().to_owned())).collect();
    assert_eq!(keys, ["only"]);
}
