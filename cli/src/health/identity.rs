//! Recognizes a dead member's own restart, by its name or address.

use std::collections::BTreeMap;

use super::history::{Run, State};
use super::replicas::ROLLOUT_TIME;

/// The restart of each dead member that has had one, by ID. `runs` are ordered by their start.
pub(super) fn find_restarts<'a>(runs: &[&'a Run]) -> BTreeMap<&'a str, &'a Run> {
    let (mut by_name, mut by_address) = (BTreeMap::new(), BTreeMap::new());
    for &run in runs {
        by_name.entry(&run.name).or_insert_with(Vec::new).push(run);
        by_address.entry(run.address).or_insert_with(Vec::new).push(run);
    }
    // A name that several members have had at once does not identify any of them.
    by_name.retain(|_, runs| runs.windows(2).all(|pair| pair[0].last_alive() < pair[1].started));
    let last_users = by_address.values().filter_map(|runs| runs.last().copied());
    let vacated: Vec<&Run> = last_users.filter(|run| run.has_ended()).collect();
    // With a port range or a pool of pod IPs, the restart of B may take the free address of A.
    let has_moved = |new: &Run| {
        vacated.iter().any(|old| {
            old.workload == new.workload
                && old.address != new.address
                && (old.until - new.started).abs() < ROLLOUT_TIME
        })
    };
    let restart = |dead: &'a Run| {
        let by_name = by_name.get(&dead.name).and_then(|runs| next(dead, runs));
        let by_address = next(dead, &by_address[&dead.address]).filter(|new| {
            // Within a workload, the replica count is better evidence, if it is known.
            let is_counted = new.workload == dead.workload && dead.has_known_past();
            !is_counted && !has_moved(new)
        });
        Some((&*dead.id, by_name.or(by_address)?))
    };
    runs.iter().copied().filter(|run| run.state == State::Dead).filter_map(restart).collect()
}

fn next<'a>(dead: &Run, runs: &[&'a Run]) -> Option<&'a Run> {
    runs.iter().copied().find(|run| {
        run.started > dead.started
            && run.state != State::Syncing
            && run.workload.role == dead.workload.role
    })
}
