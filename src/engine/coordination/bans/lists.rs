//! The ban lists of other members, and the bans that no present member publishes any more.
//!
//! The entries of a departed member are removed sooner or later, and at once when it restarts. So
//! each node keeps its bans as *orphans* until a present member publishes them.

use std::collections::BTreeMap;

use crate::engine::context::Context;
use crate::engine::coordination::bans::registers::{Place, Register, Registers, decode, size};
use crate::error::Status;
use crate::model::LifeId;
use crate::model::keys::{RESERVED_VALUE, key};
use crate::store::entries::entry::Entry;
use crate::time::Time;

/// Size in bytes of orphans above which no further list is kept: as much as four successors can
/// publish.
pub(super) const ORPHAN_BYTES_MAX: usize = 4 * RESERVED_VALUE;

/// The decoded entry `cluster:banned` of one member.
#[derive(Debug)]
struct List {
    entry: Entry,
    registers: Registers,
    is_present: bool,
}

/// Registers of one departed member that wait for a successor.
#[derive(Debug)]
pub(super) struct Orphans {
    pub since: Time,
    pub registers: Registers,
}

/// What other members publish, or have published.
#[derive(Debug, Default)]
pub(super) struct Lists {
    lists: BTreeMap<LifeId, List>,
    /// The oldest first.
    pub orphans: Vec<Orphans>,
}

fn is_present(cx: &Context, life: LifeId) -> bool {
    cx.members.get(life).is_some_and(|member| member.is_present())
}

impl Lists {
    /// Whether a publisher has departed, returned or been removed since [`Lists::read`].
    pub(super) fn has_publisher_changed(&self, cx: &Context) -> bool {
        let has_changed = |(life, list): (&LifeId, &List)| {
            !cx.members.contains(*life) || is_present(cx, *life) != list.is_present
        };
        self.lists.iter().any(has_changed)
    }

    /// Reads the lists that have changed, and keeps those of departed members as orphans.
    pub(super) fn read(&mut self, cx: &mut Context) {
        let mut former = std::mem::take(&mut self.lists);
        for view in cx.store.get(cx.now, None, key::BANNED, true) {
            let (life, entry) = (view.entry.head().life.nonce, view.entry);
            if life == cx.me() || !cx.members.contains(life) {
                continue;
            }
            // The notice of a departure can overtake the last list, which is then new here.
            let (registers, is_new_or_present) = match former.remove(&life) {
                Some(list) if list.entry.same(&entry) => (list.registers, list.is_present),
                _ => (decode(&entry), true),
            };
            let is_present = is_present(cx, life);
            if is_new_or_present && !is_present {
                self.add_orphans(cx, registers.clone());
            }
            self.lists.insert(life, List { entry, registers, is_present });
        }
        for (life, list) in former {
            // A present member without a list has withdrawn it.
            if list.is_present && !is_present(cx, life) {
                self.add_orphans(cx, list.registers);
            }
        }
    }

    pub(super) fn add_orphans(&mut self, cx: &mut Context, registers: Registers) {
        if self.orphan_bytes() < ORPHAN_BYTES_MAX {
            return self.orphans.push(Orphans { since: cx.now, registers });
        }
        cx.warn("bans", Status::Limit, || {
            format!(
                "{} bans of a departed member are not taken over, because more than \
                 {ORPHAN_BYTES_MAX} bytes of bans already wait for a successor; lift some bans",
                registers.len()
            )
        });
    }

    pub(super) fn orphan_bytes(&self) -> usize {
        self.orphans.iter().map(|orphans| size(&orphans.registers, |_| true)).sum()
    }

    /// Drops the orphans that this node or a present member publishes, and those that fail `keep`.
    pub(super) fn settle(&mut self, own: &Registers, keep: impl Fn(&Place, &Register) -> bool) {
        let present = self.lists.values().filter(|list| list.is_present);
        let published: Vec<&Registers> = present.map(|list| &list.registers).chain([own]).collect();
        self.orphans.retain_mut(|orphans| {
            orphans.registers.retain(|place, orphan| {
                let covers = |list: &&Registers| {
                    list.get(place).is_some_and(|register| register.rank >= orphan.rank)
                };
                !published.iter().any(covers) && keep(place, orphan)
            });
            !orphans.registers.is_empty()
        });
    }

    /// The lists that are stored here, and whether each publisher is present.
    pub(super) fn stored(&self) -> impl Iterator<Item = (&Registers, bool)> {
        self.lists.values().map(|list| (&list.registers, list.is_present))
    }

    /// All versions of all registers, orphans included.
    pub(super) fn registers(&self) -> impl Iterator<Item = (&Place, &Register)> {
        let orphans = self.orphans.iter().map(|orphans| &orphans.registers);
        self.lists.values().map(|list| &list.registers).chain(orphans).flatten()
    }
}
