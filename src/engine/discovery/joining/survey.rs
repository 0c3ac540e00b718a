//! Connects to every address of the silent seeds before this node founds a cluster.
//!
//! A member whose datagrams are dropped shows itself only over TCP, and a name may list it among
//! many addresses without a node.

use std::net::SocketAddr;
use std::time::Duration;

use rand::seq::IteratorRandom;

use crate::collections::hash::HashSet;
use crate::engine::context::Context;
use crate::engine::discovery::joining::founding::is_searching;
use crate::engine::discovery::joining::seed::{CONNECT_TIMEOUT, Seed, present};
use crate::engine::link::outbox::Target;
use crate::model::LifeId;
use crate::time::Time;

/// Time for which the seeds may answer a datagram first. More than a round trip, so that a usual
/// start opens no connection.
const DELAY: Duration = Duration::from_millis(500);

/// Maximum number of connections at a time. Each takes a file descriptor of the host.
const WAVE_MAX: usize = 64;

/// Maximum number of waves, so that a very long or ever changing list does not prevent founding.
const WAVES_MAX: u32 = 8;

/// Time in which the connections of a wave have their results.
const PAUSE: Duration = CONNECT_TIMEOUT.saturating_add(Duration::from_millis(100));

/// The waves of connections.
#[derive(Debug, Default)]
pub(in crate::engine::discovery) struct Survey {
    waves: u32,
    /// Earliest time of the next one.
    next: Option<Time>,
}

impl Survey {
    /// Opens the connections that are due, and sets [`Seed::is_surveyed`]. Opens none before
    /// `earliest`. Returns when to call again.
    pub(in crate::engine::discovery) fn advance(
        &mut self,
        cx: &mut Context,
        seeds: &mut [Seed],
        earliest: Time,
    ) -> Time {
        if !is_searching(cx) {
            *self = Survey::default();
            return Time::NEVER;
        }
        let is_alone = !cx.members.has_company();
        if is_alone && !seeds.iter().any(Seed::includes_self) {
            return Time::NEVER;
        }
        let (own, next) =
            (cx.members.local().claim.address, *self.next.get_or_insert(cx.now + DELAY));
        let is_over = self.waves >= WAVES_MAX && next <= cx.now;
        let present = present(cx);
        for seed in seeds.iter_mut() {
            // In a group, the seed's other addresses may still have synced members.
            let has_answered = is_alone && seed.answered.is_some();
            let is_done = is_over || has_answered || open(seed, own, &present).next().is_none();
            seed.is_surveyed = is_done;
        }
        // The second try begins when each address has got a datagram.
        let is_due =
            |seed: &&Seed| !seed.is_surveyed && (!is_alone || seed.tries > 1 && !seed.has_member());
        let due: Vec<&Seed> = seeds.iter().filter(is_due).collect();
        if due.is_empty() {
            return Time::NEVER;
        }
        if next.max(earliest) > cx.now {
            return next.max(earliest);
        }
        let share = (WAVE_MAX / due.len()).max(1);
        for seed in due {
            for address in open(seed, own, &present).choose_multiple(&mut cx.rng, share) {
                cx.connect(Target { address, nonce: LifeId::NONE }, CONNECT_TIMEOUT);
            }
        }
        self.waves += 1;
        *self.next.insert(cx.now + PAUSE)
    }
}

/// The addresses of a seed at which another member may be.
fn open(
    seed: &Seed,
    own: SocketAddr,
    present: &HashSet<SocketAddr>,
) -> impl Iterator<Item = SocketAddr> {
    seed.addresses.iter().copied().filter(move |at| {
        let is_known = *at == own || seed.leads_back(*at) || seed.is_taken(*at, own.ip(), present);
        !is_known && !seed.vacant.contains_key(at)
    })
}
