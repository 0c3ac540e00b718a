//! Contacts dead members at a low rate, as Serf does. A member that is alive behind a healed
//! partition refutes its death, and both sides merge again.
//!
//! A member that counts as dead here may have left. Digests cover only present members, so each
//! node also compares its claims about dead members with a random peer, which corrects them.
//!
//! Each node contacts one dead member at a time, in turn. A member that this node itself has
//! declared dead is also contacted soon after, and then at growing intervals, because most
//! partitions are short.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt;

use crate::collections::backoff::Backoff;
use crate::engine::context::Context;
use crate::engine::membership::inform;
use crate::engine::timers::Timer;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::Purpose;

/// Time until the first contact: a default probe interval, so that a brief cut costs little more
/// than it lasts. The pause doubles until it reaches the steady interval.
const FIRST_DELAY: Duration = Duration::from_secs(1);

/// Maximum number of members that are contacted soon. One answer heals a whole partition, so the
/// others can wait for the steady interval.
const RECENT_MAX: usize = 16;

/// Maximum number of dead members that are compared with a peer at a time, so that their rows fit a
/// datagram.
const COMPARED_MAX: usize = 40;

/// Number of turns that follow each other after [`FIRST_DELAY`] when a dead member has returned. It
/// knows who has left on its side of a partition, but the random peer of one turn may not know yet.
const TURNS_AFTER_RETURN: u32 = 3;

/// Schedule of contacts with dead members.
#[derive(Debug)]
pub(super) struct Reconnect {
    /// The member whose turn was last, in the order of the ring.
    last: LifeId,
    /// The last member that was compared with a peer.
    compared: LifeId,
    /// Next turn at the steady interval.
    at: Time,
    /// Number of turns that follow sooner.
    soon: u32,
    /// Members that this node has declared dead lately: next contact, and its number.
    recent: BTreeMap<(Time, LifeId), u32>,
}

impl Reconnect {
    /// Schedules the first turn at a random time.
    pub(super) fn new(cx: &mut Context) -> Reconnect {
        let at = cx.now + cx.settings.dead_probe_interval.mul_f64(cx.rng.random());
        let last = LifeId(cx.rng.random());
        let reconnect = Reconnect { last, compared: last, at, soon: 0, recent: BTreeMap::new() };
        reconnect.schedule(cx);
        reconnect
    }

    /// When the next member is contacted.
    pub(super) fn next_timeout(&self) -> Time {
        self.recent.first_key_value().map_or(self.at, |((at, _), _)| self.at.min(*at))
    }

    fn schedule(&self, cx: &mut Context) {
        cx.timers.set(Timer::Reconnect, self.next_timeout());
    }

    /// Schedules an early contact with a member that this node has just declared dead.
    pub(super) fn contact_soon(&mut self, cx: &mut Context, life: LifeId) {
        if self.recent.len() < RECENT_MAX {
            self.recent.insert((cx.now + FIRST_DELAY, life), 1);
            self.schedule(cx);
        }
    }

    /// Goes on sooner, because a dead member has returned.
    pub(super) fn on_returned(&mut self, cx: &mut Context) {
        self.soon = TURNS_AFTER_RETURN;
        self.at = self.at.min(cx.now + FIRST_DELAY.mul_f64(cx.rng.random_range(0.5..1.0)));
        self.schedule(cx);
    }

    /// Contacts the members whose turn it is, at their last address.
    pub(super) fn on_timeout(&mut self, cx: &mut Context) {
        if !cx.is_active() {
            self.recent.clear();
            self.at = Time::NEVER;
            return;
        }
        let interval = cx.settings.dead_probe_interval;
        while let Some(((_, life), contacts)) = self.pop_recent(cx.now) {
            if cx.members.dead.contains(life) {
                inform::notify_accused(cx, life, None);
                compare(cx, &[life]);
                let pause = Backoff::new(FIRST_DELAY).nth(contacts);
                if pause < interval {
                    self.recent.insert((cx.now + pause, life), contacts + 1);
                }
            }
        }
        if self.at <= cx.now {
            let pause = if self.soon > 0 { FIRST_DELAY.min(interval) } else { interval };
            self.soon = self.soon.saturating_sub(1);
            self.at = cx.now + pause.mul_f64(cx.rng.random_range(0.7..1.3));
            if let Some(life) = self.next_turn(cx) {
                inform::notify_accused(cx, life, None);
            }
            let lives: Vec<LifeId> = dead_after(cx, self.compared).take(COMPARED_MAX).collect();
            self.compared = lives.last().copied().unwrap_or(self.compared);
            compare(cx, &lives);
        }
        self.schedule(cx);
    }

    fn pop_recent(&mut self, now: Time) -> Option<((Time, LifeId), u32)> {
        let first = self.recent.first_entry()?;
        (first.key().0 <= now).then(|| first.remove_entry())
    }

    fn next_turn(&mut self, cx: &Context) -> Option<LifeId> {
        self.last = dead_after(cx, self.last).next()?;
        Some(self.last)
    }
}

/// All dead members in turn: first those after `last`, and `last` itself at the end.
fn dead_after(cx: &Context, last: LifeId) -> impl Iterator<Item = LifeId> {
    let dead = &cx.members.dead;
    dead.after(last).chain(dead.contains(last).then_some(last))
}

/// Compares the claims about dead members with a random peer. The peer answers with its newer
/// claims.
fn compare(cx: &mut Context, lives: &[LifeId]) {
    let peer = cx.members.pick_peers(&mut cx.rng, 1, |_| true).pop();
    if let Some(to) = peer.and_then(|peer| cx.members.target(peer)) {
        cx.send_rows(to, Purpose::Ack, cx.members.digest_rows(lives));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::engine;

    #[test]
    fn next_turn_visits_all_dead_members() {
        let mut engine = engine(Settings::default());
        let cx = &mut engine.cx;
        let mut reconnect = Reconnect::new(cx);
        assert_eq!(reconnect.next_turn(cx), None);
        cx.members.dead.insert(LifeId(5));
        assert_eq!([(); 2].map(|()| reconnect.next_turn(cx)), [Some(LifeId(5)); 2]);
        cx.members.dead.insert(LifeId(1));
        cx.members.dead.insert(LifeId::MAX);
        let mut turns: Vec<LifeId> = (0..3).filter_map(|_| reconnect.next_turn(cx)).collect();
        turns.sort_unstable();
        assert_eq!(turns, [LifeId(1), LifeId(5), LifeId::MAX]);
        (0..100).for_each(|life| reconnect.contact_soon(cx, LifeId(life)));
        assert_eq!(reconnect.recent.len(), RECENT_MAX);
    }
}
