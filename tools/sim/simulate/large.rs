//! Scenario for thousands of members. Runs all parts on one cluster, because starting it takes most
//! of the time: a value that spreads, a lost host, a killed process, and a partition that heals.

use std::time::Instant;

use rand::RngExt;

use super::figures::{Figures, processor_time};
use super::options::Options;
use super::{MS, SECOND, checked, grown};
use gossip_sim::surges::{self, Cost};
use gossip_sim::world::World;

/// Wall time of a stage.
struct Stage(Instant);

impl Stage {
    fn end(self, figures: &mut Figures, name: &str, world: &World) -> Result<Stage, String> {
        figures.add(&format!("{name}: wall time"), self.0.elapsed().as_secs_f64(), "s");
        figures.memory(world);
        checked(world)?;
        Ok(Stage(Instant::now()))
    }
}

pub fn large(options: &Options, figures: &mut Figures) -> Result<(), String> {
    let n = options.members();
    let stage = Stage(Instant::now());
    let mut world = grown(options, n, 0)?;
    let stage = stage.end(figures, "begin, and 10 s of rest", &world)?;
    spread(&mut world, options, figures)?;
    let stage = stage.end(figures, "spread", &world)?;
    for (name, host) in [("host lost", true), ("process killed", false)] {
        crash(&mut world, figures, name, host)?;
    }
    let stage = stage.end(figures, "crashes", &world)?;
    partition(&mut world, options, figures)?;
    stage.end(figures, "partition", &world)?;
    if let Some(time) = processor_time() {
        figures.add("virtual over processor time", world.seconds() / time.as_secs_f64(), "");
    }
    figures.totals(&world);
    Ok(())
}

fn spread(world: &mut World, options: &Options, figures: &mut Figures) -> Result<(), String> {
    let idle = {
        let before = world.traffic.bytes();
        world.run(2 * SECOND);
        (world.traffic.bytes() - before) as f64 / 2.0
    };
    let n = world.nodes.len();
    figures.add("idle traffic of a member", idle / n as f64, "B/s");
    let (mut times, mut caused) = (Vec::new(), 0.0);
    let runs = options.runs.min(3);
    for run in 0..runs {
        let owner = world.rng.random_range(0..n);
        let (id, key) = (world.nodes[owner].id.clone(), format!("value{run}"));
        let (start, before) = (world.now, world.traffic.bytes());
        world
            .set(owner, &key, &vec![run as u8; options.size], None)
            .ok_or("the value was refused")?;
        let has =
            |w: &World, i: usize| !w.nodes[i].store.get(w.now, Some(&id), &key, false).is_empty();
        let mut waiting: Vec<usize> = (0..n).collect();
        let all = |w: &World| {
            waiting.retain(|i| !has(w, *i));
            waiting.is_empty()
        };
        if !world.run_until(60 * SECOND, MS / 5, all) {
            return Err(format!("value {run} of {id} is not at all members after 60 s"));
        }
        times.push(world.now.since(start).as_secs_f64() * 1000.0);
        world.run(2 * SECOND);
        caused +=
            (world.traffic.bytes() - before) as f64 - idle * world.now.since(start).as_secs_f64();
    }
    figures.distribution("a value at all members", &mut times, "ms");
    let least = ((n - 1) * options.size.max(1) * runs) as f64;
    figures.add("amplification: bytes over (N-1) × size", caused / least, "");
    Ok(())
}

fn crash(world: &mut World, figures: &mut Figures, name: &str, host: bool) -> Result<(), String> {
    let mut waiting = world.members();
    let victim = waiting.swap_remove(world.rng.random_range(0..waiting.len()));
    let (start, nonce) = (world.now, world.nodes[victim].nonce);
    if host {
        world.lose_host(victim);
    } else {
        world.kill(victim);
    }
    let known = |w: &World| {
        waiting.retain(|m| w.nodes[*m].store.members.status(nonce).is_present());
        waiting.is_empty()
    };
    if !world.run_until(120 * SECOND, 10 * MS, known) {
        return Err(format!("{name}: not known to all after 120 s"));
    }
    figures.add(&format!("{name}: all know"), world.now.since(start).as_secs_f64(), "s");
    world.run(2 * SECOND);
    Ok(())
}

/// Cuts off a share of the members, and waits until each side holds the other to be gone. Then
/// heals the partition and waits until all members are equal.
fn partition(world: &mut World, options: &Options, figures: &mut Figures) -> Result<(), String> {
    let members = world.members();
    let cut = ((members.len() as f64 * options.apart) as usize).clamp(1, members.len() - 1);
    let (side, rest) = members.split_at(cut);
    world.partition(side);
    let start = world.now;
    measure(figures, "each side is gone for the other", || surges::settle(world, &[side, rest]))?;
    for one in [side[0], rest[0]] {
        world
            .set(one, "while apart", &vec![1; options.size], None)
            .ok_or("the value was refused")?;
    }
    let mut moving = members.clone();
    moving.retain(|_| world.rng.random_bool(options.moved));
    surges::renumber(world, &moving);
    let left = options.apart_for.unwrap_or_default().saturating_sub(world.now.since(start));
    world.run(left.max(5 * SECOND));
    world.heal();
    measure(figures, "healed", || surges::settle_all(world))
}

/// Members join at the same time, while hosts of present members are lost.
pub fn surge(options: &Options, figures: &mut Figures) -> Result<(), String> {
    let n = options.members();
    if options.dying >= n {
        return Err(format!("--dying {} leaves none of {n} members", options.dying));
    }
    let mut world = grown(options, n, 0)?;
    let staying = n - options.dying;
    (staying..n).for_each(|node| world.lose_host(node));
    surges::start(&mut world, options.joining, staying.min(3));
    measure(figures, "all are equal", || surges::settle_all(&mut world))?;
    figures.add("refutations", world.sum("refutations"), "");
    figures.totals(&world);
    Ok(())
}

/// Runs a step and adds its cost.
fn measure(
    figures: &mut Figures,
    name: &str,
    step: impl FnOnce() -> Result<Cost, String>,
) -> Result<(), String> {
    let before = processor_time();
    let cost = step().map_err(|why| format!("{name}: {why}"))?;
    figures.add(name, cost.time.as_secs_f64(), "s");
    figures.add(&format!("{name}: bytes a member"), cost.bytes, "B");
    figures.add(&format!("{name}: datagrams a member"), cost.datagrams, "");
    if let Some((before, after)) = before.zip(processor_time()) {
        figures.add(&format!("{name}: processor time"), (after - before).as_secs_f64(), "s");
    }
    println!("bytes a member by frame: {:?}", cost.frames);
    Ok(())
}
