//! Which frames and mechanisms some runs have reached. Checkers find no bug in code that never ran.

use std::collections::BTreeMap;

use cluster_gossip::wire::frame::kind;

use crate::world::{SimNode, World};

/// Counters of mechanisms that no frame of their own shows.
const MECHANISMS: &[&str] = &[
    "batches_started",
    "rumors_repeated",
    "rumor_arcs_taken_over",
    "gaps_asked",
    "resets_received",
    "members_revived",
    "claims_doubted",
    "refutations",
];

/// The counters of all processes of some runs, added up by name.
#[derive(Clone, Debug, Default)]
pub struct Coverage(BTreeMap<&'static str, u64>);

impl Coverage {
    /// The counters of a world, those of ended processes included.
    pub fn of(world: &World) -> Coverage {
        let metrics = world.nodes.iter().flat_map(SimNode::metrics);
        Coverage::total(metrics.filter(|metric| !metric.gauge).map(|m| (m.name, m.value)))
    }

    /// The sum of several runs.
    pub fn sum<'a>(runs: impl IntoIterator<Item = &'a Coverage>) -> Coverage {
        Coverage::total(runs.into_iter().flat_map(|run| run.0.clone()))
    }

    fn total(counts: impl Iterator<Item = (&'static str, u64)>) -> Coverage {
        let mut sums = BTreeMap::new();
        counts.for_each(|(name, count)| *sums.entry(name).or_default() += count);
        Coverage(sums)
    }

    /// The value of one counter.
    pub fn count(&self, name: &str) -> u64 {
        self.0.get(name).copied().unwrap_or(0)
    }

    /// The counters of the frames that were never sent, and of the mechanisms that never ran.
    pub fn missing(&self) -> Vec<&'static str> {
        // The first row is for unknown frames, which no member sends.
        let frames = kind::METRICS[1..].iter().map(|(_, [sent, ..])| sent);
        let is_zero = |name: &&str| self.0.get(name).is_none_or(|count| *count == 0);
        frames.chain(MECHANISMS).copied().filter(is_zero).collect()
    }
}
