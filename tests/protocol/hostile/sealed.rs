//! Floods of forged packets at a sealed member.

use cluster_gossip::model::SealMode;
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::wire::{packet, sealed};
use gossip_sim::faults::swarm::KEYS;
use gossip_sim::run::{SECOND, cluster, converge};
use gossip_sim::world::{Network, World};

use super::memory;

#[test]
fn forged_packets_cost_no_memory_and_get_no_answer() {
    let mut world = World::new(21, Network::default());
    world.base.keys = KeyRing::parse(KEYS[0]).unwrap();
    world.base.seal = SealMode::Require;
    cluster(&mut world, 3);
    converge(&mut world, 21, 20 * SECOND);
    let [to, other] = [0, 1].map(|n| (world.nodes[n].nonce, world.nodes[n].address));
    let key = world.base.keys.ids().as_slice()[0];
    let cluster = packet::cluster_tag("default");
    let mut forged = sealed::begin(key, cluster, other.0, to.0);
    forged.resize(1350, 7);
    forged[24..32].fill(0xff); // the salt: a lower one is older than that of the member
    let mut unknown = sealed::begin(key ^ 1, cluster, other.0, to.0);
    unknown.resize(1350, 7);
    let mut plain = packet::begin(packet::Head { cluster, sender: other.0, target: to.0 });
    packet::finish(&mut plain);
    for round in 0..2 {
        let used = world.call(0, |engine, now| {
            memory::of(|| {
                for bytes in [&forged, &unknown, &plain] {
                    (0..1000).for_each(|_| engine.handle_datagram(now, other.1, bytes));
                }
                assert!(engine.poll_transmit().is_none());
            })
        });
        // The first packets cause warnings.
        assert!(round == 0 || used.peak == 0, "{used:?}");
    }
    let metrics = ["dropped_forged", "dropped_key", "dropped_plain"];
    assert_eq!(metrics.map(|name| world.nodes[0].metric(name)), [2000; 3]);
}
