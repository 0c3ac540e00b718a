//! The progress checks: the incidents that they judge.

use gossip_sim::checks::progress::Check;
use gossip_sim::checks::progress::latency::Carrier;
use gossip_sim::faults::adversary::{self, Adversary};
use gossip_sim::faults::{Disturbance, Drill, HostDrill, Role, StreamDrill, Workload};
use gossip_sim::run::{MS, must, seeds};

/// A drill, the workload whose check judges it, and the cluster's size.
#[derive(Clone, Copy, Debug)]
struct Scenario {
    workload: Workload,
    members: usize,
    drill: Drill,
}

impl Scenario {
    /// Panics on a violation.
    fn run(self, seed: u64) {
        println!("seed {seed}: {self:?}");
        let workloads = vec![self.workload];
        let how = Adversary { members: self.members, workloads, ..Adversary::default() };
        let tally = must(seed, adversary::run_drill(seed, &how, self.drill));
        let check = match self.workload {
            Workload::Leases => Check::Elections,
            Workload::Messages => Check::Messages,
            Workload::Requests => Check::Requests,
            _ => Check::Latency,
        };
        assert!(tally.cases.get(&check) > Some(&0), "{check:?} has judged nothing");
        assert!(tally.excused.is_empty(), "the manual promises progress: {tally}");
    }
}

const LEADER_LOST: HostDrill =
    HostDrill { victim: Role::Leader, workers: 1, leaver: None, has_job: false };
const FOLLOWER_LOST: HostDrill = HostDrill { victim: Role::Follower, ..LEADER_LOST };

fn three_hosts(drill: HostDrill) -> Scenario {
    Scenario { workload: Workload::Leases, members: 3, drill: Drill::LoseHost(drill) }
}

fn leave_during_pause(pause_ms: u32, delay_ms: u32) -> Scenario {
    let drill = Drill::LeaveDuringPause { pause: pause_ms * MS, delay: delay_ms * MS };
    Scenario { workload: Workload::Messages, members: 3, drill }
}

fn uplink(members: usize, bytes_per_second: u32) -> Scenario {
    let drill = Drill::SaturateUplink { bytes_per_second, workers: 1 };
    Scenario { workload: Workload::Messages, members, drill }
}

fn burst_of_writes(rate: u32) -> Scenario {
    let drill = StreamDrill { carrier: Carrier::Writes, rate, disturbance: Disturbance::Burst };
    Scenario { workload: Workload::Latency, members: 3, drill: Drill::DisturbStream(drill) }
}

#[test]
fn paused_listener_gets_a_gap_when_a_leaving_publisher_gives_up() {
    for seed in seeds(2) {
        leave_during_pause(4000, 0).run(seed);
    }
}

#[test]
fn incidents_leave_the_cluster_working() {
    let scenarios = [
        three_hosts(LEADER_LOST),
        three_hosts(HostDrill { has_job: true, ..FOLLOWER_LOST }),
        Scenario { members: 5, ..three_hosts(HostDrill { workers: 2, ..LEADER_LOST }) },
        Scenario { workload: Workload::Requests, ..three_hosts(LEADER_LOST) },
        leave_during_pause(950, 0),
        uplink(3, 1_000_000),
        leave_during_pause(30_000, 25_000),
        uplink(20, 250_000),
        burst_of_writes(200),
        burst_of_writes(900),
    ];
    for seed in seeds(1) {
        for scenario in scenarios {
            scenario.run(seed);
        }
    }
}

#[test]
fn lossy_stream_of_fragmented_values_is_not_a_storm() {
    let how = Adversary {
        members: 3,
        workloads: vec![Workload::Latency],
        settings: vec![("max_packet".into(), "576".into())],
        ..Adversary::default()
    };
    let drill =
        StreamDrill { carrier: Carrier::Writes, rate: 900, disturbance: Disturbance::PacketLoss };
    for seed in seeds(2) {
        must(seed, adversary::run_drill(seed, &how, Drill::DisturbStream(drill)));
    }
}

#[test]
fn election_on_three_hosts_survives_the_loss_of_one() {
    let drills = [
        HostDrill { leaver: Some(Role::Leader), ..FOLLOWER_LOST },
        HostDrill { workers: 4, ..FOLLOWER_LOST },
        HostDrill { has_job: true, ..LEADER_LOST },
        HostDrill { workers: 4, leaver: Some(Role::Follower), has_job: true, ..LEADER_LOST },
    ];
    for seed in seeds(1) {
        for drill in drills {
            three_hosts(drill).run(seed);
        }
    }
}
