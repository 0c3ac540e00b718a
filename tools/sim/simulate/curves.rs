//! Scenarios that give a curve: spread by region, lag over load, bytes over size.

use std::collections::BTreeMap;
use std::time::Duration;

use gossip_sim::measure;

use super::figures::Figures;
use super::options::Options;
use super::{SECOND, checked, grown};

fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

pub fn regions(options: &Options, figures: &mut Figures) -> Result<(), String> {
    let n = options.members();
    let mut world = grown(options, n, 0)?;
    let owners: Vec<usize> = (0..n).filter(|node| world.regions.of(*node) == 0).collect();
    let mut by_region: BTreeMap<usize, Vec<f64>> = BTreeMap::new();
    let (mut full, mut amplification, mut crossing) = (Vec::new(), 0.0, 0.0);
    for owner in owners.into_iter().cycle().take(options.runs) {
        let spread = measure::spread(&mut world, owner, options.size)?;
        for (node, time) in &spread.arrivals {
            by_region.entry(world.regions.of(*node)).or_default().push(ms(*time));
        }
        full.extend(spread.arrivals.last().map(|(_, time)| ms(*time)));
        amplification += spread.amplification / options.runs as f64;
        crossing += spread.crossing / options.runs as f64;
    }
    figures.distribution("at all members", &mut full, "ms");
    figures.add("amplification: bytes over (N-1) × size", amplification, "");
    figures.add("bytes between regions over size", crossing, "");
    figures.add("suspicions", world.sum("suspicions"), "");
    let mut all = Vec::new();
    for (region, mut times) in by_region {
        figures.distribution(&format!("at a member of region {region}"), &mut times, "ms");
        all.append(&mut times);
    }
    all.sort_by(f64::total_cmp);
    let curve = all.iter().enumerate().map(|(i, ms)| (*ms, (i + 1) as f64 / all.len() as f64));
    figures.chart("Members that hold a value of region 0", "ms", "share", curve.collect());
    checked(&world)
}

pub fn load(options: &Options, figures: &mut Figures) -> Result<(), String> {
    let mut world = grown(options, options.members(), 0)?;
    let members = world.members();
    members.iter().for_each(|n| world.slow(*n, Duration::from_micros(options.work)));
    world.most_datagrams = u64::from(u32::MAX);
    let mut curve = Vec::new();
    for rate in &options.rates {
        let load = measure::load(&mut world, &members, *rate, options.time.unwrap_or(2 * SECOND))?;
        figures.add(&format!("{rate} sets/s: lag, p99"), ms(load.lag), "ms");
        figures.add(&format!("{rate} sets/s: catch-up"), ms(load.catch_up), "ms");
        figures.add(&format!("{rate} sets/s: packets per set and member"), load.packets, "");
        if options.regions.is_some() {
            figures.add(&format!("{rate} sets/s: copies between regions"), load.crossing, "");
        }
        curve.push((f64::from(*rate), ms(load.lag)));
        world.run(5 * SECOND);
    }
    figures.totals(&world);
    figures.chart("Lag of readers, 99th percentile", "sets per second and member", "ms", curve);
    checked(&world)
}

pub fn sizes(options: &Options, figures: &mut Figures) -> Result<(), String> {
    let mut curve = Vec::new();
    for n in [100, 30, 10, 3, 1].map(|part| (options.members() / part).max(2)) {
        let spread = measure::spread(&mut grown(options, n, 0)?, 0, options.size)?;
        figures.add(&format!("{n} members: bytes over (N-1) × size"), spread.amplification, "");
        curve.push((n as f64, spread.amplification));
    }
    figures.chart("Bytes sent for one value, over the minimum", "members", "ratio", curve);
    Ok(())
}
