//! Reads a protobuf message without its schema: as *records*, each a field number with a content.

use crate::wire::codec::{Decoded, Malformed, Reader};

/// Nested groups deeper than this are malformed, as in other decoders.
const GROUPS_MAX: u32 = 100;

/// The content of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content<'a> {
    /// An integer, boolean or enumeration.
    Varint(u64),
    /// A number of 8 bytes.
    Fixed64(u64),
    /// A number of 4 bytes.
    Fixed32(u32),
    /// A text, bytes, a message, or packed numbers.
    Bytes(&'a [u8]),
    /// A message between two marks.
    Group(&'a [u8]),
}

/// The records of a message, in order. Malformed bytes give one error, and end the iteration.
pub(super) fn records(message: &[u8]) -> impl Iterator<Item = Decoded<(u32, Content<'_>)>> {
    let mut reader = Reader::new(message);
    std::iter::from_fn(move || {
        if reader.is_empty() {
            return None;
        }
        let record = record(&mut reader, GROUPS_MAX)
            .and_then(|(number, content)| Ok((number, content.ok_or(Malformed)?)));
        if record.is_err() {
            reader = Reader::new(&[]);
        }
        Some(record)
    })
}

/// The next record; its content is `None` at the end of a group.
fn record<'a>(reader: &mut Reader<'a>, groups: u32) -> Decoded<(u32, Option<Content<'a>>)> {
    let tag = u32::try_from(reader.varint()?).map_err(|_| Malformed)?;
    let number = tag >> 3;
    if number == 0 {
        return Err(Malformed);
    }
    let content = match tag & 7 {
        0 => Content::Varint(reader.varint()?),
        1 => Content::Fixed64(reader.u64()?),
        2 => {
            let len = reader.count(usize::MAX)?;
            Content::Bytes(reader.bytes(len)?)
        }
        3 => Content::Group(group(reader, number, groups.checked_sub(1).ok_or(Malformed)?)?),
        4 => return Ok((number, None)),
        5 => Content::Fixed32(reader.u32()?),
        _ => return Err(Malformed),
    };
    Ok((number, Some(content)))
}

/// Reads to the end of the group `number`. Returns the bytes before its last mark.
fn group<'a>(reader: &mut Reader<'a>, number: u32, groups: u32) -> Decoded<&'a [u8]> {
    let mut start = *reader;
    loop {
        let len = start.len() - reader.len();
        if let (end, None) = record(reader, groups)? {
            return if end == number { start.bytes(len) } else { Err(Malformed) };
        }
    }
}
