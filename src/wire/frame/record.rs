//! The record: all that is known of one life, as it travels in packets.

use std::net::{IpAddr, SocketAddr};

use super::{Decoded, Malformed, Put, Reader, stage};
use crate::model::{
    Cause, Contact, JoinStage, KEYS_MAX, LifeId, MemberStatus, NAME_MAX, SealMode, Sealing,
    TAGS_MAX, Tags,
};

/// Generations and incarnations stay below this. Clocks in ms and counts of refutations never come
/// near, and a receiver must be able to exceed what it reads, so a higher value is malformed.
pub const COUNTER_LIMIT: u64 = 1 << 53;

/// What a sender knows about one life of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Member id.
    pub id: String,
    /// Counts the lives of this id; see [`crate::model::Life`].
    pub generation: u64,
    /// Names the life.
    pub nonce: LifeId,
    /// Raised only by the member itself, to refute a claim or to change its tags or address.
    pub incarnation: u64,
    /// Alive, or the claim that it is not.
    pub status: MemberStatus,
    /// Age of the claim in ms. Receivers continue it and never restart it.
    pub age_ms: u64,
    /// Address at which the member receives packets.
    pub address: SocketAddr,
    /// Lowest and highest wire version that the member reads.
    pub versions: (u8, u8),
    /// Tags of the member.
    pub tags: Tags,
    /// Reason, for a suspect or dead member.
    pub cause: Cause,
    /// First accuser of a suspect or dead member; 0 if unknown.
    pub accuser: LifeId,
    /// Name of the member for people; may be empty.
    pub name: String,
    /// How the member seals packets.
    pub sealing: Sealing,
    /// Whether the member is synced.
    pub stage: JoinStage,
}

impl Record {
    /// Whether the record states exactly this contact of its life.
    pub fn has_contact(&self, known: &Contact) -> bool {
        (known.life.generation, known.life.id.as_str()) == (self.generation, self.id.as_str())
            && (known.address, known.versions) == (self.address, self.versions)
            && *known.tags == self.tags
            && known.name.bytes().eq(self.name.bytes())
            && (known.sealing, known.stage) == (self.sealing, self.stage)
    }

    /// Appends the record to `out`, its length first, so that a later version can append fields.
    pub fn put(&self, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(&[0; 2]);
        out.put_text(&self.id);
        out.put_varint(self.generation);
        out.extend_from_slice(&self.nonce.to_le_bytes());
        out.put_varint(self.incarnation);
        out.push(self.status.code() as u8);
        out.put_varint(self.age_ms);
        out.put_address(self.address);
        out.extend_from_slice(&[self.versions.0, self.versions.1]);
        let staged = stage::to_tags(self.stage, &self.tags);
        let tags = staged.as_ref().unwrap_or(&self.tags);
        out.put_varint(tags.len() as u64);
        for (name, value) in tags {
            out.put_text(name);
            out.put_text(value);
        }
        if self.status.is_accused() {
            out.push(self.cause.code() as u8);
            out.extend_from_slice(&self.accuser.to_le_bytes());
        }
        let has_stage = self.stage != JoinStage::Synced && staged.is_none();
        let has_sealing = self.sealing != Sealing::default() || has_stage;
        if !self.name.is_empty() || has_sealing {
            out.put_text(&self.name);
        }
        if has_sealing {
            let keys = self.sealing.keys.as_slice();
            out.extend_from_slice(&[self.sealing.mode as u8, keys.len() as u8]);
            out.extend_from_slice(keys);
        }
        if has_stage {
            out.push(self.stage as u8);
        }
        let len = (out.len() - start - 2) as u16;
        out[start..start + 2].copy_from_slice(&len.to_le_bytes());
    }

    /// Reads one record and skips fields of later versions.
    pub fn read(r: &mut Reader<'_>) -> Decoded<Record> {
        let len = r.u16()?;
        let mut r = Reader::new(r.bytes(len.into())?);
        let mut record = Record {
            id: r.text()?.to_owned(),
            generation: read_counter(&mut r)?,
            nonce: r.life()?,
            incarnation: read_counter(&mut r)?,
            status: read_status(r.u8()?)?,
            age_ms: r.varint()?,
            address: r.address()?,
            versions: (r.u8()?, r.u8()?),
            tags: read_tags(&mut r)?,
            cause: Cause::None,
            accuser: LifeId::NONE,
            name: String::new(),
            sealing: Sealing::default(),
            stage: JoinStage::Synced,
        };
        if record.status.is_accused() {
            record.cause = Cause::from_code(r.u8()?);
            record.accuser = r.life()?;
        }
        if !r.is_empty() {
            record.name = read_name(&mut r)?;
        }
        if !r.is_empty() {
            record.sealing = read_sealing(&mut r)?;
        }
        record.stage = match r.is_empty() {
            true => stage::take_from_tags(&mut record.tags),
            false => stage::read(&mut r)?,
        };
        // Logs and reports show the id, like the name.
        if record.id.is_empty()
            || record.id.contains(char::is_control)
            || record.nonce == LifeId::NONE
            || !is_address_of_process(record.address)
        {
            return Err(Malformed);
        }
        Ok(record)
    }

    /// Reads records up to the end of the body.
    pub(super) fn read_all(r: &mut Reader<'_>) -> Decoded<Vec<Record>> {
        let mut records = Vec::new();
        while !r.is_empty() {
            records.push(Record::read(r)?);
        }
        Ok(records)
    }
}

/// Reads a generation or an incarnation.
pub(super) fn read_counter(r: &mut Reader<'_>) -> Decoded<u64> {
    r.varint().and_then(|value| if value < COUNTER_LIMIT { Ok(value) } else { Err(Malformed) })
}

/// Whether a packet to this address can reach one process.
fn is_address_of_process(address: SocketAddr) -> bool {
    let ip = address.ip().to_canonical();
    let is_broadcast = matches!(ip, IpAddr::V4(ip) if ip.is_broadcast());
    address.port() != 0 && !ip.is_unspecified() && !ip.is_multicast() && !is_broadcast
}

/// Reads a name. Logs and reports show it, so it is one short line.
fn read_name(r: &mut Reader<'_>) -> Decoded<String> {
    let name = r.text()?;
    if name.len() > NAME_MAX || name.chars().any(char::is_control) {
        return Err(Malformed);
    }
    Ok(name.to_owned())
}

/// Reads how a member seals. A mode of a later version seals all packets.
fn read_sealing(r: &mut Reader<'_>) -> Decoded<Sealing> {
    let mode = SealMode::ALL.get(usize::from(r.u8()?)).copied().unwrap_or(SealMode::Require);
    let count = r.count(KEYS_MAX)?;
    Ok(Sealing { mode, keys: r.bytes(count)?.iter().copied().collect() })
}

fn read_tags(r: &mut Reader<'_>) -> Decoded<Tags> {
    let mut tags = Tags::new();
    let mut bytes = 0;
    for _ in 0..r.count(TAGS_MAX)? {
        let (name, value) = (r.text()?, r.text()?);
        bytes += name.len() + value.len();
        if name.is_empty()
            || name.chars().chain(value.chars()).any(char::is_control)
            || bytes > TAGS_MAX
            || tags.insert(name.to_owned(), value.to_owned()).is_some()
        {
            return Err(Malformed);
        }
    }
    Ok(tags)
}

/// Reads a member's status from its number.
pub(super) fn read_status(byte: u8) -> Decoded<MemberStatus> {
    Ok(match byte {
        1 => MemberStatus::Alive,
        2 => MemberStatus::Suspect,
        3 => MemberStatus::Dead,
        4 => MemberStatus::Leaving,
        5 => MemberStatus::Left,
        6 => MemberStatus::Banned,
        _ => return Err(Malformed),
    })
}
