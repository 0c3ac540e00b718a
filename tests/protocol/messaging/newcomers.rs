//! Members that start during an outage, and so have never met the other side.

use std::time::Duration;

use cluster_gossip::model::NodeState;
use cluster_gossip::{Status, To};
use gossip_sim::run::{MS, SECOND, must, seeds};
use gossip_sim::world::{Latency, Start, World};

use super::messages::{LARGE, Test};
use crate::helpers::{deployment, until_dead, until_whole};

const GRACE: Duration = Duration::from_secs(90);

/// Four members, of which member 3 is cut off.
fn outage(seed: u64) -> Test {
    let mut world = deployment(seed);
    world.base.max_message_buffer = LARGE;
    let mut test = Test::in_world(seed, world, 4);
    test.world.partition(&[3]);
    test
}

impl Test {
    fn start_synced(&mut self, id: &str, seeds: &[usize]) -> usize {
        let node = self.world.start(id, seeds, |_| ());
        self.until_synced(node);
        node
    }

    fn until_synced(&mut self, node: usize) {
        assert!(self.world.run_until(60 * SECOND, MS, |world| world.nodes[node].store.is_synced()));
    }

    /// Broadcasts a message, and returns the ticket for its acknowledgements.
    fn broadcast_from(&mut self, node: usize) -> u64 {
        self.apps.send(&mut self.world, node, To::Others, 8).unwrap();
        let ticket = self.world.nodes[node].store.request_acknowledgements();
        self.world.call(node, |engine, now| engine.handle_dirty(now));
        ticket
    }

    fn receipt(&self, node: usize, ticket: u64, may_wait: bool) -> Result<bool, Status> {
        let store = &self.world.nodes[node].store;
        store.is_received(ticket, store.past_losses(may_wait), may_wait).map_err(|it| it.status())
    }

    fn heal(&mut self) {
        self.world.heal();
        until_whole(&mut self.world, self.seed, 120 * SECOND);
        self.run(10 * SECOND);
        must(self.seed, self.apps.at_rest(&self.world));
    }

    fn count(&self, node: usize, name: &str) -> u64 {
        self.world.nodes[node].metric(&format!("direct_{name}"))
    }
}

#[test]
fn newcomer_keeps_its_broadcasts_for_a_member_that_died_earlier() {
    for seed in seeds(8) {
        let mut test = outage(seed);
        until_dead(&mut test.world, seed, "m3");
        // The first list of deaths is often lost.
        test.world.net.loss = 0.3;
        let newcomer = test.start_synced("newcomer", &[0]);
        test.world.net.loss = 0.0;
        let ticket = test.broadcast_from(newcomer);
        test.run(5 * SECOND);
        let expected = [Err(Status::NotFound), Ok(false)];
        assert_eq!([false, true].map(|waits| test.receipt(newcomer, ticket, waits)), expected);
        test.heal();
        assert_eq!(test.receipt(newcomer, ticket, false), Ok(true));
        assert_eq!(test.count(3, "messages_received"), 1, "seed {seed}");
    }
}

#[test]
fn kept_broadcast_is_reported_as_lost_once_when_the_grace_ends() {
    let mut test = outage(0);
    until_dead(&mut test.world, 0, "m3");
    let newcomer = test.start_synced("newcomer", &[0]);
    test.apps.send(&mut test.world, newcomer, To::Others, 8).unwrap();
    test.run(GRACE + 2 * SECOND);
    assert_eq!(test.count(newcomer, "message_send_buffer_bytes"), 0);
    let ticket = test.broadcast_from(newcomer);
    test.run(SECOND);
    assert_eq!(test.receipt(newcomer, ticket, true), Ok(true), "the last message has arrived");
    assert_eq!(test.receipt(newcomer, ticket, false), Err(Status::NotFound));
    assert_eq!(test.receipt(newcomer, ticket, false), Ok(true));
    test.heal();
    assert!(test.count(3, "message_gaps") > 0);
}

#[test]
fn open_wait_fails_when_the_grace_ends() {
    let mut test = outage(0);
    until_dead(&mut test.world, 0, "m3");
    let ticket = test.broadcast_from(0);
    let store = test.world.nodes[0].store.clone();
    let past_losses = store.past_losses(true);
    test.run(GRACE + 2 * SECOND);
    assert!(store.is_received(ticket, past_losses, true).is_err());
    assert_eq!(test.receipt(0, ticket, false), Ok(true), "that wait has reported the loss");
}

#[test]
fn mass_crash_does_not_hide_an_unreachable_member_from_a_newcomer() {
    let mut test = outage(0);
    test.world.heal();
    let jobs: Vec<usize> = (0..36).map(|n| test.start_synced(&format!("job{n}"), &[0])).collect();
    test.run(5 * SECOND);
    test.world.partition(&[3]);
    until_dead(&mut test.world, 0, "m3");
    test.run(5 * SECOND);
    jobs.iter().for_each(|job| test.world.kill(*job));
    test.run(30 * SECOND);
    let newcomer = test.start_synced("newcomer", &[0]);
    let ticket = test.broadcast_from(newcomer);
    test.run(5 * SECOND);
    assert_eq!(test.receipt(newcomer, ticket, false), Err(Status::NotFound));
}

#[test]
fn grace_of_a_journal_publisher_ends_when_its_address_is_reused() {
    let mut test = outage(0);
    test.world.heal();
    test.world.append(3, 10, 8).unwrap();
    test.run(SECOND);
    test.world.partition(&[3]);
    until_dead(&mut test.world, 0, "m3");
    let (dead, address) = (test.world.nodes[3].nonce, Some(test.world.nodes[3].address));
    assert!(test.world.nodes[0].store.members.is_in_grace(dead));
    test.world.kill(3);
    let seeds = vec![test.world.nodes[0].address.to_string()];
    let start = Start { id: "rebooted".to_owned(), seeds, address, ..Start::default() };
    let rebooted = test.world.spawn(start, |_| ());
    test.until_synced(rebooted);
    let members = &test.world.nodes[0].store.members;
    assert!(members.get(dead).is_some() && !members.is_in_grace(dead));
}

#[test]
fn newcomer_keeps_nothing_for_a_member_that_has_exited() {
    let mut test = outage(0);
    test.world.heal();
    test.world.kill(3);
    until_dead(&mut test.world, 0, "m3");
    let newcomer = test.start_synced("newcomer", &[0]);
    let ticket = test.broadcast_from(newcomer);
    test.run(SECOND);
    assert_eq!(test.receipt(newcomer, ticket, false), Ok(true));
}

#[test]
fn seed_that_restarts_during_an_outage_causes_gaps_on_both_sides() {
    for seed in seeds(4) {
        let mut test = outage(seed);
        until_dead(&mut test.world, seed, "m3");
        test.world.kill(3);
        test.world.cuts.put(4, 1);
        let seeds = [0, 3].map(|node| test.world.nodes[node].address.to_string()).to_vec();
        let address = Some(test.world.nodes[3].address);
        let start = Start { id: "restarted".to_owned(), seeds, address, ..Start::default() };
        let restarted = test.world.spawn(start, |_| ());
        test.until_synced(restarted);
        test.apps.listen(&mut test.world, restarted);
        test.run(2 * SECOND);
        if seed % 2 == 0 {
            test.broadcast_from(0);
            test.broadcast_from(restarted);
        }
        test.heal();
        let gaps = [1, 2, restarted].map(|node| test.count(node, "message_gaps"));
        assert!(!gaps.contains(&0), "seed {seed}: {gaps:?}");
    }
}

#[test]
fn worker_that_starts_during_a_brief_outage_gets_a_gap_for_the_broadcasts_that_it_missed() {
    for seed in seeds(4) {
        let mut test = outage(seed);
        test.world.heal();
        test.world.partition(&[0]);
        let newcomer = test.start_synced("newcomer", &[1]);
        test.apps.listen(&mut test.world, newcomer);
        test.run(400 * MS);
        test.broadcast_from(0);
        test.heal();
        assert!(test.count(newcomer, "message_gaps") > 0, "seed {seed}");
    }
}

#[test]
fn worker_that_starts_during_a_pause_gets_a_gap_for_the_first_broadcast_after_it() {
    for seed in seeds(4) {
        let mut test = outage(seed);
        test.world.heal();
        test.world.pause(0, 2 * SECOND);
        let newcomer = test.start_synced("newcomer", &[1]);
        test.apps.listen(&mut test.world, newcomer);
        test.run(SECOND);
        // The application runs before the engine has read its socket.
        test.apps.send(&mut test.world, 0, To::Others, 8).unwrap();
        test.heal();
        assert!(test.count(newcomer, "message_gaps") > 0, "seed {seed}");
    }
}

#[test]
fn worker_that_is_met_after_the_grace_gets_a_gap_for_an_earlier_broadcast() {
    for seed in seeds(4) {
        let mut world = deployment(seed);
        world.base.message_grace = SECOND;
        let mut test = Test::in_world(seed, world, 4);
        test.world.pause(0, 2 * SECOND);
        test.world.partition(&[0]);
        let newcomer = test.start_synced("newcomer", &[1]);
        test.apps.listen(&mut test.world, newcomer);
        test.run(SECOND);
        test.apps.send(&mut test.world, 0, To::Others, 8).unwrap();
        test.run(2200 * MS);
        test.heal();
        assert!(test.apps.ledger.gaps_and_owed((0, newcomer)).0 > 0, "seed {seed}");
    }
}

#[test]
fn job_that_comes_and_goes_during_a_brief_outage_causes_a_gap() {
    for seed in seeds(4) {
        let mut test = Test::in_world(seed, deployment(seed), 4);
        test.world.partition(&[3]);
        let job = test.start_synced("job", &[0]);
        test.run(100 * MS);
        test.broadcast_from(job);
        test.world.leave(job);
        assert!(test.world.run_until(5 * SECOND, MS, |world| !world.nodes[job].running()));
        test.heal();
        assert!(test.count(3, "message_gaps") > 0, "seed {seed}");
    }
}

#[test]
fn sender_that_returns_only_to_leave_causes_a_gap_at_a_listener_that_it_has_never_met() {
    for seed in seeds(4) {
        let mut test = outage(seed);
        until_dead(&mut test.world, seed, "m3");
        let newcomer = test.start_synced("newcomer", &[0]);
        test.apps.listen(&mut test.world, newcomer);
        test.run(2 * SECOND);
        test.broadcast_from(3);
        test.world.heal();
        test.world.cuts.one_way(3, newcomer);
        test.world.cuts.one_way(newcomer, 3);
        test.world.call(0, |engine, now| engine.ban(now, "m3")).unwrap();
        let has_returned = |world: &World| world.nodes[3].store.state() == NodeState::Banned;
        assert!(test.world.run_until(60 * SECOND, MS, has_returned), "seed {seed}");
        test.world.leave(3);
        test.run(10 * SECOND);
        assert!(test.count(newcomer, "message_gaps") > 0, "seed {seed}");
    }
}

#[test]
fn short_job_causes_gaps_on_a_host_with_more_workers_than_its_departure_can_name() {
    let mut test = Test::in_world(0, deployment(0), 28);
    let workers: Vec<usize> = (3..28).collect();
    test.world.partition(&workers);
    let job = test.start_synced("job", &[0]);
    test.run(100 * MS);
    test.broadcast_from(job);
    test.world.leave(job);
    assert!(test.world.run_until(5 * SECOND, MS, |world| !world.nodes[job].running()));
    test.heal();
    assert!(workers.iter().all(|worker| test.count(*worker, "message_gaps") > 0));
}

#[test]
fn rollout_on_a_long_path_causes_no_gap() {
    for seed in seeds(4) {
        let mut world = deployment(seed);
        world.base.message_grace = GRACE;
        world.net.latency = Latency::exponential(150 * MS, MS);
        let mut test = Test::in_world(seed, world, 4);
        test.run(5 * SECOND);
        let new = test.world.start("new", &[1], |_| ());
        test.apps.listen(&mut test.world, new);
        test.world.nodes[new].store.request_listening();
        for _ in 0..250 {
            test.apps.send(&mut test.world, 0, To::Others, 8).unwrap();
            test.run(20 * MS);
        }
        assert_eq!(test.world.sum("direct_message_gaps"), 0, "seed {seed}");
    }
}

#[test]
fn cold_start_and_rollout_cause_no_gap() {
    for seed in seeds(4) {
        let mut test = outage(seed);
        test.world.heal();
        // These workers wait for their seed, and then find it at different times.
        let waiting = (0..6).map(|n| {
            let node = test.world.start(&format!("w{n}"), &[0], |it| it.bootstrap_timeout = GRACE);
            test.world.cuts.put(node, 2 + n);
            test.apps.listen(&mut test.world, node);
            test.run(700 * MS);
            node
        });
        let waiting: Vec<usize> = waiting.collect();
        test.heal();
        for old in 1..4 {
            let new = test.start_synced(&format!("new{old}"), &waiting);
            test.apps.listen(&mut test.world, new);
            test.world.leave(old);
            for _ in 0..100 {
                test.broadcast_from(0);
                test.run(20 * MS);
            }
        }
        test.heal();
        assert_eq!(test.world.sum("direct_message_gaps"), 0, "seed {seed}");
    }
}
