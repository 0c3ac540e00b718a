//! Measurements that tests and `tools/sim/simulate` share: one value, and many writers.

use std::time::Duration;

use cluster_gossip::time::Time;
use rand::{Rng, RngExt};

use crate::checks;
use crate::run::{MS, SECOND};
use crate::world::World;

/// Time after which a value has failed to arrive.
const LIMIT: Duration = Duration::from_secs(60);

/// Figures of one value.
#[derive(Clone, Debug)]
pub struct Spread {
    /// Each member with the time at which it had the value, ascending.
    pub arrivals: Vec<(usize, Duration)>,
    /// Bytes beyond the idle traffic, divided by the size of the value and by its receivers.
    pub amplification: f64,
    /// Bytes between regions beyond the idle traffic, divided by the size of the value.
    pub crossing: f64,
}

/// Sets one value of `size` random bytes in a quiet cluster.
pub fn spread(world: &mut World, owner: usize, size: usize) -> Result<Spread, String> {
    // Each such time has the same number of probes.
    let span = world.base.probe_random_interval;
    let before = world.traffic;
    world.run(span);
    let (idle, start, life) = (world.traffic, world.now, world.nodes[owner].nonce);
    let mut value = vec![0; size];
    world.rng.fill_bytes(&mut value);
    let seq = world.set(owner, "value", &value, None).ok_or("the value was refused")?;
    let (mut waiting, mut arrivals) = (world.members(), Vec::new());
    let is_complete = world.run_until(span, MS / 5, |w| {
        let has =
            |n: &mut usize| w.nodes[*n].store.entry("value", life).is_some_and(|e| e.seq() == seq);
        arrivals.extend(waiting.extract_if(.., has).map(|n| (n, w.now.since(start))));
        waiting.is_empty()
    });
    if !is_complete {
        return Err(format!("{} members lack the value after {span:?}", waiting.len()));
    }
    world.run((start + span).since(world.now));
    let traffic = [before, idle, world.traffic];
    let caused = |[a, b, c]: [u64; 3]| ((c - b) as f64 - (b - a) as f64) / size as f64;
    Ok(Spread {
        amplification: caused(traffic.map(|t| t.bytes())) / (arrivals.len() - 1) as f64,
        crossing: caused(traffic.map(|t| t.crossing_bytes)),
        arrivals,
    })
}

/// Number of keys that each writer sets in turn, and size of their values in bytes.
const KEYS: usize = 20;
const SIZE: usize = 100;

/// Figures of many writers.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// Time since the value at a random reader was replaced: 99th percentile.
    pub lag: Duration,
    /// Time from the last set until all writers hold all values.
    pub catch_up: Duration,
    /// Packets per set and member.
    pub packets: f64,
    /// Bytes between regions, divided by the bytes of all values.
    pub crossing: f64,
}

/// One key of one writer, with number and time of each set.
struct Slot {
    owner: usize,
    key: String,
    sets: Vec<(u64, Time)>,
}

impl Slot {
    /// Time since the value at a reader was replaced; `None` if it is the latest.
    fn lag(&self, world: &World, reader: usize) -> Option<Duration> {
        let entry = world.nodes[reader].store.entry(&self.key, world.nodes[self.owner].nonce);
        let held = entry.map_or(0, |entry| entry.seq());
        let next = self.sets.get(self.sets.partition_point(|(seq, _)| *seq <= held));
        next.map(|(_, at)| world.now.since(*at))
    }
}

/// Lets each writer set `rate` values a second for `time`. The writers are the readers too.
pub fn load(
    world: &mut World,
    writers: &[usize],
    rate: u32,
    time: Duration,
) -> Result<Load, String> {
    let n = writers.len();
    let slot = |i| Slot { owner: writers[i % n], key: format!("load{}", i / n), sets: Vec::new() };
    let mut slots: Vec<Slot> = (0..n * KEYS).map(slot).collect();
    let (before, until, mut lags) = (world.traffic, world.now + time, Vec::new());
    let mut value = [0; SIZE];
    while world.now < until {
        let slot = &mut slots[lags.len() % (n * KEYS)];
        world.rng.fill_bytes(&mut value);
        slot.sets.extend(world.set(slot.owner, &slot.key, &value, None).zip(Some(world.now)));
        world.run((SECOND / (rate * n as u32)).max(Duration::from_micros(1)));
        let (reader, slot) = (world.rng.random_range(0..n), world.rng.random_range(0..n * KEYS));
        lags.push(slots[slot].lag(world, writers[reader]).unwrap_or_default());
    }
    let is_complete = world.run_until(LIMIT, MS, |w| {
        slots.retain(|slot| writers.iter().any(|reader| slot.lag(w, *reader).is_some()));
        slots.is_empty()
    });
    if !is_complete {
        let (missing, kinds) = (slots.len(), checks::kinds(world));
        return Err(format!("{missing} values are missing after {LIMIT:?}; frames: {kinds}"));
    }
    lags.sort_unstable();
    let (after, sets) = (world.traffic, lags.len());
    let packets = after.datagrams + after.messages - before.datagrams - before.messages;
    Ok(Load {
        lag: lags[sets * 99 / 100],
        catch_up: world.now.since(until),
        packets: packets as f64 / (sets * world.members().len()) as f64,
        crossing: (after.crossing_bytes - before.crossing_bytes) as f64 / (sets * SIZE) as f64,
    })
}
