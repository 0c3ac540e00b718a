//! Helpers of tests: start a cluster, wait for agreement, report the seed of a failure.

use std::ops::Range;
use std::time::Duration;

use cluster_gossip::model::MemberStatus;

use crate::checks;
use crate::world::{Network, World};

pub const MS: Duration = Duration::from_millis(1);
pub const SECOND: Duration = Duration::from_secs(1);

/// The number in a variable of the environment, if it is set.
pub fn variable(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} must be a whole number, not {text:?}")))
}

/// The seeds of `range` plus `SIM_SHIFT`, or only the one in `SIM_SEED`.
pub fn seeds_in(range: Range<u64>) -> Range<u64> {
    let shift = variable("SIM_SHIFT").unwrap_or(0);
    variable("SIM_SEED").map_or(range.start + shift..range.end + shift, |seed| seed..seed + 1)
}

/// The first `count` seeds, as [`seeds_in`] selects them.
pub fn seeds(count: u64) -> Vec<u64> {
    seeds_in(0..count).collect()
}

/// Arguments of cargo that select the running test program. Cargo names its file after the program,
/// followed by a hash.
fn test_program() -> String {
    let file = std::env::current_exe().unwrap_or_default();
    let file = file.file_stem().unwrap_or_default().to_string_lossy();
    match file.rsplit_once('-') {
        Some(("gossip_sim", _)) => "-p gossip-sim".into(),
        Some(("protocol", _)) => "-p gossip-protocol-tests".into(),
        Some((name, _)) => format!("--test {name}"),
        None => String::new(),
    }
}

/// The command that runs the current test with this seed alone.
pub(crate) fn repeat_command(seed: u64) -> String {
    // The harness names a test's thread after the test.
    let test = std::thread::current().name().unwrap_or_default().to_owned();
    let program = test_program();
    format!("SIM_SEED={seed} cargo test --profile sim {program} {test} -- --include-ignored")
}

/// Panics on an error, with the seed and the command that repeats the run.
pub fn must<T>(seed: u64, result: Result<T, String>) -> T {
    result.unwrap_or_else(|e| panic!("seed {seed}: {e}\nrepeat with: {}", repeat_command(seed)))
}

/// Runs until all members agree. Fails after `limit` of virtual time.
pub fn converge(world: &mut World, seed: u64, limit: Duration) {
    let done = world.run_until(limit, 100 * MS, World::converged);
    let why = checks::difference(world).unwrap_or_default();
    if !done {
        world.describe();
    }
    must(seed, if done { Ok(()) } else { Err(format!("{why} (after {limit:?})")) });
}

/// Starts `n` members. The first one is the seed of all others.
pub fn cluster(world: &mut World, n: usize) {
    for i in 0..n {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |_| ());
    }
}

/// Starts `n` members and runs until they agree, then for 5 s more so that traffic calms down.
pub fn at_rest(seed: u64, net: Network, n: usize) -> World {
    let mut world = World::new(seed, net);
    cluster(&mut world, n);
    converge(&mut world, seed, 60 * SECOND);
    world.run(5 * SECOND);
    world
}

/// Status of the member `id` as the node `at` sees it.
pub fn status(world: &World, at: usize, id: &str) -> Option<MemberStatus> {
    world.nodes[at].store.members.by_id(id).map(|m| m.status)
}

/// Whether `id` has the status `wanted` at all other running members.
pub fn all_hold(world: &World, id: &str, wanted: MemberStatus) -> bool {
    world
        .members()
        .iter()
        .all(|n| world.nodes[*n].id == id || status(world, *n, id) == Some(wanted))
}
