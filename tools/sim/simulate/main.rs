//! Simulates a cluster and prints figures: `tools/simulate.sh --help`.

mod adversary;
mod curves;
mod data;
mod figures;
mod large;
mod members;
mod options;
mod search;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use cluster_gossip::Config;
use cluster_gossip::config::settings::Settings;
use figures::Figures;
use gossip_sim::surges;
use gossip_sim::world::World;
use options::{Begin, Command, Options, Scenario};

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

fn main() -> ExitCode {
    let options = Options::parse();
    if let Some(Command::Search(search)) = &options.command {
        return search::run(search);
    }
    let start = Instant::now();
    let mut figures = Figures::default();
    let result = match options.scenario {
        Scenario::Spread => data::spread(&options, &mut figures),
        Scenario::Idle => data::idle(&options, &mut figures),
        Scenario::Join => data::join(&options, &mut figures),
        Scenario::Partition => data::partition(&options, &mut figures),
        Scenario::Churn => data::churn(&options, &mut figures),
        Scenario::Regions => curves::regions(&options, &mut figures),
        Scenario::Load => curves::load(&options, &mut figures),
        Scenario::Sizes => curves::sizes(&options, &mut figures),
        Scenario::Crash => members::crash(&options, &mut figures),
        Scenario::Pause => members::pause(&options, &mut figures),
        Scenario::Detection => members::detection(&options, &mut figures),
        Scenario::Large => large::large(&options, &mut figures),
        Scenario::Surge => large::surge(&options, &mut figures),
        Scenario::Adversary => return adversary::runs(&options),
    };
    figures.add("wall time", start.elapsed().as_secs_f64(), "s");
    if let Some(time) = figures::processor_time() {
        figures.add("processor time", time.as_secs_f64(), "s");
    }
    let written = result.and_then(|()| write(&options, &figures));
    match written {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!(
                "simulate: seed {}: {why}\nrepeat with: {}",
                options.seed,
                options::command()
            );
            ExitCode::FAILURE
        }
    }
}

fn write(options: &Options, figures: &Figures) -> Result<(), String> {
    if let Some(file) = &options.json {
        std::fs::write(file, figures.json(&options::command()))
            .map_err(|e| format!("{file}: {e}"))?;
    }
    if let Some(file) = &options.svg {
        figures.draw(file).map_err(|e| format!("{file}: {e}"))?;
    }
    Ok(())
}

/// The settings of every member.
fn settings(options: &Options) -> Result<Settings, String> {
    let mut config = Config::new();
    let set = options.settings.iter().try_for_each(|(name, value)| config.set(name, value));
    set.and_then(|()| config.settings()).map_err(|e| e.message().to_owned())
}

/// Starts `n` members and waits until they know each other and traffic has calmed down.
fn grown(options: &Options, n: usize, events: u32) -> Result<World, String> {
    let mut world = World::new(options.seed, options.net());
    world.base = settings(options)?;
    world.regions = options.regions()?;
    world.events = events;
    if options.begin == Begin::Acquainted {
        surges::start_acquainted(&mut world, n);
        return rested(world, n, Duration::ZERO);
    }
    // Members start one after the other, with the first three as seeds, as in a real cluster.
    for i in 0..n {
        let seeds: Vec<usize> = (0..i.min(3)).collect();
        world.start(&format!("m{i}"), &seeds, |_| ());
        // Large clusters start in groups, because announcing several members together costs no more
        // than announcing one.
        if i % (n / 100).max(1) == 0 {
            world.run(MS);
        }
    }
    rested(world, n, 300 * SECOND)
}

/// Waits up to `limit` until all members know each other, then 10 s more so that traffic calms
/// down.
fn rested(mut world: World, n: usize, limit: Duration) -> Result<World, String> {
    let all = |w: &World| w.nodes.iter().all(|node| node.store.members.present() == n);
    if !world.run_until(limit, 500 * MS, all) {
        return Err(format!("{n} members do not all know each other after {limit:?}"));
    }
    world.run(10 * SECOND);
    checked(&world)?;
    Ok(world)
}

/// Returns the first error that checks found during the run.
fn checked(world: &World) -> Result<(), String> {
    world.violations.first().map_or(Ok(()), |first| Err(first.clone()))
}
