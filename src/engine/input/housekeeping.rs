//! Periodic work on entries and members: collects tombstones, prunes old state.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::engine::members::peer::LocalState;
use crate::engine::membership::{orphans, removal};
use crate::engine::timers::Timer;
use crate::time::Time;
use crate::wire::frame::Purpose;

/// Interval of housekeeping: the default of `probe_interval`, so that an idle node wakes once for
/// both.
pub(in crate::engine) const INTERVAL: Duration = Duration::from_secs(1);

/// Timeout of a connection that shows whether streams pass again. Long enough for a lost packet.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);

/// Number of rounds in which all members are pruned. More rounds make each shorter, and keep unused
/// state for longer.
const PRUNE_ROUNDS: usize = 8;

/// Minimum number of members that a round prunes. So few cost next to nothing.
const PRUNE_MIN: usize = 64;

/// Maximum number of owners whose floor is queried at a time. A newcomer may be behind all floors.
const FLOOR_QUERIES_MAX: usize = 8;

/// Moves the next housekeeping to the next probe if both have the same interval.
pub(in crate::engine) fn share_wake_up(cx: &mut Context, probe: Time) {
    if cx.settings.probe_interval == INTERVAL {
        cx.timers.hasten(Timer::Housekeeping, probe);
    }
}

/// Tries connections to members to which streams have failed.
pub(in crate::engine) fn retry_streams(cx: &mut Context) {
    let members = &cx.members;
    let is_present = |life| members.get(life).is_some_and(|m| m.is_present());
    for life in cx.outbox.paths.prune(cx.now, is_present) {
        if let Some(to) = cx.members.target(life) {
            cx.connect(to, CONNECT_TIMEOUT);
        }
    }
}

/// Queries owners whose floor this node has not reached. Fingerprints and checksums do not show a
/// false floor, so the owner would notice it only after its next write.
pub(in crate::engine) fn query_floors(cx: &mut Context) {
    let is_behind = |m: &Member| m.is_responsive() && m.log.held().watermark < m.log.floor();
    let behind = cx.members.others().filter(|(_, member)| is_behind(member));
    let owners: Vec<_> = behind.take(FLOOR_QUERIES_MAX).map(|(_, m)| m.claim.target()).collect();
    for to in owners {
        cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[to.nonce]));
    }
}

/// Prunes members in turns, because with many members most have nothing to forget. `pruned`:
/// position where the last turn ended.
pub(in crate::engine) fn prune(cx: &mut Context, pruned: &mut usize) {
    let store = cx.store.clone();
    let (now, grace, keep) = (cx.now, cx.settings.tombstone_grace, cx.settings.max_keys_per_member);
    let me = cx.me();
    let local = cx.members.local_mut();
    let state =
        LocalState { nonce: me, position: local.position(), watermark: local.log.held().watermark };
    if local.log.get_mut().is_some_and(|log| log.collect(now, grace, keep, &store)) {
        cx.counters.tombstone_collections += 1;
    }
    let peers = cx.members.len() + cx.members.observers.len();
    let turn = (peers / PRUNE_ROUNDS).max(PRUNE_MIN);
    // Only the owner is sure which of its entries are missing here.
    let (asks_owners, mut returned) = (!cx.members.role().follows_server(), Vec::new());
    for member in cx.members.iter_mut().skip(*pruned).take(turn) {
        member.peer.prune(now, &state);
        if let Some(log) = member.log.get_mut() {
            log.prune_partial(now);
        }
        if asks_owners && member.log.is_quarantined() && member.is_responsive() {
            returned.push(member.claim.target());
        }
    }
    *pruned = if *pruned + turn < peers { *pruned + turn } else { 0 };
    for to in returned {
        cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[to.nonce]));
    }
    removal::prune(cx);
    orphans::prune(cx);
    cx.repeats.prune(now.back(cx.pace.congestion.allowance(now)));
    cx.addresses.prune(now);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::address::proofs;
    use crate::engine::testing::engine;
    use crate::model::LifeId;

    #[test]
    fn prune_frees_old_answers_of_strangers() {
        let cx = &mut engine(Settings::default()).cx;
        let mut from = cx.members.local().claim.target();
        from.nonce = LifeId(2);
        let token = cx.address_token(from);
        proofs::on_proof(cx, from, token);
        prune(cx, &mut 0);
        assert!(cx.addresses.answers_capacity() > 0);
        cx.now += INTERVAL * 60;
        prune(cx, &mut 0);
        assert_eq!(cx.addresses.answers_capacity(), 0);
    }
}
