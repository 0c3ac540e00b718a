//! Adversarial runs: many seeds, their traces, and the smallest run that fails.

use std::collections::HashMap;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use gossip_sim::checks::coverage::Coverage;
use gossip_sim::checks::progress::Tally;
use gossip_sim::faults::adversary::{self, Adversary};
use gossip_sim::faults::minimize::{Failing, minimize};
use gossip_sim::faults::small;
use gossip_sim::world::pool;

use super::SECOND;
use super::options::Options;

/// Runs one seed, `--seeds` of them, or as many as fit into `--wall` seconds.
pub fn runs(options: &Options) -> ExitCode {
    let given = Adversary {
        members: options.members.unwrap_or(20),
        time: options.time.unwrap_or(600 * SECOND),
        faults: options.faults,
        only: options.kinds(),
        settings: options.settings.clone(),
        invariants: options.invariants,
        regions: options.regions.clone(),
        small: options.small,
        workloads: options.workloads.clone().unwrap_or_default(),
    };
    if let Err(why) = given.check() {
        eprintln!("simulate: {why}");
        return ExitCode::from(2);
    }
    let how = |seed| if options.swarm { given.swarm(seed) } else { given.clone() };
    let start = Instant::now();
    let count = if options.wall.is_some() { u64::MAX - options.seed } else { options.seeds };
    let outcome = pool::seeds(options.seed, count, usize::MAX, options.wall, |seed| {
        let result = adversary::run(seed, &how(seed));
        if let Err(why) = &result {
            report(seed, &how(seed), why);
        }
        result
    });
    for panic in outcome.failures.iter().filter(|failure| failure.why.starts_with("panic")) {
        report(panic.seed, &how(panic.seed), &panic.why);
    }
    let faults: usize = outcome.done.iter().flat_map(|(_, report)| report.faults.values()).sum();
    let datagrams: u64 = outcome.done.iter().map(|(_, report)| report.datagrams).sum();
    let (agreed_after, slowest) = outcome
        .done
        .iter()
        .map(|(seed, report)| (report.agreed_after, *seed))
        .max()
        .unwrap_or_default();
    if let [(seed, report)] = &outcome.done[..] {
        println!(
            "seed {seed}: {} processes, {} events, {:?}",
            report.processes, report.events, report.faults
        );
    }
    println!(
        "{} seeds in {:.1?}: {} failed; {faults} faults, {datagrams} datagrams, all agreed \
         {agreed_after:?} after the last fault at most (seed {slowest})",
        outcome.done.len() + outcome.failures.len(),
        start.elapsed(),
        outcome.failures.len(),
    );
    let [checked, excused] =
        [0, 1].map(|at| outcome.done.iter().map(|(_, report)| report.auto_terms[at]).sum::<u64>());
    if checked + excused > 0 {
        println!("automatic quorum: {checked} terms checked, {excused} under a stated exception");
    }
    println!("{}", Tally::sum(outcome.done.iter().map(|(_, report)| &report.progress)));
    let missing = Coverage::sum(outcome.done.iter().map(|(_, report)| &report.coverage)).missing();
    if options.small && !missing.is_empty() {
        println!("never reached: {}", missing.join(", "));
    }
    if let (Some(limit), Some(first)) = (options.minimize, outcome.failures.first()) {
        smaller(Failing { seed: first.seed, how: how(first.seed), why: first.why.clone() }, limit);
    }
    let traces: Vec<(u64, u64)> =
        outcome.done.iter().map(|(seed, report)| (*seed, report.trace)).collect();
    let traces =
        write_and_compare(options, &traces).inspect_err(|why| eprintln!("simulate: {why}"));
    if outcome.failures.is_empty() && traces.is_ok() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

fn report(seed: u64, how: &Adversary, why: &str) {
    println!("seed {seed}: {why}\nrepeat with: {}", how.command(seed));
    if how.small {
        println!("thresholds: {:?}", small::tuning(seed));
    }
}

fn smaller(failing: Failing, limit: Duration) {
    println!(
        "looking for a smaller run that fails as seed {} does, for {limit:.0?} at most",
        failing.seed
    );
    let Failing { seed, how, why } = minimize(failing, limit);
    report(seed, &how, &why);
}

/// Writes the traces to the file of `--traces` and compares them with the file of `--expect`. Each
/// line is a seed and the hash of its run.
fn write_and_compare(options: &Options, runs: &[(u64, u64)]) -> Result<(), String> {
    let lines: Vec<String> =
        runs.iter().map(|(seed, trace)| format!("{seed} {trace:016x}")).collect();
    if let Some(file) = &options.traces {
        std::fs::write(file, lines.join("\n") + "\n").map_err(|e| format!("{file}: {e}"))?;
    }
    let Some(file) = &options.expect else { return Ok(()) };
    let text = std::fs::read_to_string(file).map_err(|e| format!("{file}: {e}"))?;
    let expected: HashMap<&str, &str> =
        text.lines().filter_map(|line| line.split_once(' ')).collect();
    let differs = |line: &&String| {
        line.split_once(' ').is_none_or(|(seed, trace)| expected.get(seed) != Some(&trace))
    };
    let different: Vec<&str> =
        lines.iter().filter(differs).filter_map(|line| line.split(' ').next()).collect();
    if different.is_empty() {
        println!("all {} traces are as in {file}", runs.len());
        return Ok(());
    }
    Err(format!(
        "{} of {} traces differ from {file}: seeds {}",
        different.len(),
        runs.len(),
        different.join(", ")
    ))
}
