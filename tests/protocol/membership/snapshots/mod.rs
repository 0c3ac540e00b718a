//! Members that are restored from a snapshot of their machine, or that run twice.
//!
//! Two runs with one seed are equal, so a machine of the shorter one is a snapshot of the longer.

mod hosts;

use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::{MemberStatus, NodeState, SealMode};
use cluster_gossip::seal::key::KeyRing;
use gossip_sim::faults::swarm::KEYS;
use gossip_sim::run::{MS, SECOND};
use hosts::{Hosts, Machine, Packet, address};

/// What happens between a snapshot of `m2` and its resumption.
#[derive(Clone, Copy, Debug)]
struct Case {
    is_sealed: bool,
    /// Time for which the member has run before the snapshot.
    before: Duration,
    /// Number of its writes after the snapshot.
    writes: u32,
    /// Its clocks are right when it resumes.
    jumps: bool,
}

fn cases() -> impl Iterator<Item = Case> {
    let is = |n: u32, bit: u32| n >> bit & 1 == 1;
    (0..16).map(move |n| Case {
        is_sealed: is(n, 0),
        before: if is(n, 1) { 4 * SECOND } else { Duration::ZERO },
        writes: if is(n, 2) { 50 } else { 1 },
        jumps: is(n, 3),
    })
}

/// A cluster of three some minutes after a snapshot of `m2`, and that snapshot.
fn with_snapshot(seed: u64, case: Case) -> (Hosts, Machine) {
    let mut settings = Settings::default();
    if case.is_sealed {
        (settings.seal, settings.keys) = (SealMode::Require, KeyRing::parse(KEYS[0]).unwrap());
    }
    let [mut hosts, mut shorter] = [(); 2].map(|()| {
        let mut hosts = Hosts::new(seed, 3, &settings);
        hosts.run(case.before);
        hosts
    });
    let mut snapshot = shorter.machines.remove(2);
    for n in 0..case.writes {
        hosts.machines[2].set("v", &format!("lost {n}"));
        hosts.run(20 * MS);
    }
    // Each pause gives the member a later salt.
    for _ in 0..3 {
        hosts.run(2 * SECOND);
        hosts.machines[2].now += 40 * SECOND;
    }
    hosts.run(2 * SECOND);
    assert!(is_whole(&hosts) && hosts.machines[0].reads("m2", "v").is_some());
    if case.jumps {
        snapshot.now = hosts.machines[2].now;
    }
    (hosts, snapshot)
}

/// Whether the first three machines hold three members alive.
fn is_whole(hosts: &Hosts) -> bool {
    hosts.machines[..3].iter().all(|machine| {
        let members = machine.store.members.list(false);
        members.iter().filter(|member| member.status == MemberStatus::Alive).count() == 3
    })
}

/// Whether the others read this value of `m2`.
fn is_read(hosts: &Hosts, value: &str) -> bool {
    hosts.machines[..2].iter().all(|m| m.reads("m2", "v").as_deref() == Some(value))
}

/// Lets a machine notice its address, unless it advertises the former one.
fn move_to(machine: &mut Machine, host: usize, notices: bool) {
    machine.address = address(host);
    if notices {
        machine.engine.handle_address(machine.now, machine.address);
    }
}

#[test]
fn restored_member_is_back_with_what_it_writes() {
    for (seed, case) in (0..).zip(cases()) {
        for (moves, down) in [(false, 0), (false, 6), (true, 0)] {
            let (mut hosts, mut snapshot) = with_snapshot(seed, case);
            hosts.machines.pop();
            hosts.run(down * SECOND);
            if moves {
                move_to(&mut snapshot, 7, true);
            }
            assert!(snapshot.set("v", "restored"));
            hosts.machines.push(snapshot);
            let is_back = hosts.run_until(10 * SECOND, |h| is_whole(h) && is_read(h, "restored"));
            let about = format!("seed {seed}: {case:?}, moves: {moves}, down for {down} s");
            assert!(is_back, "{about}\n{}", hosts.describe());
            assert_eq!(hosts.machines[2].metric("deaths"), 0, "{about}");
        }
    }
}

#[test]
fn copy_ends_and_original_stays() {
    for (seed, case) in (0..).zip(cases()) {
        for notices in [true, false] {
            let (mut hosts, mut copy) = with_snapshot(seed, case);
            let about = format!("seed {seed}: {case:?}, notices its address: {notices}");
            move_to(&mut copy, 7, notices);
            assert!(copy.set("v", "copy"));
            hosts.machines.push(copy);
            let has_ended = |h: &Hosts| h.machines[3].store.state() == NodeState::Failed;
            assert!(hosts.run_until(15 * SECOND, has_ended), "{about}\n{}", hosts.describe());
            assert!(!hosts.machines[3].set("v", "late"), "{about}");
            let why = hosts.machines[3].warnings();
            assert!(why.iter().any(|w| w.contains("clone of the one at 10.0.0.3")), "{why:?}");
            hosts.run(8 * SECOND);
            let last = format!("lost {}", case.writes - 1);
            let is_back = hosts.run_until(20 * SECOND, |h| is_whole(h) && is_read(h, &last));
            assert!(is_back, "{about}\n{}", hosts.describe());
            let listed = hosts.machines[0].store.members.by_id("m2").expect("a member");
            assert_eq!(listed.address, address(2), "{about}");
            assert_eq!(
                hosts.machines.iter().map(|m| m.metric("deaths")).sum::<u64>(),
                0,
                "{about}"
            );
        }
    }
}

#[test]
fn one_of_two_copies_stays_if_the_original_is_gone() {
    for (seed, case) in (0..).zip(cases().filter(|case| case.writes == 1)) {
        let [(mut hosts, first), (_, second)] = [(); 2].map(|()| with_snapshot(seed, case));
        hosts.machines.pop();
        for (host, mut copy) in [(7, first), (8, second)] {
            move_to(&mut copy, host, true);
            hosts.machines.push(copy);
        }
        hosts.run(20 * SECOND);
        hosts.machines.retain(|machine| machine.store.state() != NodeState::Failed);
        assert_eq!(hosts.machines.len(), 3, "seed {seed}: {case:?}");
        hosts.machines[2].set("v", "stays");
        let is_back = hosts.run_until(10 * SECOND, |h| is_whole(h) && is_read(h, "stays"));
        assert!(is_back, "seed {seed}: {case:?}\n{}", hosts.describe());
    }
}

/// The recording has all that two processes with one life have sent, also to each other.
#[test]
fn replays_disturb_nobody_and_give_one_warning() {
    let case = cases().find(|case| case.is_sealed && !case.before.is_zero()).unwrap();
    let (mut hosts, mut copy) = with_snapshot(1, case);
    move_to(&mut copy, 7, true);
    hosts.machines.push(copy);
    hosts.run(10 * SECOND);
    assert_eq!(hosts.machines.remove(3).store.state(), NodeState::Failed);
    let disturbances = |hosts: &Hosts| {
        let sum = |name| hosts.machines.iter().map(|m| m.metric(name)).sum::<u64>();
        ["suspicions", "refutations", "numbers_skipped"].map(sum)
    };
    let before = disturbances(&hosts);
    hosts.machines.iter().for_each(|machine| drop(machine.warnings()));
    let recorded = std::mem::take(&mut hosts.recorded);
    for _ in 0..3 {
        hosts.under_way.extend(recorded.iter().cloned());
        let of_life = recorded.iter().filter(|p| [address(2), address(7)].contains(&p.from));
        let of_life = of_life.filter(|p| [address(2), address(7)].contains(&p.to));
        hosts.under_way.extend(of_life.map(|p| Packet { to: address(2), ..p.clone() }));
        hosts.run(3 * SECOND);
    }
    assert!(is_whole(&hosts));
    assert_eq!(disturbances(&hosts), before);
    for machine in &hosts.machines {
        let warnings = machine.warnings();
        assert!(matches!(&warnings[..], [one] if one.contains("as replays")), "{warnings:?}");
    }
}

#[test]
fn backlog_after_a_pause_gives_no_replay_warning() {
    let keys = KeyRing::parse(KEYS[0]).unwrap();
    let mut hosts = Hosts::new(1, 3, &Settings { seal: SealMode::Require, keys, ..<_>::default() });
    hosts.run(4 * SECOND);
    let mut paused = hosts.machines.remove(0);
    hosts.recorded.clear();
    // Each of these short pauses gives the sender a later salt.
    for n in 0..30 {
        hosts.machines[0].now += 400 * MS;
        hosts.machines[0].set("v", &n.to_string());
        hosts.run(100 * MS);
    }
    paused.now += 3 * SECOND;
    hosts.machines.insert(0, paused);
    let backlog = hosts.recorded.iter().rev().filter(|packet| packet.to == address(0));
    hosts.under_way.extend(backlog.cloned());
    hosts.run(10 * SECOND);
    let (replays, warnings) =
        (hosts.machines[0].metric("dropped_replayed"), hosts.machines[0].warnings());
    assert!(replays >= 20 && is_whole(&hosts), "{replays} replays");
    assert!(!warnings.iter().any(|text| text.contains("as replays")), "{warnings:?}");
}
