//! The adversarial scenario: draws faults of every kind from one seed. After the last fault, all
//! members must agree.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cluster_gossip::config::Config;
use cluster_gossip::config::settings::Settings;
use cluster_gossip::time::Time;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;

use super::inject::Undo;
use super::workloads::Workloads;
use super::{
    Drill, Fault, MASS_FAULTS, OPERATIONS, USUAL_FAULTS, WORKLOAD_FAULTS, Workload, small,
};
use crate::checks::coverage::Coverage;
use crate::checks::membership::{self, Bounds, Flaps};
use crate::checks::observing::{self, Observing};
use crate::checks::progress::Tally;
use crate::checks::{self, bans};
use crate::run::{MS, SECOND};
use crate::world::{Firewall, Latency, Network, Regions, World};

/// Maximum time that a fault stops a process.
pub(super) const PAUSE_MAX: Duration = Duration::from_secs(12);
/// Key on which each process has a consensus check.
pub(super) const VOTE: &str = "vote";
/// Time to agree after the last fault. Members contact seeds every 30 s (± 30 %).
pub(super) const AGREE_WITHIN: Duration = Duration::from_secs(300);
/// Settings of every run. Graces are short, so that members collect tombstones and departed members
/// within a run. The packet sizes of Ethernet, IPv6 and the smallest networks meet in one cluster.
const SETTINGS: &[(&str, &str)] =
    &[("tombstone_grace", "5s"), ("departed_grace", "40s"), ("max_packet", "1400|1400|1232|576")];

/// Parameters of a run. The text form ([`std::fmt::Display`]) is the options of
/// `tools/simulate.sh`.
#[derive(Clone, Debug, PartialEq)]
pub struct Adversary {
    pub members: usize,
    /// Virtual time under faults.
    pub time: Duration,
    pub faults: usize,
    /// Kinds of fault to draw from; all if empty.
    pub only: Vec<Fault>,
    /// Settings by name. Each process draws one of several alternatives, as in `on|off`.
    pub settings: Vec<(String, String)>,
    /// Checks the engine's invariants after each step, which takes several times as long.
    pub invariants: bool,
    /// Regions in the form of [`Regions::parse`]. Each is a zone.
    pub regions: Option<String>,
    /// The seed draws [small thresholds](small::tuning), with which few members act like many.
    pub small: bool,
    /// What applications do besides writing their own entries.
    pub workloads: Vec<Workload>,
}

impl Default for Adversary {
    fn default() -> Adversary {
        Adversary {
            members: 20,
            time: Duration::from_secs(600),
            faults: 200,
            only: Vec::new(),
            settings: Vec::new(),
            invariants: false,
            regions: None,
            small: false,
            workloads: Vec::new(),
        }
    }
}

impl std::fmt::Display for Adversary {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Adversary { members, time, faults, only, settings, invariants, regions, small, .. } =
            self;
        write!(f, "--members {members} --time {} --faults {faults}", time.as_secs_f64())?;
        if !only.is_empty() {
            let names: Vec<String> = only.iter().map(|fault| format!("{fault:?}")).collect();
            write!(f, " --only {}", names.join(","))?;
        }
        if !self.workloads.is_empty() {
            let names: Vec<String> = self.workloads.iter().map(|one| format!("{one:?}")).collect();
            write!(f, " --workloads {}", names.join(","))?;
        }
        settings.iter().try_for_each(|(name, value)| write!(f, " --set '{name}={value}'"))?;
        regions.iter().try_for_each(|regions| write!(f, " --regions {regions}"))?;
        f.write_str(if *small { " --small" } else { "" })?;
        f.write_str(if *invariants { " --invariants" } else { "" })
    }
}

impl Adversary {
    /// Returns the command that repeats the run of a seed.
    pub fn command(&self, seed: u64) -> String {
        format!("tools/simulate.sh --scenario adversary {self} --seed {seed}")
    }

    /// The kinds of fault that a run draws from.
    pub fn kinds(&self) -> Vec<Fault> {
        if !self.only.is_empty() {
            return self.only.clone();
        }
        let mut kinds = USUAL_FAULTS.to_vec();
        if self.small {
            kinds.extend(MASS_FAULTS);
        }
        if !self.workloads.is_empty() {
            kinds.extend([WORKLOAD_FAULTS, OPERATIONS].concat());
        }
        kinds
    }

    /// Whether a run may have this kind of fault.
    fn draws(&self, fault: Fault) -> bool {
        self.only.is_empty() || self.only.contains(&fault)
    }

    /// Checks that each alternative of the settings is valid.
    pub fn check(&self) -> Result<(), String> {
        let most =
            self.settings.iter().map(|(_, value)| value.split('|').count()).max().unwrap_or(1);
        (0..most).try_for_each(|i| self.process_settings(|count| i % count).map(|_| ()))
    }

    /// Settings of one process. `draw` gets the number of alternatives and returns the index of
    /// one.
    fn process_settings(&self, mut draw: impl FnMut(usize) -> usize) -> Result<Settings, String> {
        let own = self.settings.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let mut config = Config::new();
        for (name, value) in SETTINGS.iter().copied().chain(own) {
            let count = value.split('|').count();
            let chosen = if count == 1 { 0 } else { draw(count) };
            let value = value.split('|').nth(chosen).unwrap_or_default();
            config.set(name, value).map_err(|e| e.message().to_owned())?;
        }
        config.settings().map_err(|e| e.message().to_owned())
    }

    /// Draws the settings of a process that starts.
    pub(super) fn draw_settings(&self, rng: &mut SmallRng) -> Settings {
        self.process_settings(|count| rng.random_range(0..count))
            .expect("the settings were checked")
    }
}

/// Figures of a run.
#[derive(Clone, Debug, Default)]
pub struct Report {
    pub faults: BTreeMap<String, usize>,
    pub processes: usize,
    pub events: u64,
    pub datagrams: u64,
    /// Virtual time from the end of the faults until all members agreed.
    pub agreed_after: Duration,
    pub trace: u64,
    /// Number of members that the roster has excluded.
    pub exclusions: usize,
    /// Number of the first members that still take part at the end.
    pub survivors: usize,
    /// Number of terms with a fixed quorum.
    pub fixed_terms: usize,
    /// Number of runs of the schedule.
    pub scheduled_runs: usize,
    /// Terms with an automatic quorum that were checked, and those that a stated exception excused.
    pub auto_terms: [u64; 2],
    pub coverage: Coverage,
    /// The verdicts of the progress checks.
    pub progress: Tally,
}

/// Runs the scenario. An error begins with the name of the check that failed.
pub fn run(seed: u64, adversary: &Adversary) -> Result<Report, String> {
    match adversary.workloads[..] {
        [Workload::Dns] => super::dns::run(seed, super::dns::Incident::of(seed)),
        [Workload::Hosts] => super::hosts::run(seed, adversary.faults),
        [Workload::Voters] => super::voters::run(seed, adversary.faults),
        [Workload::Jobs] => super::jobs::run(seed, adversary.faults),
        _ => Run::new(seed, adversary).whole(),
    }
}

/// Runs one drill on a new cluster, without any other fault.
pub fn run_drill(seed: u64, adversary: &Adversary, drill: Drill) -> Result<Tally, String> {
    let mut run = Run::new(seed, adversary);
    run.world.net = Network::default();
    run.workloads.is_recovering = true;
    run.start_cluster();
    run.drill(drill)?;
    Ok(run.report.progress)
}

pub(super) struct Run<'a> {
    pub(super) how: &'a Adversary,
    pub(super) world: World,
    /// Faults that last, with the time at which each one ends.
    pub(super) undo: Vec<(Time, Undo)>,
    /// Steps towards sealed packets that members have done, or are doing.
    pub(super) step: usize,
    /// Some members have one IP version only, and all others have both.
    pub(super) mixes_versions: bool,
    /// Number of member ids in use so far.
    pub(super) born: usize,
    /// The network while no network fault lasts.
    pub(super) calm: Network,
    /// All members were replaced at once.
    pub(super) is_replaced: bool,
    pub(super) workloads: Workloads,
    pub(super) report: Report,
    flaps: Flaps,
    observing: Observing,
}

impl Run<'_> {
    fn new(seed: u64, how: &Adversary) -> Run<'_> {
        let calm = Network {
            latency: Latency::exponential(MS / 5, 3 * MS),
            loss: 0.02,
            duplicate: 0.01,
            corrupt: 0.002,
            ..Network::default()
        };
        let mut world = World::new(seed, calm.clone());
        (world.invariants, world.vote) = (how.invariants, Some(VOTE));
        if !how.workloads.is_empty() && seed % 5 == 4 {
            world.cuts.firewall = Firewall::Rejects;
        }
        if how.small {
            world.tuning = small::tuning(seed);
        }
        if let Some(regions) = &how.regions {
            world.regions = Regions::parse(regions).expect("the regions were checked");
        }
        Run {
            how,
            workloads: Workloads::new(&mut world, how),
            world,
            undo: Vec::new(),
            step: 0,
            mixes_versions: how.only.contains(&Fault::OneVersion),
            born: 0,
            calm,
            is_replaced: false,
            report: Report::default(),
            observing: Observing::default(),
            flaps: Flaps::default(),
        }
    }

    fn start_cluster(&mut self) {
        for _ in 0..self.how.members {
            self.join();
        }
        self.name();
        self.advance(2 * SECOND);
    }

    fn whole(mut self) -> Result<Report, String> {
        let step = self.how.time.div_f64(self.how.faults as f64);
        self.start_cluster();
        let until = self.world.now + self.how.time;
        // Faults that remove members stop at half of the members. A run of only such faults never
        // reaches its count, so it ends after twice its time.
        let end = until + self.how.time;
        let kinds = self.how.kinds();
        let mut drawn = 0;
        while (drawn < self.how.faults || self.world.now < until) && self.world.now < end {
            let fault = kinds[self.world.rng.random_range(0..kinds.len())];
            self.world.log(format_args!("fault: {fault:?}"));
            if self.inject(fault) {
                drawn += 1;
                *self.report.faults.entry(format!("{fault:?}")).or_default() += 1;
            }
            let pause = step.mul_f64(self.world.rng.random_range(0.3..1.7));
            self.wait_for_proofs();
            self.write(pause);
            self.look(drawn)?;
        }
        self.rest()
    }

    /// Ends all faults, and checks that the survivors make progress. Lost members are replaced only
    /// after that, because newcomers could hide that the survivors are stuck.
    fn end_all_faults(&mut self) -> Result<(), String> {
        self.workloads.is_recovering = true;
        self.lose_minority();
        let mut open = std::mem::take(&mut self.undo);
        let replacement = open.extract_if(.., |(_, undo)| matches!(undo, Undo::Replenish)).last();
        open.into_iter().for_each(|(_, undo)| self.undo(undo));
        self.world.end_waits(Duration::ZERO);
        self.world.heal();
        self.world.net = Network::default();
        self.name();
        let awaits_pauses =
            self.how.kinds().contains(&Fault::LongPause) || !self.how.workloads.is_empty();
        while awaits_pauses && self.has_paused() {
            self.advance(500 * MS);
        }
        self.check_progress()?;
        replacement.into_iter().for_each(|(_, undo)| self.undo(undo));
        Ok(())
    }

    /// Ends all faults. Members must agree about bans, and about everything after the bans are
    /// lifted.
    fn recover(&mut self) -> Result<(), String> {
        self.end_all_faults()?;
        self.finish_bans()?;
        let start = self.world.now;
        let (mut lifted, mut agreed) = (false, false);
        while !agreed && self.world.now.since(start) < AGREE_WITHIN {
            self.advance(500 * MS);
            self.bury();
            if self.step > 0 {
                self.finish_step();
            }
            checks::order(&mut self.world)?;
            agreed =
                lifted && bans::unlike(&self.world, Some(&[])).is_none() && self.world.converged();
            // A paused member may hold a later ban of the same ID, which the others cannot lift.
            let may_lift = !lifted && !self.has_paused() && self.has_unique_ids();
            if may_lift && bans::unlike(&self.world, None).is_none() {
                self.lift_all()?;
                lifted = true;
            }
        }
        if !agreed {
            let expected: Option<&[bans::Ban]> = lifted.then_some(&[]);
            let why =
                bans::unlike(&self.world, expected).or_else(|| checks::difference(&self.world));
            let why = why.unwrap_or_default();
            self.world.describe();
            return Err(format!("{why} ({AGREE_WITHIN:.0?} after the last fault)"));
        }
        self.report.agreed_after = self.world.now.since(start);
        self.finish_workloads()
    }

    fn has_paused(&self) -> bool {
        (0..self.world.nodes.len())
            .any(|n| self.world.nodes[n].running() && self.world.is_paused(n))
    }

    /// Lets the cluster recover, and runs the checks for a cluster at rest.
    fn rest(mut self) -> Result<Report, String> {
        self.recover()?;
        // A stopped process may agree by chance. Wait until all processes run.
        self.world
            .run_until(PAUSE_MAX, 100 * MS, |w| w.members().into_iter().all(|n| !w.is_paused(n)));
        membership::await_detection(&mut self.world)?;
        self.world.run(checks::spreads_within(&self.world).max(5 * SECOND));
        // An entry may have expired at its owner a moment ago. Readers follow within one trip.
        self.world.run_until(100 * MS, 5 * MS, World::converged);
        let members = self.world.members();
        let observers: Vec<usize> =
            members.iter().copied().step_by(members.len().div_ceil(20).max(1)).collect();
        checks::at_rest(&mut self.world, &observers)?;
        self.world.run_until(AGREE_WITHIN, 500 * MS, |w| observing::at_rest(w).is_ok());
        observing::at_rest(&self.world).inspect_err(|_| self.world.describe())?;
        checks::quiet(&mut self.world)?;
        for _ in 0..3 {
            let node = self.any();
            checks::at_once(&mut self.world, node)?;
        }
        if self.how.draws(Fault::LeaveWhileJoining) {
            self.newcomers_leave()?;
        }
        if self.how.draws(Fault::Ban) {
            self.ban_outlives_its_author()?;
        }
        let bounds = Bounds::of(&self.world);
        self.world.run(bounds.back.max(bounds.gone) + SECOND);
        checks::order(&mut self.world)?;
        membership::check(&self.world, bounds)?;
        membership::agreement(&self.world)?;
        checks::ends(&self.world)?;
        checks::sizes(&self.world)?;
        bans::check(&self.world, Some(&[]))?;
        self.report.processes = self.world.nodes.len();
        self.report.events = self.world.nodes.iter().map(|n| n.subscriber.events).sum();
        self.report.datagrams = self.world.traffic.datagrams;
        let lineage = &self.world.leases.exceptions.lineage;
        self.report.auto_terms = [lineage.terms_checked, lineage.terms_excused];
        self.report.exclusions = self.workloads.exclusions;
        self.report.scheduled_runs = self.workloads.scheduled_runs;
        self.report.survivors = members.iter().filter(|node| **node < self.how.members).count();
        self.report.fixed_terms = self.world.leases.terms(checks::leases::ELECTIONS[0]);
        self.report.trace = self.world.trace;
        self.report.coverage = Coverage::of(&self.world);
        Ok(self.report)
    }

    /// Whether no two processes run under one id. What the earlier one writes is lost, so it must
    /// not lift a ban.
    fn has_unique_ids(&self) -> bool {
        let running = self.world.nodes.iter().filter(|node| node.running());
        let ids: Vec<&str> = running.map(|node| node.id.as_str()).collect();
        ids.iter().collect::<BTreeSet<_>>().len() == ids.len()
    }

    /// Checks that all members know and apply the same bans. Then random members lift them.
    fn lift_all(&mut self) -> Result<(), String> {
        bans::check(&self.world, None)?;
        checks::order(&mut self.world)?;
        checks::mirrors(&self.world, &self.world.members())?;
        let first = self.any();
        let ids: BTreeSet<String> =
            bans::at(&self.world.nodes[first]).into_iter().map(|ban| ban.id).collect();
        for id in ids {
            let n = self.any();
            bans::unban(&mut self.world, n, &id);
        }
        Ok(())
    }

    /// Newcomers leave at any moment of joining while no fault lasts. No member may hold them dead.
    fn newcomers_leave(&mut self) -> Result<(), String> {
        for _ in 0..5 {
            self.inject(Fault::LeaveWhileJoining);
        }
        self.world.run(membership::departure_known_within(&self.world) + 2 * SECOND);
        membership::departures(&self.world)
    }

    /// Bans a member while no fault lasts. The ban must reach all members and newcomers, outlive
    /// its author and the banned process, and end when a third member lifts it.
    fn ban_outlives_its_author(&mut self) -> Result<(), String> {
        let mut three = self.world.members();
        if three.len() < 4 {
            return Ok(());
        }
        three.shuffle(&mut self.world.rng);
        let [by, whom, lifter] = [three[0], three[1], three[2]];
        let [author, id] = [by, whom].map(|n| self.world.nodes[n].id.clone());
        let stands = [bans::Ban { id: id.clone(), by: author }];
        bans::ban(&mut self.world, by, &id);
        bans::until(&mut self.world, &stands)?;
        self.end(by, true);
        self.join();
        self.end(whom, false);
        self.world.run(SECOND);
        self.again(whom, false, 0);
        // The two members that have ended may have been all of the newcomer's seeds.
        self.name();
        // Others take over the ban when the author's state is removed. Fewer members probe it if
        // some have no way to it, so that its death is found later.
        self.world.run(if self.mixes_versions { 90 } else { 60 } * SECOND);
        bans::check(&self.world, Some(&stands))?;
        bans::unban(&mut self.world, lifter, &id);
        bans::until(&mut self.world, &[])?;
        self.world.run_until(AGREE_WITHIN, 500 * MS, World::converged);
        checks::at_rest(&mut self.world, &[lifter])
    }

    /// Checks during the run. Costly checks look at one member, or run after some faults only.
    fn look(&mut self, drawn: usize) -> Result<(), String> {
        self.bury();
        checks::order(&mut self.world)?;
        let n = self.any();
        checks::mirrors(&self.world, &[n])?;
        bans::heeded(&bans::view(&self.world, n))?;
        // Members believe a lie until its owner corrects it, and a stopped owner cannot.
        let has_lies = self.how.only.contains(&Fault::Lie);
        if drawn.is_multiple_of(10) && !has_lies {
            checks::offsets(&self.world, &[n], false)?;
        }
        self.check_workloads()?;
        self.observing.look(&self.world)?;
        membership::flaps(&mut self.world, &mut self.flaps)?;
        if self.undo.is_empty() {
            membership::departures(&self.world)?;
        }
        if drawn.is_multiple_of(5) {
            membership::check(&self.world, Bounds::of(&self.world))
                .inspect_err(|_| self.world.describe())?;
        }
        Ok(())
    }

    /// Hosts write at random for `pause`.
    fn write(&mut self, pause: Duration) {
        let writes = self.world.rng.random_range(1..5u32);
        for _ in 0..writes {
            let node = self.any();
            let key = format!("k{}", self.world.rng.random_range(0..12));
            if self.world.rng.random_bool(0.25) {
                self.world.delete(node, &key);
            } else {
                let size = match self.world.rng.random_range(0..200) {
                    0 => 100_000,
                    1..5 => 20_000,
                    _ => self.world.rng.random_range(0..200),
                };
                let longest = if self.world.rng.random_bool(0.3) { 200_000 } else { 4000 };
                let ttl = self
                    .world
                    .rng
                    .random_bool(0.15)
                    .then(|| MS * self.world.rng.random_range(300..longest));
                let byte: u8 = self.world.rng.random();
                self.world.set(node, &key, &vec![byte; size], ttl);
            }
            self.write_data(node);
            self.advance(pause / writes);
            self.end_faults();
        }
    }

    /// Returns a random member.
    pub(super) fn any(&mut self) -> usize {
        if let Some(leader) = self.draw_leader() {
            return leader;
        }
        let members = self.world.members();
        if members.is_empty() {
            // The last member of a scale-down may lose its ID to a twin. A supervisor replaces it.
            return self.join();
        }
        members[self.world.rng.random_range(0..members.len())]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_run_twice_gives_same_trace() {
        let how = Adversary { members: 8, time: 20 * SECOND, faults: 20, ..Default::default() };
        let run = |seed| run(seed, &how).map(|report| (report.trace, report.datagrams));
        assert_eq!(run(3), run(3));
        assert_ne!(run(3), run(4));
    }
}
