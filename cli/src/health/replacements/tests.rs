//! Timelines of a service's life, on a virtual clock.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use super::*;
use crate::session::guest::COMMAND_TAG;

/// The usual time from a crash to its detection.
const DETECTED_AFTER: Seconds = 1.0;

const OLD: [&str; 4] = [
    "cart-7d9f8b6c54-x2k4q/1",
    "cart-7d9f8b6c54-m8vzt/1",
    "cart-7d9f8b6c54-qw7hn/1",
    "cart-7d9f8b6c54-b4jlp/1",
];
const NEW: [&str; 3] =
    ["cart-66b8c7d5f9-tpth4/1", "cart-66b8c7d5f9-zz9kd/1", "cart-66b8c7d5f9-t9rsd/1"];

/// Members are addressed by their index in `runs`.
#[derive(Default)]
struct Timeline {
    now: Seconds,
    runs: Vec<Run>,
    crashed_at: BTreeMap<usize, Seconds>,
    replacements: Replacements,
}

impl Timeline {
    fn start_with(&mut self, name: &str, port: u16, tags: &[(&str, &str)]) -> usize {
        let index = self.runs.len();
        let id = format!("{index:032x}");
        let tags = tags.iter().map(|&(name, value)| (name.into(), value.into())).collect();
        let port = if port == 0 { 40_000 + index as u16 } else { port };
        self.now += 0.01;
        self.runs.push(Run {
            workload: Workload::of(&id, name, &tags),
            id,
            name: name.into(),
            address: SocketAddr::from(([127, 0, 0, 1], port)),
            state: State::Serving,
            started: self.now,
            until: self.now,
        });
        index
    }

    fn start(&mut self, name: &str) -> usize {
        self.start_with(name, 0, &[])
    }

    /// Starts a process with a default name.
    fn worker_at(&mut self, port: u16) -> usize {
        self.start_with(&format!("web/{}", 100 + self.runs.len()), port, &[])
    }

    fn worker(&mut self) -> usize {
        self.worker_at(0)
    }

    fn workers<const N: usize>(&mut self) -> [usize; N] {
        let workers = std::array::from_fn(|_| self.worker());
        self.wait(10.0);
        workers
    }

    fn pods(&mut self) -> [usize; 3] {
        let pods = std::array::from_fn(|i| self.start(OLD[i]));
        self.wait(600.0);
        pods
    }

    fn stop(&mut self, member: usize) {
        (self.runs[member].state, self.runs[member].until) = (State::Left, self.now);
    }

    fn kill(&mut self, member: usize) {
        self.now += 0.01;
        self.crashed_at.insert(member, self.now);
    }

    fn wait(&mut self, duration: Seconds) {
        let end = self.now + duration;
        while self.now < end {
            self.now = end.min(self.now + 1.0);
            for (index, run) in self.runs.iter_mut().enumerate() {
                match self.crashed_at.get(&index).map(|at| at + DETECTED_AFTER) {
                    Some(at) if at <= self.now => (run.state, run.until) = (State::Dead, at),
                    _ if run.state == State::Serving => run.until = self.now,
                    _ => {}
                }
            }
            self.replacements.update(self.runs.iter(), self.now);
        }
    }

    /// Waits for all crashes to be detected, and returns the dead members without a successor.
    fn problems(&mut self) -> Vec<usize> {
        self.wait(8.0);
        let is_open = |index: &usize| self.replacements.of(&self.runs[*index].id).is_none();
        self.crashed_at.keys().copied().filter(is_open).collect()
    }

    #[track_caller]
    fn assert_healthy(&mut self) {
        assert_eq!(self.problems(), Vec::<usize>::new());
    }
}

#[test]
fn each_restart_repairs_one_crash() {
    let mut t = Timeline::default();
    let [a, b, _] = t.workers();
    t.kill(a);
    t.kill(b);
    assert_eq!(t.problems(), [a, b]);
    t.worker();
    assert_eq!(t.problems().len(), 1);
    let last = t.worker();
    t.assert_healthy();
    t.kill(last);
    assert_eq!(t.problems(), [last]);
}

#[test]
fn replicas_with_the_same_name_need_one_restart_each() {
    let mut t = Timeline::default();
    let replicas = ["app"; 2].map(|name| t.start(name));
    t.wait(10.0);
    replicas.into_iter().for_each(|replica| t.kill(replica));
    t.start("app");
    assert_eq!(t.problems().len(), 1);
    t.start("app");
    t.assert_healthy();
}

#[test]
fn replicas_that_start_together_do_not_replace_each_other() {
    for names in [["web/1", "web/2", "web/3"], ["app"; 3]] {
        let mut t = Timeline::default();
        let earlier = t.start(names[0]);
        t.wait(2.0);
        t.stop(earlier);
        let [first, ..] = names.map(|name| t.start(name));
        t.wait(2.0);
        t.kill(first);
        assert_eq!(t.problems(), [first], "{names:?}");
    }
}

#[test]
fn graceful_stop_soon_after_a_repair_is_told_from_a_crash() {
    let mut t = Timeline::default();
    let [a, b, c] = t.workers();
    let shrunk = |t: &Timeline, member: usize| t.replacements.shrunk(&t.runs[member].id);
    t.kill(a);
    t.worker();
    t.assert_healthy();
    t.stop(b);
    assert_eq!((t.problems(), shrunk(&t, a)), (vec![a], Some((2, 3))));
    t.kill(c);
    assert_eq!((t.problems(), shrunk(&t, c)), (vec![a, c], None));
}

#[test]
fn leave_that_arrives_after_the_siblings_restart_is_no_recovery() {
    let mut t = Timeline::default();
    let [victim, sibling] = t.workers();
    t.kill(victim);
    t.wait(10.0);
    t.worker();
    t.wait(2.0);
    t.stop(sibling);
    assert_eq!(t.problems(), [victim]);
    assert_eq!(t.replacements.shrunk(&t.runs[victim].id), None);
}

#[test]
fn restart_at_the_same_address_may_change_a_version_tag() {
    let mut t = Timeline::default();
    let first = t.start_with("web/1", 4711, &[("version", "1")]);
    t.wait(10.0);
    t.stop(first);
    let second = t.start_with("web/2", 4711, &[("version", "2")]);
    t.wait(10.0);
    t.kill(second);
    t.start_with("web/3", 4711, &[("version", "1")]);
    t.assert_healthy();
}

#[test]
fn short_job_does_not_repair_a_crash() {
    let mut t = Timeline::default();
    let [a, _] = t.workers();
    t.kill(a);
    t.wait(10.0);
    let job = t.worker();
    t.wait(3.0);
    t.stop(job);
    assert_eq!(t.problems(), [a]);
    let restart = t.worker();
    t.assert_healthy();
    assert!(t.replacements.of(&t.runs[a].id).unwrap().starts_with(&t.runs[restart].name));
}

#[test]
fn commands_are_not_replicas() {
    for (victim, command, restart) in [("web/1", "web/2", "web/3"), (OLD[0], OLD[1], OLD[2])] {
        let mut t = Timeline::default();
        let (victim, set) = (t.start(victim), t.start_with(command, 0, &[(COMMAND_TAG, "set")]));
        t.wait(10.0);
        t.stop(set);
        t.kill(victim);
        t.start_with(command, t.runs[victim].address.port(), &[(COMMAND_TAG, "listen")]);
        assert_eq!(t.problems(), [victim]);
        t.start(restart);
        t.assert_healthy();
    }
}

#[test]
fn restart_of_a_sibling_does_not_repair_a_crash() {
    let orders = ["kill stop start", "kill start stop", "stop kill start"];
    for (order, stagger) in orders.into_iter().zip([10.0, 10.0, 0.0]) {
        let mut t = Timeline::default();
        let [sibling, _, victim] = std::array::from_fn(|_| {
            t.wait(stagger);
            t.worker()
        });
        for step in order.split(' ') {
            t.wait(10.0);
            match step {
                "kill" => t.kill(victim),
                "stop" => t.stop(sibling),
                _ => _ = t.worker(),
            }
        }
        assert_eq!(t.problems(), [victim], "{order}");
        t.wait(300.0);
        assert_eq!(t.problems(), [victim], "{order}");
    }
}

#[test]
fn sibling_that_takes_the_free_port_of_a_range_does_not_repair_a_crash() {
    let all = [["web/1", "web/2", "web/3"], ["db-0", "db-1", "db-1"], ["app"; 3]];
    // The history begins before the crash, or between the crash and the sibling's restart.
    for (names, now) in all.into_iter().flat_map(|names| [(names, 0.0), (names, -15.0)]) {
        let mut t = Timeline { now, ..Timeline::default() };
        let (victim, sibling) =
            (t.start_with(names[0], 4711, &[]), t.start_with(names[1], 4712, &[]));
        t.wait(10.0);
        t.kill(victim);
        t.wait(10.0);
        t.stop(sibling);
        t.start_with(names[2], 4711, &[]);
        assert_eq!(t.problems(), [victim], "{names:?}");
    }
}

#[test]
fn crash_loop_is_over_when_a_process_stays_up() {
    for (port, lifetime, delay) in [(0, 0.3, 1.0), (0, 0.3, 0.1), (0, 3.0, 0.1), (4711, 0.3, 0.1)] {
        let mut t = Timeline::default();
        let mut current = t.worker_at(port);
        t.workers::<1>();
        for _ in 0..4 {
            t.kill(current);
            t.wait(delay);
            current = t.worker_at(port);
            t.wait(lifetime);
        }
        t.assert_healthy();
        let chain =
            std::iter::successors(Some(&*t.runs[current].id), |id| t.replacements.predecessor(id));
        assert_eq!(chain.count(), 5, "port {port}, lifetime {lifetime}, delay {delay}");
        t.kill(current);
        assert_eq!(t.problems(), [current]);
    }
}

#[test]
fn crash_after_a_reload_needs_one_restart() {
    for (drain, calm) in [(1.0, 1.0), (10.0, 1.0), (10.0, 10.0), (90.0, 60.0)] {
        let mut t = Timeline::default();
        let old: [_; 2] = t.workers();
        let (victim, _) = (t.worker(), t.worker());
        t.wait(drain);
        old.into_iter().for_each(|worker| t.stop(worker));
        t.wait(calm);
        t.kill(victim);
        assert_eq!(t.problems(), [victim], "drain {drain}, calm {calm}");
        t.worker();
        t.assert_healthy();
    }
}

#[test]
fn deploy_whose_first_start_crashes_recovers() {
    let mut t = Timeline::default();
    let [old] = t.workers();
    t.stop(old);
    t.wait(1.0);
    let first = t.worker_at(4711);
    t.kill(first);
    t.wait(0.1);
    t.worker_at(4711);
    t.assert_healthy();
}

#[test]
fn scale_down_long_before_or_after_a_crash_is_no_problem() {
    let mut t = Timeline::default();
    let [a, b, c, _] = t.workers();
    t.stop(a);
    t.wait(180.0);
    t.kill(b);
    t.worker();
    t.wait(180.0);
    t.stop(c);
    t.assert_healthy();
}

#[test]
fn rollout_replaces_pods_that_ignore_sigterm() {
    let mut t = Timeline::default();
    let old = t.pods();
    let new = NEW.map(|name| t.start_with(name, 0, &[("version", "2")]));
    t.wait(30.0);
    for pod in old {
        t.kill(pod);
        t.assert_healthy();
    }
    t.kill(new[0]);
    assert_eq!(t.problems(), [new[0]]);
}

#[test]
fn rest_of_a_rollout_does_not_repair_the_crash_of_a_new_pod() {
    let mut t = Timeline::default();
    let mut new = Vec::new();
    for (i, old) in t.pods().into_iter().enumerate() {
        new.push(t.start(NEW[i]));
        t.wait(10.0);
        t.stop(old);
        t.wait(3.0);
        if i == 0 {
            t.kill(new[0]);
        }
    }
    assert_eq!(t.problems(), [new[0]]);
}

#[test]
fn container_restart_during_the_surge_of_a_rollout_repairs_its_crash() {
    let mut t = Timeline::default();
    let (old, new) = (t.pods(), t.start(NEW[0]));
    t.wait(10.0);
    t.kill(new);
    t.start(NEW[0]);
    t.wait(10.0);
    t.stop(old[0]);
    t.assert_healthy();
}

#[test]
fn container_restart_does_not_repair_the_later_crash_of_another_pod() {
    let mut t = Timeline::default();
    let [a, b, _] = t.pods();
    t.kill(a);
    t.wait(60.0);
    t.kill(b);
    t.wait(10.0);
    t.start(OLD[0]);
    assert_eq!(t.problems(), [b]);
    t.start(OLD[3]);
    t.assert_healthy();
}

#[test]
fn restart_may_change_either_the_name_or_the_address_and_tags() {
    for (name, port) in [("db-0/1", 4712), ("3fa85f645717/1", 4711)] {
        let mut t = Timeline::default();
        let old = t.start_with("db-0/1", 4711, &[("version", "1.4")]);
        t.wait(10.0);
        t.kill(old);
        t.start_with(name, port, &[("version", "1.5")]);
        t.assert_healthy();
    }
}

#[test]
fn death_before_the_history_is_not_repaired_by_a_shared_name() {
    let mut t = Timeline { now: -60.0, ..Timeline::default() };
    let [victim, _] = ["app"; 2].map(|name| t.start(name));
    t.wait(10.0);
    t.kill(victim);
    t.start("app");
    assert_eq!(t.problems(), [victim]);
}

#[test]
fn death_before_the_history_needs_the_same_name_or_address() {
    let mut t = Timeline { now: -60.0, ..Timeline::default() };
    let victim = t.worker_at(4711);
    t.wait(10.0);
    t.kill(victim);
    t.worker();
    assert_eq!(t.problems(), [victim]);
    t.worker_at(4711);
    t.assert_healthy();
}
