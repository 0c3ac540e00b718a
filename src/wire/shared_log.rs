//! A log of shared values as bytes: magic, format version, and frames. The first frame has the
//! cluster name, and each further frame has one record.
//!
//! docs/protocol/shared.md describes the format. Every later release must read it.

use prost::Message;

use crate::wire::shared_file::{Record, Unreadable};

const MAGIC: &[u8] = b"cluster-gossip shared log\n";

/// The format version that this release writes.
pub const VERSION: u32 = 1;

/// The complete frames in some bytes of a log.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Frames {
    /// The cluster name, if the bytes began with a complete header.
    pub cluster: Option<String>,
    /// The versions, in the order in which they were appended.
    pub records: Vec<Record>,
    /// Number of bytes that were decoded. The rest is torn, or is still being written.
    pub length: usize,
}

/// The bytes with which a log starts.
pub fn header(cluster: &str) -> Vec<u8> {
    let mut bytes = [MAGIC, &VERSION.to_le_bytes()].concat();
    put_frame(&mut bytes, cluster.as_bytes());
    bytes
}

/// The frames of these records.
pub fn encode(records: &[Record]) -> Vec<u8> {
    let mut bytes = Vec::new();
    records.iter().for_each(|record| put_frame(&mut bytes, &record.encode_to_vec()));
    bytes
}

/// The length has its own checksum. Otherwise a damaged length would look like a torn frame, and
/// hide all later frames.
fn put_frame(bytes: &mut Vec<u8>, body: &[u8]) {
    let length = u32::try_from(body.len()).expect("max_value_size is below 4 GiB").to_le_bytes();
    for part in [&length, body] {
        bytes.extend_from_slice(part);
        bytes.extend_from_slice(&crc32fast::hash(part).to_le_bytes());
    }
}

/// A power failure can leave zeros in place of the bytes that were not synced.
fn is_unwritten(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

/// Some bytes, and the bytes that follow them. `None` if the log ends within the first.
type Split<'a> = Result<Option<(&'a [u8], &'a [u8])>, Unreadable>;

fn split_checked(bytes: &[u8], length: usize) -> Split<'_> {
    let Some((part, after)) = bytes.split_at_checked(length) else { return Ok(None) };
    let Some((checksum, rest)) = after.split_first_chunk() else { return Ok(None) };
    if crc32fast::hash(part) == u32::from_le_bytes(*checksum) {
        Ok(Some((part, rest)))
    } else if checksum.ends_with(&[0]) && is_unwritten(rest) {
        Ok(None)
    } else {
        Err(Unreadable::Corrupt)
    }
}

fn split_frame(bytes: &[u8]) -> Split<'_> {
    let Some((length, rest)) = split_checked(bytes, size_of::<u32>())? else { return Ok(None) };
    let length = u32::from_le_bytes(length.try_into().expect("the part has four bytes"));
    split_checked(rest, length as usize)
}

fn split_header(bytes: &[u8]) -> Split<'_> {
    if MAGIC.starts_with(bytes) || is_unwritten(bytes) {
        return Ok(None);
    }
    let rest = bytes.strip_prefix(MAGIC).ok_or(Unreadable::Corrupt)?;
    let Some((version, rest)) = rest.split_first_chunk() else { return Ok(None) };
    match u32::from_le_bytes(*version) {
        VERSION => split_frame(rest),
        other => Err(Unreadable::Version(other)),
    }
}

/// Decodes a log from its start, or from the end of a frame.
pub fn decode(bytes: &[u8], is_start: bool) -> Result<Frames, Unreadable> {
    let (mut frames, mut rest) = (Frames::default(), bytes);
    if is_start {
        let Some((name, after)) = split_header(bytes)? else { return Ok(frames) };
        frames.cluster = Some(String::from_utf8(name.to_vec()).or(Err(Unreadable::Corrupt))?);
        rest = after;
    }
    while let Some((body, after)) = split_frame(rest)? {
        let record = Record::decode(body).ok().filter(Record::is_valid);
        frames.records.push(record.ok_or(Unreadable::Corrupt)?);
        rest = after;
    }
    frames.length = bytes.len() - rest.len();
    Ok(frames)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log() -> (Vec<Record>, Vec<u8>) {
        let record =
            |key: &str| Record { key: key.into(), writer_id: "a".into(), ..Record::default() };
        let records = vec![record("first"), record("second")];
        let bytes = [header("shop"), encode(&records)].concat();
        (records, bytes)
    }

    #[test]
    fn torn_log_has_a_prefix_of_its_records_and_continues_there() {
        let (records, bytes) = log();
        for end in 0..=bytes.len() {
            let mut frames = decode(&bytes[..end], true).unwrap();
            let rest = decode(&bytes[frames.length..], frames.length == 0).unwrap();
            frames.records.extend(rest.records);
            assert_eq!(frames.records, records, "cut at {end}");
        }
    }

    #[test]
    fn zeros_after_a_power_failure_are_no_damage() {
        let (records, bytes) = log();
        for end in [0].into_iter().chain(header("shop").len()..bytes.len()) {
            let zeroed = [&bytes[..end], &[0; 200]].concat();
            assert!(records.starts_with(&decode(&zeroed, true).unwrap().records), "from {end}");
        }
    }

    #[test]
    fn every_bit_flip_is_detected() {
        let (_, bytes) = log();
        for bit in 0..bytes.len() * 8 {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(decode(&flipped, true).is_err(), "bit {bit}");
        }
    }
}
