//! The frame with which a member states which entries of an owner its hosts can read.

use super::{Decoded, Malformed, Put, Reader};

/// Body of `READABLE`. It concerns the entries of the receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Readable {
    /// The sender withholds nothing, at any number.
    pub is_whole: bool,
    /// The sender holds the numbers in (from, to], and hosts can read their entries.
    pub range: (u64, u64),
    /// Intervals (from, to] in that range whose entries it has not kept, ascending.
    pub refused: Vec<(u64, u64)>,
}

impl Readable {
    /// Maximum number of intervals. They fit the smallest datagram, however large the numbers are.
    pub const REFUSED_MAX: usize = 20;

    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Readable> {
        let (is_whole, from) = (r.u8()? & 1 != 0, r.varint()?);
        let count = r.count(Readable::REFUSED_MAX)?;
        let mut last = from;
        let mut next = || -> Decoded<u64> {
            last = last.checked_add(r.varint()?).ok_or(Malformed)?;
            Ok(last)
        };
        let refused = (0..count).map(|_| Ok((next()?, next()?))).collect::<Decoded<_>>()?;
        Ok(Readable { is_whole, range: (from, next()?), refused })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        let (mut last, to) = self.range;
        out.push(self.is_whole.into());
        out.put_varint(last);
        out.put_varint(self.refused.len() as u64);
        for number in self.refused.iter().flat_map(|(from, to)| [*from, *to]).chain([to]) {
            out.put_varint(number - std::mem::replace(&mut last, number));
        }
    }
}
