//! Merged views under faults: once all is quiet, each agrees with the values that it merges.

use std::time::{Duration, Instant};

use cluster_gossip::store::SetRequest;
use cluster_gossip::store::merge::Merge;
use gossip_sim::checks::merged::MergedView;
use gossip_sim::run::{SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Network, World};
use rand::RngExt;

#[test]
fn merged_views_agree_with_their_parts_after_faults() {
    for seed in seeds(20) {
        let mut world = World::new(seed, Network::default());
        cluster(&mut world, 5);
        converge(&mut world, seed, 60 * SECOND);
        world.net.loss = 0.1;
        let mut views: Vec<MergedView> = Vec::new();
        for step in 0..400u64 {
            let node = world.rng.random_range(0..5);
            let number: i64 = world.rng.random_range(-3..9);
            let text = number.to_string();
            match world.rng.random_range(0..8) {
                0 => drop(world.delete(node, "n")),
                1 => drop(world.set(node, "n", text.as_bytes(), Some(SECOND))),
                2 if world.nodes[node].running() => {
                    let sub = |merge: Merge| 100 + 10 * step + merge as u64;
                    let new = |merge| MergedView::new(&world, node, sub(merge), merge);
                    views.extend(Merge::ALL.into_iter().chain(Merge::REAL).map(new));
                }
                _ => {
                    let merged = ["n", "other"][usize::from(world.rng.random_bool(0.2))];
                    world.set_int(node, merged, number);
                }
            }
            match step {
                100 => world.partition(&[1, 2]),
                200 => world.heal(),
                250 => {
                    world.kill(4);
                    views.retain(|view| view.node != 4);
                }
                300 => drop(world.start("m4", &[0], |_| ())),
                _ => {}
            }
            let wait = world.rng.random_range(0..200);
            world.run(Duration::from_millis(wait));
            if !views.is_empty() {
                let at = step as usize % views.len();
                must(seed, views[at].take(&world));
            }
        }
        world.net = Network::default();
        converge(&mut world, seed, 60 * SECOND);
        world.run(5 * SECOND);
        for view in &mut views {
            must(seed, view.take(&world));
            must(seed, view.check(&world));
        }
    }
}

/// Whoever takes the events merges the lists. Compares the shortest times, which other work on the
/// machine changes least.
#[test]
fn merging_large_lists_slows_down_no_set() {
    let items: Vec<String> = (0..200_000).map(|n| n.to_string()).collect();
    let list = format!("[{}]", items.join(","));
    let shortest = |is_merged: bool| {
        let world = at_rest(1, Network::default(), 1);
        let mut view = is_merged.then(|| MergedView::new(&world, 0, 1, Merge::Union));
        let set = |_| {
            let (type_url, value) = ("application/json", list.as_bytes());
            let request = SetRequest { type_url, value, ..SetRequest::default() };
            let start = Instant::now();
            world.nodes[0].store.set(world.now, "n", request).expect("it fits");
            start.elapsed()
        };
        let shortest = (0..7).map(set).min().expect("some sets");
        if let Some(view) = &mut view {
            must(1, view.take(&world));
            must(1, view.check(&world));
            assert_eq!(view.last.as_ref().map(|(_, value)| value.len()), Some(list.len()));
        }
        shortest
    };
    let [without, with] = [false, true].map(shortest);
    assert!(with < without * 10, "{with:?} with a merged view, {without:?} without one");
}
