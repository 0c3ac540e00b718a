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
//! May call the table of members and the store. No frames, because bans are entries.

mod hiding;
mod own;
mod registers;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use crate::collections::hash::{HashMap, HashSet};
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::membership::removal::latest_life;
use crate::engine::timers::Timer;
use crate::error::{Error, Result, Status, shown};
use crate::model::event::Level;
use crate::model::keys::{RESERVED_VALUE, key};
use crate::model::{Ban, BanOptions, LifeId, MemberId};
use crate::store::entries::entry::Entry;
use crate::time::Time;
use hiding::Hidden;
use own::Own;
use registers::{
    HEARTBEAT, Place, Rank, Register, Registers, decode, is_reason, lift_ended, merge, of_id, size,
};

/// Number of present members that inherit the bans of a departed one. Two of them may end before
/// they have published the bans.
const HEIRS: usize = 3;

/// Time in which the heirs publish the bans of a departed member: many rounds of sync. Until then
/// all others keep them in force, so that no ban ends for a moment.
const INHERITANCE_TIME: Duration = Duration::from_secs(10);

/// Maximum size in bytes of the bans that a host sets. The rest of the value is for inherited and
/// lifted ones.
const SET_BYTES_MAX: usize = RESERVED_VALUE / 2;

/// Bans as this node knows them.
#[derive(Debug, Default)]
pub(crate) struct Bans {
    /// Registers that this node publishes.
    own: Own,
    /// Registers of all other members and bequeathed ones, merged at their last change.
    others: Registers,
    /// Banned ids.
    in_force: HashMap<String, Hidden>,
    /// Some bans are for heartbeats, and begin or end without notice.
    has_heartbeats: bool,
    /// Registers of departed members that others inherit, and when those should have published
    /// them.
    bequeathed: VecDeque<(Time, Registers)>,
}

fn check_id(id: &str) -> Result<()> {
    if MemberId::new(id).is_some() {
        return Ok(());
    }
    let message = format!("{} is no member id: 1 to 255 bytes without a NUL", shown(id));
    Err(Error::new(Status::InvalidArgument, message))
}

fn check_options(options: &BanOptions) -> Result<()> {
    let message = if !is_reason(&options.reason) {
        "the reason of a ban has at most 255 bytes, and no control characters"
    } else if options.duration.is_some_and(|duration| duration.is_zero()) {
        "the duration of a ban must be longer than 0; give none for no limit"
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

/// Registers of all other members whose state is here.
fn of_others(cx: &Context) -> impl Iterator<Item = (LifeId, Registers)> + '_ {
    cx.members
        .others()
        .filter_map(|(life, _)| Some((life, decode(&cx.store.entry(key::BANNED, life)?))))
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
                "with this one the bans of this node would have {bytes} bytes; {SET_BYTES_MAX} \
                 are the most"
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
        if expired.is_empty() {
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

    /// Publishes the changes that wait, and ends the bans whose time is over.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        self.flush(cx);
        cx.effects.push(Effect::BansChanged);
    }

    /// Publishes the changes of this node's bans that wait for further ones.
    pub(crate) fn flush(&mut self, cx: &mut Context) {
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
        let before = self.bequeathed.len();
        self.bequeathed.retain(|(published, _)| *published > cx.now);
        if self.has_heartbeats || self.bequeathed.len() < before {
            cx.effects.push(Effect::BansChanged);
        }
        if self.own.registers().is_empty() || !cx.is_active() {
            return;
        }
        if self.own.due.is_none() {
            self.flush(cx); // The last publication may have failed.
        }
        let mut later: HashMap<Place, Rank> = HashMap::default();
        let mut banned_elsewhere: HashSet<Place> = HashSet::default();
        for (life, registers) in of_others(cx) {
            let is_present = cx.members.get(life).is_some_and(|member| member.is_present());
            for (place, Register { rank, .. }) in registers {
                if !rank.lifted {
                    banned_elsewhere.insert(place.clone());
                }
                // The registers of a departed member are removed with its entries.
                if is_present {
                    let known = later.entry(place).or_insert(rank);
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

    /// Inherits the bans of a departed member, if this node is one of its heirs.
    pub(crate) fn on_bequeathed(&mut self, cx: &mut Context, life: LifeId, entry: &Entry) {
        let mut heirs = cx.members.ring.iter().filter(|heir| **heir != life).take(HEIRS);
        if !heirs.any(|heir| *heir == cx.me()) {
            let sizes = self.bequeathed.iter().map(|(_, registers)| size(registers, |_| true));
            // The heirs have no room for more either.
            if sizes.sum::<usize>() < RESERVED_VALUE {
                let registers = decode(entry);
                self.others = merged(self.others.iter().chain(&registers), cx.now);
                self.bequeathed.push_back((cx.now + INHERITANCE_TIME, registers));
            }
            return;
        }
        let mut own = self.own.registers().clone();
        for (place, register) in decode(entry) {
            merge(&mut own, place, register);
        }
        if let Err(error) = self.own.publish(cx, own) {
            warn(cx, "the bans of a departed member cannot be taken over", &error);
        }
    }

    /// Forgets which entries hosts saw of a removed member. When it returns, all its entries are
    /// new to hosts.
    pub(crate) fn on_removed(&mut self, id: &MemberId) {
        if let Some(hidden) = self.in_force.get_mut(id.as_str()) {
            hidden.seen = Arc::default();
        }
    }

    /// Computes the bans in force, after registers have changed or ended, or their publisher is
    /// gone.
    pub(crate) fn on_changed(&mut self, cx: &mut Context) {
        self.others = merged(self.bequeathed.iter().flat_map(|(_, registers)| registers), cx.now);
        for (place, register) in of_others(cx).flat_map(|(_, registers)| registers) {
            merge(&mut self.others, place, register);
        }
        let mut next: HashMap<String, Hidden> = HashMap::default();
        self.has_heartbeats = false;
        let mut first_end = Time::NEVER;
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
