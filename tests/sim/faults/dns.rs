//! Takes an election with a registry through the incidents of real DNS.
//!
//! The world checks after each step that no two leases overlap. These runs add that **a connected
//! cluster whose members are all listed at the source keeps its leader.** Each node asks the name
//! servers in turn, so some answer in each TTL lists it, unless lookups fail or are partial.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::LeaderOptions;
use cluster_gossip::time::Time;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::adversary::Report;
use crate::run::{MS, SECOND};
use crate::world::{NameServer, Network, REGISTRY, Start, World};

const NAME: &str = "report";
const LEASE: Duration = Duration::from_secs(3);
const STEP: Duration = MS.saturating_mul(50);

/// TTLs in seconds, with their weights. The cost of a run grows with its TTL.
const TTLS: [(u32, u32); 4] = [(5, 12), (30, 10), (120, 2), (600, 1)];

/// Time in which a healthy cluster syncs, elects a leader, and makes all candidates voters.
const SETTLE_TIME: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Incident {
    /// The source answers with eight of the members, and later a follower's host is lost.
    PartialAnswers,
    /// One name server stops following the platform, and a rollout replaces all pods.
    StaleServer,
    /// All lookups fail for several TTLs.
    Outage,
    /// All pods leave, and new pods start while the caches still list the old ones.
    Recreate,
    /// Some pods leave, and the rest campaign for the first time.
    ScaleDown,
    /// A pod loses the cluster and the name servers, and then campaigns for the first time.
    CutOffNewcomer,
    /// The leader loses the cluster and perhaps the name servers, and its pod is replaced. It may
    /// also be paused meanwhile, and be listed again before it wakes.
    CutOffLeader,
    /// New pods start while all old pods are cut off, and the old pods are dropped later. Each host
    /// has its own DNS cache.
    CutOffRollout,
    /// A new pod gets the only address in the cached answer.
    ReusedAddress,
}

impl Incident {
    pub const ALL: [Incident; 9] = [
        Incident::PartialAnswers,
        Incident::StaleServer,
        Incident::Outage,
        Incident::Recreate,
        Incident::ScaleDown,
        Incident::CutOffNewcomer,
        Incident::CutOffLeader,
        Incident::CutOffRollout,
        Incident::ReusedAddress,
    ];

    pub fn of(seed: u64) -> Incident {
        Incident::ALL[(seed % Incident::ALL.len() as u64) as usize]
    }
}

/// Runs an incident. The seed draws the TTL and the number of name servers.
pub fn run(seed: u64, incident: Incident) -> Result<Report, String> {
    let mut pods = Pods::new(seed, incident);
    let result = match incident {
        Incident::PartialAnswers => pods.partial_answers(),
        Incident::StaleServer => pods.stale_server(),
        Incident::Outage => pods.outage(),
        Incident::Recreate => pods.recreate(),
        Incident::ScaleDown => pods.scale_down(),
        Incident::CutOffNewcomer => pods.cut_off_newcomer(),
        Incident::CutOffLeader => pods.cut_off_leader(),
        Incident::CutOffRollout => pods.cut_off_rollout(),
        Incident::ReusedAddress => pods.reused_address(),
    };
    let Pods { world, ttl } = pods;
    let servers = world.registry.servers.len();
    result.map_err(|why| {
        let at = world.seconds();
        format!("dns: {incident:?}, {servers} servers, TTL {ttl:?}: {why} ({at:.1} s)")
    })?;
    Ok(Report { processes: world.nodes.len(), trace: world.trace, ..Report::default() })
}

/// A Deployment behind a headless Service.
struct Pods {
    world: World,
    ttl: Duration,
}

type Outcome = Result<(), String>;

impl Pods {
    fn new(seed: u64, incident: Incident) -> Pods {
        let mut world = World::new(seed, Network::default());
        let ttl =
            TTLS.choose_weighted(&mut world.rng, |it| it.1).expect("it has weights").0 * SECOND;
        let servers = world.rng.random_range(1 + usize::from(incident == Incident::StaleServer)..4);
        let registry = &mut world.registry;
        registry.servers = vec![NameServer::default(); servers];
        (registry.ttl, registry.removal_delay) = (ttl, Duration::ZERO);
        (registry.failed, registry.empty) = (0.0, 0.0);
        Pods { world, ttl }
    }

    fn start_at(&mut self, address: Option<SocketAddr>) -> usize {
        let id = format!("pod{}", self.world.nodes.len());
        self.world.spawn(Start { id, address, ..Start::default() }, |settings| {
            settings.registry = REGISTRY.to_owned();
        })
    }

    fn campaign(&mut self, pod: usize) {
        let options = LeaderOptions::new().auto_quorum().lease(LEASE);
        self.world.stand(pod, NAME, options).expect("a running pod can campaign");
    }

    fn start_candidate(&mut self) -> usize {
        let pod = self.start_at(None);
        self.campaign(pod);
        pod
    }

    /// Starts pods, and runs until all caches list them and are at a random point of their TTL.
    fn deploy(&mut self, pods: usize, candidates: usize) -> Outcome {
        (0..pods).for_each(|_| _ = self.start_at(None));
        (0..candidates).for_each(|pod| self.campaign(pod));
        let phase = self.ttl.mul_f64(self.world.rng.random());
        self.idle(2 * self.ttl + SETTLE_TIME + phase)?;
        if candidates > 0 { self.await_leader(Duration::ZERO) } else { Ok(()) }
    }

    fn idle(&mut self, time: Duration) -> Outcome {
        self.world.run(time);
        self.world.violations.first().cloned().map_or(Ok(()), Err)
    }

    fn leader(&self) -> Option<usize> {
        self.world.leaders(NAME).pop()
    }

    fn explain(&self) -> String {
        let members = self.world.members().into_iter().take(3);
        let reasons = members.map(|pod| self.world.nodes[pod].engine.explain_candidacy(NAME));
        reasons.collect::<Vec<_>>().join(" | ")
    }

    fn await_leader(&mut self, limit: Duration) -> Outcome {
        let deadline = self.world.now + limit;
        while self.leader().is_none() {
            if deadline <= self.world.now {
                return Err(format!("nobody leads after {limit:?}: {}", self.explain()));
            }
            self.idle(STEP)?;
        }
        Ok(())
    }

    /// Requires that the current term lasts for `time`.
    fn keep_leader(&mut self, time: Duration) -> Outcome {
        let (end, terms) = (self.world.now + time, self.world.sum("terms_begun"));
        while self.world.now < end {
            self.idle(5 * STEP)?;
            if self.leader().is_none() || self.world.sum("terms_begun") != terms {
                return Err(format!("the term has ended: {}", self.explain()));
            }
        }
        Ok(())
    }

    /// Stops a pod cleanly. Its address is silent afterwards.
    fn delete(&mut self, pod: usize) {
        self.world.leave(pod);
        self.world.run_until(SETTLE_TIME, MS, |world| !world.nodes[pod].running());
        self.world.lose_host(pod);
    }

    /// Requires that the term lasts until a new pod is synced and has become a voter.
    fn add_replica(&mut self) -> Outcome {
        let pod = self.start_candidate();
        let deadline = self.world.now + self.ttl + SETTLE_TIME;
        while !self.world.nodes[pod].store.is_synced() && self.world.now < deadline {
            self.keep_leader(SECOND)?;
        }
        self.keep_leader(2 * LEASE)
    }

    fn partial_answers(&mut self) -> Outcome {
        self.world.registry.records_max = 8;
        let count = self.world.rng.random_range(9..=16);
        self.deploy(count, count)?;
        self.keep_leader(2 * self.ttl + SETTLE_TIME)?;
        let leader = self.leader().expect("the term has lasted");
        self.world.registry.removal_delay = SETTLE_TIME;
        self.world.lose_host((leader + 1) % count);
        self.keep_leader(self.ttl + 2 * SETTLE_TIME)
    }

    fn stale_server(&mut self) -> Outcome {
        self.deploy(3, 3)?;
        self.world.registry.servers[0].is_stale = true;
        for old in 0..3 {
            self.add_replica()?;
            self.delete(old);
            self.await_leader(LEASE)?;
        }
        self.keep_leader(3 * self.ttl + SETTLE_TIME)
    }

    fn outage(&mut self) -> Outcome {
        self.deploy(3, 3)?;
        for is_down in [true, false] {
            self.world.dns.down = is_down;
            self.keep_leader(2 * self.ttl + SETTLE_TIME)?;
        }
        Ok(())
    }

    fn recreate(&mut self) -> Outcome {
        self.deploy(3, 3)?;
        (0..3).for_each(|pod| self.delete(pod));
        (0..3).for_each(|_| _ = self.start_candidate());
        // With seeds alone, the pods also find each other only when a cache expires.
        self.await_leader(self.ttl + SETTLE_TIME)
    }

    fn scale_down(&mut self) -> Outcome {
        self.deploy(5, 0)?;
        (3..5).for_each(|pod| self.delete(pod));
        (0..3).for_each(|pod| self.campaign(pod));
        // A first election takes one lease with seeds alone.
        self.await_leader(2 * LEASE)?;
        self.keep_leader(self.ttl + SETTLE_TIME)
    }

    fn cut_off_newcomer(&mut self) -> Outcome {
        self.deploy(3, 2)?;
        self.world.partition(&[2]);
        let delay = (2 * self.ttl).mul_f64(self.world.rng.random());
        self.keep_leader(SETTLE_TIME + delay)?;
        self.campaign(2);
        self.keep_leader(self.ttl + SETTLE_TIME)
    }

    /// One of two replicas, or two of three, are on the leader's host.
    fn cut_off_leader(&mut self) -> Outcome {
        let count = self.world.rng.random_range(2..=3);
        self.deploy(count, count)?;
        let leader = self.leader().expect("the deployment has a leader");
        let host: Vec<usize> = (0..count - 1).map(|n| (leader + n) % count).collect();
        self.world.partition(&host);
        self.world.registry.spans_partitions = self.world.rng.random_bool(0.5);
        let delay = (2 * self.ttl).mul_f64(self.world.rng.random());
        // One TTL until the caches have dropped the pods, and one until the pods must know that.
        let takeover = 2 * self.ttl + SETTLE_TIME;
        let mut listed_again = Time::NEVER;
        if self.world.rng.random_bool(0.5) {
            let pause = delay + takeover + self.ttl + SETTLE_TIME;
            host.iter().for_each(|pod| self.world.pause(*pod, pause));
            listed_again = self.world.now + delay + takeover;
        }
        self.idle(delay)?;
        for pod in &host {
            self.world.registry.omitted.insert(*pod, self.world.now..listed_again);
            self.start_candidate();
        }
        self.idle(takeover)?;
        if self.leader().is_none_or(|pod| host.contains(&pod)) {
            return Err(format!("the leader has no successor: {}", self.explain()));
        }
        self.keep_leader(self.ttl + 2 * SETTLE_TIME)?;
        self.world.heal();
        self.keep_leader(SETTLE_TIME)
    }

    fn cut_off_rollout(&mut self) -> Outcome {
        let count = self.world.rng.random_range(1..=2);
        let registry = &mut self.world.registry;
        registry.servers = vec![NameServer::default(); 2 * count];
        (registry.is_local, registry.spans_partitions) = (true, true);
        self.deploy(count, count)?;
        self.world.partition(&Vec::from_iter(0..count));
        (0..count).for_each(|_| _ = self.start_candidate());
        // The new pods must have seen themselves listed; see the registry's remaining risks.
        let delay = self.ttl.mul_f64(self.world.rng.random());
        self.idle(self.ttl + SETTLE_TIME + delay)?;
        let dropped = self.world.now..Time::NEVER;
        self.world.registry.omitted.extend((0..count).map(|pod| (pod, dropped.clone())));
        self.idle(2 * self.ttl + SETTLE_TIME)?;
        match self.leader().is_some_and(|pod| pod >= count) {
            true => self.keep_leader(SETTLE_TIME),
            false => Err(format!("no new pod leads: {}", self.explain())),
        }
    }

    fn reused_address(&mut self) -> Outcome {
        self.deploy(1, 1)?;
        self.add_replica()?;
        self.delete(0);
        let pod = self.start_at(Some(self.world.nodes[0].address));
        let limit = self.ttl + SETTLE_TIME;
        self.world.run_until(limit, MS, |world| world.nodes[pod].store.is_synced());
        let store = &self.world.nodes[pod].store;
        if !store.is_synced() || store.members.present() < 2 {
            return Err("the new pod has not joined the running pod".to_owned());
        }
        // The surviving pod wins without a majority, for which an answer must list it.
        self.await_leader(limit)
    }
}
