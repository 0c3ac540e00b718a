//! Owners that write faster than the cluster can carry.

use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::store::SetRequest;
use cluster_gossip::time::Time;
use gossip_sim::figures;
use gossip_sim::run::{MS, SECOND, cluster, converge};
use gossip_sim::world::{Latency, Network, World};
use rand::Rng;

/// Time between two turns of a writer.
const TURN: Duration = Duration::from_millis(2);

/// A cluster without subscriptions, whose members receive `bandwidth` bytes a second on streams.
fn narrow(seed: u64, members: usize, bandwidth: f64) -> World {
    let mut world = World::new(seed, Network { bandwidth, shared: true, ..Network::default() });
    world.events = 0;
    cluster(&mut world, members);
    converge(&mut world, seed, 60 * SECOND);
    world.run(5 * SECOND);
    world
}

/// Like [`narrow`], but each member handles only 2,000 packets a second. Otherwise rumors would
/// carry every write, because nothing else limits simulated datagrams.
fn saturable(seed: u64, members: usize, bandwidth: f64) -> World {
    let mut world = narrow(seed, members, bandwidth);
    (0..members).for_each(|n| world.slow(n, MS / 2));
    world
}

/// Writers in a loop. Each also sets its busy keys to the time, once in a turn.
struct Loop {
    writers: usize,
    /// Sets of each writer in a turn.
    sets: usize,
    keys: usize,
    /// Each key is new, and deleted when there are more than `keys`.
    is_churn: bool,
    busy_keys: usize,
}

/// The worst that a member has seen.
#[derive(Default)]
struct Worst {
    /// Age of a busy key.
    lag: Duration,
    /// Number of entries in its store, tombstones included.
    entries: usize,
}

impl Loop {
    fn run(&self, world: &mut World, time: Duration) -> Worst {
        let (start, mut worst) = (world.now, Worst::default());
        let turns = time.div_duration_f64(TURN) as usize;
        for turn in 0..turns {
            (0..self.writers).for_each(|writer| self.write(world, writer, turn));
            world.run(TURN);
            if turn % 25 == 0 {
                worst.lag = worst.lag.max(self.lag(world, start));
            }
        }
        if self.is_churn {
            worst.entries = self.entries(world, turns * self.sets);
        }
        worst
    }

    /// The writes pass by the oracle, which would keep each of them.
    fn write(&self, world: &mut World, writer: usize, turn: usize) {
        let (store, now, mut value) = (world.nodes[writer].store.clone(), world.now, [0; 64]);
        for n in turn * self.sets..(turn + 1) * self.sets {
            world.rng.fill_bytes(&mut value);
            let key = format!("key{}", if self.is_churn { n } else { n % self.keys });
            store.set(now, &key, SetRequest::bytes(&value)).unwrap();
            if self.is_churn && n >= self.keys {
                store.delete(now, &format!("key{}", n - self.keys)).unwrap();
            }
        }
        let time = now.as_micros().to_le_bytes();
        for n in 1..self.busy_keys {
            store.set(now, &format!("busy{n}"), SetRequest::bytes(&time)).unwrap();
        }
        world.set(writer, "busy0", &time, None);
    }

    fn lag(&self, world: &World, start: Time) -> Duration {
        let mut oldest = world.now;
        for (reader, owner) in self.pairs(world) {
            for n in 0..self.busy_keys {
                let entry = world.nodes[reader].store.entry(&format!("busy{n}"), owner);
                let time = entry.map(|e| u64::from_le_bytes(e.value().try_into().unwrap()));
                oldest = oldest.min(time.map_or(start, Time::from_micros));
            }
        }
        world.now.since(oldest)
    }

    /// Estimates the entries of the fullest store from a sample of the first `written` keys.
    fn entries(&self, world: &World, written: usize) -> usize {
        const STEP: usize = 17;
        let mut counts = vec![0; world.nodes.len()];
        for key in (0..written).step_by(STEP).map(|n| format!("key{n}")) {
            for (reader, owner) in self.pairs(world) {
                counts[reader] += world.nodes[reader].store.entry(&key, owner).map_or(0, |_| STEP);
            }
        }
        counts.into_iter().max().unwrap()
    }

    /// Each member with the life of each writer.
    fn pairs(&self, world: &World) -> impl Iterator<Item = (usize, LifeId)> {
        let owners = &world.nodes[..self.writers];
        (0..world.nodes.len()).flat_map(|reader| owners.iter().map(move |o| (reader, o.nonce)))
    }
}

/// Time until each member has exactly the keys of the writers.
fn recovery(world: &mut World, seed: u64) -> Duration {
    let start = world.now;
    let is_equal =
        |w: &World| w.nodes.iter().all(|n| n.engine.digest() == w.nodes[0].engine.digest());
    // The last writes may not be part of a digest yet.
    let is_complete = |w: &World| w.nodes.iter().all(|n| !n.store.is_dirty()) && is_equal(w);
    world.run_until(60 * SECOND, 10 * MS, is_complete);
    converge(world, seed, 10 * SECOND);
    assert_eq!(world.violations, [""; 0], "seed {seed}");
    world.now.since(start)
}

/// One copy of the keys takes a second.
#[test]
fn busy_key_passes_a_flood_of_others() {
    figures::check(1, |seed, figures| {
        let mut world = saturable(seed, 3, 800e3);
        let load = Loop { writers: 1, sets: 100, keys: 10_000, is_churn: false, busy_keys: 1 };
        figures.below("lag", load.run(&mut world, 2 * SECOND).lag, 150 * MS);
        recovery(&mut world, seed);
    });
}

/// One copy of all keys takes three seconds.
#[test]
#[ignore = "slow"]
fn busy_keys_of_three_writers_stay_fresh() {
    figures::check(3, |seed, figures| {
        let mut world = saturable(seed, 5, 4e6);
        let load = Loop { writers: 3, sets: 200, keys: 50_000, is_churn: false, busy_keys: 1 };
        figures.below("lag", load.run(&mut world, 3 * SECOND).lag, SECOND / 2);
        recovery(&mut world, seed);
        assert_eq!(world.sum("suspicions"), 0);
    });
}

/// There are more busy keys than can be sent ahead. One copy of all keys takes a second.
#[test]
#[ignore = "slow"]
fn no_key_starves_among_many_busy_ones() {
    figures::check(3, |seed, figures| {
        for has_streams in [true, false] {
            let mut world = saturable(seed, 2, 1.6e6);
            if !has_streams {
                world.net.latency = Latency::constant(5 * MS);
                world.nodes[1].tcp_blocked = true;
            }
            let load =
                Loop { writers: 1, sets: 200, keys: 20_000, is_churn: false, busy_keys: 200 };
            let lag = load.run(&mut world, 10 * SECOND).lag;
            figures.below(&format!("streams {has_streams}: lag"), lag, 5 * SECOND);
            recovery(&mut world, seed);
        }
    });
}

/// Observers get entries only from their server, which has two places for them. One copy of all
/// keys takes a second.
#[test]
#[ignore = "slow"]
fn observers_take_turns_and_get_the_keys_of_each_writer() {
    figures::check(3, |seed, figures| {
        let mut world = saturable(seed, 2, 1.6e6);
        for n in 0..6 {
            world.start(&format!("o{n}"), &[0], |s| s.observer = true);
        }
        world.run(5 * SECOND);
        let load = Loop { writers: 2, sets: 100, keys: 10_000, is_churn: false, busy_keys: 1 };
        figures.below("lag", load.run(&mut world, 20 * SECOND).lag, 12 * SECOND);
        recovery(&mut world, seed);
    });
}

/// Each version takes a second, and is replaced after a fifth of that.
#[test]
fn large_value_arrives_although_it_is_replaced_again_and_again() {
    figures::check(1, |seed, figures| {
        let mut world = narrow(seed, 2, 2e6);
        let (start, owner, mut value) = (world.now, world.nodes[0].nonce, vec![0; 2_000_000]);
        while world.nodes[1].store.entry("large", owner).is_none() && world.now < start + 8 * SECOND
        {
            world.rng.fill_bytes(&mut value);
            world.set(0, "large", &value, None);
            world.run(200 * MS);
        }
        figures.below("first arrival", world.now.since(start), 4 * SECOND);
    });
}

/// The writers delete 1,500,000 keys.
#[test]
#[ignore = "slow"]
fn churn_leaves_few_tombstones_and_ends_soon() {
    figures::check(3, |seed, figures| {
        for members in [5, 9] {
            let mut world = narrow(seed, members, 4e6);
            (0..members).for_each(|n| world.slow(n, MS / 5));
            let load = Loop { writers: 3, sets: 200, keys: 100, is_churn: true, busy_keys: 1 };
            let worst = load.run(&mut world, 5 * SECOND);
            let name = |figure| format!("{members} members: {figure}");
            figures.below(&name("entries"), worst.entries as u64, 100_000);
            figures.below(&name("lag"), worst.lag, SECOND);
            figures.below(&name("recovery"), recovery(&mut world, seed), SECOND);
            assert_eq!(world.sum("deaths"), 0);
        }
    });
}

/// Each key lives long enough to be sent. The last member misses deletes that are forgotten.
#[test]
fn steady_churn_forgets_tombstones_and_resurrects_nothing() {
    figures::check(1, |seed, figures| {
        let mut world = narrow(seed, 3, 100e6);
        world.set(0, "gone", b"1", None);
        converge(&mut world, seed, SECOND);
        world.partition(&[2]);
        world.delete(0, "gone");
        let load = Loop { writers: 1, sets: 20, keys: 100, is_churn: true, busy_keys: 0 };
        figures.below("entries", load.run(&mut world, 10 * SECOND).entries as u64, 70_000);
        world.heal();
        recovery(&mut world, seed);
    });
}

/// Each member handles 1,000 packets a second. Single rumors would need several times as many.
#[test]
#[ignore = "slow"]
fn five_slow_members_cope_as_well_as_nine() {
    figures::check(5, |seed, figures| {
        for (members, writers) in [(5, 3), (9, 3), (5, 1)] {
            let mut world = narrow(seed, members, 100e6);
            (0..members).for_each(|n| world.slow(n, MS));
            let load = Loop { writers, sets: 20, keys: 20, is_churn: false, busy_keys: 1 };
            let lag = load.run(&mut world, 5 * SECOND).lag;
            let name = |figure| format!("{writers} of {members} write: {figure}");
            figures.below(&name("lag"), lag, SECOND / 2);
            figures.below(&name("suspicions"), world.sum("suspicions"), 1);
            figures.below(&name("recovery"), recovery(&mut world, seed), SECOND / 2);
        }
    });
}
