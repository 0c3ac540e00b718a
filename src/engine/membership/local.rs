//! This node's entries and generation: moves the writes of hosts from the store into the log.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::membership::changes;
use crate::engine::membership::{pieces, update};
use crate::engine::pace::flood::Cut;
use crate::engine::timers::Timer;
use crate::error::Result;
use crate::model::keys::RESERVED_PREFIX;
use crate::model::{Life, LifeRef};
use crate::store::SetRequest;
use crate::time::Time;

/// Maximum number of entries that are drained at once. The rest follows at the next wake-up. More
/// would delay packets and timers, and fewer would leave the log incomplete for more wake-ups.
const DRAIN_ENTRIES: usize = 16_384;

/// Maximum generation that this node exceeds, in ms after the clock at its start. A false one must
/// leave room for the next life, whose clock is ahead. Machines without a battery start in 1970, so
/// this is much more than the usual difference of clocks: about 100 years.
pub(crate) const GENERATION_AHEAD_MAX: u64 = 100 * 365 * 24 * 3600 * 1000;

/// If rumors are off: time that a new entry waits for further ones before it is compared. One step
/// of the runtime's timers is enough for a loop of writes to share a comparison.
const COALESCE_TIME: Duration = Duration::from_millis(1);

/// Sets a reserved key of this node, or deletes it if `request` is `None`, and sends the change.
pub(in crate::engine) fn publish(
    cx: &mut Context,
    key: &str,
    request: Option<SetRequest<'_>>,
) -> Result<()> {
    debug_assert!(key.starts_with(RESERVED_PREFIX), "the engine writes only reserved keys");
    let last = cx.store.last_seq();
    match request {
        Some(request) => _ = cx.store.set_reserved(cx.now, key, request)?,
        None => cx.store.delete_reserved(cx.now, key)?,
    }
    if cx.store.last_seq() > last {
        drain(cx);
    }
    Ok(())
}

/// Moves new entries of hosts from the store into the log, unless they wait for the next cut of a
/// flood, or for a proof of delivery.
pub(in crate::engine) fn drain_if_due(cx: &mut Context) {
    if cx.pace.flood.is_cut_due(cx.now) || cx.store.is_draining() {
        drain_piece(cx);
    }
}

/// Includes pending writes in the state that a joining node or an observer is about to sync.
///
/// The runtime reads its socket before it looks for writes, and a whole join can fit in one batch
/// of packets. Without this, A could call `listen` and then start B, and B would be synced without
/// knowing the listener. Writes that are being coalesced or held still follow after the sync.
pub(in crate::engine) fn drain_for_newcomer(cx: &mut Context) {
    if cx.store.is_dirty() {
        drain_if_due(cx);
    }
}

/// Moves new entries of hosts from the store into the log, in a flood too.
pub(in crate::engine) fn drain(cx: &mut Context) {
    if cx.store.is_draining() {
        drain_piece(cx);
    }
    drain_piece(cx);
}

fn drain_piece(cx: &mut Context) {
    let store = cx.store.clone();
    if !store.is_draining() {
        if cx.pace.flood.next_cut().is_some_and(|at| at <= cx.now) {
            let cut = describe_cut(cx);
            cx.pace.flood.on_cut_due(cx.now, cut);
        }
        cx.pace.flood.clear_keys();
        cx.timers.set(Timer::Cut, cx.pace.flood.next_cut().unwrap_or(Time::NEVER));
    }
    if !store.is_dirty() {
        return;
    }
    let log = cx.members.local_mut().log.get_or_alloc();
    let to = store.drain_own(DRAIN_ENTRIES, |key| {
        cx.pace.flood.note(&key);
        log.put_own(key);
    });
    let has_advanced = log.own_complete(to);
    if store.is_dirty() {
        store.wake_engine();
    }
    if has_advanced {
        spread(cx);
    }
}

fn describe_cut(cx: &Context) -> Cut {
    let is_blocked = cx.pace.controller.clock.blocked_until(cx.now).is_some();
    Cut {
        written: cx.store.written_bytes(),
        writes: cx.store.last_seq().saturating_sub(cx.members.local().log.held().watermark),
        is_late: is_blocked || !cx.settings.rumors,
    }
}

/// Sends this node's new numbers to others.
fn spread(cx: &mut Context) {
    cx.members.refresh_expiry(cx.me());
    cx.times.note_written(cx.now, cx.members.local().log.held().watermark);
    // A rumor sends the entries at once. The comparison at the gossip interval finds lost ones.
    let settle = if cx.settings.rumors { changes::settle_time(cx) } else { COALESCE_TIME };
    changes::touch(cx, cx.me(), settle);
    cx.effects.push(Effect::LocalEntries);
}

/// Whether the log is the whole state of one instant: each write up to its watermark is there, or a
/// newer version up to its watermark.
pub(in crate::engine) fn is_whole(cx: &Context) -> bool {
    !cx.store.is_draining()
}

/// Continues above a number that this node has not issued. Returns the number up to which its log
/// is complete; that is lower if many writes of hosts wait.
pub(in crate::engine) fn continue_above(cx: &mut Context, number: u64) -> u64 {
    drain(cx);
    cx.store.skip_numbers(number);
    drain(cx);
    cx.members.local().log.held().watermark
}

/// Drains everything that was written. Call after writes are refused.
pub(in crate::engine) fn drain_all(cx: &mut Context) {
    while cx.store.is_dirty() {
        drain(cx);
    }
}

/// Drains everything that was written before the call, even if hosts go on writing.
pub(in crate::engine) fn drain_written(cx: &mut Context) {
    let last = cx.store.last_seq();
    while cx.store.is_dirty() && cx.members.local().log.held().watermark < last {
        drain(cx);
    }
}

/// Raises this node's generation over `known`, the generation of another life of its id. Does
/// nothing if `known` is more than [`GENERATION_AHEAD_MAX`] ahead of the clock.
///
/// Call it only before a member has admitted this node, or while no other process with the id is
/// alive. Otherwise both processes would raise their generation in turn.
pub(in crate::engine) fn raise_generation(cx: &mut Context, known: u64) {
    let former = cx.members.local().claim.life.clone();
    if former.generation > known || known > cx.generation_max {
        return;
    }
    let life =
        LifeRef::new(Life { id: former.id.clone(), generation: known + 1, nonce: former.nonce });
    let me = cx.me();
    cx.members.edit_claim(me, |claim| {
        claim.contact_mut().life = life.clone();
        // Members that know the lower generation must learn the higher one.
        claim.incarnation += 1;
    });
    cx.store.raise_generation(&life);
    if let Some(log) = cx.members.local_mut().log.get_mut() {
        log.raise_generation(&life, &cx.store);
    }
    update::show(cx, me);
    pieces::add(cx, me);
    cx.effects.push(Effect::GenerationRaised(former.generation));
    changes::touch(cx, me, Duration::ZERO);
    cx.effects.push(Effect::Announce(me));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::model::{LifeId, MemberStatus};
    use crate::wire::frame::{Frame, Observe};
    use crate::wire::packet::{self, Head};

    const PEER: LifeId = LifeId(2);

    #[test]
    fn admission_includes_a_write_whose_wakeup_is_pending() {
        let mut engine = engine(Settings::default());
        engine.merge_for_test(START, PEER, record(PEER, 1, MemberStatus::Alive));
        let seq = engine.cx.store.set(START, "k", SetRequest::bytes(b"v")).unwrap();
        engine.cx.effects.push(Effect::Admitted { life: PEER, is_newcomer: true });
        engine.settle();
        assert!(engine.cx.members.local().log.held().has(seq));
    }

    #[test]
    fn observer_request_includes_a_write_whose_wakeup_is_pending() {
        let mut engine = engine(Settings::default());
        engine.handle_timeout(START);
        let seq = engine.cx.store.set(START, "k", SetRequest::bytes(b"v")).unwrap();
        let record = record(PEER, 1, MemberStatus::Alive);
        let (from, cluster) = (record.address, packet::cluster_tag(&engine.cx.settings.cluster));
        let frame = Frame::Observe(Observe { token: 0, is_handed_on: false, record });
        let mut bytes = packet::begin(Head { cluster, sender: PEER, target: LifeId::NONE });
        packet::put_frame(&mut bytes, frame.kind(), &frame.encode());
        packet::finish(&mut bytes);
        engine.handle_datagram(START, from, &bytes);
        assert!(engine.cx.members.local().log.held().has(seq));
    }
}
