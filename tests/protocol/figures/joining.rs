//! Time and traffic of joining.

use gossip_sim::figures;
use gossip_sim::run::{SECOND, cluster, converge};
use gossip_sim::world::{Network, World};

use crate::helpers::{address_of, equal_cluster, start_with};

/// Each member proves the address of each other one, which must not delay them.
#[test]
#[ignore = "large"]
fn three_hundred_members_starting_together_agree_soon() {
    figures::check(5, |seed, figures| {
        let mut world = World::new(seed, Network::default());
        cluster(&mut world, 300);
        converge(&mut world, seed, 20 * SECOND);
        figures.below("seconds", world.seconds(), 5.0);
        figures.below("datagrams a member", world.traffic.datagrams / 300, 5_000);
    });
}

/// All bytes that arrive in its first five seconds, in datagrams and on streams.
#[test]
#[ignore = "large"]
fn newcomer_to_250_members_behind_one_name_receives_little() {
    figures::check(5, |seed, figures| {
        let mut world = equal_cluster(seed, Network::default(), 250);
        world.dns.set("all", (0..250).map(address_of).collect());
        let literals: Vec<String> = (0..64).map(|n| address_of(n).to_string()).collect();
        let literals: Vec<&str> = literals.iter().map(String::as_str).collect();
        for (name, seeds) in
            [("one name", &["all:4000"][..]), ("64 seeds", &literals), ("one seed", &literals[..1])]
        {
            let node = start_with(&mut world, seeds);
            world.run(5 * SECOND);
            let node = &world.nodes[node];
            assert!(node.store.is_synced(), "seed {seed}: {name}");
            assert_eq!(node.store.members.present(), world.nodes.len(), "seed {seed}: {name}");
            let counters = node.engine.counters();
            let bytes = counters.datagram_bytes_received + counters.message_bytes_received;
            figures.below(&format!("bytes received, {name}"), bytes, 100_000);
        }
    });
}
