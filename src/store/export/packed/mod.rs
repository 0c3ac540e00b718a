//! Events, entries and members as packed bytes for bindings, because reading them is faster than
//! calling accessors.
//!
//! A record has a head of fixed fields, little-endian, followed by texts. [`layout`] lists them,
//! and `docs/protocol/packed.md` says what they hold. Called by the C ABI; takes no lock.

pub mod layout;

use std::collections::HashSet;

use self::layout::{HEAD_SIZE, Record};
use crate::model::LifeId;
use crate::model::event::kind;
use crate::store::entries::entry::EntryView;
use crate::store::events::{Event, TopologyChange};
use crate::store::members::MemberView;
use crate::time::Time;
use crate::wire::value::{self, Plain};

/// Bytes that are reserved at first for the texts of each record. Enough for an id, a key and a
/// small value, so that most lists need one allocation.
const TEXTS_RESERVED: usize = 128;

/// Records have a multiple of this size in bytes, so that numbers of 64 bits stay aligned.
const ALIGNMENT: usize = size_of::<u64>();

/// Packs events; ages count up to the time at which each was taken. Returns `None` if there is no
/// memory for them.
pub fn pack_events(events: &[Event]) -> Option<Vec<u8>> {
    // The members of a topology take memory of their own, so they are packed first.
    let topologies: Vec<Option<Vec<u8>>> = events
        .iter()
        .filter_map(|event| Some(pack_members_of(event.topology.as_ref()?, event.taken_at)))
        .collect();
    if topologies.iter().any(Option::is_none) {
        return None;
    }
    let mut topologies = topologies.iter().flatten();
    pack(events, |event, out| {
        let mut record = Record {
            kind: event.kind,
            tag: event.tag,
            node: event.node,
            sub: event.sub,
            conflated: event.conflated,
            ..Record::default()
        };
        let mut about = None;
        if let Some(view) = &event.entry {
            // A removal from a view has the last value.
            let is_in_view = event.kind & kind::ENTRIES != 0 && event.code != 0;
            record.entry(view, event.kind == kind::ENTRY_DELETED && !is_in_view);
            if is_in_view {
                record.code = event.code;
            }
        } else if let Some(view) = &event.member {
            if event.kind & kind::MEMBERS != 0 {
                record.member(view, event.taken_at);
                about = Some(view);
            } else {
                record.of_member(view);
            }
        }
        if let Some(text) = &event.text {
            record.text = text.as_bytes();
            record.code = event.code;
        }
        if let Some(target) = &event.target {
            record.key = target.as_bytes();
        }
        if let Some(change) = &event.topology {
            record.topology(change, topologies.next().map_or(&[], Vec::as_slice));
        }
        match about {
            Some(view) => record.put_member(view, out),
            None => record.put(out),
        }
    })
}

/// Packs a topology as one record, like that of its event. Returns `None` as [`pack_events`] does.
pub fn pack_topology(change: &TopologyChange, now: Time) -> Option<Vec<u8>> {
    let members = pack_members_of(change, now)?;
    let hash = change.topology.hash_text();
    pack(std::slice::from_ref(change), |change, out| {
        let text = hash.as_bytes();
        let mut record = Record { kind: kind::TOPOLOGY, text, ..Record::default() };
        record.topology(change, &members);
        record.put(out)
    })
}

/// Packs the members of a topology. Their kind says what has happened to them.
fn pack_members_of(change: &TopologyChange, now: Time) -> Option<Vec<u8>> {
    let joined = change.topology.beyond(&change.before);
    let joined: HashSet<LifeId> = joined.iter().map(|member| member.life.nonce).collect();
    let present = change.topology.members.iter().map(|member| {
        (if joined.contains(&member.life.nonce) { kind::MEMBER_JOINED } else { 0 }, member.clone())
    });
    let left = change.before.beyond(&change.topology).into_iter();
    let banned = change.topology.banned.iter().cloned();
    let all: Vec<(u32, MemberView)> = present
        .chain(left.map(|member| (kind::MEMBER_LEFT, member)))
        .chain(banned.map(|member| (kind::MEMBER_BANNED, member)))
        .collect();
    pack(&all, |(kind, member), out| {
        let mut record = Record { kind: *kind, ..Record::default() };
        record.member(member, now);
        record.put_member(member, out)
    })
}

/// Packs entries; ages count up to the time at which each was read. Returns `None` as
/// [`pack_events`] does.
pub fn pack_entries(entries: &[EntryView]) -> Option<Vec<u8>> {
    pack(entries, |view, out| {
        let mut record = Record::default();
        record.entry(view, false);
        record.put(out)
    })
}

/// Packs members; ages count up to `now`. Returns `None` as [`pack_events`] does.
pub fn pack_members(members: &[MemberView], now: Time) -> Option<Vec<u8>> {
    pack(members, |view, out| {
        let mut record = Record::default();
        record.member(view, now);
        record.put_member(view, out)
    })
}

fn pack<T>(list: &[T], mut put: impl FnMut(&T, &mut Vec<u8>) -> Option<()>) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    reserve(&mut out, list.len() * (HEAD_SIZE + TEXTS_RESERVED))?;
    for item in list {
        put(item, &mut out)?;
    }
    Some(out)
}

/// Makes room for more bytes. Users choose the size of values, so a lack of memory must not abort
/// the host.
fn reserve(out: &mut Vec<u8>, more: usize) -> Option<()> {
    // Growing in steps asks for up to twice the memory, which may be too much.
    out.try_reserve(more).or_else(|_| out.try_reserve_exact(more)).ok()
}

impl<'a> Record<'a> {
    fn entry(&mut self, view: &'a EntryView, deleted: bool) {
        let entry = &view.entry;
        let head = entry.head();
        let deleted = deleted || head.deleted;
        self.status = view.status.code();
        self.seq = head.seq;
        self.generation = head.life.generation;
        self.age_ms = view.read_at.millis_since(head.received).cast_signed();
        self.member = head.life.id.as_str().as_bytes();
        self.code = i32::from(view.gap);
        let key = entry.key_with_nul();
        self.key = &key[..key.len() - 1];
        let type_url = entry.type_url();
        if !deleted {
            self.type_url = type_url.as_bytes();
            self.value = entry.value();
        }
        let plain = value::read(type_url, entry.value(), deleted);
        self.value_kind = plain.kind() as u32;
        match plain {
            Plain::Text(text) => {
                self.number = text.len() as i64;
                self.plain_off = value::text_offset(entry.value(), text) as u32;
            }
            Plain::Bool(b) => self.number = i64::from(b),
            Plain::Int(n) => self.number = n,
            Plain::Double(d) => self.number = d.to_bits() as i64,
            Plain::None | Plain::Bytes(_) | Plain::Json(_) | Plain::Message => {}
        }
    }

    /// `members`: the packed members.
    fn topology(&mut self, change: &TopologyChange, members: &'a [u8]) {
        self.seq = change.topology.version;
        self.number = change.topology.hash.cast_signed();
        self.code = i32::try_from(change.topology.members.len()).unwrap_or(i32::MAX);
        self.value = members;
    }

    /// Sets the fields that identify a member.
    fn of_member(&mut self, view: &'a MemberView) {
        self.status = view.status.code();
        self.generation = view.life.generation;
        self.member = view.life.id.as_str().as_bytes();
    }

    /// Sets the fields of a member, except those of [`Record::put_member`].
    fn member(&mut self, view: &'a MemberView, now: Time) {
        self.of_member(view);
        self.age_ms = now.millis_since(view.since).cast_signed();
        self.number = view.rtt_us.map_or(-1, i64::from);
        self.code = i32::from(view.is_self);
        self.key = view.name.as_bytes();
    }

    /// Appends the record with the address and the tags of a member, which it must format first.
    fn put_member(self, view: &MemberView, out: &mut Vec<u8>) -> Option<()> {
        let mut tags = String::new();
        for (name, value) in view.tags.iter() {
            for (text, end) in [(name, '='), (value, '\n')] {
                // One line for each tag, even if a member's tag contains a line break.
                tags.extend(text.chars().map(|c| if c == '\n' { ' ' } else { c }));
                tags.push(end);
            }
        }
        let address = view.address.to_string();
        Record { text: address.as_bytes(), value: tags.as_bytes(), ..self }.put(out)
    }

    /// Appends the record. Returns `None` without memory for it.
    fn put(&mut self, out: &mut Vec<u8>) -> Option<()> {
        let texts = self.measure();
        let len = HEAD_SIZE + texts.iter().map(|t| t.len()).sum::<usize>();
        let size = len.next_multiple_of(ALIGNMENT);
        // The store's limits keep all lengths far below 4 GiB.
        let Ok(size_field) = u32::try_from(size) else { return Some(()) };
        (self.size, self.head) = (size_field, HEAD_SIZE as u32);

        reserve(out, size)?;
        out.extend_from_slice(&self.head_bytes());
        texts.iter().for_each(|text| out.extend_from_slice(text));
        out.resize(out.len() + size - len, 0);
        Some(())
    }
}

#[cfg(test)]
mod tests;
