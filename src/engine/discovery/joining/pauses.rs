//! The pauses between the tries of a seed, and between its look-ups.

use std::time::Duration;

use rand::RngExt;

use crate::collections::backoff::Backoff;
use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::Seed;

/// First pause after a successful look-up. Name servers keep their answers for a second at least.
const LOOK_UP_PAUSE: Duration = Duration::from_millis(500);

/// Growth of the pause between tries, and between look-ups. That of gRPC's reconnects: a seed that
/// starts late waits less than with doubling.
const BACKOFF_FACTOR: f64 = 1.6;

/// Share by which each pause varies at random, so that nodes that start together drift apart.
pub(super) const JITTER: f64 = 0.3;

/// Pause of the first member on the ring while all seeds are gone. Chores run once a second, so it
/// tries at each of them.
const LOST_SEED_PAUSE: Duration = Duration::from_millis(500);

/// The pause between tries while all seeds are gone. It grows with the square of this node's place
/// on the ring, so the whole cluster sends fewer than two tries a second, whatever its size.
pub(super) fn lost_seed_pause(cx: &Context) -> Duration {
    let place = cx.members.ring.rank(cx.me()) as u32;
    LOST_SEED_PAUSE.saturating_mul((2 * place + 1).saturating_pow(2)).min(cx.settings.seed_interval)
}

/// The pause between tries while no member is synced. It grows with the group, because one member
/// that finds the cluster is enough.
pub(super) fn group_pause(cx: &Context) -> Duration {
    let size = cx.members.peer_count() as u32 + 1;
    LOST_SEED_PAUSE.saturating_mul(size).min(cx.settings.join_retry_max)
}

/// A random factor for a pause.
pub(super) fn jitter(cx: &mut Context) -> f64 {
    cx.rng.random_range(1.0 - JITTER..1.0 + JITTER)
}

/// The pause after a look-up that has just ended.
pub(super) fn look_up_pause(cx: &Context, seed: &Seed) -> Duration {
    let (settings, is_unresolved) = (&cx.settings, seed.addresses.is_empty());
    let is_lonely = !cx.members.has_company();
    let max = match (is_lonely, is_unresolved) {
        // With jitter and the handshake, a new address is then reached within `join_retry_max`.
        (true, _) => settings.join_retry_max / 2,
        (false, true) => settings.join_retry_max,
        // The next try comes sooner, and looks the name up.
        (false, false) if seed.is_periodic => settings.seed_interval * 2,
        (false, false) => settings.seed_interval,
    };
    let min = if is_unresolved { settings.join_retry } else { LOOK_UP_PAUSE };
    Backoff::new(min).by(BACKOFF_FACTOR).up_to(max).after(seed.look_up.pause)
}

/// The pause after a try that begins now. `is_present`: a member has an address of the seed.
pub(super) fn next_pause(cx: &mut Context, seed: &mut Seed, is_present: bool) -> Duration {
    let has_company = cx.members.has_company();
    // Each try through a load balancer reaches one member, so it takes several to find all clusters
    // that have formed behind it.
    let is_behind = || cx.members.get(seed.answerer).is_some_and(|m| m.is_present());
    let is_balancer = has_company
        && cx.members.role().joins()
        && (!seed.balancers.is_empty() || seed.may_balance() && !is_present && is_behind());
    seed.has_balanced |= is_balancer;
    let is_settled = seed.answered.is_some() || seed.is_own_range;
    let is_periodic = has_company && is_settled && !is_balancer || seed.is_self();
    let was_periodic = std::mem::replace(&mut seed.is_periodic, is_periodic);
    let settings = &cx.settings;
    if is_periodic && was_periodic {
        settings.seed_interval
    } else if is_periodic {
        // Members that start together must not leave long times in which none tries a seed.
        settings.seed_interval.mul_f64(cx.rng.random()).max(settings.join_retry)
    } else {
        let max = if is_balancer { settings.seed_interval } else { settings.join_retry_max };
        let pauses = Backoff::new(settings.join_retry).by(BACKOFF_FACTOR).up_to(max);
        seed.backoff = pauses.after(seed.backoff);
        seed.backoff
    }
}
