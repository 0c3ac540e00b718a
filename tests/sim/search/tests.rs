//! Tests of the search's logic, with runners that simulate nothing.

use std::fs;
use std::path::{Path, PathBuf};

use super::guards::{Counter, Counts, Guard};
use super::seeds::{first_seed, hash_sources};
use super::state::State;
use super::summary::Summary;
use super::table::Configuration;
use super::{Runner, Search};
use crate::faults::adversary::Adversary;

/// A temporary directory for one test.
struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Scratch {
        Scratch(std::env::temp_dir().join(format!("sim-search-{}-{name}", std::process::id())))
    }

    fn write(&self, file: &str, text: &str) {
        let path = self.0.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn search(&self, runner: Runner, seconds: f64) -> Search {
        Search {
            table: TABLE,
            runner,
            hash: 7,
            seconds,
            jobs: 1,
            stops_at_failure: false,
            file: self.0.join("state.json"),
            resumes: true,
        }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn with_members<const N: usize>(_seed: u64) -> Adversary {
    Adversary { members: N, ..Adversary::default() }
}

const HAS_FAULTS: Guard = Guard::Minimum { counter: Counter::Faults, mean: 1.0, runs_min: 10 };

/// In these tests, a run takes one second per member. The estimate for "medium" is too low.
const TABLE: &[Configuration] = &[
    Configuration {
        name: "large",
        weight: 10,
        cost: 20.,
        adversary: with_members::<20>,
        guards: &[],
    },
    Configuration {
        name: "medium",
        weight: 30,
        cost: 1.,
        adversary: with_members::<5>,
        guards: &[],
    },
    Configuration {
        name: "tiny",
        weight: 60,
        cost: 1.,
        adversary: with_members::<1>,
        guards: &[&[HAS_FAULTS]],
    },
];

/// Sums the seeds, which shows whether a seed was skipped or repeated.
fn passing(seed: u64, how: &Adversary) -> (Result<Counts, String>, f64) {
    (Ok([("Faults".to_owned(), seed)].into()), how.members as f64)
}

fn uneventful(_seed: u64, how: &Adversary) -> (Result<Counts, String>, f64) {
    (Ok(Counts::new()), how.members as f64)
}

fn failing(_seed: u64, how: &Adversary) -> (Result<Counts, String>, f64) {
    (Err("quiet: too loud".to_owned()), how.members as f64)
}

/// Whether the configuration has run each of its first seeds exactly once.
fn has_consecutive_seeds(state: &State, name: &str) -> bool {
    let (position, first) = (&state.0[name], first_seed(7, name));
    position.counts["Faults"] == (first..first + position.started).sum::<u64>()
}

#[test]
fn cpu_time_follows_the_weights_with_any_number_of_threads() {
    for jobs in [1, 4] {
        let scratch = Scratch::new("weights");
        let state = Search { jobs, ..scratch.search(passing, 1000.0) }.run().unwrap();
        assert!((1000.0..1050.0).contains(&state.seconds()), "{state:?}");
        for row in TABLE {
            let surplus = state.0[row.name].seconds - f64::from(10 * row.weight);
            assert!(surplus.abs() <= 40.0, "{jobs} threads: {state:?}");
            assert!(has_consecutive_seeds(&state, row.name));
        }
    }
}

#[test]
fn short_search_starts_no_run_that_exceeds_its_share() {
    let state = Scratch::new("short").search(passing, 60.0).run().unwrap();
    assert_eq!(state.0["large"].started, 0);
}

#[test]
fn larger_budget_continues_the_stored_search() {
    let (whole, parts) = (Scratch::new("whole"), Scratch::new("parts"));
    let first_part = parts.search(passing, 100.0).run().unwrap();
    assert_eq!(State::load(&parts.0.join("state.json")), Some(first_part));
    let expected = whole.search(passing, 300.0).run().unwrap();
    assert_eq!(parts.search(passing, 300.0).run().unwrap(), expected);
}

#[test]
fn interrupted_run_is_repeated_although_later_runs_have_finished() {
    let scratch = Scratch::new("interrupted");
    let search = scratch.search(passing, 100.0);
    let mut state = search.run().unwrap();
    let tiny = state.0.get_mut("tiny").unwrap();
    tiny.unfinished.insert(3);
    tiny.passed -= 1;
    *tiny.counts.get_mut("Faults").unwrap() -= first_seed(7, "tiny") + 3;
    state.save(&search.file).unwrap();
    let resumed = Search { jobs: 2, ..search }.run().unwrap();
    assert!(resumed.0["tiny"].unfinished.is_empty());
    assert!(has_consecutive_seeds(&resumed, "tiny"));
}

#[test]
fn finished_search_keeps_its_verdict_unless_it_may_not_resume() {
    let scratch = Scratch::new("verdict");
    let passed = scratch.search(passing, 50.0).run().unwrap();
    assert_eq!(scratch.search(failing, 50.0).run().unwrap(), passed);
    let failed = Search { resumes: false, ..scratch.search(failing, 50.0) }.run().unwrap();
    assert!(failed.failures().count() > 0);
    let continued = scratch.search(passing, 100.0).run().unwrap();
    assert!(continued.failures().eq(failed.failures()));
}

#[test]
fn damaged_state_starts_the_search_again() {
    let scratch = Scratch::new("damaged");
    for text in ["{\"tiny\": {\"seconds\": 1e9}}", "{\"tiny\"", "{\"tiny\": 3}"] {
        scratch.write("state.json", text);
        assert!(has_consecutive_seeds(&scratch.search(passing, 20.0).run().unwrap(), "tiny"));
    }
}

#[test]
fn first_failure_can_stop_the_search_and_has_a_replay_command() {
    let scratch = Scratch::new("failure");
    let state = Search { stops_at_failure: true, ..scratch.search(failing, 50.0) }.run().unwrap();
    let (text, seed) = (Summary::of(TABLE, &state).to_string(), first_seed(7, "tiny"));
    let replay = with_members::<1>(seed).command(seed);
    assert!(text.contains(&format!("seed {seed}: quiet: too loud\nrepeat with: {replay}\n")));
    assert!(text.ends_with("\n0 passed, 1 failed, 1 skipped"), "{text}");
}

#[test]
fn violated_guard_fails_a_search_whose_seeds_all_pass() {
    let failed = |runner| {
        let state = Scratch::new("guard").search(runner, 100.0).run().unwrap();
        Summary::of(TABLE, &state).failed
    };
    assert_eq!((failed(passing), failed(uneventful)), (0, 1));
}

#[test]
fn seeds_depend_on_the_simulated_sources_and_the_salt_only() {
    let (scratch, copy) = (Scratch::new("sources"), Scratch::new("sources-copy"));
    for tree in [&scratch, &copy] {
        tree.write("src/engine/mod.rs", "engine");
        tree.write("tests/sim/lib.rs", "simulator");
    }
    let hash = |root: &Path, salt| hash_sources(root, salt).unwrap();
    let mut last = hash(&copy.0, "");
    assert_ne!(hash(&copy.0, "tonight"), last);
    for (file, is_simulated) in [
        ("src/runtime/net.rs", false),
        ("src/engine/mod.rs.orig", false),
        ("docs/api.rs", false),
        ("src/engine/mod.rs", true),
        ("src/store/new.rs", true),
        ("tests/sim/lib.rs", false),
    ] {
        scratch.write(file, "edited");
        let before = std::mem::replace(&mut last, hash(&scratch.0, ""));
        assert_eq!(last != before, is_simulated, "{file}");
    }
    assert_ne!(first_seed(1, "tiny"), first_seed(2, "tiny"));
    assert_ne!(first_seed(1, "tiny"), first_seed(1, "large"));
}
