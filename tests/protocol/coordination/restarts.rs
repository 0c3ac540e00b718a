//! A restart or a first start during a partition produces no second leader. The world checks after
//! each step that no two leases overlap and that terms grow, and allows no exception here.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::LeaderOptions;
use cluster_gossip::engine::Outcome;
use cluster_gossip::model::Holders;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use gossip_sim::faults::hosts;
use gossip_sim::run::{MS, SECOND, must, seeds};
use gossip_sim::world::{Network, Start, World};

use super::leaders::{NAME, check, the_leader};

/// One candidate on each host, of which the first are the seeds.
struct Hosts {
    seed: u64,
    world: World,
    seed_hosts: u8,
    has_disks: bool,
    /// The last process of each host.
    processes: [Option<usize>; 8],
}

fn address(host: u8) -> SocketAddr {
    SocketAddr::from(([10, 9, 0, 1 + host], 4711))
}

impl Hosts {
    fn new(seed: u64, seed_hosts: u8, has_disks: bool) -> Hosts {
        println!("seed {seed}: {seed_hosts} seed hosts, disks: {has_disks}");
        let world = World::new(seed, Network::default());
        Hosts { seed, world, seed_hosts, has_disks, processes: [None; 8] }
    }

    /// Hosts that have elected a leader.
    fn running(seed: u64, count: u8, seed_hosts: u8, has_disks: bool) -> Hosts {
        let mut hosts = Hosts::new(seed, seed_hosts, has_disks);
        (0..count).for_each(|host| _ = hosts.start(host, 0));
        hosts.leader_after(20);
        hosts
    }

    fn spawn(&mut self, host: u8, side: u8, start: Start) -> usize {
        self.world.cuts.put(self.world.nodes.len(), side);
        let id = format!("h{host}p{}", self.world.nodes.len());
        let seeds = (0..self.seed_hosts).map(|host| address(host).to_string()).collect();
        let address = start.address.or(Some(address(host)));
        let node = self.world.spawn(Start { id, seeds, address, ..start }, |_| ());
        let former = self.processes[usize::from(host)].replace(node);
        if self.has_disks {
            self.world.mount(node, former);
        }
        node
    }

    fn campaign(&mut self, node: usize) -> usize {
        self.world.stand(node, NAME, LeaderOptions::new().auto_quorum()).unwrap();
        node
    }

    /// Starts a candidate on one side of the network.
    fn start(&mut self, host: u8, side: u8) -> usize {
        let node = self.spawn(host, side, Start::default());
        self.campaign(node)
    }

    /// Makes a host refuse connections.
    fn boot(&mut self, host: u8) -> usize {
        let node = self.spawn(host, 0, Start::default());
        self.world.kill(node);
        node
    }

    fn process(&self, host: u8) -> usize {
        self.processes[usize::from(host)].unwrap()
    }

    /// Cuts hosts off from the rest, and then restarts their processes.
    fn restart_cut_off(&mut self, hosts: &[u8]) {
        hosts.iter().for_each(|host| self.world.cuts.put(self.process(*host), 1));
        for host in hosts {
            self.world.kill(self.process(*host));
            self.start(*host, 1);
        }
    }

    fn leader_after(&mut self, seconds: u32) -> usize {
        self.world.run(seconds * SECOND);
        the_leader(self.seed, &self.world)
    }

    fn require_no_leader(&mut self) {
        self.world.run(40 * SECOND);
        must(self.seed, check(&self.world));
        assert_eq!(self.world.leaders(NAME), [0; 0], "seed {}", self.seed);
    }
}

#[test]
fn seed_that_restarts_cut_off_does_not_lead() {
    for (seed, host) in seeds(6).into_iter().zip((0..3).cycle()) {
        let mut hosts = Hosts::running(seed, 3, 3, seed % 2 == 0);
        hosts.restart_cut_off(&[host]);
        let leader = hosts.leader_after(60);
        assert_ne!(leader, hosts.process(host), "seed {seed}");
        let why = hosts.world.nodes[hosts.process(host)].engine.explain_candidacy(NAME);
        assert!(why.contains("a majority of the seed hosts") && why.contains("retire"), "{why}");
        hosts.world.heal();
        assert_eq!(hosts.leader_after(40), leader, "seed {seed}");
    }
}

#[test]
fn majority_of_the_seeds_that_restarts_cut_off_yields_to_the_voters() {
    for seed in seeds(4) {
        let mut hosts = Hosts::running(seed, 5, 3, true);
        hosts.restart_cut_off(&[0, 1]);
        let leader = hosts.leader_after(60);
        assert_eq!(hosts.world.cuts.side(leader), 0, "seed {seed}");
    }
}

#[test]
fn majority_of_the_voters_keeps_a_leader_while_most_seeds_are_silent() {
    for (seed, (voters, seed_hosts)) in seeds(8).into_iter().zip([(3, 5), (5, 8)].repeat(4)) {
        let mut hosts = Hosts::new(seed, seed_hosts, true);
        (0..voters).for_each(|host| _ = hosts.start(host, 0));
        (voters..seed_hosts).for_each(|host| _ = hosts.spawn(host, 0, Start::default()));
        hosts.leader_after(20);
        (voters / 2..voters).for_each(|host| hosts.world.cuts.put(hosts.process(host), 1));
        let leader = hosts.leader_after(40);
        assert_eq!(hosts.world.cuts.side(leader), 1, "seed {seed}");
        // The other side has a majority of the seeds, and only its disks show the voters.
        for host in (0..voters / 2).chain(voters..seed_hosts) {
            hosts.world.kill(hosts.process(host));
            hosts.start(host, 0);
        }
        assert_eq!(hosts.leader_after(600), leader, "seed {seed}");
        hosts.world.heal();
        assert_eq!(hosts.leader_after(60), leader, "seed {seed}");
    }
}

#[test]
fn either_of_two_hosts_that_restarts_cut_off_gives_no_second_leader() {
    for (seed, (leader, restarted)) in seeds(4).into_iter().zip([(0, 0), (0, 1), (1, 0), (1, 1)]) {
        let mut hosts = Hosts::new(seed, 2, true);
        hosts.boot(1 - leader);
        hosts.start(leader, 0);
        hosts.leader_after(20);
        hosts.start(1 - leader, 0);
        hosts.leader_after(20);
        hosts.restart_cut_off(&[restarted]);
        if leader == 0 {
            assert_eq!(hosts.leader_after(60), hosts.process(0), "seed {seed}");
        } else {
            hosts.require_no_leader();
        }
        hosts.world.heal();
        hosts.leader_after(60);
    }
}

#[test]
fn successor_yields_to_the_first_of_two_seeds_that_returns_cut_off() {
    for seed in seeds(2) {
        let mut hosts = Hosts::new(seed, 2, true);
        hosts.boot(1);
        let first = hosts.start(0, 0);
        hosts.leader_after(20);
        let successor = hosts.start(1, 0);
        hosts.leader_after(20);
        hosts.world.kill(first);
        assert_eq!(hosts.leader_after(20), successor, "seed {seed}");
        hosts.world.cuts.put(first, 1);
        let returned = hosts.start(0, 1);
        assert_eq!(hosts.leader_after(60), returned, "seed {seed}");
    }
}

#[test]
fn host_that_is_cut_off_before_the_first_election_does_not_lead() {
    for (seed, seed_hosts) in seeds(12).into_iter().zip([3, 3, 3, 1].into_iter().cycle()) {
        let mut hosts = Hosts::new(seed, seed_hosts, false);
        let nodes = [0, 1, 2].map(|host| hosts.spawn(host, 0, Start::default()));
        assert!(
            hosts.world.run_until(20 * SECOND, MS, |w| w.nodes.iter().all(|n| n.store.is_synced()))
        );
        nodes.into_iter().for_each(|node| _ = hosts.campaign(node));
        hosts.world.run(SECOND + 100 * MS * (seed % 12) as u32);
        // Nobody leads if the only seed is cut off, because each side lacks one majority.
        let alone = nodes[if seed_hosts == 1 { 2 } else { seed as usize % 3 }];
        hosts.world.partition(&[alone]);
        assert_ne!(hosts.leader_after(40), alone, "seed {seed}");
    }
}

#[test]
fn first_host_stops_when_the_seeds_that_refused_fall_silent() {
    for seed in seeds(4) {
        let mut hosts = Hosts::new(seed, 3, seed % 2 == 0);
        let idle = [hosts.boot(1), hosts.boot(2)];
        let first = hosts.start(0, 0);
        assert_eq!(hosts.leader_after(20), first, "seed {seed}");
        hosts.world.partition(&idle);
        let side = hosts.world.cuts.side(idle[0]);
        [1, 2].into_iter().for_each(|host| _ = hosts.start(host, side));
        assert_ne!(hosts.leader_after(40), first, "seed {seed}");
    }
}

#[test]
fn last_host_stops_when_those_that_left_restart_cut_off() {
    for seed in seeds(4) {
        let mut hosts = Hosts::running(seed, 3, 3, seed % 2 == 0);
        [1, 2].into_iter().for_each(|host| hosts.world.leave(hosts.process(host)));
        assert_eq!(hosts.leader_after(10), 0, "seed {seed}");
        [1, 2].into_iter().for_each(|host| hosts.world.cuts.put(hosts.process(host), 1));
        [1, 2].into_iter().for_each(|host| _ = hosts.start(host, 1));
        hosts.world.run(40 * SECOND);
        must(seed, check(&hosts.world));
        assert!(!hosts.world.leaders(NAME).contains(&0), "seed {seed}");
        hosts.world.heal();
        hosts.leader_after(40);
    }
}

#[test]
fn first_start_needs_a_majority_of_the_seed_hosts_or_the_lower_of_two() {
    let cases: [(u8, &[u8], bool); 5] = [
        (3, &[1, 2], true),
        (3, &[0], false),
        (2, &[0], true),
        (2, &[1], false),
        (2, &[0, 2], true),
    ];
    for (seed, (seed_hosts, started, has_leader)) in seeds(5).into_iter().zip(cases) {
        let mut hosts = Hosts::new(seed, seed_hosts, true);
        started.iter().for_each(|host| _ = hosts.start(*host, 0));
        if has_leader { _ = hosts.leader_after(20) } else { hosts.require_no_leader() }
    }
}

#[test]
fn survivor_leads_once_the_lost_hosts_are_retired() {
    for seed in seeds(3) {
        let mut hosts = Hosts::running(seed, 3, 3, true);
        (0..3).for_each(|node| hosts.world.lose_host(node));
        let survivor = hosts.start(2, 0);
        hosts.require_no_leader();
        let lost = [0, 1].map(|host| address(host).ip().to_string());
        hosts.world.call(survivor, |engine, now| engine.retire(now, &lost)).unwrap();
        assert_eq!(hosts.leader_after(5), survivor, "seed {seed}");
    }
}

#[test]
fn retirement_survives_restarts_until_the_host_returns() {
    for seed in seeds(3) {
        let mut hosts = Hosts::running(seed, 3, 3, true);
        (0..2).for_each(|node| hosts.world.lose_host(node));
        hosts.require_no_leader();
        let lost = [0, 1].map(|node| hosts.world.nodes[node].id.clone());
        hosts.world.call(2, |engine, now| engine.retire(now, &lost)).unwrap();
        assert_eq!(hosts.leader_after(10), 2, "seed {seed}");
        hosts.world.kill(2);
        let successor = hosts.start(2, 0);
        assert_eq!(hosts.leader_after(20), successor, "seed {seed}");

        // A process that does not campaign also notices the return.
        hosts.world.kill(successor);
        hosts.spawn(2, 0, Start::default());
        (0..2).for_each(|host| _ = hosts.start(host, 0));
        let leader = hosts.leader_after(30);
        hosts.restart_cut_off(&[2]);
        assert_eq!(hosts.leader_after(60), leader, "seed {seed}");
    }
}

#[test]
fn member_that_never_campaigned_notices_the_return_of_retired_hosts() {
    for seed in seeds(2) {
        let mut hosts = Hosts::new(seed, 3, false);
        let idle = hosts.spawn(0, 0, Start::default());
        hosts.world.run(20 * SECOND);
        let lost = [1, 2].map(|host| address(host).ip().to_string());
        hosts.world.call(idle, |engine, now| engine.retire(now, &lost)).unwrap();
        (1..3).for_each(|host| _ = hosts.start(host, 0));
        let leader = hosts.leader_after(40);
        hosts.world.partition(&[idle]);
        hosts.world.run(30 * SECOND);
        hosts.campaign(idle);
        assert_eq!(hosts.leader_after(30), leader, "seed {seed}");
    }
}

#[test]
fn first_election_names_the_candidate_that_does_not_answer() {
    let mut hosts = Hosts::new(0, 3, true);
    let [a, _, c] = [0, 1, 2].map(|host| hosts.spawn(host, 0, Start::default()));
    hosts.world.run(20 * SECOND);
    hosts.world.cuts.one_way(a, c);
    hosts.world.cuts.one_way(c, a);
    [a, c].into_iter().for_each(|node| _ = hosts.campaign(node));
    hosts.require_no_leader();
    let why = hosts.world.nodes[a].engine.explain_candidacy(NAME);
    assert!(why.contains(&address(2).to_string()), "{why}");
}

#[test]
fn leader_with_the_votes_names_the_silent_seed_hosts_in_each_election() {
    for seed in seeds(3) {
        let mut hosts = Hosts::new(seed, 3, true);
        let (idle, follower) = (hosts.boot(0), hosts.boot(2));
        let leader = hosts.start(1, 0);
        hosts.world.stand(leader, "other", LeaderOptions::new().auto_quorum()).unwrap();
        assert_eq!(hosts.leader_after(20), leader, "seed {seed}");
        let voter = hosts.start(2, 0);
        assert_eq!(hosts.leader_after(20), leader, "seed {seed}");
        hosts.world.partition(&[idle, follower, voter]);
        let queue = Queue::new(0);
        let filter = Filter { kinds: kind::WARNING, ..Filter::default() };
        let now = hosts.world.now;
        hosts.world.nodes[leader].store.subscribe(now, filter, &queue, 1 << 32, 0).unwrap();
        hosts.world.run(25 * SECOND);
        let events = queue.take(0, Some(Duration::ZERO), &|| hosts.world.now).unwrap();
        for name in [NAME, "other"] {
            let start = format!("election {name:?} has had no leader");
            let mut texts = events.iter().filter_map(|event| event.text.as_deref());
            let text = texts.find(|text| text.starts_with(&start)).expect(name);
            assert!(text.contains("seed hosts, and 10.9.0.1, 10.9.0.3 may"), "seed {seed}: {text}");
        }
    }
}

#[test]
fn voters_keep_a_leader_through_a_rollout_after_most_seeds_are_lost() {
    for seed in seeds(3) {
        let mut hosts = Hosts::running(seed, 5, 3, true);
        [0, 1].into_iter().for_each(|node| hosts.world.lose_host(node));
        hosts.leader_after(20);
        for host in [3, 4, 2] {
            hosts.world.leave(hosts.process(host));
            hosts.world.run(SECOND);
            hosts.start(host, 0);
            hosts.leader_after(40);
        }
    }
}

#[test]
fn saved_voters_are_recognized_at_new_addresses() {
    for seed in seeds(3) {
        let mut hosts = Hosts::running(seed, 5, 1, true);
        (0..5).for_each(|node| hosts.world.lose_host(node));
        hosts.start(0, 0);
        hosts.require_no_leader();
        for host in [1, 2] {
            let moved = Start { address: Some(address(100 + host)), ..Start::default() };
            let node = hosts.spawn(host, 0, moved);
            hosts.campaign(node);
        }
        hosts.leader_after(10);
    }
}

#[test]
fn terms_grow_after_a_restart_with_the_clock_set_back() {
    for seed in seeds(3) {
        let mut hosts = Hosts::running(seed, 3, 3, true);
        (0..3).for_each(|node| hosts.world.kill(node));
        // Only one host still has its disk.
        hosts.processes[..2].fill(None);
        for host in 0..3 {
            let node = hosts.spawn(host, 0, Start { back_ms: 3_600_000, ..Start::default() });
            hosts.campaign(node);
        }
        hosts.leader_after(20);
    }
}

#[test]
fn election_resumes_when_another_application_has_the_voters_ports() {
    for seed in seeds(3) {
        let mut hosts = Hosts::running(seed, 3, 3, false);
        [1, 2].into_iter().for_each(|node| hosts.world.lose_host(node));
        hosts.require_no_leader();
        for host in [1, 2] {
            let start =
                Start { id: "blog".into(), address: Some(address(host)), ..Start::default() };
            hosts.world.spawn(start, |settings| settings.cluster = "blog".into());
            let next_port = Some(SocketAddr::new(address(host).ip(), 4712));
            let node = hosts.spawn(host, 0, Start { address: next_port, ..Start::default() });
            hosts.campaign(node);
        }
        hosts.leader_after(20);
    }
}

#[test]
fn seed_that_restarts_cut_off_confirms_no_majority() {
    for seed in seeds(3) {
        let mut hosts = Hosts::new(seed, 3, false);
        let idle = [hosts.boot(1), hosts.boot(2)];
        let node = hosts.spawn(0, 0, Start::default());
        let is_confirmed = |world: &mut World| {
            world.run(20 * SECOND);
            let seq = world.set(node, "k", b"v", None).unwrap();
            let outcome = Outcome::default();
            let wait = (seq, Holders::Majority);
            world
                .call(node, |engine, now| engine.add_delivery(now, 1, wait, outcome.clone()))
                .unwrap();
            world.run(10 * SECOND);
            outcome.get().is_some()
        };
        assert!(is_confirmed(&mut hosts.world), "seed {seed}: the other hosts refuse");
        hosts.world.partition(&idle);
        assert!(!is_confirmed(&mut hosts.world), "seed {seed}: the other hosts are silent");
        let why = hosts.world.nodes[node].engine.explain_delivery(1).unwrap();
        assert!(why.contains("10.9.0.2, 10.9.0.3"), "{why}");
    }
}

#[test]
fn last_pod_leads_while_a_cached_name_lists_those_that_have_left() {
    for seed in seeds(3) {
        let mut hosts = Hosts::new(seed, 0, false);
        hosts.world.dns.set("pods", (0..3).map(address).collect());
        for host in 0..3 {
            let start = Start {
                id: format!("pod{host}"),
                address: Some(address(host)),
                seeds: vec!["pods:4711".into()],
                ..Start::default()
            };
            let node = hosts.world.spawn(start, |_| ());
            hosts.campaign(node);
        }
        hosts.leader_after(20);
        (0..2).for_each(|node| hosts.world.leave(node));
        hosts.world.run(SECOND);
        (0..2).for_each(|node| hosts.world.nodes[node].host_lost = true);
        assert_eq!([hosts.leader_after(3), hosts.leader_after(27)], [2, 2], "seed {seed}");
        let terms = hosts.world.sum("terms_begun");
        hosts.world.dns.set("pods", vec![address(2)]);
        hosts.leader_after(90);
        assert_eq!(hosts.world.sum("terms_begun"), terms, "seed {seed}");
    }
}

#[test]
fn random_histories_of_fixed_hosts_have_one_leader() {
    for seed in seeds(100) {
        must(seed, hosts::run(seed, 20));
    }
}

#[test]
fn host_that_was_vacant_counts_only_after_a_lease() {
    for seed in seeds(3) {
        let mut hosts = Hosts::new(seed, 3, false);
        hosts.boot(1);
        hosts.start(0, 0);
        hosts.require_no_leader();
        hosts.start(1, 0);
        hosts.world.run(3 * SECOND);
        assert_eq!(hosts.world.leaders(NAME), [0; 0], "seed {seed}");
        hosts.leader_after(10);
    }
}
