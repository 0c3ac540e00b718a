//! The automatic quorum through a service's life. The world checks after each step that no two
//! leases overlap, and allows no exception here.

use std::time::Duration;

use cluster_gossip::model::event::kind;
use cluster_gossip::{LeaderOptions, To};
use gossip_sim::checks::messages::Messengers;
use gossip_sim::run::{MS, SECOND, at_rest, must, seeds};
use gossip_sim::world::{Network, Start, World};

use super::leaders::{NAME, check, elected, newcomer, succession, the_leader};
use crate::helpers::{listen, taken};

fn auto(lease: Duration) -> LeaderOptions {
    LeaderOptions::new().auto_quorum().lease(lease)
}

fn voter_count(world: &World, node: usize) -> usize {
    world.nodes[node].engine.voters(NAME).unwrap().iter().count()
}

fn others(world: &World, leader: usize) -> Vec<usize> {
    world.members().into_iter().filter(|node| *node != leader).collect()
}

#[test]
fn lone_candidate_leads_after_one_lease_and_then_at_once() {
    let mut world = at_rest(0, Network::default(), 1);
    world.stand(0, NAME, auto(SECOND)).unwrap();
    assert_eq!(succession(0, &mut world, usize::MAX).as_millis(), 1000);
    world.resign(0, NAME);
    world.stand(0, NAME, auto(SECOND)).unwrap();
    assert_eq!(the_leader(0, &world), 0);
}

#[test]
fn leader_stays_from_one_to_twenty_candidates_and_back() {
    for seed in seeds(3) {
        let (mut world, leader) = elected(seed, 1, auto(SECOND));
        (1..20).for_each(|_| _ = newcomer(&mut world, auto(SECOND)));
        world.run(3 * SECOND);
        assert_eq!(voter_count(&world, leader), 20, "seed {seed}");
        others(&world, leader).into_iter().for_each(|node| world.leave(node));
        world.run(3 * SECOND);
        assert_eq!(voter_count(&world, the_leader(seed, &world)), 1, "seed {seed}");
        assert_eq!(world.sum("terms_begun"), 1, "seed {seed}");
    }
}

#[test]
fn rollout_changes_the_lease_without_waiting_for_it() {
    for (seed, count) in seeds(9).into_iter().zip([1, 2, 3].into_iter().cycle()) {
        let (mut world, _) = elected(seed, count, auto(15 * SECOND));
        for old in 0..count {
            let new = newcomer(&mut world, auto(5 * SECOND));
            assert!(world.run_until(SECOND, MS, |w| w.nodes[new].store.is_synced()));
            world.run(20 * MS);
            world.leave(old);
            assert!(succession(seed, &mut world, old) <= 100 * MS, "seed {seed}");
        }
    }
}

#[test]
fn newcomer_waits_for_the_longer_lease_of_a_leader_that_it_never_met() {
    for seed in seeds(4) {
        let (mut world, leader) = elected(seed, 1, auto(15 * SECOND));
        let voter = newcomer(&mut world, auto(SECOND));
        world.run(6 * SECOND);
        let id = world.nodes[leader].id.clone();
        world.kill(leader);
        let successor = world.start(&id, &[voter], |_| {});
        world.stand(successor, NAME, auto(SECOND)).unwrap();
        world.run(SECOND);
        world.leave(voter);
        world.run(5 * SECOND);
        assert!(world.leaders(NAME).is_empty(), "seed {seed}");
        world.run(15 * SECOND);
        assert_eq!(the_leader(seed, &world), successor);
    }
}

#[test]
fn reload_of_all_workers_elects_within_two_leases() {
    for seed in seeds(8) {
        let (mut world, leader) = elected(seed, 4, auto(SECOND));
        let new: Vec<usize> = (0..4).map(|_| newcomer(&mut world, auto(SECOND))).collect();
        assert!(world.run_until(SECOND, MS, |w| w.nodes[new[0]].store.is_synced()));
        world.run(MS * (seed % 8).pow(2) as u32);
        (0..4).for_each(|node| world.leave(node));
        assert!(succession(seed, &mut world, leader) <= 2 * SECOND, "seed {seed}");
    }
}

#[test]
fn lost_leader_is_replaced_right_after_its_lease() {
    let faults: [fn(&mut World, usize); 3] =
        [World::kill, World::lose_host, |world, node| world.pause(node, 10 * SECOND)];
    for (seed, fault) in seeds(6).into_iter().zip(faults.into_iter().cycle()) {
        let (mut world, leader) = elected(seed, 3, auto(SECOND));
        fault(&mut world, leader);
        assert!(succession(seed, &mut world, leader) <= SECOND + 100 * MS, "seed {seed}");
        world.run(20 * SECOND);
        assert_ne!(the_leader(seed, &world), leader, "seed {seed}");
    }
}

#[test]
fn minority_gets_no_leader_from_newcomers_or_by_campaigning_again() {
    for seed in seeds(3) {
        let (mut world, leader) = elected(seed, 6, auto(SECOND));
        let minority = [leader, (leader + 1) % 6];
        world.partition(&minority);
        world.run(30 * SECOND);
        let next = the_leader(seed, &world);
        minority.iter().for_each(|node| world.resign(*node, NAME));
        for n in 0..10 {
            world.cuts.put(world.nodes.len(), world.cuts.side(leader));
            let node = world.start(&format!("new{n}"), &minority, |_| ());
            world.stand(node, NAME, auto(SECOND)).unwrap();
        }
        world.run(10 * SECOND);
        minority.iter().for_each(|node| world.stand(*node, NAME, auto(SECOND)).unwrap());
        world.run(10 * SECOND);
        assert_eq!(world.sum("elections_without_leader"), 12, "seed {seed}");
        world.heal();
        world.run(40 * SECOND);
        assert_eq!(
            (the_leader(seed, &world), voter_count(&world, next)),
            (next, 16),
            "seed {seed}"
        );
    }
}

#[test]
fn vanished_majority_is_reported_and_each_remedy_restores_a_leader() {
    for (seed, bans) in seeds(2).into_iter().zip([true, false]) {
        let (mut world, leader) = elected(seed, 2, auto(SECOND));
        let timeout = if bans { Duration::ZERO } else { 60 * SECOND };
        let survivor = world.start("survivor", &[0], |s| s.voter_timeout = timeout);
        world.stand(survivor, NAME, auto(SECOND)).unwrap();
        world.run(SECOND);
        let warnings = listen(&world, survivor, kind::WARNING);
        (0..2).for_each(|node| world.lose_host(node));
        world.run(55 * SECOND);
        let mut texts = taken(&world, &warnings).into_iter().filter_map(|event| event.text);
        let text = texts.rfind(|text| text.contains("no leader")).unwrap();
        assert!(text.contains("2 of the 3 voters") && text.contains("retire"), "{text}");
        assert_eq!(world.nodes[survivor].metric("elections_without_leader"), 1);
        for id in [0, 1].map(|node| world.nodes[node].id.clone()) {
            assert!(text.contains(&format!("{id:?}")), "{text}");
            if bans {
                world.call(survivor, |engine, now| engine.ban(now, &id)).unwrap();
            }
        }
        succession(seed, &mut world, leader);
        assert_eq!(world.nodes[survivor].metric("elections_without_leader"), 0);
        assert_eq!(world.nodes[survivor].metric("elections_led"), 1);
    }
}

#[test]
fn hung_leader_of_two_is_replaced_once_it_is_killed() {
    let (mut world, leader) = elected(0, 2, auto(SECOND));
    world.pause(leader, 600 * SECOND);
    world.run(60 * SECOND);
    assert!(world.leaders(NAME).is_empty());
    world.kill(leader);
    let search = world.nodes[leader].settings.join_retry_max;
    assert!(succession(0, &mut world, leader) <= search + SECOND);
}

#[test]
fn successors_take_over_from_a_crashed_leader_that_they_never_met() {
    for seed in seeds(6) {
        let (mut world, leader) = elected(seed, 3, auto(15 * SECOND));
        world.kill(leader);
        world.run(SECOND * (seed % 3 * 2) as u32);
        for old in others(&world, leader) {
            newcomer(&mut world, auto(15 * SECOND));
            world.run(2 * SECOND);
            if seed % 2 == 0 { world.leave(old) } else { world.kill(old) }
        }
        succession(seed, &mut world, leader);
    }
}

#[test]
fn failed_round_finds_crashed_voters_without_regular_probes() {
    let (mut world, leader) = elected(0, 2, auto(SECOND));
    let survivor = world.start("survivor", &[0], |settings| {
        settings.probe_interval = 3600 * SECOND;
        settings.probe_random_interval = 3600 * SECOND;
    });
    world.stand(survivor, NAME, auto(SECOND)).unwrap();
    world.run(10 * SECOND);
    (0..2).for_each(|node| world.kill(node));
    assert!(succession(0, &mut world, leader) <= 4 * SECOND);
}

#[test]
fn successor_accepts_the_ban_of_voters_that_it_never_met() {
    let (mut world, leader) = elected(0, 3, auto(SECOND));
    let lost = [leader, (leader + 1) % 3];
    lost.iter().for_each(|node| world.lose_host(*node));
    world.run(60 * SECOND);
    let successor = newcomer(&mut world, auto(SECOND));
    world.run(SECOND);
    world.leave((leader + 2) % 3);
    world.resign(successor, NAME);
    world.run(60 * SECOND);
    assert_eq!(world.nodes[successor].metric("elections_without_leader"), 1);
    world.stand(successor, NAME, auto(SECOND)).unwrap();
    for id in lost.map(|node| world.nodes[node].id.clone()) {
        world.call(successor, |engine, now| engine.ban(now, &id)).unwrap();
    }
    succession(0, &mut world, leader);
}

#[test]
fn isolated_voter_finds_the_successors_of_a_rollout_before_it_leads() {
    for seed in seeds(4) {
        let (mut world, leader) = elected(seed, 2, auto(SECOND));
        let bystander = world.start("seed", &[0], |_| ());
        let isolated = world.start("isolated", &[bystander], |_| ());
        world.stand(isolated, NAME, auto(SECOND)).unwrap();
        world.run(2 * SECOND);
        world.partition(&[isolated]);
        for old in [leader, 1 - leader] {
            let new = world.start(&format!("new{old}"), &[bystander], |_| ());
            world.stand(new, NAME, auto(SECOND)).unwrap();
            world.run(2 * SECOND);
            world.leave(old);
            assert!(succession(seed, &mut world, old) <= 200 * MS, "seed {seed}");
        }
        world.run(120 * SECOND);
        let next = the_leader(seed, &world);
        world.heal();
        world.run(60 * SECOND);
        assert_eq!(the_leader(seed, &world), next, "seed {seed}");
    }
}

/// The sleeper reads a voter set from its socket while it still lists the former process of the
/// only voter that remains. That process is no successor, and proves nothing about the voter.
#[test]
fn paused_candidate_does_not_take_a_restarted_voter_for_its_predecessor() {
    for seed in seeds(8) {
        let (mut world, leader) = elected(seed, 3, auto(SECOND));
        let [sleeper, old] = [1, 2].map(|n| (leader + n) % 3);
        world.pause(sleeper, 40 * SECOND);
        world.run(30 * SECOND);
        world.lose_host(old);
        let id = world.nodes[old].id.clone();
        let new = world.start(&id, &[leader], |_| ());
        world.stand(new, NAME, auto(SECOND)).unwrap();
        world.cuts.one_way(new, sleeper);
        world.cuts.one_way(sleeper, new);
        world.run(5 * SECOND);
        world.resign(leader, NAME);
        world.run(5 * SECOND + 10 * MS);
        world.leave(leader);
        world.run(30 * SECOND);
        assert_eq!(the_leader(seed, &world), new, "seed {seed}");
    }
}

#[test]
fn late_candidate_learns_from_a_former_one_which_voters_have_terminated() {
    let (mut world, leader) = elected(0, 3, auto(SECOND));
    let former = (leader + 1) % 3;
    world.resign(former, NAME);
    others(&world, former).into_iter().for_each(|node| world.kill(node));
    world.run(900 * SECOND);
    newcomer(&mut world, auto(SECOND));
    assert!(succession(0, &mut world, leader) <= 2 * SECOND);
}

#[test]
fn leader_of_two_does_not_lead_again_when_its_ban_is_lifted() {
    for seed in seeds(3) {
        let (mut world, leader) = elected(seed, 2, auto(SECOND));
        let id = world.nodes[leader].id.clone();
        world.call(1 - leader, |engine, now| engine.ban(now, &id)).unwrap();
        world.run(5 * SECOND);
        world.call(1 - leader, |engine, now| engine.unban(now, &id)).unwrap();
        world.run(5 * SECOND);
        assert_eq!(the_leader(seed, &world), 1 - leader, "seed {seed}");
    }
}

/// The old leader wins a last term and leaves while its datagrams are lost. A message to a paused
/// member delays the announcement, so the new candidate only sees the election entries vanish.
#[test]
fn term_grows_if_the_retirement_of_the_last_leader_is_lost() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 2);
        let mut apps = Messengers::default();
        apps.listen(&mut world, 1);
        world.stand(0, NAME, auto(SECOND)).unwrap();
        world.run(2 * SECOND);
        world.resign(0, NAME);
        let seeds = vec![world.nodes[0].address.to_string()];
        let start = Start { id: "new".into(), seeds, back_ms: 900, ..Start::default() };
        let new = world.spawn(start, |_| ());
        world.run(2 * SECOND);
        world.nodes[0].udp_blocked = true;
        world.stand(new, NAME, auto(SECOND)).unwrap();
        world.run(1100 * MS + 70 * MS * (seed % 4) as u32);
        world.stand(0, NAME, auto(SECOND)).unwrap();
        assert!(world.run_until(SECOND, MS, |w| w.leaders(NAME) == [0]), "seed {seed}");
        world.pause(1, 10 * SECOND);
        apps.send(&mut world, 0, To::All, 10).unwrap();
        world.leave(0);
        world.nodes[0].udp_blocked = false;
        succession(seed, &mut world, 0);
    }
}

#[test]
fn voter_that_has_forgotten_an_election_votes_again() {
    let (mut world, leader) = elected(0, 2, auto(SECOND));
    (0..2).for_each(|node| world.resign(node, NAME));
    for n in 0..300 {
        world.run(10 * MS);
        world.stand(leader, &format!("job{n}"), auto(SECOND)).unwrap();
        world.resign(leader, &format!("job{n}"));
    }
    assert!(world.nodes[leader].engine.voters(NAME).is_none());
    world.stand(1 - leader, NAME, auto(SECOND)).unwrap();
    succession(0, &mut world, leader);
}

#[test]
fn renewals_among_a_hundred_candidates_reach_only_the_voters() {
    let (mut world, leader) = elected(0, 100, auto(3 * SECOND));
    world.run(2 * SECOND);
    let frames = ["frames_sent_voted_lease", "frames_sent_lease_answer", "frames_sent_voters"];
    let before = frames.map(|name| world.sum(name));
    world.run(10 * SECOND);
    let sent = [0, 1, 2].map(|at| world.sum(frames[at]) - before[at]);
    assert_eq!((voter_count(&world, leader), sent), (32, [310, 310, 0]));
    world.leave(leader);
    assert!(succession(0, &mut world, leader) <= 100 * MS);
    must(0, check(&world));
}

#[test]
fn rollout_from_no_quorum_waits_for_the_last_old_candidate() {
    for seed in seeds(3) {
        let (mut world, _) = elected(seed, 3, auto(SECOND).quorum(0));
        for old in 0..3 {
            newcomer(&mut world, auto(SECOND));
            world.run(3 * SECOND);
            assert!((old..3).contains(&the_leader(seed, &world)), "seed {seed}");
            world.leave(old);
        }
        world.run(3 * SECOND);
        assert_eq!(voter_count(&world, the_leader(seed, &world)), 3, "seed {seed}");
    }
}
