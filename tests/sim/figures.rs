//! Judges figures by their median over several seeds.
//!
//! Any change of the engine's random draws gives each seed another run, so the figure of one seed
//! says little. Choose a limit about 20 % or more beyond the median that a test prints, and short
//! of the figure without the mechanism. Plain assertions in a run must hold at every seed.

use std::time::Duration;

use crate::run::{repeat_command, seeds};

/// A measured value.
pub trait Value {
    /// Unit of [`Value::number`], as it is printed.
    const UNIT: &str = "";

    fn number(self) -> f64;
}

impl Value for f64 {
    fn number(self) -> f64 {
        self
    }
}

impl Value for u64 {
    fn number(self) -> f64 {
        self as f64
    }
}

impl Value for Duration {
    const UNIT: &str = " ms";

    fn number(self) -> f64 {
        self.as_secs_f64() * 1000.0
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Limit {
    Below(f64),
    Above(f64),
}

/// One figure, with its value at each seed.
struct Figure {
    name: String,
    unit: &'static str,
    limit: Limit,
    values: Vec<f64>,
}

/// The figures of one test.
#[derive(Default)]
pub struct Figures(Vec<Figure>);

impl Figures {
    /// Notes the value of this seed. The median must be below `limit`.
    pub fn below<V: Value>(&mut self, name: &str, value: V, limit: V) {
        self.note(name, value, Limit::Below(limit.number()));
    }

    /// Notes the value of this seed. The median must be above `limit`.
    pub fn above<V: Value>(&mut self, name: &str, value: V, limit: V) {
        self.note(name, value, Limit::Above(limit.number()));
    }

    fn note<V: Value>(&mut self, name: &str, value: V, limit: Limit) {
        let values = vec![value.number()];
        match self.0.iter_mut().find(|figure| figure.name == name) {
            Some(figure) => figure.values.extend(values),
            None => self.0.push(Figure { name: name.to_owned(), unit: V::UNIT, limit, values }),
        }
    }
}

/// Calls `run` with [`count` seeds](seeds), and prints the figures that it notes.
///
/// # Panics
/// A median misses its limit, or a run did not note each figure once.
pub fn check(count: u64, run: impl Fn(u64, &mut Figures)) {
    check_seeds(&seeds(count), run);
}

fn check_seeds(seeds: &[u64], run: impl Fn(u64, &mut Figures)) {
    let mut figures = Figures::default();
    for &seed in seeds {
        // If the run panics, this is the last line of its output.
        println!("{}", repeat_command(seed));
        run(seed, &mut figures);
    }
    assert!(!figures.0.is_empty(), "the test notes no figure");
    let mut missed = Vec::new();
    for Figure { name, unit, limit, mut values } in figures.0 {
        assert_eq!(values.len(), seeds.len(), "{name}: one value for each seed");
        let each = format!("seeds {seeds:?}: {values:.2?}");
        values.sort_by(f64::total_cmp);
        let median = values[values.len() / 2];
        let (holds, side, limit) = match limit {
            Limit::Below(limit) => (median < limit, "below", limit),
            Limit::Above(limit) => (median > limit, "above", limit),
        };
        let line = format!("{name}: median {median:.2}{unit}, must be {side} {limit}; {each}");
        println!("{line}");
        missed.extend((!holds).then_some(line));
    }
    assert!(missed.is_empty(), "limits are missed:\n{}", missed.join("\n"));
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEEDS: &[u64] = &[100, 3, 1, 4, 2];

    #[test]
    fn outliers_do_not_decide() {
        check_seeds(SEEDS, |seed, figures| {
            figures.below("low", seed, 4);
            figures.above("high", seed, 2);
        });
    }

    #[test]
    #[should_panic(expected = "time: median 3.00 ms, must be below 3;")]
    fn high_median_fails() {
        let ms = Duration::from_millis;
        check_seeds(SEEDS, |seed, figures| figures.below("time", ms(seed), ms(3)));
    }

    #[test]
    #[should_panic(expected = "votes: median 3.00, must be above 3;")]
    fn low_median_fails() {
        check_seeds(SEEDS, |seed, figures| figures.above("votes", seed, 3));
    }

    #[test]
    #[should_panic(expected = "one value for each seed")]
    fn figure_that_a_seed_lacks_fails() {
        check_seeds(SEEDS, |seed, figures| figures.below(&format!("{}", seed % 2), seed, 999));
    }

    #[test]
    #[should_panic(expected = "no figure")]
    fn test_without_figure_fails() {
        check_seeds(SEEDS, |_, _| ());
    }
}
