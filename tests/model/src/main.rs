//! Checks the election's state machine exhaustively with Stateright. Arguments name the scenarios
//! to run; the default is all of them. Exits with status 1 if a property is violated.

// The included files contain items that only the engine uses.
#![allow(dead_code)]

mod cluster;
#[path = "../../../src/engine/coordination/leases/delegation.rs"]
mod delegation;
#[path = "../../../src/engine/coordination/leases/granter.rs"]
mod granter;
#[path = "../../../src/engine/members/hosts/rule.rs"]
mod host_rule;
#[path = "../../../src/engine/coordination/leases/machine.rs"]
mod machine;
mod progress;
#[path = "../../../src/engine/coordination/leases/quorum.rs"]
mod quorum;
mod registry;
#[path = "../../../src/engine/members/registry/rules.rs"]
mod rules;
mod seeds;
#[path = "../../../src/time.rs"]
mod time;
#[path = "../../../src/model/voters.rs"]
mod voters;

/// The plain types that the included files import from the rest of the library.
mod model {
    pub use crate::voters::{Delegation, VOTERS_MAX, Voters, VotersVersion};

    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub struct LifeId(pub u64);
}

mod engine {
    pub mod members {
        pub mod hosts {
            pub(crate) use crate::host_rule as rule;
        }
        pub mod registry {
            pub(crate) use crate::rules;
        }
    }
}

mod wire {
    pub mod frame {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum LeaseVerdict {
            Granted,
            Starting,
            Outdated,
        }
    }
}

use std::fmt::Debug;
use std::hash::Hash;
use std::process::ExitCode;

use cluster::Action::{Campaign, Reconfigure, Send};
use cluster::Fate::Delivered;
use cluster::{Budget, Scenario};
use seeds::Seeds;
use stateright::{Checker, Expectation, HasDiscoveries, Model};

/// Three voters, of which two campaign.
fn three(budget: Budget) -> Scenario {
    Scenario {
        nodes: 3,
        candidates: 2,
        voters: 3,
        targets: &[&[0], &[1]],
        leavers: &[0, 1, 2],
        leases: [2, 2, 2, 2],
        tick: 2,
        has_wall_clock: false,
        checks_terms: false,
        prelude: &[],
        budget,
    }
}

/// Voters that delegate their votes, or that the registry drops.
fn departures() -> Vec<(&'static str, Scenario)> {
    let base = Budget { campaigns: 2, ticks: 1, ..Budget::default() };
    let leave = Budget { leaves: 1, ..base };
    let pair = |budget| Scenario { voters: 2, ..three(budget) };
    vec![
        ("delegate", Scenario { checks_terms: true, ..three(Budget { releases: 1, ..leave }) }),
        (
            "delegate-during-change",
            Scenario {
                targets: &[&[0], &[0, 1], &[0, 2]],
                ..three(Budget { changes: 1, ..leave })
            },
        ),
        (
            "delegate-after-change",
            Scenario {
                targets: &[&[0]],
                leavers: &[2],
                tick: 1,
                ..three(Budget { changes: 1, renewals: 1, ticks: 2, ..leave })
            },
        ),
        (
            "delegate-twice",
            Scenario {
                nodes: 4,
                voters: 4,
                leavers: &[2, 3],
                prelude: &[Campaign(0)],
                ..three(Budget { leaves: 2, ..base })
            },
        ),
        (
            "delegate-to-non-voter",
            Scenario { candidates: 3, tick: 1, ..pair(Budget { renewals: 1, ticks: 2, ..leave }) },
        ),
        ("delegate-and-drop", three(Budget { drops: 1, ..leave })),
        (
            "registry",
            Scenario {
                nodes: 2,
                ..pair(Budget { campaigns: 3, drops: 1, changes: 1, ticks: 3, ..base })
            },
        ),
        (
            "omission",
            Scenario {
                candidates: 3,
                leavers: &[0],
                ..pair(Budget { omissions: 1, changes: 1, renewals: 1, ticks: 2, ..base })
            },
        ),
        (
            "omission-of-both",
            Scenario {
                nodes: 2,
                ..pair(Budget { omissions: 2, changes: 1, renewals: 1, ticks: 2, ..base })
            },
        ),
        ("registry-and-exit", three(Budget { drops: 1, exits: 1, changes: 1, ticks: 2, ..base })),
    ]
}

/// Dropped voters that are listed again, but reach only one other node.
fn returns() -> Vec<(&'static str, Scenario)> {
    let base = Budget { campaigns: 4, ticks: 2, ..Budget::default() };
    let common = |budget| Scenario { targets: &[&[1]], has_wall_clock: true, ..three(budget) };
    vec![
        (
            "sponsor",
            Scenario {
                leavers: &[0, 2],
                prelude: &[Campaign(0), Send(0, 2, Delivered), Send(0, 2, Delivered)],
                ..common(Budget { drops: 2, changes: 1, ..base })
            },
        ),
        (
            "sponsor-after-change",
            Scenario {
                voters: 2,
                leavers: &[0],
                prelude: &[Campaign(0), Reconfigure(0, &[0, 2])],
                ..common(Budget { drops: 1, changes: 2, renewals: 1, ..base })
            },
        ),
    ]
}

/// Leaders that abandon a change of the voters.
fn rollbacks() -> Vec<(&'static str, Scenario)> {
    let base = Budget { campaigns: 2, changes: 1, rollbacks: 1, ticks: 1, ..Budget::default() };
    let growing =
        |budget| Scenario { voters: 2, candidates: 3, targets: &[&[0, 1, 2]], ..three(budget) };
    vec![
        ("rollback", three(Budget { campaigns: 3, changes: 2, renewals: 1, ticks: 2, ..base })),
        (
            "rollback-after-failover",
            Scenario {
                voters: 2,
                targets: &[&[1, 0, 2]],
                has_wall_clock: true,
                ..three(Budget { campaigns: 4, ticks: 2, ..base })
            },
        ),
        ("rollback-and-leave", growing(Budget { leaves: 1, renewals: 1, ..base })),
        ("rollback-and-drop", growing(Budget { drops: 1, ticks: 2, ..base })),
    ]
}

/// Each scenario spends its states on another part of the protocol.
fn scenarios() -> Vec<(&'static str, Scenario)> {
    let none = Budget::default();
    let base = Budget { campaigns: 2, changes: 1, ticks: 1, renewals: 1, ..none };
    let any_set: &[&[u64]] = &[&[0], &[0, 1], &[0, 2], &[0, 1, 2], &[1], &[1, 0], &[1, 2], &[2]];
    vec![
        ("resign", three(Budget { campaigns: 3, releases: 1, ..none })),
        ("shrink", Scenario { tick: 1, ..three(Budget { ticks: 2, ..base }) }),
        (
            "delay",
            Scenario {
                leases: [2, 1, 1, 1],
                tick: 1,
                ..three(Budget { delays: 1, releases: 1, renewals: 0, ..base })
            },
        ),
        (
            "bootstrap",
            Scenario {
                voters: 0,
                candidates: 3,
                targets: any_set,
                ..three(Budget { exits: 1, ..base })
            },
        ),
        (
            "scale-down",
            Scenario {
                candidates: 3,
                targets: any_set,
                ..three(Budget { exits: 2, renewals: 0, ..base })
            },
        ),
        (
            "replace",
            Scenario {
                nodes: 4,
                targets: &[&[0, 3], &[0, 2, 3], &[1, 3]],
                ..three(Budget { changes: 2, renewals: 0, ..base })
            },
        ),
        (
            "interrupted-changes",
            Scenario {
                has_wall_clock: true,
                ..three(Budget { campaigns: 5, changes: 2, ticks: 3, ..none })
            },
        ),
    ]
}

/// Elections that start and restart on seed hosts, across a partition.
fn seed_hosts() -> Vec<(&'static str, Seeds)> {
    vec![
        ("seeds-start", Seeds { hosts: 3, starts: 3, kills: 0, moves: 2, rounds: 3, ticks: 5 }),
        ("seeds-restart", Seeds { hosts: 3, starts: 4, kills: 1, moves: 0, rounds: 4, ticks: 4 }),
        ("seeds-pair", Seeds { hosts: 2, starts: 3, kills: 1, moves: 1, rounds: 4, ticks: 5 }),
        ("seeds-tie", Seeds { hosts: 4, starts: 3, kills: 0, moves: 1, rounds: 3, ticks: 4 }),
    ]
}

/// Prints the result of a scenario, and returns whether its properties hold.
fn check<M>(name: &str, model: M) -> bool
where
    M: Model + std::marker::Send + Sync + 'static,
    M::State: Clone + Debug + Hash + PartialEq + std::marker::Send + Sync,
    M::Action: Clone + Debug + PartialEq,
{
    let checker = model.checker().finish_when(HasDiscoveries::AnyFailures).spawn_dfs().join();
    let properties = checker.model().properties();
    for property in properties.iter().filter(|p| p.expectation == Expectation::Always) {
        if let Some(path) = checker.discovery(property.name) {
            println!("{name}: violates {:?}: {:?}", property.name, path.into_actions());
            return false;
        }
    }
    checker.assert_properties();
    println!("{name}: {} states", checker.unique_state_count());
    true
}

fn main() -> ExitCode {
    let names: Vec<String> = std::env::args().skip(1).collect();
    let is_chosen = |name: &str| names.is_empty() || names.iter().any(|wanted| wanted == name);
    let mut clusters: Vec<_> =
        [scenarios(), departures(), returns(), rollbacks()].into_iter().flatten().collect();
    let mut seeds = seed_hosts();
    clusters.retain(|(name, _)| is_chosen(name));
    seeds.retain(|(name, _)| is_chosen(name));
    assert!(clusters.len() + seeds.len() >= names.len(), "{names:?} contains an unknown scenario");
    let holds = clusters.into_iter().all(|(name, scenario)| check(name, scenario))
        && seeds.into_iter().all(|(name, scenario)| check(name, scenario));
    if holds { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
