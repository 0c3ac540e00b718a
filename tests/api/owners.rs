//! Owners of keys at real nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_gossip::{Changes, Config, ErrorKind, Event, Filter, Node, OwnerOptions};

const LONG: Option<Duration> = Some(Duration::from_secs(60));

fn config(id: &str) -> Config {
    Config::new().cluster("owners").bind("127.0.0.1:0").id(id)
}

fn cluster(configs: impl IntoIterator<Item = Config>) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for config in configs {
        let seeds = nodes.first().map(|first| first.address().unwrap());
        nodes.push(Node::open(&config.seeds(seeds)).unwrap());
    }
    for node in &nodes {
        node.wait_for_members(nodes.len(), LONG).unwrap();
        node.wait_synced(LONG).unwrap();
    }
    // A member owns keys only once the others have heard that it is synced.
    let owners = |node: &Node| ids(node, "any", &OwnerOptions::new().count(usize::MAX));
    crate::node::until("all agree on the owners", || {
        nodes.iter().all(|node| owners(node) == owners(&nodes[0]))
    });
    nodes
}

fn ids(node: &Node, key: &str, options: &OwnerOptions) -> Vec<String> {
    node.owners_with(key, options).unwrap().iter().map(|owner| owner.id().to_owned()).collect()
}

fn next(changes: &mut Changes) {
    assert!(matches!(changes.next_timeout(LONG.unwrap()), Some(Event::Owners)));
}

#[test]
fn keys_follow_the_weights_and_only_those_of_a_draining_member_move() {
    let nodes = cluster((1..=4).map(|weight| config(&format!("w{weight}")).weight(weight)));
    let one = OwnerOptions::new();
    let owners = || (0..20_000).map(|n| ids(&nodes[0], &n.to_string(), &one).remove(0));
    let before: Vec<String> = owners().collect();
    for weight in 1..=4 {
        let share = before.iter().filter(|id| **id == format!("w{weight}")).count();
        assert!(share.abs_diff(2000 * weight) < 250, "{share} keys for the weight {weight}");
    }
    let mut changes = nodes[0].changes(Filter::owners(&one)).unwrap();
    next(&mut changes);
    nodes[2].reconfigure("weight", "0").unwrap();
    next(&mut changes);
    assert!(before.iter().zip(owners()).all(|(old, new)| (*old == new) != (old == "w3")));
}

#[test]
fn replicas_take_turns_over_zones_and_each_node_knows_its_place() {
    let zones = ["a", "a", "a", "b", "b", ""];
    let nodes = cluster(zones.iter().enumerate().map(|(n, z)| config(&format!("{z}{n}")).zone(*z)));
    let zone = |id: &str| id.trim_end_matches(char::is_numeric).to_owned();
    for key in (0..200).map(|n| n.to_string()) {
        let plain = ids(&nodes[0], &key, &OwnerOptions::new().count(usize::MAX));
        let (mut used, mut expected) = (BTreeMap::new(), Vec::new());
        for id in &plain {
            let turn: &mut usize = used.entry(zone(id)).or_default();
            expected.push((std::mem::replace(turn, *turn + 1), id.clone()));
        }
        expected.sort_by_key(|(turn, _)| *turn);
        let spread: Vec<String> = expected.into_iter().map(|(_, id)| id).collect();
        for count in 1..=7 {
            let options = OwnerOptions::new().count(count);
            for (options, all) in [(options.clone().zones(), &spread), (options, &plain)] {
                let owners = &all[..count.min(6)];
                assert_eq!(ids(&nodes[count % 6], &key, &options), owners);
                for node in &nodes {
                    let place = owners.iter().position(|id| id == node.id()).map(|at| at + 1);
                    assert_eq!(node.owner_place(&key, &options).unwrap(), place, "{options:?}");
                }
            }
        }
    }
}

#[test]
fn tag_selects_the_owners_and_their_events() {
    let nodes = cluster([config("a").tag("role", "db"), config("b")]);
    let db = OwnerOptions::new().count(2).tag("role", "db");
    let mut changes = nodes[1].changes(Filter::owners(&db)).unwrap();
    next(&mut changes);
    nodes[1].reconfigure("weight", "2").unwrap();
    assert!(changes.next_timeout(Duration::ZERO).is_none(), "b has not the tag");
    assert_eq!(ids(&nodes[1], "k", &db), ["a"]);
    nodes[1].reconfigure("owners_min", "2").unwrap();
    next(&mut changes);
    let error = nodes[1].owners_with("k", &db).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::NotReady);
    assert!(error.message().contains("is 1,") && error.message().contains("owners_min is 2"));
    nodes[1].reconfigure("tags", "role=db").unwrap();
    next(&mut changes);
    assert_eq!(ids(&nodes[1], "k", &db).len(), 2);
    assert_eq!(nodes[1].owners("k", 0).unwrap_err().kind(), ErrorKind::InvalidArgument);
    assert!(nodes[1].changes(Filter::owners(&OwnerOptions::new().tag("", "db"))).is_err());
}

#[test]
fn node_that_is_not_synced_gives_no_answer() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let node = Node::open(&config("a").seeds([silent.local_addr().unwrap()])).unwrap();
    let mut changes = node.changes(Filter::owners(&OwnerOptions::new())).unwrap();
    let errors = [
        node.owners("k", 1).unwrap_err(),
        node.owns("k").unwrap_err(),
        node.leader("k").unwrap_err(),
        node.share("k", 1).unwrap_err(),
        node.unshare("k").unwrap_err(),
        node.get_shared("k").unwrap_err(),
    ];
    assert!(errors.iter().all(|error| error.kind() == ErrorKind::NotReady), "{errors:?}");
    assert!(changes.next_timeout(Duration::ZERO).is_none());
    let seed = Node::open(&config("b")).unwrap();
    node.reconfigure("seeds", &seed.address().unwrap().to_string()).unwrap();
    next(&mut changes);
    assert_eq!(node.owners("k", 3).unwrap().len(), 2);
}
