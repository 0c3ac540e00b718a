//! Checks the host rule: processes start, die and restart without a disk on hosts that are all
//! seeds, and the hosts move between the two sides of a partition.
//!
//! A node knows only the participants that it has reached. A host without a process refuses the
//! connections of both sides, which allows the most. Rounds are atomic, because the other scenarios
//! cover lost and delayed messages. Nodes see a change of sides at once. The engine sees it up to
//! `EVIDENCE_TTL` later, and waits that much longer; the simulator checks those margins.

use std::collections::BTreeSet;
use std::time::Duration;

use stateright::{Model, Property};

use crate::cluster::life;
use crate::host_rule::{Presence, covers_seeds, is_live_majority};
use crate::machine::{Machine, Quorum, Response, State, usable};
use crate::model::LifeId;
use crate::quorum::Evidence;
use crate::time::Time;

const TICK: Duration = Duration::from_secs(1);
const LEASE_TICKS: u8 = 2;
const LEASE: Duration = TICK.saturating_mul(LEASE_TICKS as u32);

/// The number of hosts, and how often each kind of action may still occur.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Seeds {
    pub hosts: usize,
    pub starts: usize,
    pub kills: u8,
    pub moves: u8,
    pub rounds: u8,
    pub ticks: u8,
}

/// What a process knows about a host. Each counter is the number of ticks that it must still wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Watch {
    presence: Presence,
    until_found: u8,
    until_live: u8,
    /// The last process that it has reached there, while that process may hold a lease.
    participant: Option<(LifeId, u8)>,
}

impl Watch {
    fn lasting_presence(&self) -> Presence {
        match self.presence {
            _ if self.until_found > 0 => Presence::Hidden,
            Presence::Live if self.until_live > 0 => Presence::Vacant,
            presence => presence,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Process {
    life: LifeId,
    machine: Machine,
    until_bootstrap: u8,
    is_established: bool,
    /// The running processes that are or were voters in its configuration.
    known_voters: BTreeSet<LifeId>,
    watches: Vec<Watch>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Cluster {
    now: Time,
    left: Seeds,
    sides: Vec<bool>,
    processes: Vec<Option<Process>>,
    /// The last process that has led, and until when its work relies on the lease.
    leader: Option<(LifeId, Time)>,
    has_overlap: bool,
    has_failed_over: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// A process starts on a host, which is on this side.
    Start(usize, bool),
    Kill(usize),
    Move(usize),
    /// The host's process campaigns, or renews its lease.
    Round(usize),
    /// The leader makes all processes of its side the voters.
    Reconfigure(usize),
    Tick,
}

/// Each host's processes have distinct numbers, from which their host follows.
const HOSTS_MAX: usize = 8;

fn host_of(life: LifeId) -> usize {
    life.0 as usize % HOSTS_MAX
}

impl Cluster {
    fn process(&mut self, host: usize) -> &mut Process {
        self.processes[host].as_mut().expect("only a running process acts")
    }

    /// The processes on a host's side, with its own.
    fn reached(&self, from: usize) -> Vec<LifeId> {
        let all = self.processes.iter().flatten().map(|process| process.life);
        all.filter(|life| self.sides[host_of(*life)] == self.sides[from]).collect()
    }

    fn presence(&self, from: usize, host: usize) -> Presence {
        match &self.processes[host] {
            None => Presence::Vacant,
            Some(_) if self.sides[host] == self.sides[from] => Presence::Live,
            Some(_) => Presence::Hidden,
        }
    }

    /// Lets each process look at the hosts.
    fn observe(&mut self) {
        let before = self.clone();
        for (from, process) in self.processes.iter_mut().enumerate() {
            let Some(process) = process else { continue };
            for (host, watch) in process.watches.iter_mut().enumerate() {
                watch.presence = before.presence(from, host);
                match (watch.presence, &before.processes[host]) {
                    (Presence::Live, Some(it)) => watch.participant = Some((it.life, LEASE_TICKS)),
                    (Presence::Hidden, _) => {
                        (watch.until_found, watch.until_live) = (LEASE_TICKS, LEASE_TICKS)
                    }
                    _ => watch.until_live = LEASE_TICKS,
                }
            }
            let runs = |life: &LifeId| before.processes.iter().flatten().any(|it| it.life == *life);
            process.known_voters.extend(process.machine.voters().iter());
            process.known_voters.retain(runs);
            let seeds: Vec<_> = process.watches.iter().map(|watch| watch.presence).collect();
            process.is_established |=
                !process.machine.voters().is_empty() && is_live_majority(&seeds);
        }
    }

    fn evidence(&self, host: usize) -> Evidence {
        let process = self.processes[host].as_ref().expect("only a running process acts");
        let (voters, reached) = (process.machine.voters(), self.reached(host));
        let leads = matches!(process.machine.state(), State::Leading { .. });
        let running: Vec<_> = self.processes.iter().flatten().map(|it| it.life).collect();
        let is_covered = covers_seeds(
            &Vec::from_iter(0..self.sides.len()),
            &voters.iter().map(host_of).collect(),
            &process.known_voters.iter().copied().map(host_of).collect(),
            &voters.iter().filter(|life| reached.contains(life)).map(host_of).collect(),
        );
        let watches = process.watches.iter();
        let found =
            |it: &Watch| if leads || it.until_found == 0 { it.presence } else { Presence::Hidden };
        let is_new = |it: &Watch| {
            if leads || process.until_bootstrap == 0 { found(it) } else { Presence::Hidden }
        };
        Evidence {
            terminated: voters.iter().filter(|life| !running.contains(life)).collect(),
            participants: watches
                .clone()
                .filter_map(|it| Some(it.participant?.0))
                .collect::<BTreeSet<_>>(),
            may_bootstrap: process.until_bootstrap == 0,
            host_lists: vec![watches.clone().map(Watch::lasting_presence).collect()],
            uncovered_seeds: watches
                .filter(|_| !(process.is_established && is_covered))
                .map(is_new)
                .collect(),
            ..Evidence::default()
        }
    }

    /// Runs the open round, and those that follow from it. Returns `None` if none was won.
    fn run_rounds(&mut self, host: usize) -> Option<()> {
        let (now, mut has_won) = (self.now, false);
        while let Some(round) = self.process(host).machine.round() {
            let (request, voters) = (round.request, self.process(host).machine.voters().clone());
            for to in self.reached(host).into_iter().filter(|life| host_of(*life) != host) {
                let other = &mut self.process(host_of(to)).machine;
                other.adopt(&voters);
                if let Some(Response::Verdict(verdict)) = other.on_request(now, request) {
                    let highest = other.granter.highest();
                    self.process(host).machine.on_answer(to, request.round, verdict, highest);
                }
            }
            self.observe();
            let evidence = self.evidence(host);
            if self.process(host).machine.count(now, Quorum::Auto(&evidence)).is_none() {
                break;
            }
            has_won = true;
        }
        // A lost round only takes grants, and so cannot help a second leader.
        has_won.then_some(())?;
        let life = self.process(host).life;
        let former = self.leader.replace((life, now + usable(LEASE))).filter(|it| it.0 != life);
        self.has_overlap |= former.is_some_and(|(_, until)| now < until);
        self.has_failed_over |= former.is_some();
        Some(())
    }

    fn start(&mut self, host: usize, side: bool) {
        self.left.starts -= 1;
        let life = life(self.left.starts * HOSTS_MAX + host);
        let watch = Watch {
            presence: Presence::Vacant,
            until_found: 0,
            until_live: LEASE_TICKS,
            participant: None,
        };
        self.sides[host] = side;
        self.processes[host] = Some(Process {
            life,
            machine: Machine::new(life, 0),
            until_bootstrap: LEASE_TICKS,
            is_established: false,
            known_voters: BTreeSet::new(),
            watches: vec![watch; self.sides.len()],
        });
    }

    fn tick(&mut self) {
        self.left.ticks -= 1;
        self.now += TICK;
        for process in self.processes.iter_mut().flatten() {
            process.machine.expire(self.now);
            if matches!(*process.machine.state(), State::Deposed { until } if until <= self.now) {
                process.machine.release(self.now);
            }
            process.until_bootstrap = process.until_bootstrap.saturating_sub(1);
            for watch in &mut process.watches {
                watch.until_found = watch.until_found.saturating_sub(1);
                watch.until_live = watch.until_live.saturating_sub(1);
                watch.participant =
                    watch.participant.map(|(life, n)| (life, n - 1)).filter(|it| it.1 > 0);
            }
        }
    }

    fn apply(&mut self, action: Action) -> Option<()> {
        let now = self.now;
        match action {
            Action::Start(host, side) => self.start(host, side),
            Action::Kill(host) => {
                self.left.kills -= 1;
                (self.processes[host], self.sides[host]) = (None, false);
            }
            Action::Move(host) => {
                self.left.moves -= 1;
                self.sides[host] ^= true;
            }
            Action::Round(host) => {
                self.left.rounds -= 1;
                let machine = &mut self.process(host).machine;
                machine.renew(now);
                machine.campaign(
                    now,
                    now.as_micros().max(machine.granter.highest() + 1),
                    LEASE,
                    true,
                );
                self.run_rounds(host)?;
            }
            Action::Reconfigure(host) => {
                self.left.rounds -= 1;
                let mut set = self.reached(host);
                set.sort_by_key(|life| host_of(*life) != host);
                self.process(host).machine.reconfigure(now, set);
                self.run_rounds(host)?;
            }
            Action::Tick => self.tick(),
        }
        self.observe();
        Some(())
    }
}

impl Model for Seeds {
    type State = Cluster;
    type Action = Action;

    fn init_states(&self) -> Vec<Cluster> {
        vec![Cluster {
            now: Time::default(),
            left: *self,
            sides: vec![false; self.hosts],
            processes: vec![None; self.hosts],
            leader: None,
            has_overlap: false,
            has_failed_over: false,
        }]
    }

    fn actions(&self, cluster: &Cluster, actions: &mut Vec<Action>) {
        let left = cluster.left;
        if left.rounds == 0 {
            return;
        }
        let mut offer = |is_left: bool, action| actions.extend(is_left.then_some(action));
        offer(left.ticks > 0, Action::Tick);
        for (host, process) in cluster.processes.iter().enumerate() {
            if process.is_none() {
                offer(left.starts > 0, Action::Start(host, false));
                offer(left.starts > 0, Action::Start(host, true));
                continue;
            }
            offer(left.kills > 0, Action::Kill(host));
            offer(left.moves > 0, Action::Move(host));
            offer(true, Action::Round(host));
            offer(true, Action::Reconfigure(host));
        }
    }

    fn next_state(&self, last: &Cluster, action: Action) -> Option<Cluster> {
        let mut cluster = last.clone();
        cluster.apply(action).map(|()| cluster)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("at most one leader", |_, cluster: &Cluster| !cluster.has_overlap),
            Property::sometimes("the leader changes", |_, cluster: &Cluster| {
                cluster.has_failed_over
            }),
        ]
    }
}
