//! Frames that carry one larger frame in several datagrams, and request its lost fragments.

use std::ops::Range;

use super::{Decoded, Malformed, Put, Reader};

/// Maximum size in bytes of a fragmented frame: a 16 KiB value with the longest key and type URL.
/// Fragments are sent in one burst, so this is about TCP's initial window (RFC 6928).
pub const FRAGMENTED_MAX: usize = 17 << 10;

/// Maximum number of fragments of a frame: one for each bit of [`FragmentNack::missing`].
pub const FRAGMENTS_MAX: usize = u64::BITS as usize;

/// Maximum size in bytes of a fragment's header, for delays of up to 16 s.
pub const FRAGMENT_HEAD: usize = 11;

/// Body of `FRAGMENT`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fragment<'a> {
    /// Checksum of the fragmented frame, which also identifies it.
    pub id: u32,
    /// Size of the fragmented frame in bytes.
    pub size: u16,
    /// Number of its fragments.
    pub count: u8,
    /// Position of this fragment, from 0.
    pub index: u8,
    /// Number of retransmission rounds so far.
    pub round: u8,
    /// Time in ms since the first transmission, by which the frame's entries have aged.
    pub delay_ms: u16,
    /// The bytes at [`Fragment::span`]. Empty in a poll, which requests a `FRAGMENT_NACK`.
    pub bytes: &'a [u8],
}

impl<'a> Fragment<'a> {
    /// The position of this fragment's bytes. All fragments but the last have the same size.
    pub fn span(&self) -> Range<usize> {
        let (size, index) = (usize::from(self.size), usize::from(self.index));
        let step = size.div_ceil(self.count.into());
        (index * step).min(size)..((index + 1) * step).min(size)
    }

    pub(super) fn read(r: &mut Reader<'a>) -> Decoded<Fragment<'a>> {
        let (id, size, count, index, round) = (r.u32()?, r.u16()?, r.u8()?, r.u8()?, r.u8()?);
        let delay_ms = u16::try_from(r.varint()?).map_err(|_| Malformed)?;
        let bytes = r.bytes(r.len())?;
        let fragment = Fragment { id, size, count, index, round, delay_ms, bytes };
        let is_valid = usize::from(size) <= FRAGMENTED_MAX
            && usize::from(count) <= FRAGMENTS_MAX
            && index < count
            && (bytes.is_empty() || bytes.len() == fragment.span().len());
        is_valid.then_some(fragment).ok_or(Malformed)
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.id.to_le_bytes());
        out.extend_from_slice(&self.size.to_le_bytes());
        out.extend_from_slice(&[self.count, self.index, self.round]);
        out.put_varint(self.delay_ms.into());
        out.extend_from_slice(self.bytes);
    }
}

/// Body of `FRAGMENT_NACK`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FragmentNack {
    /// See [`Fragment::id`].
    pub id: u32,
    /// The highest [`Fragment::round`] that has arrived.
    pub round: u8,
    /// Bit n is set if fragment n is missing. 0: the frame is complete.
    pub missing: u64,
}

impl FragmentNack {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<FragmentNack> {
        Ok(FragmentNack { id: r.u32()?, round: r.u8()?, missing: r.varint()? })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.id.to_le_bytes());
        out.push(self.round);
        out.put_varint(self.missing);
    }
}
