//! Swarm testing: each seed draws its own kinds of fault and its own settings.
//!
//! A run with all faults and default settings misses two kinds of bug: one fault may hide the
//! effect of another, and a bug may need a rare combination of settings (Groce et al., "Swarm
//! Testing", ISSTA 2012).

use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::adversary::Adversary;
use super::{Fault, MASS_FAULTS, OPERATIONS, USUAL_FAULTS, WORKLOAD_FAULTS, small};
use crate::world::REGISTRY;

/// Settings and the values to draw from. All combinations are valid.
const CHOICES: &[(&str, &[&str])] = &[
    ("rumors", &["on", "off"]),
    ("lifeguard", &["on", "off"]),
    ("gossip_interval", &["100ms", "300ms", "1s"]),
    ("gossip_fanout", &["1", "3", "8"]),
    ("gossip_max_send", &["2", "50", "1000"]),
    ("gossip_settle", &["0ms", "50ms", "500ms"]),
    ("max_packet", &["508", "1400", "9000", "65507"]),
    ("probe_interval", &["500ms", "1s", "2s"]),
    ("probe_random_interval", &["1s", "5s", "10s"]),
    ("probe_timeout", &["200ms", "500ms"]),
    ("indirect_probes", &["0", "3", "8"]),
    ("health_max", &["0", "8"]),
    ("confirmers", &["0", "5"]),
    ("confirmations", &["1", "3", "5"]),
    ("dead_probe_interval", &["2s", "10s"]),
    ("seed_interval", &["10s", "30s"]),
    ("leave_acks", &["0", "3"]),
    ("topology_members", &["0", "10", "50"]),
    ("content_interval", &["5s", "10m"]),
];

/// Values of `message_grace` for half of the runs with workloads. The others have the default.
const GRACES: &[&str] = &["0ms", "5s", "0ms|5s|90s"];

/// Regions of a quarter of the runs. Their round trips fit the lowest `probe_timeout`.
const REGIONS: &[&str] = &["2", "20,35,30", "30,5,25/6,3,1"];

/// Values of `seal` that may meet in one cluster.
const SEALS: &[&str] = &["accept", "require", "off|accept", "accept|require"];

/// Values of `keys` with which all members can take part.
pub const KEYS: &[&str] = &[
    "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
    "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=,/wECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\
     |/wECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=,AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
];

/// The first or the second key of [`KEYS`].
pub fn key(position: usize) -> &'static str {
    KEYS[1].split(['|', ',']).nth(position).expect("two keys")
}

/// Cluster sizes to draw from, besides the given one. Small clusters have few relays, voters and
/// partners, and faults strike the same members again and again.
const SIZES: &[usize] = &[3, 5, 8, 13];

/// Makes the random numbers of this draw differ from those of the run, which has the same seed.
const SALT: u64 = 0x5357_4152_4d00_0000;

impl Adversary {
    /// Draws the run of a seed: up to the given number of members, about half of the kinds of
    /// fault, and changes to a third of the settings. Some changed settings differ between members.
    /// Kinds and settings that the caller gave stay. Some runs [seal](Adversary::odd_sealed).
    pub fn swarm(&self, seed: u64) -> Adversary {
        let mut rng = SmallRng::seed_from_u64(seed ^ SALT);
        let mut drawn = self.clone();
        let least = if self.small { small::MEMBERS_MIN } else { 0 };
        let smaller = SIZES.iter().copied().filter(|size| (least..self.members).contains(size));
        let sizes: Vec<usize> = smaller.chain([self.members]).collect();
        drawn.members = *sizes.choose(&mut rng).expect("the given size is one");
        while drawn.only.is_empty() {
            drawn.only = USUAL_FAULTS.iter().copied().filter(|_| rng.random_bool(0.5)).collect();
        }
        let given = |name: &str| self.settings.iter().any(|(n, _)| n == name);
        for (name, values) in CHOICES.iter().filter(|(name, _)| !given(name)) {
            let value = match rng.random_range(0..6) {
                0 => values.join("|"),
                1 => (*values.choose(&mut rng).expect("each has values")).to_owned(),
                _ => continue,
            };
            drawn.settings.push(((*name).to_owned(), value));
        }
        if drawn.regions.is_none() && rng.random_bool(0.25) {
            drawn.regions = REGIONS.choose(&mut rng).map(|text| (*text).to_owned());
        }
        if self.only.is_empty() {
            let (kinds, share) =
                if drawn.small { (MASS_FAULTS, 0.75) } else { (&[Fault::ManyWriters][..], 0.5) };
            drawn.only.extend(kinds.iter().filter(|_| rng.random_bool(share)));
        }
        if !self.workloads.is_empty() {
            if self.only.is_empty() {
                drawn.add_operations(&mut rng);
            }
            // Members are then removed while their values and bans are still being handed off.
            if !given("departed_grace") && rng.random_bool(0.5) {
                drawn.settings.push(("departed_grace".to_owned(), "3s".to_owned()));
            }
            if !given("message_grace") && rng.random_bool(0.5) {
                let grace = *GRACES.choose(&mut rng).expect("it has values");
                drawn.settings.push(("message_grace".to_owned(), grace.to_owned()));
            }
            if !given("registry") && rng.random_ratio(1, 3) {
                drawn.settings.push(("registry".to_owned(), REGISTRY.to_owned()));
            }
        }
        drawn.odd_sealed(seed)
    }

    /// Adds about half of the operations and of the faults for workloads. A quarter of the runs
    /// have only operations, because those promise most on a healthy cluster.
    fn add_operations(&mut self, rng: &mut SmallRng) {
        if rng.random_bool(0.25) {
            self.only = OPERATIONS.to_vec();
        } else {
            let kinds = WORKLOAD_FAULTS.iter().chain(OPERATIONS);
            self.only.extend(kinds.filter(|_| rng.random_bool(0.5)));
        }
    }

    /// Lets members seal at odd seeds. Runs of even seeds are those without this call.
    pub fn odd_sealed(self, seed: u64) -> Adversary {
        if seed % 2 == 1 { self.sealed(seed) } else { self }
    }

    /// Gives members keys, unless the caller has chosen `keys` or `seal`. In some runs they seal
    /// from the start, in others they begin with [`Fault::Reseal`].
    pub fn sealed(mut self, seed: u64) -> Adversary {
        if self.settings.iter().any(|(name, _)| ["keys", "seal"].contains(&name.as_str())) {
            return self;
        }
        let mut rng = SmallRng::seed_from_u64(seed ^ SALT ^ 1);
        let mut draw = |name: &str, values: &[&str]| {
            let value = *values.choose(&mut rng).expect("each has values");
            self.settings.push((name.to_owned(), value.to_owned()));
        };
        draw("keys", KEYS);
        if !seed.is_multiple_of(3) {
            draw("seal", SEALS);
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drawn_settings_are_valid_and_differ() {
        let runs: Vec<Adversary> = (0..200).map(|seed| Adversary::default().swarm(seed)).collect();
        runs.iter().for_each(|run| run.check().expect("any combination is valid"));
        for (name, values) in CHOICES {
            let mixed = values.join("|");
            let drawn = |value: &str| {
                runs.iter().any(|run| run.settings.contains(&((*name).into(), value.into())))
            };
            assert!(drawn(&mixed) && values.iter().all(|value| drawn(value)), "{name}");
        }
        for size in SIZES.iter().chain([&Adversary::default().members]) {
            assert!(runs.iter().any(|run| run.members == *size), "{size} members");
        }
        let how =
            Adversary { settings: vec![("rumors".into(), "on".into())], ..Adversary::default() };
        assert!((0..50).all(|seed| {
            how.swarm(seed).settings.iter().filter(|(name, _)| name == "rumors").count() == 1
        }));
        let has =
            |run: &Adversary, wanted: &str| run.settings.iter().any(|(name, _)| name == wanted);
        let is_by_seed = |(seed, run): (usize, &Adversary)| has(run, "keys") == (seed % 2 == 1);
        assert!(runs.iter().enumerate().all(is_by_seed));
        assert!(runs.iter().filter(|run| has(run, "seal")).count() > 50);
    }
}
