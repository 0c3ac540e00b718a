//! Regions: groups of hosts with long paths between them.

use std::time::Duration;

/// Where the hosts are. The default is one region.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Regions {
    /// Time one way between regions 1 and 0, 2 and 0, 2 and 1, 3 and 0, and so on.
    distances: Vec<Duration>,
    /// Regions that nodes get in turn.
    turns: Vec<usize>,
    /// Whether members set `zone` to the name of their region.
    pub are_zones: bool,
}

impl Regions {
    /// Reads distances in ms, and shares if they are uneven: `40,75,60` or `40,75,60/8,3,1`.
    pub fn parse(text: &str) -> Result<Regions, String> {
        let numbers = |text: &str| -> Result<Vec<usize>, String> {
            text.split(',').map(|n| n.parse().map_err(|_| format!("{n:?} is no number"))).collect()
        };
        let (distances, shares) = text.split_once('/').unwrap_or((text, ""));
        let distances = numbers(distances)?;
        let count = (2 * distances.len()).isqrt() + 1;
        let shares = if shares.is_empty() { vec![1; count] } else { numbers(shares)? };
        if distances.len() != count * (count - 1) / 2 || shares.len() != count {
            return Err("give a distance for each pair of regions, and a share for each".into());
        }
        Ok(Regions {
            distances: distances.iter().map(|ms| Duration::from_millis(*ms as u64)).collect(),
            turns: (0..count).flat_map(|region| vec![region; shares[region]]).collect(),
            are_zones: true,
        })
    }

    /// The region of a node.
    pub fn of(&self, node: usize) -> usize {
        node.checked_rem(self.turns.len()).map_or(0, |turn| self.turns[turn])
    }

    /// Time one way between the two regions that are farthest apart.
    pub fn farthest(&self) -> Duration {
        self.distances.iter().copied().max().unwrap_or_default()
    }

    /// Time one way between the regions of two nodes.
    pub fn between(&self, a: usize, b: usize) -> Duration {
        let (low, high) = (self.of(a).min(self.of(b)), self.of(a).max(self.of(b)));
        if low == high { Duration::ZERO } else { self.distances[high * (high - 1) / 2 + low] }
    }
}
