//! Bans: each member publishes its own, and all members respect all of them.
//!
//! A ban is a register, named by the banned member id and the member that set it. Of two versions
//! the one with the higher rank counts, so that any member can lift a ban of another one. A banned
//! member still takes part in the protocol. Its entries are hidden from hosts until the ban is
//! lifted.
//!
//! A ban for an expired heartbeat has no member as its origin. Every member that notices the expiry
//! writes the same register, which names that heartbeat. The ban ends with the next heartbeat, and
//! no member needs to lift it.
//!
//! The bans of a departed member are handed off by the rule of `succession`.
//!
//! May call the table of members and the store. No frames, because bans are entries.

mod hiding;
mod lists;
mod own;
mod registers;

use std::sync::Arc;
use std::time::Duration;

use crate::collections::hash::{HashMap, HashSet};
use crate::engine::context::Context;
use crate::engine::coordination::succession::{Successors, TURN};
use crate::engine::membership::removal::latest_life;
use crate::engine::timers::Timer;
use crate::error::{Error, Result, Status, shown};
use crate::model::event::Level;
use crate::model::keys::{RESERVED_VALUE, key};
use crate::model::{Ban, BanOptions, MemberId};
use crate::store::news::News;
use crate::time::Time;
use hiding::Hidden;
use lists::Lists;
use own::Own;
use registers::{
    HEARTBEAT, Place, Rank, Register, Registers, bytes_of, is_reason, lift_ended, merge, of_id,
    size,
};

/// Maximum size in bytes of the bans that a host sets. The rest of the value is for inherited and
/// lifted ones.
const SET_BYTES_MAX: usize = RESERVED_VALUE / 2;

/// Bans as this node knows them.
#[derive(Debug, Default)]
pub(crate) struct Bans {
    /// Registers that this node publishes.
    own: Own,
    lists: Lists,
    /// The registers of `lists`, merged at their last change.
    others: Registers,
    /// Banned ids.
    in_force: HashMap<String, Hidden>,
    /// Some bans are for heartbeats, and begin or end without notice.
    has_heartbeats: bool,
    /// The bans in force must be computed again at the next news.
    is_stale: bool,
}

fn check_id(id: &str) -> Result<()> {
    if MemberId::new(id).is_some() {
        return Ok(());
    }
    let message =
        format!("{} is not a valid member id; it must be 1 to 255 bytes without a NUL", shown(id));
    Err(Error::new(Status::InvalidArgument, message))
}

fn check_options(options: &BanOptions) -> Result<()> {
    let message = if !is_reason(&options.reason) {
        "the reason for a ban must be at most 255 bytes, without control characters"
    } else if options.duration.is_some_and(|duration| duration.is_zero()) {
        "the duration of a ban must be longer than 0; omit it for a permanent ban"
    } else {
        return Ok(());
    };
    Err(Error::new(Status::InvalidArgument, message))
}

/// Generation of the known life of an id, and number of its last heartbeat.
fn last_heartbeat(cx: &Context, id: &str) -> Option<(u64, u64)> {
    let life = latest_life(cx, id)?;
    let number = cx.store.entry(key::HEARTBEAT, life).map_or(0, |entry| entry.seq());
    Some((cx.members.get(life)?.claim.life.generation, number))
}

/// Whether a ban for a heartbeat is over: a later heartbeat is known, or the member is forgotten.
fn is_outdated(cx: &Context, id: &str, rank: Rank) -> bool {
    last_heartbeat(cx, id).is_none_or(|last| last > (rank.generation, rank.version))
}

/// Whether a register is a ban in force.
fn is_in_force(cx: &Context, (id, origin): &Place, rank: Rank) -> bool {
    !rank.lifted && (origin != HEARTBEAT || !is_outdated(cx, id, rank))
}

/// The versions that count of these registers.
fn merged<'a>(registers: impl Iterator<Item = (&'a Place, &'a Register)>, now: Time) -> Registers {
    let mut all = Registers::default();
    registers.for_each(|(place, register)| merge(&mut all, place.clone(), register.clone()));
    lift_ended(&mut all, now);
    all
}

impl Bans {
    /// Bans a member id in all of its lives. Replaces this node's earlier ban of the id.
    pub(crate) fn ban(&mut self, cx: &mut Context, id: &str, options: BanOptions) -> Result<()> {
        check_id(id)?;
        check_options(&options)?;
        let until = options.duration.map_or(Time::NEVER, |duration| cx.now + duration);
        let reason = options.reason;
        let life = &cx.members.local().claim.life;
        let (own_id, generation) = (life.id.as_str().to_owned(), life.generation);
        if id == own_id {
            return Err(Error::new(
                Status::InvalidArgument,
                "a node cannot ban itself; it can leave the cluster",
            ));
        }
        let place = (id.to_owned(), own_id);
        let known = self.all_of(cx, id).remove(&place);
        let is_same =
            known.as_ref().is_some_and(|known| known.until == until && known.reason == reason);
        let rank = match known.map(|known| known.rank) {
            Some(rank) if rank.generation == generation && !rank.lifted && is_same => return Ok(()),
            Some(rank) if rank.generation >= generation => {
                Rank { version: rank.version + 1, lifted: false, ..rank }
            }
            // The ban of a former life may have been lifted without this life's knowledge.
            _ => Rank { generation, version: 1, lifted: false },
        };
        let register = Register { rank, since: cx.now, until, reason };
        let bytes = self.own.set_bytes_with(&place, &register);
        if bytes > SET_BYTES_MAX {
            let text = format!(
                "this ban would grow the ban list of this node to {bytes} bytes; the limit is \
                 {SET_BYTES_MAX}"
            );
            return Err(Error::new(Status::Limit, text));
        }
        self.own.change(cx, Registers::from([(place, register)]))?;
        cx.timers.hasten(Timer::Bans, until);
        if cx.members.banned.insert(id.to_owned()) {
            self.in_force.insert(id.to_owned(), Hidden::default());
            self.apply_all(cx, &[id.to_owned()], &HashMap::default());
        }
        Ok(())
    }

    /// Lifts every ban of a member id, also those of other members. Does nothing if it is not
    /// banned.
    ///
    /// # Errors
    /// `InvalidArgument`: not a member id. All errors of `set`.
    pub(crate) fn unban(&mut self, cx: &mut Context, id: &str) -> Result<()> {
        check_id(id)?;
        let mut lifted = Registers::default();
        for (place, Register { rank, .. }) in self.all_of(cx, id) {
            if is_in_force(cx, &place, rank) {
                let version = if place.1 == HEARTBEAT { rank.version } else { rank.version + 1 };
                lifted.insert(place, Register::new(Rank { version, lifted: true, ..rank }, cx.now));
            }
        }
        if lifted.is_empty() {
            return Ok(());
        }
        self.own.change(cx, lifted)?;
        if let Some(before) = self.in_force.remove(id) {
            cx.members.banned.remove(id);
            self.apply_all(cx, &[id.to_owned()], &HashMap::from_iter([(id.to_owned(), before)]));
        }
        Ok(())
    }

    /// Bans members whose heartbeat has expired, unless they are banned for it already, or that ban
    /// was lifted.
    pub(crate) fn ban_expired(&mut self, cx: &mut Context, expired: &[String]) {
        if expired.is_empty() || !cx.is_staying() {
            return;
        }
        let all = self.all(cx);
        let mut own = self.own.registers().clone();
        let mut is_news = false;
        for id in expired {
            let Some((generation, version)) = last_heartbeat(cx, id) else { continue };
            let rank = Rank { generation, version, lifted: false };
            let place = (id.clone(), HEARTBEAT.to_owned());
            if all.get(&place).is_none_or(|known| known.rank < rank) {
                own.insert(place, Register::new(rank, cx.now));
                is_news = true;
            }
        }
        if is_news && let Err(error) = self.own.publish(cx, own) {
            warn(cx, "members cannot be banned for expired heartbeats", &error);
        }
    }

    /// The bans in force, ordered by the banned id and the author.
    pub(crate) fn list(&self, cx: &Context) -> Vec<Ban> {
        let all = self
            .all(cx)
            .into_iter()
            .filter(|(place, register)| is_in_force(cx, place, register.rank));
        let ban = |((member, origin), register): (Place, Register)| Ban {
            member,
            by: if origin == HEARTBEAT { key::HEARTBEAT.to_owned() } else { origin },
            left: register.left_ms(cx.now).map(Duration::from_millis),
            reason: register.reason,
        };
        all.map(ban).collect()
    }

    /// Publishes the changes that wait, takes over orphans, and ends expired bans.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        self.flush(cx);
        self.update(cx);
    }

    /// Publishes the changes of this node's bans that wait for further ones.
    fn flush(&mut self, cx: &mut Context) {
        if let Err(error) = self.own.flush(cx) {
            warn(cx, "the bans of this node cannot be published", &error);
        }
    }

    /// Registers of all members whose state is here, merged.
    fn all(&self, cx: &Context) -> Registers {
        merged(self.own.registers().iter().chain(&self.others), cx.now)
    }

    /// The part of [`Bans::all`] that concerns one id.
    fn all_of(&self, cx: &Context, id: &str) -> Registers {
        merged(of_id(self.own.registers(), id).chain(of_id(&self.others, id)), cx.now)
    }

    /// Removes registers that this node no longer needs to publish: those with a later version
    /// elsewhere, outdated heartbeats, and lifted bans that no member can bring back.
    pub(crate) fn prune(&mut self, cx: &mut Context) {
        if self.has_heartbeats {
            self.update(cx);
        }
        if self.own.registers().is_empty() || !cx.is_staying() {
            return;
        }
        if self.own.due.is_none() {
            self.flush(cx); // The last publication may have failed.
        }
        let mut later: HashMap<Place, Rank> = HashMap::default();
        let mut banned_elsewhere: HashSet<Place> = HashSet::default();
        for (registers, is_present) in self.lists.stored() {
            for (place, &Register { rank, .. }) in registers {
                if !rank.lifted {
                    banned_elsewhere.insert(place.clone());
                }
                // The registers of a departed member are removed with its entries.
                if is_present {
                    let known = later.entry(place.clone()).or_insert(rank);
                    *known = rank.max(*known);
                }
            }
        }
        // A member may return with an old ban for as long as departed members are remembered.
        let kept = cx.settings.record_time().max(cx.settings.tombstone_grace);
        let mut own = self.own.registers().clone();
        own.retain(|place, register| {
            if place.1 == HEARTBEAT {
                return !is_outdated(cx, &place.0, register.rank);
            }
            let is_old = register.rank.lifted
                && register.since + kept <= cx.now
                && !banned_elsewhere.contains(place);
            !is_old && later.get(place).is_none_or(|later| *later <= register.rank)
        });
        let has_ended = own.values().any(|register| register.until <= cx.now);
        if (has_ended || own.len() < self.own.registers().len())
            && let Err(error) = self.own.publish(cx, own)
        {
            cx.log(Level::Debug, || format!("bans are not pruned: {error}"));
        }
    }

    /// Moves the bans of this life to its raised generation. `former`: the generation before.
    pub(crate) fn on_generation_raised(&mut self, cx: &mut Context, former: u64) {
        let life = cx.members.local().claim.life.clone();
        let mut own = self.own.registers().clone();
        let mut is_changed = false;
        for (_, register) in own.iter_mut().filter(|((_, origin), _)| origin == life.id.as_str()) {
            if register.rank.generation == former {
                register.rank.generation = life.generation;
                is_changed = true;
            }
        }
        if is_changed && let Err(error) = self.own.publish(cx, own) {
            warn(cx, "the bans of this node cannot be published", &error);
        }
    }

    /// Forgets this node's registers after an absence longer than lifted bans are remembered. Bans
    /// in force were taken over by other members.
    pub(crate) fn forget_own(&mut self, cx: &mut Context) {
        // The lists of the former members are just as old, and must not become orphans.
        (self.lists, self.is_stale) = (Lists::default(), true);
        let in_force = self.own.registers().iter().filter(|(_, register)| !register.rank.lifted);
        let mut ids: Vec<String> = in_force.map(|(place, _)| place.0.clone()).collect();
        if ids.is_empty() {
            return;
        }
        ids.dedup();
        cx.log(Level::Warn, || {
            format!(
                "this node was away for very long: these bans count only if others still \
                publish them: {ids:?}"
            )
        });
        if let Err(error) = self.own.publish(cx, Registers::default()) {
            cx.log(Level::Debug, || format!("bans are not withdrawn: {error}"));
        }
    }

    /// Publishes the waiting changes and all orphans, because this node may be the last that has
    /// them.
    pub(crate) fn on_leave(&mut self, cx: &mut Context) {
        debug_assert!(cx.is_staying(), "orphans are published before the departure");
        self.flush(cx);
        self.inherit(cx, Time::NEVER);
    }

    /// Publishes every known ban, because no other synced member stays.
    pub(crate) fn republish_all(&mut self, cx: &mut Context) {
        debug_assert!(!cx.is_staying(), "only a leaving node duplicates other members' bans");
        self.adopt(cx, self.others.clone(), "no other synced member stays");
    }

    /// Republishes the orphans whose turn has come, and returns the time of the next turn.
    fn hand_off(&mut self, cx: &mut Context) -> Time {
        self.settle_orphans(cx);
        if self.lists.orphans.is_empty() || !cx.is_staying() {
            return Time::NEVER;
        }
        // All bans have one order of successors, so that
        // a departure changes one entry and not one per member.
        let successors = Successors::among(cx, cx.members.ring.iter().copied());
        if !cx.members.role().writes() {
            // An observer only bridges the time until a member has republished them.
            let total = successors.total();
            self.lists.orphans.retain(|orphans| cx.now < orphans.since + total);
            return self.lists.orphans.first().map_or(Time::NEVER, |first| first.since + total);
        }
        let wait = successors.wait(cx, key::BANNED);
        self.inherit(cx, cx.now.back(wait));
        // Orphans whose turn has passed did not fit the list of this node. It tries again.
        let next = |due: Time| if due > cx.now { due } else { cx.now + TURN };
        let turns = self.lists.orphans.iter().map(|orphans| next(orphans.since + wait));
        turns.min().unwrap_or(Time::NEVER)
    }

    fn settle_orphans(&mut self, cx: &Context) {
        self.lists.settle(self.own.registers(), |(id, origin), register| {
            origin != HEARTBEAT || !is_outdated(cx, id, register.rank)
        });
    }

    /// Republishes the registers that have been orphans `since` then or longer.
    fn inherit(&mut self, cx: &mut Context, since: Time) {
        let due = self.lists.orphans.iter().filter(|orphans| orphans.since <= since);
        let due = merged(due.flat_map(|orphans| &orphans.registers), cx.now);
        let adopted = self.adopt(cx, due, "no present member publishes them");
        // Publishing may evict old lifted bans, which must not be inherited again and again.
        self.lists.settle(&adopted, |_, _| true);
        self.settle_orphans(cx);
    }

    /// Adds as many registers as fit to the list of this node, and returns them.
    fn adopt(&mut self, cx: &mut Context, mut registers: Registers, why: &str) -> Registers {
        debug_assert!(cx.members.role().writes(), "an observer publishes no bans");
        let mut own = self.own.registers().clone();
        registers.retain(|place, new| own.get(place).is_none_or(|known| known.rank < new.rank));
        let (wanted, mut bytes) = (registers.len(), size(&own, |_| true));
        registers.retain(|place, register| {
            bytes += bytes_of(place, register);
            bytes <= RESERVED_VALUE
        });
        if registers.len() < wanted {
            let text = format!("the list of this node would exceed {RESERVED_VALUE} bytes");
            warn(cx, "some bans wait for another successor", &Error::new(Status::Limit, text));
        }
        if registers.is_empty() {
            return registers;
        }
        own.extend(registers.clone());
        if let Err(error) = self.own.publish(cx, own) {
            warn(cx, "the bans of a departed member cannot be taken over", &error);
            return Registers::default();
        }
        cx.log(Level::Debug, || format!("handoff: republished {} bans: {why}", registers.len()));
        registers
    }

    /// Checks the banned ids, the orphans and the timer. For the simulator.
    pub(crate) fn check_invariants(&self, cx: &Context) -> std::result::Result<(), String> {
        let (banned, timer) = (&cx.members.banned, cx.timers.get(Timer::Bans));
        let broken = if banned.len() != self.in_force.len() {
            "the member table bans other ids than the registers"
        } else if !self.own.is_consistent() {
            "the counts of this node's list are wrong"
        } else if self.own.due.is_some_and(|due| due < timer) {
            "a change is due before the timer"
        } else if self.lists.has_publisher_changed(cx) && !cx.store.is_frozen() {
            "the departure or return of a publisher went unnoticed"
        } else if !self.lists.orphans.is_empty() && cx.is_staying() && timer == Time::NEVER {
            "an orphan has no turn planned"
        } else {
            return Ok(());
        };
        Err(format!("bans: {broken}"))
    }

    /// Forgets which entries hosts saw of a removed member. When it returns, all its entries are
    /// new to hosts.
    pub(crate) fn on_removed(&mut self, id: &MemberId) {
        if let Some(hidden) = self.in_force.get_mut(id.as_str()) {
            hidden.seen = Arc::default();
            // A ban for a heartbeat ends with its member.
            self.is_stale |= self.has_heartbeats;
        }
    }

    /// Follows changes of ban lists, and of their publishers.
    pub(crate) fn on_news(&mut self, cx: &mut Context, news: News) {
        if news.has(News::BANS)
            || self.is_stale
            || news.has(News::VIEW) && self.lists.has_publisher_changed(cx)
        {
            self.update(cx);
        }
    }

    /// Reads the lists, takes this node's turn for orphans, and applies the bans in force.
    fn update(&mut self, cx: &mut Context) {
        self.is_stale = false;
        self.lists.read(cx);
        let next_turn = self.hand_off(cx);
        self.others = merged(self.lists.registers(), cx.now);
        let mut next: HashMap<String, Hidden> = HashMap::default();
        self.has_heartbeats = false;
        let mut first_end = next_turn;
        for (place, register) in self.all(cx) {
            // A newcomer may get such a ban before the record of its member.
            self.has_heartbeats |= place.1 == HEARTBEAT && last_heartbeat(cx, &place.0).is_none();
            if is_in_force(cx, &place, register.rank) {
                let (id, origin) = place;
                self.has_heartbeats |= origin == HEARTBEAT;
                first_end = first_end.min(register.until);
                let known = self.in_force.get(&id).cloned().unwrap_or_default();
                next.entry(id).or_insert(known);
            }
        }
        cx.timers.set(Timer::Bans, first_end.min(self.own.due.unwrap_or(Time::NEVER)));
        let before = std::mem::replace(&mut self.in_force, next);
        let ended = before.keys().filter(|id| !self.in_force.contains_key(*id));
        let started = self.in_force.keys().filter(|id| !before.contains_key(*id));
        let mut changed: Vec<String> = ended.chain(started).cloned().collect();
        changed.sort();
        cx.members.banned = self.in_force.keys().cloned().collect();
        self.apply_all(cx, &changed, &before);
    }
}

fn warn(cx: &mut Context, what: &str, error: &Error) {
    cx.warn("bans", error.status(), || format!("{what}: {error}"));
}

#[cfg(test)]
mod tests;
