//! Time of proofs of delivery.

use gossip_sim::figures;

use crate::coordination::deliveries::spread_and_proven;

#[test]
#[ignore = "large"]
fn delivery_is_proven_soon_and_costs_nothing_without_a_wait() {
    figures::check(9, |seed, figures| {
        for rumors in [true, false] {
            let (spread, proven) = spread_and_proven(seed, 100, rumors);
            let factor = proven.div_duration_f64(spread);
            figures.below(
                &format!("rumors {rumors}: time of the proof / of the spread"),
                factor,
                2.3,
            );
        }
    });
}
