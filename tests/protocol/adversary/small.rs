//! Random faults with small thresholds, so that a dozen members run the code for thousands.

use cluster_gossip::model::{Holders, LeaderOptions, LifeId, To};
use cluster_gossip::wire::frame::{Frame, kind};
use cluster_gossip::wire::packet::{ANY_CLUSTER, Head};
use gossip_sim::checks::coverage::Coverage;
use gossip_sim::checks::messages::Messengers;
use gossip_sim::checks::proofs::Written;
use gossip_sim::faults::adversary::Adversary;
use gossip_sim::faults::forge::{self, Forger, raw};
use gossip_sim::faults::swarm::key;
use gossip_sim::run::{SECOND, variable};
use gossip_sim::world::{Network, World};

use crate::adversary::adversary;
use crate::helpers::noise;

/// Short runs, because many draws of thresholds and settings find more than few long runs.
fn small() -> Adversary {
    let (members, time, faults) = (12, 60 * SECOND, 30);
    Adversary { members, time, faults, small: true, invariants: true, ..Adversary::default() }
}

/// Frames that need what no random fault does, because members would never agree: different limits
/// and a lasting cut. And the answer to a program that is no member, and the frames of leases and
/// messages, which only runs with workloads send.
fn rare_frames() -> Coverage {
    let mut world = World::new(0, Network::default());
    let strict = world.start("strict", &[], |s| s.max_value_size = 100);
    let [owner, reader] = ["owner", "reader"].map(|id| world.start(id, &[strict], |_| ()));
    world.run(5 * SECOND);

    world.cuts.one_way(owner, reader);
    world.set(owner, "lost fragments", &noise(0, 4000), None);
    world.cuts.heal();
    world.run(SECOND);

    world.nodes[reader].tcp_blocked = true;
    world.set(owner, "in parts", &noise(0, 20_000), None);
    world.run(10 * SECOND);

    world.cuts.one_way(owner, reader);
    world.cuts.one_way(reader, owner);
    let seq = world.set(owner, "refused", &[1; 500], None).expect("the owner runs");
    world.wait_held(owner, Written::Key("refused".to_owned(), seq), Holders::All);
    world.run(10 * SECOND);

    for node in [owner, strict] {
        world.stand(node, "job", LeaderOptions::new().quorum(2)).unwrap();
        world.stand(node, "task", LeaderOptions::new().auto_quorum()).unwrap();
        world.run(5 * SECOND);
    }

    let voter = world.start("voter", &[strict], |_| ());
    world.stand(voter, "task", LeaderOptions::new().auto_quorum()).unwrap();
    assert!(world.run_until(10 * SECOND, SECOND, |world| {
        let voters = world.nodes[voter].engine.voters("task");
        voters.is_some_and(|voters| voters.contains(world.nodes[voter].nonce))
    }));
    world.leave(voter);

    let mut apps = Messengers::default();
    apps.listen(&mut world, strict);
    world.run(SECOND);
    apps.send(&mut world, owner, To::All, 8).unwrap();
    world.run(SECOND);

    world.kill(reader);
    world.run(30 * SECOND);
    world.start("replacement", &[strict], |_| ());
    world.run(SECOND);

    let stranger = Forger::stranger();
    let head = Head { cluster: ANY_CLUSTER, sender: stranger.life, target: LifeId::NONE };
    let request = forge::packet(head, &[(kind::CLUSTER, Vec::new()), raw(&Frame::Padding(300))]);
    world.inject(strict, stranger.address, &request);
    Coverage::of(&world)
}

/// More members pull a large value than its owner serves at once, which few random runs cause.
fn busy_owner() -> Coverage {
    let mut world = World::new(0, Network { bandwidth: 1e6, ..Network::default() });
    world.tuning.uploads = 1;
    let owner = world.start("owner", &[], |_| ());
    world.set(owner, "large", &noise(0, 1_000_000), None);
    for n in 0..4 {
        world.start(&format!("reader{n}"), &[owner], |_| ());
    }
    world.run(3 * SECOND);
    Coverage::of(&world)
}

/// If this fails for a new frame, add a fault that causes it. The last resort is [`rare_frames`].
#[test]
fn few_seeds_send_every_frame_and_run_every_mechanism() {
    let settings = [("keys", key(0)), ("seal", "accept"), ("content_interval", "5s")];
    let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    let how = Adversary { settings, faults: 40, ..small() };
    let seeds = adversary(0..6, |_| how.clone());
    // One seed that is repeated alone cannot reach everything.
    if variable("SIM_SEED").is_none() {
        let missing = Coverage::sum([&seeds, &rare_frames(), &busy_owner()]).missing();
        assert!(missing.is_empty(), "these counters are 0 in all runs: {missing:?}");
    }
}
