//! Elections after the loss of hosts: with a registry, and with `retire`. The world checks after
//! each step that no two leases overlap, and allows no exception here.

use std::time::Duration;

use cluster_gossip::LeaderOptions;
use cluster_gossip::model::MemberStatus;
use cluster_gossip::model::event::kind;
use cluster_gossip::time::Time;
use gossip_sim::faults::dns::{self, Incident};
use gossip_sim::run::{MS, SECOND, must, seeds, status};
use gossip_sim::world::{Firewall, Network, REGISTRY, Start, World};

use super::leaders::{NAME, check, elected, succession, the_leader};
use crate::helpers::{listen, taken};

const LEASE: Duration = Duration::from_secs(3);

/// Longer than any recovery.
const LONG: Duration = Duration::from_secs(40);

fn options() -> LeaderOptions {
    LeaderOptions::new().auto_quorum().lease(LEASE)
}

fn start_with(world: &mut World, registry: &str) -> usize {
    let id = format!("p{}", world.nodes.len());
    let node = world.start(&id, &world.members(), |s| s.registry = registry.to_owned());
    world.stand(node, NAME, options()).unwrap();
    node
}

fn start(world: &mut World) -> usize {
    start_with(world, REGISTRY)
}

/// A cluster in which node 0 leads.
fn deployment(seed: u64, replicas: usize) -> World {
    println!("seed {seed}");
    let mut world = World::new(seed, Network::default());
    start(&mut world);
    succession(seed, &mut world, usize::MAX);
    (1..replicas).for_each(|_| _ = start(&mut world));
    world.run(10 * SECOND);
    assert_eq!(the_leader(seed, &world), 0);
    world
}

fn omit(world: &mut World, node: usize) {
    world.registry.omitted.insert(node, world.now..Time::NEVER);
}

fn list_again(world: &mut World, node: usize) {
    world.registry.omitted.get_mut(&node).unwrap().end = world.now;
}

fn assert_nobody_leads(seed: u64, world: &mut World) {
    world.run(LONG);
    must(seed, check(world));
    assert!(world.leaders(NAME).is_empty());
}

#[test]
fn election_survives_each_incident_of_real_dns() {
    for seed in seeds(2 * Incident::ALL.len() as u64) {
        must(seed, dns::run(seed, Incident::of(seed)));
    }
}

#[test]
fn replaced_leader_among_exactly_eight_pods_does_not_take_the_answer_for_partial() {
    for seed in seeds(4) {
        let mut world = deployment(seed, 1);
        for pod in 1..8 {
            world.start(&format!("p{pod}"), &[0], |s| s.registry = REGISTRY.to_owned());
        }
        world.run(LONG);
        // The leader still reaches its name server, and its peers when it is first omitted.
        omit(&mut world, 0);
        world.start("replacement", &[1], |s| s.registry = REGISTRY.to_owned());
        world.run(5 * SECOND);
        world.partition(&[0]);
        world.run(LONG);
        assert!(world.leaders(NAME).is_empty(), "seed {seed}");
    }
}

#[test]
fn retiring_a_listed_address_lets_a_restarted_cluster_elect() {
    let mut world = deployment(0, 3);
    world.registry.removal_delay = 100 * LONG;
    world.lose_host(2);
    [0, 1].into_iter().for_each(|node| world.leave(node));
    world.run(5 * SECOND);
    let [first, _] = [(); 2].map(|()| start(&mut world));
    assert_nobody_leads(0, &mut world);
    let address = world.nodes[2].address.to_string();
    let why = world.nodes[first].engine.explain_candidacy(NAME);
    assert!(why.contains(&format!("`cluster-gossip retire {address}`")), "{why}");
    world.call(first, |engine, now| engine.retire(now, &[address])).unwrap();
    succession(0, &mut world, usize::MAX);
}

#[test]
fn warning_gives_the_remaining_wait_and_names_the_setting() {
    let mut world = deployment(0, 3);
    world.registry.removal_delay = Duration::ZERO;
    world.registry.servers = vec![Default::default()];
    world.registry.ttl = 600 * SECOND;
    [0, 1].into_iter().for_each(|node| world.lose_host(node));
    assert_nobody_leads(0, &mut world);
    let why = world.nodes[2].engine.explain_candidacy(NAME);
    assert!(why.contains("for another 5") && why.contains("set registry_ttl"), "{why}");
}

#[test]
fn any_set_of_lost_hosts_gives_a_leader_in_time() {
    let cases = [(2, 0b01), (2, 0b10), (3, 0b011), (3, 0b110), (8, 0x0f), (8, 0x7f), (8, 0xfe)];
    for (seed, case) in seeds(14).into_iter().zip(cases.into_iter().cycle()) {
        let (replicas, lost) = case;
        let mut world = deployment(seed, replicas);
        world.registry.failed = 0.0;
        world.registry.empty = 0.0;
        (0..replicas).filter(|node| lost >> node & 1 == 1).for_each(|node| world.lose_host(node));
        world.run(world.registry.removal_delay + world.registry.ttl);
        let bound = 2 * LEASE + SECOND + world.registry.ttl;
        assert!(succession(seed, &mut world, usize::MAX) <= bound);
    }
}

#[test]
fn failed_and_empty_answers_prove_nothing() {
    for (seed, fails) in seeds(2).into_iter().zip([true, false]) {
        let mut world = deployment(seed, 2);
        let warnings = listen(&world, 1, kind::WARNING);
        world.dns.down = fails;
        world.registry.empty = 1.0;
        world.run(LONG);
        assert_eq!(world.sum("terms_begun"), 1);
        assert_eq!(the_leader(seed, &world), 0);
        world.lose_host(0);
        assert_nobody_leads(seed, &mut world);
        let mut texts = taken(&world, &warnings).into_iter().filter_map(|event| event.text);
        assert!(texts.any(|text| text.contains("no complete answer")));
        world.dns.down = false;
        world.registry.empty = 0.3;
        succession(seed, &mut world, 0);
    }
}

#[test]
fn rollout_behind_a_partition_gives_no_second_leader() {
    for seed in seeds(3) {
        let mut world = deployment(seed, 3);
        world.partition(&[2]);
        for old in [0, 1] {
            world.cuts.put(world.nodes.len(), world.cuts.side(old));
            start(&mut world);
            world.run(10 * SECOND);
            world.leave(old);
        }
        world.run(LONG);
        assert_ne!(the_leader(seed, &world), 2);
        let why = world.nodes[2].engine.explain_candidacy(NAME);
        assert!(why.contains("still lists"), "{why}");
    }
}

#[test]
fn leader_of_two_voters_hands_over_while_a_listed_host_is_silent() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        (0..3).for_each(|_| _ = start(&mut world));
        world.run(20 * SECOND);
        world.partition(&[the_leader(seed, &world)]);
        world.run(LONG);
        world.leave(the_leader(seed, &world));
        world.run(3 * LEASE);
        must(seed, check(&world));
        assert_eq!(world.leaders(NAME).len(), 1, "seed {seed}");
    }
}

#[test]
fn pod_that_starts_behind_a_partition_starts_no_second_election() {
    for (seed, has_dns) in seeds(2).into_iter().zip([true, false]) {
        let mut world = deployment(seed, 1);
        world.dns.down = !has_dns;
        world.partition(&[0]);
        let new = world.start("new", &[], |s| s.registry = REGISTRY.to_owned());
        world.stand(new, NAME, options()).unwrap();
        world.run(LONG);
        assert_eq!(world.nodes[new].store.is_synced(), has_dns);
        assert_eq!(the_leader(seed, &world), 0);
        world.dns.down = false;
        world.lose_host(0);
        succession(seed, &mut world, 0);
    }
}

#[test]
fn replacement_waits_until_a_hidden_leader_must_know_of_its_drop() {
    for seed in seeds(2) {
        let mut world = deployment(seed, 1);
        world.partition(&[0]);
        let ttl = 30 * SECOND;
        let new = world.start("new", &[], |s| {
            s.registry = REGISTRY.to_owned();
            s.registry_ttl = ttl;
        });
        world.stand(new, NAME, options()).unwrap();
        world.run(LONG);
        omit(&mut world, 0);
        world.run(ttl + LEASE);
        assert!(world.leaders(NAME).is_empty());
        succession(seed, &mut world, 0);
    }
}

#[test]
fn answer_from_long_before_a_member_started_does_not_show_that_it_was_listed() {
    let mut world = deployment(0, 2);
    world.dns.down = true;
    world.leave(0);
    world.run(LONG);
    let address = Some(world.nodes[0].address);
    let seeds = vec![world.nodes[1].address.to_string()];
    let start = Start { id: "new".to_owned(), seeds, address, ..Start::default() };
    let new = world.spawn(start, |s| s.registry = REGISTRY.to_owned());
    omit(&mut world, new);
    world.stand(new, NAME, options()).unwrap();
    world.run(10 * SECOND);
    world.resign(1, NAME);
    world.run(10 * SECOND);
    world.stand(1, NAME, options()).unwrap();
    world.run(10 * SECOND);
    world.partition(&[new]);
    world.dns.down = false;
    world.run(LONG);
    assert_eq!(the_leader(0, &world), new);
}

#[test]
fn majority_of_new_pods_behind_a_partition_starts_no_second_election() {
    for (seed, has_dns) in seeds(2).into_iter().zip([true, false]) {
        let mut world = deployment(seed, 1);
        let agent = world.start("agent", &[0], |s| s.registry = REGISTRY.to_owned());
        world.run(10 * SECOND);
        world.dns.down = !has_dns;
        world.partition(&[0]);
        world.run(LONG);
        let new = world.start("new", &[agent], |s| s.registry = REGISTRY.to_owned());
        world.stand(new, NAME, options()).unwrap();
        world.run(LONG);
        assert!(world.nodes[new].store.is_synced());
        // The agent is silent, and without answers the leader cannot tell that it is still listed.
        assert_eq!(world.leaders(NAME).len(), usize::from(has_dns), "seed {seed}");
        assert!(world.nodes[new].leads(world.now, NAME).is_none(), "seed {seed}");
        world.dns.down = false;
        world.lose_host(0);
        succession(seed, &mut world, 0);
    }
}

#[test]
fn leader_that_missed_its_drop_during_a_pause_stays_out() {
    for (seed, is_listed_again) in seeds(2).into_iter().zip([true, false]) {
        let mut world = deployment(seed, 2);
        world.partition(&[0]);
        world.pause(0, 2 * LONG);
        omit(&mut world, 0);
        world.run(LONG);
        assert_eq!(the_leader(seed, &world), 1);
        if is_listed_again {
            list_again(&mut world, 0);
        } else {
            world.dns.down = true;
        }
        world.run(2 * LONG);
        assert_eq!(the_leader(seed, &world), 1);
    }
}

#[test]
fn listed_host_without_a_node_does_not_block_the_recovery() {
    for seed in seeds(2) {
        let mut world = deployment(seed, 3);
        world.registry.removal_delay = 100 * LONG;
        world.kill(2);
        world.run(10 * SECOND);
        world.lose_host(0);
        omit(&mut world, 0);
        succession(seed, &mut world, 0);
        let page = world.nodes[1].engine.describe(world.now);
        assert!(page.contains(&format!("listed {}: no live member", world.nodes[2].address)));
    }
}

#[test]
fn dropped_leader_stays_out_until_it_is_listed_and_back_in_touch() {
    for seed in seeds(8) {
        let mut world = deployment(seed, 2);
        world.partition(&[0]);
        world.run(SECOND * (seed % 8) as u32);
        omit(&mut world, 0);
        succession(seed, &mut world, 0);
        list_again(&mut world, 0);
        world.run(LONG);
        world.heal();
        world.run(LONG);
        assert_eq!(the_leader(seed, &world), 1);
        world.leave(1);
        succession(seed, &mut world, 1);
    }
}

/// The others may have elected a leader without the dropped voter just before they reply to it.
#[test]
fn relisted_voter_stays_out_for_a_lease_after_the_replies() {
    for seed in seeds(4) {
        let mut world = deployment(seed, 3);
        world.partition(&[0]);
        omit(&mut world, 0);
        succession(seed, &mut world, 0);
        list_again(&mut world, 0);
        world.run(LONG);
        // A node that knows a leader gives that as its reason, instead of its fence.
        (1..3).for_each(|node| world.resign(node, NAME));
        world.run(SECOND);
        world.heal();
        let has_contact =
            |w: &World| (1..3).any(|n| status(w, 0, &format!("p{n}")) == Some(MemberStatus::Alive));
        assert!(world.run_until(LONG, MS, has_contact), "seed {seed}");
        let contact = world.now;
        let is_back = |w: &World| !w.nodes[0].engine.explain_candidacy(NAME).contains("unlisted");
        assert!(world.run_until(LONG, MS, is_back), "seed {seed}");
        assert!(world.now >= contact + LEASE, "seed {seed}: {:?}", world.now.since(contact));
    }
}

/// Drops a node until it has noticed that, and lists it again.
fn omit_briefly(world: &mut World, node: usize) {
    omit(world, node);
    world.run(world.registry.ttl + SECOND);
    list_again(world, node);
}

/// One lookup in seven fails, and the answers live for only 2 s.
#[test]
fn leader_outlasts_failed_lookups_while_a_listed_host_is_silent() {
    for seed in seeds(3) {
        let mut world = deployment(seed, 3);
        world.registry.removal_delay = 100 * LONG;
        world.lose_host(2);
        let has_stopped = |w: &World| w.nodes[0].leads(w.now, NAME).is_none();
        assert!(!world.run_until(300 * SECOND, 100 * MS, has_stopped), "seed {seed}");
    }
}

#[test]
fn unlisted_or_paused_voter_resumes_while_a_listed_host_is_silent() {
    let absences: [fn(&mut World); 2] =
        [|world| omit_briefly(world, 0), |world| world.pause(0, LONG / 2)];
    for (seed, absence) in seeds(4).into_iter().zip(absences.into_iter().cycle()) {
        let mut world = deployment(seed, 3);
        world.registry.removal_delay = 100 * LONG;
        for node in 0..3 {
            world.stand(node, "fixed", options().quorum(2)).unwrap();
        }
        world.lose_host(2);
        world.run(10 * SECOND);
        absence(&mut world);
        world.run(LONG);
        the_leader(seed, &world);
        assert_eq!(world.leaders("fixed").len(), 1);
    }
}

#[test]
fn dropped_voters_do_not_sponsor_each_other() {
    for seed in seeds(2) {
        let mut world = deployment(seed, 3);
        [0, 1].into_iter().for_each(|node| omit(&mut world, node));
        world.partition(&[2]);
        world.run(LONG);
        [0, 1].into_iter().for_each(|node| list_again(&mut world, node));
        world.run(LONG);
        assert_eq!(the_leader(seed, &world), 2);
    }
}

#[test]
fn firewall_that_forges_resets_gives_no_second_leader_without_tcp_probes() {
    for seed in seeds(2) {
        let mut world = World::new(seed, Network::default());
        world.base.tcp_probes = false;
        (0..3).for_each(|_| _ = start(&mut world));
        world.run(LONG);
        world.cuts.firewall = Firewall::Resets;
        world.partition(&[2]);
        world.cuts.put(3, 2);
        start(&mut world);
        world.run(LONG);
        assert!(world.nodes[3].store.is_synced());
        assert!(the_leader(seed, &world) < 2);
    }
}

#[test]
fn dropped_voter_grants_nothing() {
    for seed in seeds(2) {
        let mut world = deployment(seed, 3);
        world.registry.removal_delay = 100 * LONG;
        world.lose_host(0);
        world.pause(1, 5 * SECOND);
        omit(&mut world, 2);
        assert_nobody_leads(seed, &mut world);
    }
}

#[test]
fn leader_that_was_dropped_during_a_pause_asks_the_registry_first() {
    for seed in seeds(4) {
        let mut world = deployment(seed, 2);
        world.dns.delay = 400 * MS;
        world.partition(&[0]);
        world.pause(0, LONG);
        omit(&mut world, 0);
        world.run(2 * LONG);
        assert_eq!(the_leader(seed, &world), 1);
    }
}

#[test]
fn registry_that_drops_a_live_member_is_not_trusted_until_that_member_exits() {
    for seed in seeds(2) {
        let mut world = deployment(seed, 3);
        let warnings = listen(&world, 1, kind::WARNING);
        omit(&mut world, 2);
        world.run(LONG);
        let mut texts = taken(&world, &warnings).into_iter().filter_map(|event| event.text);
        assert!(texts.any(|text| text.contains("do not trust it")));
        list_again(&mut world, 2);
        world.run(LONG);
        [0, 2].into_iter().for_each(|node| world.lose_host(node));
        assert_nobody_leads(seed, &mut world);
        world.call(1, |engine, now| engine.retire(now, &["p2".to_owned()])).unwrap();
        succession(seed, &mut world, 0);
    }
}

#[test]
fn retiring_restores_the_trust_after_the_dropped_member_is_forgotten() {
    let mut world = World::new(0, Network::default());
    world.base.departed_grace = 10 * SECOND;
    world.base.departed_record = LONG;
    (0..3).for_each(|_| _ = start(&mut world));
    world.run(LONG);
    omit(&mut world, 2);
    world.run(LONG);
    world.lose_host(2);
    world.run(5 * LONG);
    let is_trusted = |w: &World| !w.nodes[0].engine.describe(w.now).contains("do not trust");
    assert!(!is_trusted(&world));
    world.call(1, |engine, now| engine.retire(now, &["p2".to_owned()])).unwrap();
    world.run(2 * SECOND);
    assert!(is_trusted(&world));
}

#[test]
fn voter_is_judged_only_if_it_obeys_the_same_registry_and_was_listed() {
    for (seed, registry) in seeds(3).into_iter().zip(["", "other.test", REGISTRY]) {
        let mut world = deployment(seed, 2);
        if registry == REGISTRY {
            omit(&mut world, 2);
        }
        start_with(&mut world, registry);
        world.run(10 * SECOND);
        [0, 2].into_iter().for_each(|node| world.lose_host(node));
        assert_nobody_leads(seed, &mut world);
    }
}

#[test]
fn replacement_that_never_met_the_lost_voters_recovers() {
    for seed in seeds(4) {
        let mut world = deployment(seed, 3);
        world.registry.removal_delay = 15 * SECOND;
        [0, 1].into_iter().for_each(|node| world.lose_host(node));
        world.run(8 * SECOND);
        let replacement = start(&mut world);
        world.run(5 * SECOND);
        assert!(world.nodes[replacement].engine.voters(NAME).unwrap().iter().count() == 3);
        world.lose_host(2);
        succession(seed, &mut world, 0);
    }
}

/// Loses all hosts but the last, whose node remains a voter but no longer campaigns.
fn lose_all_but_the_last(world: &mut World) -> usize {
    let last = world.nodes.len() - 1;
    world.resign(last, NAME);
    world.run(SECOND);
    (0..last).for_each(|node| world.lose_host(node));
    last
}

/// Starts a candidate, and lets the last voter leave as soon as it has passed on the voter set.
fn hand_over(seed: u64, world: &mut World, last: usize) {
    let new = start(world);
    let has_voters = |w: &World| !w.nodes[new].engine.voters(NAME).unwrap().is_empty();
    assert!(world.run_until(LONG, MS, has_voters), "seed {seed}");
    world.leave(last);
}

#[test]
fn replacement_that_meets_the_last_voter_only_briefly_recovers() {
    // The identities of the larger set need more frames than a handover has round trips.
    for (seed, replicas) in seeds(2).into_iter().zip([3, 32]) {
        let mut world = deployment(seed, replicas);
        // Otherwise the replacement would see the lost voters listed itself.
        world.registry.removal_delay = SECOND;
        let last = lose_all_but_the_last(&mut world);
        world.run(LONG);
        hand_over(seed, &mut world, last);
        succession(seed, &mut world, 0);
    }
}

#[test]
fn report_counts_although_its_sender_is_dropped_during_an_outage() {
    let mut world = deployment(0, 3);
    world.registry.removal_delay = LONG;
    let last = lose_all_but_the_last(&mut world);
    world.dns.down = true;
    world.run(10 * SECOND);
    hand_over(0, &mut world, last);
    [1, last].into_iter().for_each(|node| omit(&mut world, node));
    world.run(5 * SECOND);
    world.dns.down = false;
    world.run(2 * LONG);
    assert_eq!(the_leader(0, &world), 3);
}

#[test]
fn leader_counts_as_listed_although_those_answers_omit_the_newcomer() {
    for seed in seeds(3) {
        let mut world = deployment(seed, 1);
        world.registry.removal_delay = Duration::ZERO;
        omit(&mut world, 1);
        let new = start(&mut world);
        world.run(4 * SECOND);
        world.lose_host(0);
        world.run(world.registry.ttl);
        list_again(&mut world, new);
        succession(seed, &mut world, 0);
    }
}

#[test]
fn retiring_restores_a_leader_and_spares_the_id() {
    // After the longer outage, only the election remembers the lost member.
    for (seed, outage) in seeds(2).into_iter().zip([LONG, 4000 * SECOND]) {
        let (mut world, leader) = elected(seed, 2, options());
        let survivor = 1 - leader;
        let ids = [world.nodes[leader].id.clone()];
        world.call(survivor, |engine, now| engine.retire(now, &ids)).unwrap_err();
        world.lose_host(leader);
        world.run(outage);
        assert!(world.leaders(NAME).is_empty());
        let operator = world.start("operator", &[survivor], |_| ());
        world.run(SECOND);
        world.call(operator, |engine, now| engine.retire(now, &ids)).unwrap();
        succession(seed, &mut world, leader);
        assert!(world.nodes[survivor].engine.accusations(world.now).is_empty());
        let repaired = world.start(&ids[0], &[survivor], |_| ());
        world.run(SECOND);
        assert!(world.nodes[repaired].store.is_synced());
        world.lose_host(repaired);
        world.run(LONG);
        assert_eq!(world.nodes[survivor].engine.accusations(world.now).len(), 1);
    }
}

#[test]
fn retired_member_that_was_only_partitioned_returns() {
    for seed in seeds(3) {
        let (mut world, leader) = elected(seed, 3, options());
        let absent = (leader + 1) % 3;
        let ids = [world.nodes[absent].id.clone()];
        let status = |w: &World| w.nodes[leader].store.members.status(w.nodes[absent].nonce);
        world.partition(&[absent]);
        world.run(LONG);
        world.call(leader, |engine, now| engine.retire(now, &ids)).unwrap();
        assert_eq!(status(&world), MemberStatus::Left);
        world.heal();
        world.run(2 * LONG);
        assert_eq!(status(&world), MemberStatus::Alive, "seed {seed}");
        assert_eq!(the_leader(seed, &world), leader);
    }
}
