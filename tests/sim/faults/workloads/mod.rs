//! Workloads: applications that use elections, shared values, the roster, bans and messages.

mod data;
mod elections;
mod messages;
mod strikes;

use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::time::Time;
use cluster_gossip::{LeaderOptions, RosterRule};
use rand::RngExt;

use super::adversary::{AGREE_WITHIN, Adversary, Run};
use crate::checks;
use crate::checks::durability::{Durability, PermanentBans};
use crate::checks::messages::Messengers;
use crate::checks::roster::{self, Hosts};
use crate::checks::schedules::Schedulers;
use crate::checks::shared::Sharers;
use crate::run::{MS, SECOND};
use crate::world::{Start, World};

/// Interval at which applications read the roster and fill vacant candidacies.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What the applications of a run do, besides writing their own entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Workload {
    /// Members campaign in three elections: with a fixed quorum, an automatic one, and none.
    Leases,
    /// Members write, delete and read shared values.
    Shared,
    /// Members join the roster. A supervisor replaces those that it excludes.
    Roster,
    /// Members ban ids for good.
    Bans,
    /// Members send messages to all listeners, to any one, and to a named member.
    Messages,
    /// Members send requests in the same ways, and answer them.
    Requests,
    /// After the faults, a member streams values to another, which measures their delay.
    Latency,
    /// Members run a scheduled job that sometimes fails or hangs. It writes a shared value, which
    /// the checks of [`Workload::Shared`] do not expect, so it is not part of [`Workload::ALL`].
    Schedules,
    /// An election goes through one [incident of DNS](super::dns), instead of the usual faults.
    Dns,
    /// An election goes through [restarts and partitions of fixed hosts](super::hosts) instead.
    Hosts,
    /// An election goes through [scaling and lost hosts](super::voters) instead.
    Voters,
    /// A singleton job goes through [failures and partitions](super::jobs) instead.
    Jobs,
}

impl Workload {
    pub const ALL: [Workload; 7] = [
        Workload::Leases,
        Workload::Shared,
        Workload::Roster,
        Workload::Bans,
        Workload::Messages,
        Workload::Requests,
        Workload::Latency,
    ];

    /// Parses `all`, or a comma-separated list of names in any case.
    pub fn parse_list(text: &str) -> Result<Vec<Workload>, String> {
        if text == "all" {
            return Ok(Workload::ALL.to_vec());
        }
        use Workload::{Dns, Hosts, Jobs, Schedules, Voters};
        let known = [&Workload::ALL[..], &[Schedules, Dns, Hosts, Voters, Jobs]].concat();
        let parse = |name: &str| {
            let is_named = |one: &Workload| format!("{one:?}").eq_ignore_ascii_case(name);
            let unknown = || format!("unknown workload {name:?}; use all, or {known:?}");
            known.iter().copied().find(is_named).ok_or_else(unknown)
        };
        text.split(',').map(parse).collect()
    }
}

/// The state of the running workloads. A workload that is off or has finished is `None`.
#[derive(Default)]
pub(super) struct Workloads {
    pub(super) election: Option<LeaderOptions>,
    fixed_candidates: elections::FixedCandidates,
    /// The members that call `run_if_elected` regularly, and the time of their next call.
    pub(super) job_callers: Vec<usize>,
    next_job: Time,
    schedulers: Option<Schedulers>,
    /// The number of runs of the schedule, once that workload has finished.
    pub(super) scheduled_runs: usize,
    sharers: Option<Sharers>,
    /// Share of the new ids that get a `shared_file`.
    file_share: f64,
    /// The worker whose `shared_file` the next process opens.
    pub(super) sibling: Option<usize>,
    roster: Option<(Hosts, RosterRule)>,
    bans: Option<PermanentBans>,
    pub(super) messengers: Option<Messengers>,
    /// The faults have ended, and applications send no further messages.
    pub(super) is_recovering: bool,
    /// Number of members that the roster has excluded.
    pub(super) exclusions: usize,
    /// `None` while no application polls.
    next_poll: Option<Time>,
}

impl Workloads {
    pub(super) fn new(world: &mut World, how: &Adversary) -> Workloads {
        if how.workloads.is_empty() {
            return Workloads::default();
        }
        world.durability = Some(Durability::default());
        let has = |workload| how.workloads.contains(&workload);
        let sends = has(Workload::Messages) || has(Workload::Requests);
        if sends {
            // After an outage, megabytes of backlog may cross a narrow path in small datagrams.
            world.most_between_two *= 4;
        }
        let is_strict = world.rng.random_bool(0.25);
        let rule = if is_strict { RosterRule::Strict } else { RosterRule::Majority };
        Workloads {
            election: has(Workload::Leases).then(|| elections::draw_options(world, how.members)),
            fixed_candidates: Default::default(),
            job_callers: Vec::new(),
            next_job: world.now,
            schedulers: has(Workload::Schedules).then(|| Schedulers::unreliable(0.15, 0.05)),
            scheduled_runs: 0,
            sharers: has(Workload::Shared).then(Sharers::default),
            file_share: [0.0, 0.5, 1.0][world.rng.random_range(0..3)],
            sibling: None,
            roster: has(Workload::Roster).then(|| (Hosts::default(), rule)),
            bans: has(Workload::Bans).then(PermanentBans::default),
            messengers: sends.then(Messengers::default),
            is_recovering: false,
            exclusions: 0,
            next_poll: Some(world.now),
        }
    }
}

impl Run<'_> {
    /// Runs the world and its applications for `time`.
    pub(super) fn advance(&mut self, time: Duration) {
        let end = self.world.now + time;
        while let Some(due) = self.workloads.next_poll.filter(|due| *due <= end) {
            self.world.run(due.since(self.world.now));
            self.workloads.next_poll = Some(self.world.now + POLL_INTERVAL);
            self.poll_roster();
            self.campaign();
            self.call_job();
            self.poll_messages();
            self.poll_schedule();
        }
        self.world.run(end.since(self.world.now));
    }

    /// Starts a process with the application of the workloads, on any side of a partition.
    pub(super) fn spawn(&mut self, mut start: Start, mut settings: Settings) -> usize {
        settings.seeds = start.seeds.clone();
        if self.workloads.next_poll.is_none() {
            return self.world.spawn(start, |defaults| *defaults = settings);
        }
        if !self.world.members().is_empty() {
            let neighbor = self.any();
            self.world.cuts.put(self.world.nodes.len(), self.world.cuts.side(neighbor));
        }
        let skew = self.workloads.election.map_or(5 * SECOND, elections::max_skew);
        start.back_ms += self.world.rng.random_range(0..skew.as_millis() as u64);
        if let Some((_, rule)) = self.workloads.roster {
            (settings.roster_key, settings.roster_rule) = (roster::KEY.to_owned(), rule);
        }
        let node = match self.mount(&start.id).filter(|_| !settings.observer) {
            Some(disk) => self.world.spawn_from_disk(start, disk, |own| {
                *own = Settings { shared_file: own.shared_file.clone(), ..settings };
            }),
            None => self.world.spawn(start, |defaults| *defaults = settings),
        };
        if let Some((hosts, _)) = &mut self.workloads.roster {
            hosts.apply(&mut self.world, node);
        }
        if let Some(apps) = &mut self.workloads.messengers {
            apps.start(&self.world, node);
        }
        self.world.nodes[node].clock_rate = self.world.rng.random_range(0.995..1.005);
        node
    }

    fn poll_schedule(&mut self) {
        if let Some(Err(why)) =
            self.workloads.schedulers.as_mut().map(|it| it.poll(&mut self.world))
        {
            self.world.violations.push(format!("{why} (at {:.3} s)", self.world.seconds()));
        }
    }

    /// Lets applications read the roster. Excluded ones leave, and a supervisor replaces them.
    fn poll_roster(&mut self) {
        let Some((hosts, _)) = &mut self.workloads.roster else { return };
        let excluded = hosts.poll(&mut self.world).unwrap_or_else(|why| {
            self.world.violations.push(format!("{why} (at {:.3} s)", self.world.seconds()));
            0
        });
        self.workloads.exclusions += excluded;
        let vacant = self.how.members.saturating_sub(self.world.members().len());
        (0..excluded.min(vacant)).for_each(|_| _ = self.join());
        if excluded > 0 {
            self.update_name();
        }
    }

    /// Starts a second member beside a lone one that has no roster, as its error message asks.
    fn add_roster_founder(&mut self) {
        let Some((hosts, _)) = &self.workloads.roster else { return };
        if let [lone] = self.world.members()[..]
            && hosts.0.get(&lone).is_some_and(|host| host.list.is_none())
        {
            self.join();
            self.update_name();
        }
    }

    /// Notes that others will treat the running processes with this id as ended.
    pub(super) fn depose(&mut self, id: &str) {
        self.world.leases.exceptions.depose(&self.world.nodes, id);
        if let Some((hosts, _)) = &mut self.workloads.roster {
            hosts.depose(&self.world, id);
        }
    }

    /// Checks what must hold at any time.
    pub(super) fn check_workloads(&mut self) -> Result<(), String> {
        if let Some(sharers) = &mut self.workloads.sharers {
            sharers.look(&self.world)?;
            sharers.forget_lost(&self.world);
        }
        if let Some(bans) = &mut self.workloads.bans {
            bans.check(&self.world)?;
        }
        self.workloads.roster.as_ref().map_or(Ok(()), |(hosts, _)| hosts.check_drops())
    }

    /// Waits until the workloads have recovered from the last fault, runs a drill, and ends them.
    pub(super) fn finish_workloads(&mut self) -> Result<(), String> {
        if self.workloads.next_poll.is_none() {
            return Ok(());
        }
        self.add_candidates();
        self.await_recovered()?;
        if let Some(drill) = self.draw_drill() {
            // Exclusions would add their own exits to the drill's single incident.
            self.workloads.roster = None;
            self.drill(drill)?;
            self.add_candidates();
            self.await_recovered()?;
        }
        self.resign_all();
        let scheduled_runs =
            self.workloads.schedulers.take().map_or(0, |it| it.stop(&mut self.world));
        let exclusions = self.workloads.exclusions;
        self.workloads = Workloads { exclusions, scheduled_runs, ..Default::default() };
        Ok(())
    }

    fn await_recovered(&mut self) -> Result<(), String> {
        let deadline = self.world.now + AGREE_WITHIN;
        self.workloads.schedulers.iter_mut().for_each(|apps| apps.recover(self.world.now));
        loop {
            self.add_roster_founder();
            self.advance(500 * MS);
            self.bury();
            checks::order(&mut self.world)?;
            self.check_workloads()?;
            match self.check_recovered() {
                Ok(()) => return Ok(()),
                Err(why) if self.world.now >= deadline => {
                    self.world.describe();
                    return Err(format!("{why} ({AGREE_WITHIN:.0?} after the members agreed)"));
                }
                Err(_) => {}
            }
        }
    }

    fn check_recovered(&mut self) -> Result<(), String> {
        self.check_leaders()?;
        if let Some(apps) = &self.workloads.schedulers {
            apps.at_rest(&self.world)?;
        }
        if let Some(apps) = &self.workloads.messengers {
            apps.at_rest(&self.world)?;
        }
        if let Some((hosts, _)) = &self.workloads.roster {
            hosts.at_rest(&self.world)?;
        }
        if let Some(sharers) = &mut self.workloads.sharers {
            sharers.at_rest(&self.world)?;
        }
        checks::difference(&self.world).map_or(Ok(()), Err)
    }
}
