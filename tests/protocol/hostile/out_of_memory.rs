//! Fails each large allocation in turn, as if another thread had just taken the memory. An
//! unhandled failure aborts the test program; `RUST_BACKTRACE=1` shows where.

use cluster_gossip::error::{Result, Status};
use cluster_gossip::model::SealMode;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::Store;
use cluster_gossip::store::entries::writer::SetRequest;
use cluster_gossip::time::Time;
use gossip_sim::checks::shared;
use gossip_sim::faults::swarm::KEYS;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge};
use gossip_sim::world::{Network, World};

use super::memory;
use crate::helpers::{noise, warnings};
use crate::link::sealing::seal;

const SEED: u64 = 1;

/// Repeats `attempt` with the next allocation failing, until it has no more allocations.
fn for_each_allocation(mut attempt: impl FnMut(usize) -> bool) {
    let tried = (0..).inspect(|nth| println!("seed {SEED}, allocation {nth}"));
    assert!(tried.take_while(|nth| attempt(*nth)).count() > 0, "no failure was injected");
}

#[test]
fn failed_write_returns_an_error_and_changes_nothing() {
    type Write = fn(&Store, Time, SetRequest<'_>) -> Result<()>;
    let writes: [Write; 4] = [
        |store, now, request| store.set(now, "k", request).map(drop),
        |store, now, request| store.share(now, 1, "k", request).map(drop),
        |store, now, request| store.share_default(now, "k", request).map(drop),
        |store, now, request| store.append(now, "k", request, 0).map(drop),
    ];
    let value = vec![1; 600_000];
    for write in writes {
        let mut world = World::new(SEED, Network::default());
        // Room for one value, so the last attempt fails if an earlier one has used up quota.
        world.start("a", &[], |settings| settings.max_state_size_per_member = 1 << 20);
        world.run(5 * SECOND);
        let (store, now) = (&world.nodes[0].store, world.now);
        let next_seq = || store.set(now, "small", SetRequest::bytes(b"")).unwrap();
        for_each_allocation(|nth| {
            let (seq, mut result) = (next_seq(), Ok(()));
            let failed =
                memory::failing(nth, || result = write(store, now, SetRequest::bytes(&value)));
            assert_eq!(result.err().map(|e| e.status()), failed.then_some(Status::NoResources));
            assert_eq!(next_seq() == seq + 1, failed);
            assert!(!failed || store.shared_keys().is_empty());
            failed
        });
    }
}

fn arrives_despite_failures(cluster: impl Fn() -> World, value: &[u8]) {
    for_each_allocation(|nth| {
        let mut world = cluster();
        let owner = world.nodes[0].nonce;
        let seq = world.nodes[0].store.set(world.now, "k", SetRequest::bytes(value)).unwrap();
        world.oracle.wrote(world.now, owner, "k", seq, Some(value), None);
        let arrived =
            |w: &World| w.nodes[1].store.entry("k", owner).is_some_and(|e| e.value() == value);
        // A receiver that cannot store the entry fetches it again after this interval.
        let limit = world.nodes[1].store.settings().content_interval + 30 * SECOND;
        let failed = memory::failing(nth, || _ = world.run_until(limit, 100 * MS, arrived));
        assert!(arrived(&world));
        converge(&mut world, SEED, 10 * SECOND);
        failed
    });
}

#[test]
fn entry_arrives_after_a_failure_at_the_sender_or_the_receiver() {
    for value in [noise(0, 200_000), noise(0, 600_000), vec![1; 600_000]] {
        arrives_despite_failures(|| at_rest(SEED, Network::default(), 2), &value);
    }
}

#[test]
fn encrypted_entry_arrives_after_a_failure() {
    let cluster = || {
        let mut world = World::new(SEED, Network::default());
        world.start("a", &[], seal(SealMode::Require, KEYS[0]));
        world.start("b", &[0], seal(SealMode::Require, KEYS[0]));
        world.run(10 * SECOND);
        world
    };
    arrives_despite_failures(cluster, &noise(0, 600_000));
}

#[test]
fn write_without_memory_evicts_no_journal_messages() {
    let mut world = World::new(SEED, Network::default());
    world.start("a", &[], |settings| settings.max_state_size_per_member = 1 << 20);
    let (store, now, value) = (&world.nodes[0].store, world.now, vec![1; 600_000]);
    for _ in 0..9 {
        store.append(now, "log", SetRequest::bytes(&value[..100_000]), 0).unwrap();
    }
    let set = || store.set(now, "k", SetRequest::bytes(&value));
    let messages = || store.read_journal(now, "a", "log", 0, usize::MAX).len();
    assert_eq!(memory::limited(500_000, set).unwrap_err().status(), Status::NoResources);
    assert_eq!(messages(), 9);
    set().unwrap();
    assert_eq!(messages(), 4);
}

fn warns_without_memory(world: &mut World, node: usize) {
    memory::limited(1 << 20, || world.run(30 * SECOND));
    let found = warnings(world, node);
    assert!(found.iter().any(|text| text.contains("out of memory")), "seed {SEED}: {found:?}");
}

fn pair_with_warnings() -> World {
    let mut world = World::new(SEED, Network::default());
    world.events = kind::WARNING;
    cluster(&mut world, 2);
    world.run(10 * SECOND);
    world
}

#[test]
fn receiver_warns_during_a_shortage_and_then_catches_up() {
    let mut world = pair_with_warnings();
    world.set(0, "k", &noise(0, 2 << 20), None).unwrap();
    warns_without_memory(&mut world, 1);
    converge(&mut world, SEED, 60 * SECOND);
}

#[test]
fn handoff_of_a_shared_value_is_retried_after_a_shortage() {
    let mut world = pair_with_warnings();
    shared::write(&mut world, 0, "k", Some((&noise(0, 2 << 20), None))).unwrap();
    world.run(10 * SECOND);
    world.kill(0);
    warns_without_memory(&mut world, 1);
    assert_eq!(shared::carriers(&world, 1, "k"), 0);
    world.run(2 * SECOND);
    assert_eq!(shared::carriers(&world, 1, "k"), 1);
}
