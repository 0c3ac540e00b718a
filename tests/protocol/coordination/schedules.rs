//! A schedule on three hosts with two workers each.

use std::time::Duration;

use gossip_sim::checks::schedules::{INTERVAL, NAME, Run, Schedulers, record};
use gossip_sim::run::{MS, SECOND, must, seeds};
use gossip_sim::world::World;

use super::lost_hosts::{Service, Shared};

struct Cluster {
    seed: u64,
    world: World,
    apps: Schedulers,
}

impl Cluster {
    /// Returns once a run has succeeded.
    fn start(seed: u64) -> Cluster {
        let world = Service::start(seed, [2, 2, 2], Shared::Address).world;
        let mut cluster = Cluster { seed, world, apps: Schedulers::default() };
        cluster.await_success(15 * SECOND);
        cluster
    }

    fn run_until(&mut self, limit: Duration, is_done: impl Fn(&Cluster) -> bool) -> bool {
        let end = self.world.now + limit;
        while self.world.now < end && !is_done(self) {
            must(self.seed, self.apps.poll(&mut self.world));
            self.world.run(20 * MS);
        }
        is_done(self)
    }

    fn run(&mut self, time: Duration) {
        self.run_until(time, |_| false);
    }

    fn await_start(&mut self) -> Run {
        let count = self.apps.runs.len();
        assert!(self.run_until(30 * SECOND, |it| it.apps.runs.len() > count), "seed {}", self.seed);
        self.apps.runs[count]
    }

    fn await_success(&mut self, limit: Duration) -> Run {
        let since = self.world.now;
        let has_succeeded = self.run_until(limit, |it| !it.apps.succeeded_since(since).is_empty());
        assert!(has_succeeded, "seed {}: {:?}", self.seed, self.apps.runs);
        *self.apps.runs.last().unwrap()
    }

    /// Asserts that the successful runs have consecutive slots.
    fn assert_each_slot_ran_once(&self, count_min: usize) {
        let slots = self.apps.succeeded_since(Default::default());
        let is_next = |pair: &[i64]| pair[1] - pair[0] == INTERVAL.as_millis() as i64;
        assert!(slots.len() >= count_min, "seed {}: {slots:?}", self.seed);
        assert!(slots.windows(2).all(is_next), "seed {}: {slots:?}", self.seed);
    }
}

#[test]
fn healthy_cluster_runs_each_slot_once_in_one_term() {
    for seed in seeds(3) {
        let mut cluster = Cluster::start(seed);
        cluster.run(10 * INTERVAL);
        cluster.assert_each_slot_ran_once(10);
        let runs = &cluster.apps.runs;
        assert!(runs.iter().all(|run| run.term == runs[0].term), "seed {seed}: {runs:?}");
    }
}

#[test]
fn leader_that_leaves_right_after_a_run_repeats_no_slot() {
    for seed in seeds(5) {
        let mut cluster = Cluster::start(seed);
        for _ in 0..6 {
            let (id, seeds) = (format!("n{}", cluster.world.nodes.len()), cluster.world.members());
            cluster.world.start(&id, &seeds, |_| ());
            let leader = cluster.await_success(3 * INTERVAL).node;
            cluster.world.leave(leader);
        }
        cluster.await_success(3 * INTERVAL);
        cluster.assert_each_slot_ran_once(8);
    }
}

#[test]
fn run_that_dies_with_its_host_is_made_up_in_a_higher_term() {
    for seed in seeds(3) {
        let mut cluster = Cluster::start(seed);
        let lost = cluster.await_start();
        cluster.world.lose_host(lost.node);
        let next = cluster.await_success(15 * SECOND);
        assert!(next.slot >= lost.slot && next.term > lost.term, "seed {seed}: {lost:?} {next:?}");
    }
}

#[test]
fn hung_application_loses_the_schedule_and_is_named_in_the_record() {
    for seed in seeds(3) {
        let mut cluster = Cluster::start(seed);
        let leader = cluster.apps.runs[0].node;
        cluster.apps.hung.insert(leader);
        let next = cluster.await_success(20 * SECOND);
        let error = record(&cluster.world, next.node).unwrap().error;
        assert!(error.contains("did not start the run"), "seed {seed}: {error}");
    }
}

#[test]
fn failing_runs_rotate_keep_a_leader_and_are_made_up_once() {
    for seed in seeds(3) {
        let mut cluster = Cluster::start(seed);
        let (began, count) = (cluster.world.now, cluster.apps.runs.len());
        cluster.apps.error_rate = 1.0;
        cluster.run(60 * SECOND);
        let mut nodes: Vec<_> =
            cluster.apps.runs[count..][..6].iter().map(|run| run.node).collect();
        nodes.sort_unstable();
        assert_eq!(nodes, [0, 1, 2, 3, 4, 5], "seed {seed}");
        let (world, wall_ms) = (&cluster.world, cluster.apps.runs.last().unwrap().slot);
        let status = world.nodes[0].store.schedules((world.now, wall_ms), Default::default());
        assert!(status[0].name == NAME && status[0].is_failing, "seed {seed}: {status:?}");
        assert_eq!(world.nodes[0].metric("elections_without_leader"), 0, "seed {seed}");

        cluster.apps.error_rate = 0.0;
        cluster.await_success(3 * INTERVAL);
        assert_eq!(cluster.apps.succeeded_since(began).len(), 1, "seed {seed}");
    }
}
