//! Bans as registers: which version of a ban counts, and how a member publishes its own.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::time::Duration;

use prost::Message;

use crate::model::keys::RESERVED_VALUE;
use crate::store::entries::entry::Entry;
use crate::time::Time;
use crate::wire::proto::cluster_gossip as proto;

/// Origin of bans for expired heartbeats. No member has this id.
pub(super) const HEARTBEAT: &str = "";

/// Maximum size in bytes of lifted bans that are remembered. Half of the value is for the bans that
/// the host sets, and a quarter for inherited ones.
const LIFTED_BYTES_MAX: usize = RESERVED_VALUE / 4;

/// Approximate size in bytes of a register besides its texts: its numbers, and the tags and lengths
/// of protobuf.
const REGISTER_BYTES: usize = 40;

/// Maximum size in bytes of a reason, as of a member id.
const REASON_BYTES_MAX: usize = 255;

/// Name of a register: the banned member id, and the id of the member that set the ban.
pub(super) type Place = (String, String);

/// Order of the versions of a register. Of equal numbers the lifted one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    /// Generation of the life that set the ban. Its bans outrank those of its former lives. For a
    /// heartbeat, generation of the life that sent it.
    pub generation: u64,
    /// Raised with each ban and lift. For a heartbeat, its sequence number, or 0 if there was none.
    pub version: u64,
    pub lifted: bool,
}

/// A ban, or the notice that it was lifted.
#[derive(Clone, Debug)]
pub(super) struct Register {
    pub rank: Rank,
    /// Start of this state. Other members continue its age.
    pub since: Time,
    /// End of a ban with a duration; otherwise [`Time::NEVER`].
    pub until: Time,
    pub reason: String,
}

impl Register {
    /// A register without reason and duration.
    pub(super) fn new(rank: Rank, since: Time) -> Register {
        Register { rank, since, until: Time::NEVER, reason: String::new() }
    }

    /// Milliseconds until the end, if there is one. Rounded up, because 0 stands for none.
    pub(super) fn left_ms(&self, now: Time) -> Option<u64> {
        let left = self.until.as_micros().saturating_sub(now.as_micros());
        (self.until != Time::NEVER).then(|| left.div_ceil(1000))
    }
}

/// Whether a text may be a reason. Reasons appear in logs and terminals.
pub(super) fn is_reason(text: &str) -> bool {
    text.len() <= REASON_BYTES_MAX && !text.contains(char::is_control)
}

/// Lifts the bans whose duration is over. They keep their version, so that they outrank earlier
/// bans, and the next ban outranks them.
pub(super) fn lift_ended(registers: &mut Registers, now: Time) {
    for register in registers.values_mut().filter(|register| register.until <= now) {
        *register = Register::new(Rank { lifted: true, ..register.rank }, register.until);
    }
}

pub(super) type Registers = BTreeMap<Place, Register>;

/// The registers that ban an id, or did.
pub(super) fn of_id<'a>(
    registers: &'a Registers,
    id: &'a str,
) -> impl Iterator<Item = (&'a Place, &'a Register)> {
    registers.range((id.to_owned(), String::new())..).take_while(move |(place, _)| place.0 == id)
}

/// Keeps the higher rank; on a tie, the earlier start and end.
pub(super) fn merge(all: &mut Registers, place: Place, new: Register) {
    let slot = all.entry(place).or_insert_with(|| new.clone());
    match new.rank.cmp(&slot.rank) {
        Ordering::Greater => *slot = new,
        Ordering::Equal => {
            slot.since = slot.since.min(new.since);
            slot.until = slot.until.min(new.until);
        }
        Ordering::Less => {}
    }
}

/// The registers that a member publishes. A value that does not decode counts as empty.
pub(super) fn decode(entry: &Entry) -> Registers {
    let mut registers = Registers::default();
    for ban in proto::Bans::decode(entry.value()).unwrap_or_default().bans {
        if !ban.id.is_empty() && ban.version < 1 << 63 && ban.generation < 1 << 63 {
            let rank =
                Rank { generation: ban.generation, version: ban.version, lifted: ban.lifted };
            let written = entry.head().written();
            let mut register = Register::new(rank, written.back(Duration::from_millis(ban.age_ms)));
            if ban.left_ms > 0 {
                register.until = written + Duration::from_millis(ban.left_ms);
            }
            if is_reason(&ban.reason) {
                register.reason = ban.reason;
            }
            merge(&mut registers, (ban.id, ban.origin), register);
        }
    }
    registers
}

/// The value that publishes the registers. Call [`lift_ended`] first.
pub(super) fn encode(now: Time, registers: &Registers) -> Vec<u8> {
    let ban = |((id, origin), register): (&Place, &Register)| proto::Ban {
        id: id.clone(),
        origin: origin.clone(),
        version: register.rank.version,
        lifted: register.rank.lifted,
        generation: register.rank.generation,
        // Only lifted bans are forgotten by age.
        age_ms: if register.rank.lifted { now.millis_since(register.since) } else { 0 },
        reason: register.reason.clone(),
        left_ms: register.left_ms(now).unwrap_or(0),
    };
    proto::Bans { bans: registers.iter().map(ban).collect() }.encode_to_vec()
}

/// Approximate size in bytes of an encoded register.
pub(super) fn bytes_of(place: &Place, register: &Register) -> usize {
    place.0.len() + place.1.len() + register.reason.len() + REGISTER_BYTES
}

/// Approximate size in bytes of the registers for which `count` holds.
pub(super) fn size(registers: &Registers, count: impl Fn(&Register) -> bool) -> usize {
    let counted = registers.iter().filter(|(_, register)| count(register));
    counted.map(|(place, register)| bytes_of(place, register)).sum()
}

/// Removes the oldest lifted bans until at most `max` are left and [`LIFTED_BYTES_MAX`] is met.
pub(super) fn evict_lifted(registers: &mut Registers, max: usize) {
    // Lifted bans for heartbeats end with the next heartbeat.
    let all =
        registers.iter().filter(|(place, register)| register.rank.lifted && place.1 != HEARTBEAT);
    let mut lifted: Vec<(Time, Place)> =
        all.map(|(place, register)| (register.since, place.clone())).collect();
    lifted.sort();
    let mut bytes = size(registers, |register| register.rank.lifted);
    for (i, (_, place)) in lifted.iter().enumerate() {
        if lifted.len() - i <= max && bytes <= LIFTED_BYTES_MAX {
            break;
        }
        bytes -= registers.remove(place).map_or(0, |register| bytes_of(place, &register));
    }
}
