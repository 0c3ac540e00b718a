//! Checks that no state is stuck: if the faults stop there, and at most one more host is lost, each
//! survivor can be elected whenever docs/reference/elections.md promises a leader.

use std::cell::RefCell;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use crate::cluster::{Cluster, Fate, Message, Scenario, life};
use crate::machine::{Quorum, State};
use crate::model::LifeId;
use crate::registry::Listing;

/// Longer than any lease or fence.
const QUIET_TIME: Duration = Duration::from_secs(60);

/// A round that learns the highest term, the election, the reissue and the end of a voter change.
const ROUNDS_MAX: usize = 4;

/// The manual's promise for one voter set. It uses none of the code that counts votes.
fn is_promised(
    cluster: &Cluster,
    set: &[LifeId],
    survivors: &[usize],
    lost: Option<usize>,
) -> bool {
    let is_represented = |voter: &LifeId| {
        let mut node = voter.0 as usize;
        while let Some(Message::Delegation(delegation, _)) = &cluster.nodes[node].farewell
            && let Some(delegate) = delegation.delegates.iter().find(|life| set.contains(life))
        {
            node = delegate.0 as usize;
        }
        survivors.contains(&node)
    };
    let votes = set.iter().filter(|voter| is_represented(voter)).count();
    lost.is_none_or(|lost| !set.contains(&life(lost)))
        || 2 * votes > set.len()
        || 2 * votes == set.len() && is_represented(&set[0])
}

/// Gives the survivors each other's configurations and all delegations, and lets all grants end.
fn heal(cluster: &mut Cluster, survivors: &[usize]) {
    for from in 0..cluster.nodes.len() {
        let node = &mut cluster.nodes[from];
        node.machine.release(cluster.now);
        let own = survivors.contains(&from).then(|| Message::Voters(node.machine.voters().clone()));
        let Some(message) = own.or(node.farewell.clone()) else { continue };
        for to in survivors {
            cluster.send(from, *to, message.clone(), Fate::Delivered);
        }
    }
    cluster.now += QUIET_TIME;
}

/// Whether a candidate wins, and finishes any voter change that it inherits.
fn is_elected(
    scenario: &Scenario,
    mut cluster: Cluster,
    candidate: usize,
    survivors: &[usize],
) -> bool {
    let now = cluster.now;
    let mut evidence = scenario.evidence(&cluster, candidate);
    evidence.participants = survivors.iter().copied().map(life).collect();
    (0..ROUNDS_MAX).any(|_| {
        let machine = &mut cluster.nodes[candidate].machine;
        machine.campaign(now, machine.granter.highest() + 1, scenario.lease(candidate), true);
        let Some(request) = cluster.nodes[candidate].outgoing() else { return false };
        for to in survivors.iter().filter(|to| **to != candidate) {
            cluster.send(candidate, *to, request.clone(), Fate::Delivered);
        }
        let machine = &mut cluster.nodes[candidate].machine;
        machine.count(now, Quorum::Auto(&evidence));
        matches!(machine.state(), State::Leading { round: None, .. })
    })
}

/// Whether each dropped node resumes when it is listed again, although the lost host is silent.
/// The manual promises that if each voter set has a surviving voter that has served in it.
fn readmits(scenario: &Scenario, cluster: &Cluster, survivors: &[usize]) -> bool {
    let is_dropped = |n: &usize| matches!(cluster.nodes[*n].listing, Listing::Dropped { .. });
    let serves = |voter: &LifeId| {
        let node = voter.0 as usize;
        survivors.contains(&node) && cluster.nodes[node].machine.is_serving()
    };
    (0..scenario.nodes).filter(is_dropped).all(|dropped| {
        let mut next = cluster.clone();
        let resumes = scenario.relist(&mut next, dropped, Some(survivors)).is_some();
        let voters = next.nodes[dropped].machine.voters();
        resumes || voters.is_empty() || !voters.sets().all(|set| set.iter().any(serves))
    })
}

fn recovers(scenario: &Scenario, mut cluster: Cluster, lost: Option<usize>) -> bool {
    cluster.now += QUIET_TIME;
    let mut survivors = cluster.active();
    if lost.is_some_and(|lost| !survivors.contains(&lost)) {
        return true;
    }
    survivors.retain(|node| Some(*node) != lost);
    // Twice, because a node keeps only the delegations of the voters that it knows.
    heal(&mut cluster, &survivors);
    heal(&mut cluster, &survivors);
    if !readmits(scenario, &cluster, &survivors) {
        return false;
    }
    survivors.iter().all(|candidate| {
        let mut sets = cluster.nodes[*candidate].machine.voters().sets();
        !sets.all(|set| is_promised(&cluster, set, &survivors, lost))
            || is_elected(scenario, cluster.clone(), *candidate, &survivors)
    })
}

/// A hash of the state that outlasts `QUIET_TIME`. Rounds, grants and messages do not.
fn lasting_state(cluster: &Cluster) -> u64 {
    let mut hasher = DefaultHasher::new();
    for node in &cluster.nodes {
        node.machine.voters().hash(&mut hasher);
        node.machine.delegations().hash(&mut hasher);
        node.machine.is_serving().hash(&mut hasher);
        node.machine.granter.highest().hash(&mut hasher);
        node.machine.granter.free_at().since(cluster.now + QUIET_TIME).hash(&mut hasher);
        node.farewell.hash(&mut hasher);
        node.exited.is_some().hash(&mut hasher);
        node.listing.hash(&mut hasher);
    }
    hasher.finish()
}

thread_local! {
    /// The results by [`lasting_state`]. Each scenario runs in its own threads.
    static RESULTS: RefCell<HashMap<u64, bool>> = RefCell::default();
}

/// Whether the cluster recovers as promised, with all its hosts and without each of them.
pub fn holds(scenario: &Scenario, cluster: &Cluster) -> bool {
    let mut losses = (0..scenario.nodes).map(Some).chain([None]);
    let check = || losses.all(|lost| recovers(scenario, cluster.clone(), lost));
    RESULTS.with_borrow_mut(|results| *results.entry(lasting_state(cluster)).or_insert_with(check))
}
