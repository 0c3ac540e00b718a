//! Leaving: who must know of a departure, and how long a node waits for that.

use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::keys::key;
use cluster_gossip::model::{Cause, LifeId, MemberStatus};
use cluster_gossip::wire::frame::{Challenge, Frame, Record};
use gossip_sim::checks::{self, membership};
use gossip_sim::faults::forge::{Forger, raw, record_of};
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, cluster, converge, must, seeds, status};
use gossip_sim::world::{Network, World};

#[test]
fn dead_member_stays_dead_and_leaver_is_left() {
    let mut world = World::new(8, Network::default());
    cluster(&mut world, 8);
    converge(&mut world, 8, 20 * SECOND);
    world.leave(3);
    let left = |world: &World| {
        world.members().iter().all(|n| {
            world.nodes[*n].store.members.by_id("m3").is_some_and(|m| m.status.word() == "left")
        })
    };
    assert!(world.run_until(10 * SECOND, 100 * MS, left));
    assert_eq!(world.nodes[3].store.leave_result(), Some(true));
    world.kill(3);
    world.run(700 * SECOND);
    assert!(world.members().iter().all(|n| world.nodes[*n].store.members.by_id("m3").is_none()));
    must(8, checks::order(&mut world));
}

/// Starts a member that waits long for acknowledgements.
fn start_patient(world: &mut World, id: &str, seeds: &[usize]) -> usize {
    world.start(id, seeds, |s: &mut Settings| s.leave_timeout = 60 * SECOND)
}

/// Runs until the node has left, and returns whether the departure was acknowledged, and how long
/// that took.
fn leave(world: &mut World, node: usize) -> (bool, Duration) {
    let start = world.now;
    world.leave(node);
    let has_left = |w: &World| w.nodes[node].store.leave_result().is_some();
    assert!(world.run_until(90 * SECOND, MS, has_left), "leave never ended");
    let result = world.nodes[node].store.leave_result();
    (result == Some(true), world.now.since(start))
}

/// The reason of the last state of a node.
fn reason(world: &World, node: usize) -> String {
    world.nodes[node].store.state_and_why().1
}

/// A seed may have admitted a newcomer that does not know the seed yet. The newcomer must notify it
/// at any moment of the handshake.
#[test]
fn newcomer_that_leaves_at_any_moment_is_never_held_dead() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 4);
        for step in 0..60 {
            let newcomer = world.start(&format!("n{step}"), &[step % 4], |_| ());
            world.run(MS / 10 * step as u32);
            let (is_known, _) = leave(&mut world, newcomer);
            assert!(is_known, "seed {seed}, step {step}: {}", reason(&world, newcomer));
        }
        world.run(10 * SECOND);
        must(seed, membership::departures(&world));
        for (step, at) in (0..60).flat_map(|step| (0..4).map(move |at| (step, at))) {
            let held = status(&world, at, &format!("n{step}"));
            let is_right = matches!(held, None | Some(MemberStatus::Left));
            assert!(is_right, "seed {seed}: m{at} holds n{step} {held:?}");
        }
    }
}

/// Packets get lost, so an acknowledgement may be missing. If there was one, all members know.
#[test]
fn newcomer_acknowledged_despite_loss_is_never_held_dead() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network { loss: 0.2, ..Network::default() }, 4);
        for step in 0..40 {
            let newcomer = world.start(&format!("n{step}"), &[0, 1], |_| ());
            world.run(MS / 5 * step as u32);
            leave(&mut world, newcomer);
        }
        world.run(10 * SECOND);
        must(seed, membership::departures(&world));
    }
}

#[test]
fn newcomer_cut_off_from_its_seed_reports_failure() {
    let admitted = |w: &World| status(w, 0, "n").is_some();
    let mut world = at_rest(1, Network::default(), 3);
    let newcomer = world.start("n", &[0], |_| ());
    // The seed has admitted the newcomer, and its answer is lost.
    assert!(world.run_until(SECOND, MS / 20, admitted));
    world.partition(&[newcomer]);
    assert_eq!(world.nodes[newcomer].store.members.present(), 1, "the seed's answer is under way");
    let (is_known, took) = leave(&mut world, newcomer);
    assert!(!is_known, "{}", reason(&world, newcomer));
    assert!(took >= SECOND, "{took:?}");
    assert!(
        reason(&world, newcomer).contains("only 0 of 1 members"),
        "{}",
        reason(&world, newcomer)
    );
}

#[test]
fn node_without_answer_from_seeds_leaves_at_once() {
    let mut world = World::new(1, Network::default());
    let seed = world.start("seed", &[], |_| ());
    world.lose_host(seed);
    let node = start_patient(&mut world, "n", &[seed]);
    world.run(3 * SECOND);
    assert_eq!(leave(&mut world, node), (true, Duration::ZERO), "{}", reason(&world, node));
}

#[test]
fn leave_ends_soon_when_all_others_have_crashed() {
    for crashed in [1, 2, 4] {
        let mut world = at_rest(1, Network::default(), crashed);
        let node = start_patient(&mut world, "n", &[0]);
        world.run(10 * SECOND);
        (0..crashed).for_each(|n| world.kill(n));
        let (is_known, took) = leave(&mut world, node);
        assert!(is_known, "{}", reason(&world, node));
        assert!(took < SECOND, "{crashed} crashed: {took:?}");
    }
}

/// When most of a cluster stops at once, nobody may be left to spread the departures, so a slow
/// node still lists members that have exited.
#[test]
fn leave_succeeds_when_most_members_have_exited_unnoticed() {
    for seed in seeds(2) {
        for (exited, staying) in [(12, 0), (40, 0), (40, 1), (40, 4), (150, 0)] {
            let node = exited + staying;
            let mut world = at_rest(seed, Network::default(), node + 1);
            (0..exited).for_each(|n| world.kill(n));
            let case = format!("seed {seed}, {exited} exited, {staying} staying");
            assert!(leave(&mut world, node).0, "{case}: {}", reason(&world, node));
            let id = format!("m{node}");
            let all_know = |w: &World| all_hold(w, &id, MemberStatus::Left);
            assert!(world.run_until(10 * SECOND, 100 * MS, all_know), "{case}");
        }
    }
}

/// The other side of a partition holds the node dead, so leaving must not report success.
#[test]
fn leave_in_partition_reports_failure_when_nobody_is_left() {
    let mut world = at_rest(1, Network::default(), 3);
    let node = start_patient(&mut world, "n", &[0]);
    world.run(10 * SECOND);
    world.partition(&[node]);
    let (is_known, took) = leave(&mut world, node);
    assert!(!is_known, "{}", reason(&world, node));
    assert!(took < 30 * SECOND, "all others are dead by now: {took:?}");
}

/// Only a seed that this node has contacted can have admitted it.
#[test]
fn challenges_of_strangers_do_not_delay_leave() {
    let mut world = at_rest(1, Network::default(), 3);
    let node = start_patient(&mut world, "n", &[0]);
    world.run(10 * SECOND);
    for life in 1..100 {
        let stranger = Forger { life: LifeId(life), ..Forger::stranger() };
        let challenge = Challenge { token: 1, generation: 0, padding: 400 };
        stranger.send(&mut world, node, &[raw(&Frame::Challenge(challenge))]);
    }
    let (is_known, took) = leave(&mut world, node);
    assert!(is_known && took < SECOND, "{took:?}: {}", reason(&world, node));
}

/// A seed that restarts in the moment of an admission answers for its former life.
#[test]
fn leave_does_not_wait_for_former_life_of_seed() {
    let mut world = World::new(1, Network::default());
    let seed = world.start("seed", &[], |_| ());
    let node = start_patient(&mut world, "n", &[seed]);
    assert!(world.run_until(10 * SECOND, MS, World::converged));
    let former = Forger { life: LifeId(4711), ..Forger::member(&world, seed) };
    let challenge = Challenge { token: 1, generation: 0, padding: 400 };
    former.send(&mut world, node, &[raw(&Frame::Challenge(challenge))]);
    let (is_known, took) = leave(&mut world, node);
    assert!(is_known && took < SECOND, "{took:?}: {}", reason(&world, node));
}

/// A member has missed a departure and believes that the other one is dead. Digests do not cover
/// members that are gone, so nothing else corrects this. The other one may also have moved, and
/// cannot prove its new address any more.
#[test]
fn member_that_missed_a_departure_learns_of_it() {
    for (seed, has_moved) in seeds(4).into_iter().flat_map(|seed| [(seed, false), (seed, true)]) {
        let mut world = at_rest(seed, Network::default(), 6);
        world.partition(&[5]);
        if has_moved {
            world.move_to(4, ([10, 0, 9, 4], 4000).into());
            world.run(2 * SECOND);
        }
        assert!(leave(&mut world, 4).0);
        let (status_of_m4, accuser) = (|w: &World| status(w, 5, "m4"), world.nodes[3].nonce);
        let dead = Record {
            incarnation: 2,
            status: MemberStatus::Dead,
            cause: Cause::Refused,
            accuser,
            ..record_of(&world, 4)
        };
        Forger::member(&world, 3).send(&mut world, 5, &[raw(&Frame::Members(vec![dead]))]);
        assert_eq!(status_of_m4(&world), Some(MemberStatus::Dead));
        world.heal();
        let knows = |w: &World| status_of_m4(w) == Some(MemberStatus::Left);
        assert!(world.run_until(20 * SECOND, 100 * MS, knows), "seed {seed}, moved: {has_moved}");
    }
}

/// Claims wait a moment for each other. The notice must not, because the process ends at once.
#[test]
fn leave_without_acks_right_after_a_claim_is_announced() {
    let mut world = at_rest(1, Network::default(), 4);
    let settings =
        Settings { leave_acks: 0, name: "new".into(), ..(*world.nodes[3].settings).clone() };
    world.call(3, |engine, now| engine.reconfigure(now, settings.into()));
    world.leave(3);
    world.run(5 * SECOND);
    assert_eq!(status(&world, 0, "m3"), Some(MemberStatus::Left));
}

#[test]
fn leaving_member_notes_it_in_its_state() {
    let mut world = at_rest(1, Network::default(), 5);
    world.leave(3);
    world.run(2 * SECOND);
    assert_eq!(world.nodes[0].store.get(world.now, Some("m3"), key::LEFT, true).len(), 1);
    assert!(all_hold(&world, "m3", MemberStatus::Left));
}

#[test]
fn members_leaving_together_do_not_block_each_other() {
    for n in [2, 8] {
        let mut world = at_rest(1, Network::default(), n);
        (0..n).for_each(|node| world.leave(node));
        world.run(2 * SECOND);
        assert!(
            world.nodes.iter().all(|node| node.store.leave_result() == Some(true)),
            "{n} members"
        );
    }
}

/// Nearly all members that acknowledge or relay a departure are about to exit themselves.
#[test]
fn scale_down_to_few_members_reports_no_crash() {
    for seed in seeds(3) {
        for (staying, interval) in [(1, Duration::ZERO), (2, Duration::ZERO), (2, MS / 5)] {
            let members = 50;
            let mut world = at_rest(seed, Network::default(), members);
            for node in staying..members {
                world.leave(node);
                world.run(interval);
            }
            world.run(20 * SECOND);
            for node in staying..members {
                let case = format!("seed {seed}, {staying} staying, every {interval:?}: m{node}");
                assert_eq!(world.nodes[node].store.leave_result(), Some(true), "{case}");
                for at in 0..staying {
                    let seen = status(&world, at, &format!("m{node}"));
                    assert_eq!(seen, Some(MemberStatus::Left), "{case} at m{at}");
                }
            }
        }
    }
}
