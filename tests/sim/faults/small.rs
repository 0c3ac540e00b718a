//! Small thresholds: with them a dozen members reach the mechanisms for large or busy clusters.

use std::ops::RangeInclusive;

use cluster_gossip::engine::Tuning;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

/// Minimum number of members for which the thresholds are small: a rumor has a second hop, and each
/// half of a partition is a side.
pub(super) const MEMBERS_MIN: usize = 8;

/// Share of the thresholds that keep their real value, because one mechanism may hide a bug of
/// another by repairing its damage.
const REAL_SHARE: f64 = 0.125;

/// Makes the random numbers of this draw differ from those of the run, which has the same seed.
const SALT: u64 = 0x534d_414c_4c00_0000;

/// Draws the thresholds of a seed, within the ranges that their fields allow.
pub fn tuning(seed: u64) -> Tuning {
    let (mut rng, real) = (SmallRng::seed_from_u64(seed ^ SALT), Tuning::default());
    let mut draw = |real: usize, small: RangeInclusive<usize>| {
        if rng.random_bool(REAL_SHARE) { real } else { rng.random_range(small) }
    };
    let side_members = draw(real.side_members, 2..=4);
    let side_sample = draw(real.side_sample, 1..=4).min(side_members);
    // Without `..real`, so that a new threshold does not compile until it is drawn.
    Tuning {
        surge_members: draw(real.surge_members, 3..=6),
        surge_claims: draw(real.surge_claims, 1..=4),
        spreading_claims: draw(real.spreading_claims, 1..=3),
        load_peers: draw(real.load_peers, 1..=4),
        load_changes: draw(real.load_changes as usize, 2..=12) as u32,
        proven_members: draw(real.proven_members, 0..=4),
        proofs_at_once: draw(real.proofs_at_once, 0..=2),
        proofs_per_round: draw(real.proofs_per_round, 0..=2),
        learning_candidates: draw(real.learning_candidates, 1..=4),
        side_members,
        side_stated: draw(real.side_stated, 1..=3),
        side_sample,
        side_silent: draw(real.side_silent, 0..=1).min(side_sample - 1),
        side_range: draw(real.side_range, 1..=3),
        recent_rows: draw(real.recent_rows, 1..=4),
        rows_only_members: draw(real.rows_only_members, 0..=6),
        coarse_bucket_members: draw(real.coarse_bucket_members, 4..=12),
        table_datagrams: draw(real.table_datagrams, 0..=1),
        many_records: draw(real.many_records, 1..=4),
        absent_records: draw(real.absent_records, 1..=4),
        uploads: draw(real.uploads, 2..=3),
        watched_suspects: draw(real.watched_suspects, 1..=3),
        observers_served: draw(real.observers_served, 0..=1),
        shared_claims_members: draw(real.shared_claims_members, 0..=8),
        fanout_max: draw(real.fanout_max, 0..=8),
        grouped_stage_peers: draw(real.grouped_stage_peers, 2..=6),
    }
}
