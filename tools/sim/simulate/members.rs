//! Scenarios about members: how fast others notice a crash, and how often they suspect a live
//! member.

use std::time::Duration;

use cluster_gossip::model::event::kind;
use rand::RngExt;

use super::figures::{Figures, percentile};
use super::options::Options;
use super::{MS, SECOND, checked, grown};
use gossip_sim::checks;

/// Results of several crashes.
struct Detection {
    /// Seconds until the first other member, and until all others, held the crashed one to be gone.
    first: Vec<f64>,
    all: Vec<f64>,
    missed: usize,
}

/// Ends `runs` members one after the other, by losing the host or only the process.
fn crashes(options: &Options, n: usize, runs: usize, host: bool) -> Result<Detection, String> {
    let mut world = grown(options, n, 0)?;
    let mut found = Detection { first: Vec::new(), all: Vec::new(), missed: 0 };
    for _ in 0..runs.min(n / 2) {
        let members = world.members();
        let victim = members[world.rng.random_range(0..members.len())];
        let nonce = world.nodes[victim].nonce;
        let start = world.now;
        if host {
            world.lose_host(victim)
        } else {
            world.kill(victim)
        }
        let mut waiting: Vec<usize> = members.into_iter().filter(|m| *m != victim).collect();
        let others = waiting.len();
        let mut first = None;
        while !waiting.is_empty() && world.now.since(start) < 120 * SECOND {
            world.run(10 * MS);
            waiting.retain(|m| world.nodes[*m].store.members.status(nonce).is_present());
            if first.is_none() && waiting.len() < others {
                first = Some(world.now.since(start).as_secs_f64());
            }
        }
        match waiting.is_empty() {
            true => found.all.push(world.now.since(start).as_secs_f64()),
            false => found.missed += 1,
        }
        found.first.extend(first);
        world.run(2 * SECOND);
        checked(&world)?;
    }
    found.first.sort_by(f64::total_cmp);
    found.all.sort_by(f64::total_cmp);
    Ok(found)
}

pub fn crash(options: &Options, figures: &mut Figures) -> Result<(), String> {
    let n = options.members();
    for (word, host) in [("host lost", true), ("process killed", false)] {
        let mut found = crashes(options, n, options.runs, host)?;
        figures.distribution(&format!("{word}: first to know"), &mut found.first, "s");
        figures.distribution(&format!("{word}: all know"), &mut found.all, "s");
        figures.add(&format!("{word}: not known to all after 120 s"), found.missed, "");
        let last = found.all.len().max(1) as f64;
        let curve =
            found.all.iter().enumerate().map(|(i, s)| (*s, (i + 1) as f64 / last)).collect();
        let title = if host {
            "Share of lost hosts known to all"
        } else {
            "Share of killed processes known to all"
        };
        figures.chart(title, "s", "share", curve);
    }
    Ok(())
}

/// Claims about members whose processes had not ended.
#[derive(Default)]
struct Alarms {
    /// Running members: number of suspicions, number of deaths (each observer counts), and the
    /// members declared dead.
    suspected: u64,
    dead: u64,
    wronged: std::collections::BTreeSet<usize>,
    /// Deaths of members that were stopped for at most 10 s, and of those stopped for longer.
    dead_short: u64,
    dead_long: u64,
    pauses: u64,
}

/// For `time`, keeps a share `stopped` of the members stopped, each for 1 to 30 s.
fn pauses(options: &Options, n: usize, stopped: f64, time: Duration) -> Result<Alarms, String> {
    let mut world = grown(options, n, kind::MEMBERS)?;
    checks::order(&mut world)?;
    world.nodes.iter_mut().for_each(|node| node.subscriber.changes.clear());
    let mut alarms = Alarms::default();
    // Time until which each member is stopped, and whether for more than 10 s.
    let mut until = vec![(world.now, false); n];
    let begun = world.now;
    let number = ((n as f64 * stopped).round() as usize).min(n - 1);
    while world.now.since(begun) < time {
        while until.iter().filter(|(at, _)| *at > world.now).count() < number {
            let one = world.rng.random_range(0..n);
            if until[one].0 <= world.now {
                let ms = world.rng.random_range(1000..30_000);
                world.pause(one, MS * ms);
                until[one] = (world.now + MS * ms, ms > 10_000);
                alarms.pauses += 1;
            }
        }
        world.run(100 * MS);
        checks::order(&mut world)?;
        for observer in 0..n {
            for change in std::mem::take(&mut world.nodes[observer].subscriber.changes) {
                let Some(subject) = world.oracle.node(change.nonce) else { continue };
                let (at, long) = until[subject];
                // Claims from the time of the pause may arrive a little later.
                let touched = at + 5 * SECOND > world.now && alarms.pauses > 0 && at > begun;
                match (change.kind, touched, long) {
                    (kind::MEMBER_SUSPECTED, false, _) => alarms.suspected += 1,
                    (kind::MEMBER_DEAD, false, _) => {
                        alarms.dead += 1;
                        alarms.wronged.insert(subject);
                    }
                    (kind::MEMBER_DEAD, true, false) => alarms.dead_short += 1,
                    (kind::MEMBER_DEAD, true, true) => alarms.dead_long += 1,
                    _ => {}
                }
            }
        }
        checked(&world)?;
    }
    Ok(alarms)
}

pub fn pause(options: &Options, figures: &mut Figures) -> Result<(), String> {
    let time = options.time.unwrap_or(600 * SECOND);
    let alarms = pauses(options, options.members(), options.stopped, time)?;
    figures.add("pauses of 1 to 30 s", alarms.pauses, "");
    figures.add("running members suspected (by each observer)", alarms.suspected, "");
    figures.add("running members declared dead (by each observer)", alarms.dead, "");
    figures.add("running members ever declared dead", alarms.wronged.len(), "");
    figures.add("stopped for up to 10 s, declared dead", alarms.dead_short, "");
    figures.add("stopped for longer, declared dead", alarms.dead_long, "");
    Ok(())
}

/// Prints two tables: times of detection by loss, and false alarms by loss and share of stopped
/// members.
pub fn detection(options: &Options, figures: &mut Figures) -> Result<(), String> {
    let sizes = options.members.map_or(vec![100, 1000], |n| vec![n]);
    println!(
        "crash of 1 of N, seconds until all others hold it to be gone ({} crashes each)",
        options.runs
    );
    println!(
        "{:>6} {:>6} {:<15} {:>8} {:>8} {:>8} {:>8} {:>7}",
        "N", "loss", "what", "first", "p50", "p99", "max", "missed"
    );
    for &n in &sizes {
        for loss in [0.0, 0.05, 0.2] {
            for (word, host) in [("host lost", true), ("process killed", false)] {
                let mut one = options.clone();
                one.loss = loss;
                let found = crashes(&one, n, options.runs, host)?;
                let at = |all: &[f64], share| percentile(all, share).unwrap_or(f64::NAN);
                let (first, p50) = (at(&found.first, 0.5), at(&found.all, 0.5));
                let (p99, max) = (at(&found.all, 0.99), at(&found.all, 1.0));
                println!(
                    "{n:>6} {loss:>6} {word:<15} {first:>8.2} {p50:>8.2} {p99:>8.2} {max:>8.2} \
                     {:>7}",
                    found.missed
                );
                figures.keep(
                    &format!("crash, N {n}, loss {loss}, {word}"),
                    serde_json::json!({
                        "first": first, "p50": p50, "p99": p99, "max": max, "missed": found.missed,
                    }),
                );
            }
        }
    }
    println!("\nfalse alarms: members stopped for 1 to 30 s at random, so many at a time");
    println!("dead: each observer counts; short: stopped for up to 10 s; long: for longer");
    println!(
        "{:>6} {:>6} {:>6} {:>8} {:>8} {:>10} {:>8} {:>8} {:>8} {:>8}",
        "N", "time", "loss", "stopped", "pauses", "suspected", "dead", "members", "short", "long"
    );
    for &n in &sizes {
        // Large clusters run for a shorter time, so that the number of pauses stays about the same.
        let time = options.time.unwrap_or(600 * SECOND * 100 / n.max(100) as u32);
        for loss in [0.0, 0.05, 0.2] {
            for stopped in [0.0, 0.01, 0.1, 0.25] {
                let mut one = options.clone();
                one.loss = loss;
                let a = pauses(&one, n, stopped, time)?;
                println!(
                    "{n:>6} {:>5}s {loss:>6} {stopped:>8} {:>8} {:>10} {:>8} {:>8} {:>8} {:>8}",
                    time.as_secs(),
                    a.pauses,
                    a.suspected,
                    a.dead,
                    a.wronged.len(),
                    a.dead_short,
                    a.dead_long
                );
                figures.keep(
                    &format!("pauses, N {n}, loss {loss}, stopped {stopped}"),
                    serde_json::json!({"pauses": a.pauses, "suspected": a.suspected, "dead": a.dead,
                        "members": a.wronged.len(), "short": a.dead_short, "long": a.dead_long}),
                );
            }
        }
    }
    Ok(())
}
