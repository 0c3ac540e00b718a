//! The registers that this node publishes.
//!
//! They are one entry, so each publication costs as much as all of them, here and at each member.
//! Changes of a long list are therefore published together. They count at this node at once.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::coordination::bans::registers::{
    Place, Register, Registers, bytes_of, encode, evict_lifted, lift_ended, size,
};
use crate::engine::membership::local;
use crate::engine::timers::Timer;
use crate::error::Result;
use crate::model::keys::{RESERVED_VALUE, key};
use crate::store::entries::writer::SetRequest;
use crate::time::Time;

pub(super) const TYPE_URL: &str = "type.googleapis.com/cluster_gossip.Bans";

/// Number of lifted bans that are remembered besides two for each member. The same bound as for the
/// claims of departed members, because each ban concerns one.
const LIFTED_SPARE: usize = 1024;

/// Number of registers that may be published for each change, so that n changes cost O(n) bytes. A
/// shorter list is published at once.
const REGISTERS_PER_CHANGE: usize = 16;

/// Time that a change waits for further ones, for each register of the list. About ten times what
/// its publication takes.
const DELAY_PER_REGISTER: Duration = Duration::from_micros(20);

/// This node's registers.
#[derive(Debug, Default)]
pub(super) struct Own {
    registers: Registers,
    /// Size in bytes of the registers that are not lifted.
    set_bytes: usize,
    /// Size in bytes of all registers, those included that were replaced since the publication.
    bytes: usize,
    /// Number of changes since the last publication.
    unpublished: usize,
    /// When these changes are published. `None` without any, and after a failed try.
    pub due: Option<Time>,
}

impl Own {
    /// All registers, published or not.
    pub(super) fn registers(&self) -> &Registers {
        &self.registers
    }

    /// Size in bytes that the registers which are not lifted would have with this one.
    pub(super) fn set_bytes_with(&self, place: &Place, register: &Register) -> usize {
        let counted = |r: &Register| if r.rank.lifted { 0 } else { bytes_of(place, r) };
        self.set_bytes + counted(register) - self.registers.get(place).map_or(0, counted)
    }

    /// Replaces some registers, and publishes them now or soon. On failure nothing changes.
    pub(super) fn change(&mut self, cx: &mut Context, changes: Registers) -> Result<()> {
        if !cx.is_staying() {
            // The store still accepts this key from a leaving node, for the handoff.
            cx.store.check_writable()?;
        }
        let unpublished = self.unpublished + changes.len();
        let bytes = self.bytes + size(&changes, |_| true);
        // The host must get the error of a publication that fails.
        let may_fail = bytes > RESERVED_VALUE || !cx.is_staying();
        if may_fail || unpublished * REGISTERS_PER_CHANGE > self.registers.len() {
            let mut registers = self.registers.clone();
            registers.extend(changes);
            return self.publish(cx, registers);
        }
        if self.unpublished == 0 {
            let delay = DELAY_PER_REGISTER * self.registers.len() as u32;
            cx.timers.hasten(Timer::Bans, *self.due.insert(cx.now + delay));
        }
        for (place, register) in changes {
            self.set_bytes = self.set_bytes_with(&place, &register);
            self.registers.insert(place, register);
        }
        (self.unpublished, self.bytes) = (unpublished, bytes);
        Ok(())
    }

    /// Whether the cached size matches the registers, and waiting changes are counted.
    pub(super) fn is_consistent(&self) -> bool {
        // The simulator calls this after each step, so a long list is not summed.
        let is_short = self.registers.len() <= 4 * REGISTERS_PER_CHANGE;
        (!is_short || self.set_bytes == size(&self.registers, |register| !register.rank.lifted))
            && (self.due.is_none() || self.unpublished > 0)
    }

    /// Publishes the changes that wait.
    pub(super) fn flush(&mut self, cx: &mut Context) -> Result<()> {
        self.due = None;
        if self.unpublished == 0 { Ok(()) } else { self.publish(cx, self.registers.clone()) }
    }

    /// Publishes these registers in place of the present ones. On failure they stay as they were,
    /// because a ban must not count at this node alone.
    pub(super) fn publish(&mut self, cx: &mut Context, mut registers: Registers) -> Result<()> {
        lift_ended(&mut registers, cx.now);
        evict_lifted(&mut registers, 2 * cx.members.len() + LIFTED_SPARE);
        let value = encode(cx.now, &registers);
        let request = (!registers.is_empty()).then(|| SetRequest::if_changed(TYPE_URL, &value));
        local::publish(cx, key::BANNED, request)?;
        let set_bytes = size(&registers, |register| !register.rank.lifted);
        *self = Own { set_bytes, bytes: size(&registers, |_| true), registers, ..Own::default() };
        Ok(())
    }
}
