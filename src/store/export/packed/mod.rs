//! Events, entries and members as packed bytes for bindings, because reading them is faster than
//! calling accessors.
//!
//! `docs/protocol/packed.md` has the format: records with a head of fixed fields, little-endian,
//! followed by texts. New fields are appended to the head, so that older readers skip them. Called
//! by the C ABI; takes no lock.

use std::collections::HashSet;

use crate::model::LifeId;
use crate::model::event::kind;
use crate::store::entries::entry::EntryView;
use crate::store::events::{Event, TopologyChange};
use crate::store::members::MemberView;
use crate::time::Time;
use crate::wire::value::{self, Plain};

/// Size of a record's head in bytes.
const HEAD: usize = 112;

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
    pack(events, |event| {
        let mut record = Record {
            kind: event.kind,
            tag: event.tag,
            node: event.node,
            sub: event.sub,
            conflated: event.conflated,
            ..Record::default()
        };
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
        record
    })
}

/// Packs a topology as one record, like that of its event. Returns `None` as [`pack_events`] does.
pub fn pack_topology(change: &TopologyChange, now: Time) -> Option<Vec<u8>> {
    let members = pack_members_of(change, now)?;
    let hash = change.topology.hash_text();
    pack(std::slice::from_ref(change), |change| {
        let text = hash.as_bytes();
        let mut record = Record { kind: kind::TOPOLOGY, text, ..Record::default() };
        record.topology(change, &members);
        record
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
    pack(&all, |(kind, member)| {
        let mut record = Record { kind: *kind, ..Record::default() };
        record.member(member, now);
        record
    })
}

/// Packs entries; ages count up to the time at which each was read. Returns `None` as
/// [`pack_events`] does.
pub fn pack_entries(entries: &[EntryView]) -> Option<Vec<u8>> {
    pack(entries, |view| {
        let mut record = Record::default();
        record.entry(view, false);
        record
    })
}

/// Packs members; ages count up to `now`. Returns `None` as [`pack_events`] does.
pub fn pack_members(members: &[MemberView], now: Time) -> Option<Vec<u8>> {
    pack(members, |view| {
        let mut record = Record::default();
        record.member(view, now);
        record
    })
}

fn pack<'a, T>(list: &'a [T], mut read: impl FnMut(&'a T) -> Record<'a>) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    // Enough for keys, ids and small values.
    reserve(&mut out, list.len() * (HEAD + 128))?;
    for item in list {
        read(item).put(&mut out)?;
    }
    Some(out)
}

/// Makes room for more bytes. Users choose the size of values, so a lack of memory must not abort
/// the host.
fn reserve(out: &mut Vec<u8>, more: usize) -> Option<()> {
    // Growing in steps asks for up to twice the memory, which may be too much.
    out.try_reserve(more).or_else(|_| out.try_reserve_exact(more)).ok()
}

/// One record; the fields are those of `docs/protocol/packed.md`.
#[derive(Default)]
struct Record<'a> {
    kind: u32,
    status: i32,
    tag: u64,
    node: u64,
    sub: u64,
    conflated: u64,
    seq: u64,
    generation: u64,
    age_ms: i64,
    number: i64,
    code: i32,
    value_kind: u32,
    plain_off: usize,
    member: &'a [u8],
    key: &'a [u8],
    type_url: &'a [u8],
    value: &'a [u8],
    text: &'a [u8],
    /// Address and tags of a member, which take the place of text and value.
    member_texts: Option<Box<(String, String)>>,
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
        if !deleted {
            self.type_url = entry.type_url().as_bytes();
            self.value = entry.value();
        }
        let plain = value::read(entry.type_url(), entry.value(), deleted);
        self.value_kind = plain.kind() as u32;
        match plain {
            Plain::Text(text) => {
                self.number = text.len() as i64;
                self.plain_off = value::text_offset(entry.value(), text);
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

    fn member(&mut self, view: &'a MemberView, now: Time) {
        self.of_member(view);
        self.age_ms = now.millis_since(view.since).cast_signed();
        self.number = view.rtt_us.map_or(-1, i64::from);
        self.code = i32::from(view.is_self);
        self.key = view.name.as_bytes();
        let mut tags = String::new();
        for (name, value) in view.tags.iter() {
            for (text, end) in [(name, '='), (value, '\n')] {
                // One line for each tag, even if a member's tag contains a line break.
                tags.extend(text.chars().map(|c| if c == '\n' { ' ' } else { c }));
                tags.push(end);
            }
        }
        self.member_texts = Some(Box::new((view.address.to_string(), tags)));
    }

    /// Appends the record. Returns `None` without memory for it.
    fn put(&self, out: &mut Vec<u8>) -> Option<()> {
        let (text, value) = match &self.member_texts {
            Some(texts) => (texts.0.as_bytes(), texts.1.as_bytes()),
            None => (self.text, self.value),
        };
        let texts = [self.member, self.key, self.type_url, value, text];
        let len = HEAD + texts.iter().map(|t| t.len()).sum::<usize>();
        let size = len.next_multiple_of(8);
        // The store's limits keep all lengths far below 4 GiB.
        let Ok(size_field) = u32::try_from(size) else { return Some(()) };
        let len_of = |text: &[u8]| (text.len() as u32).to_le_bytes();

        let mut head = [0; HEAD];
        let mut at = 0;
        let mut field = |bytes: &[u8]| {
            head[at..at + bytes.len()].copy_from_slice(bytes);
            at += bytes.len();
        };
        field(&size_field.to_le_bytes());
        field(&(HEAD as u32).to_le_bytes());
        field(&self.kind.to_le_bytes());
        field(&self.status.to_le_bytes());
        field(&self.tag.to_le_bytes());
        field(&self.node.to_le_bytes());
        field(&self.sub.to_le_bytes());
        field(&self.conflated.to_le_bytes());
        field(&self.seq.to_le_bytes());
        field(&self.generation.to_le_bytes());
        field(&self.age_ms.to_le_bytes());
        field(&self.number.to_le_bytes());
        field(&self.code.to_le_bytes());
        field(&self.value_kind.to_le_bytes());
        texts.iter().for_each(|text| field(&len_of(text)));
        field(&(self.plain_off as u32).to_le_bytes());

        reserve(out, size)?;
        out.extend_from_slice(&head);
        texts.iter().for_each(|text| out.extend_from_slice(text));
        out.resize(out.len() + size - len, 0);
        Some(())
    }
}

#[cfg(test)]
mod tests;
