//! Frames compressed together, for messages on streams: LZ4, which is fast enough to be worth it on
//! any network.

use super::codec::{Decoded, Malformed, Put, Reader, VARINT_MAX};
use super::packet::put_frame;
use crate::collections::allocation;

/// Minimum size in bytes to compress. Smaller frames are not worth the time.
const COMPRESS_MIN: usize = 4 << 10;

/// Size in bytes of the sample that is compressed first, to see whether the rest is worth the time.
const SAMPLE: usize = 16 << 10;

/// Whether compression from `plain` to `packed` bytes saves more than an eighth.
fn is_worth_it(plain: usize, packed: usize) -> bool {
    packed + plain / 8 < plain
}

/// Compresses `plain` into the body of a frame; `None` if that saves too little, or if there is no
/// memory for it.
pub fn compress(plain: &[u8]) -> Option<Vec<u8>> {
    may_pay(plain).then(|| compress_all(plain))?
}

/// Like [`compress`], for one frame. A body whose sample does not compress is not copied.
pub(crate) fn compress_frame(kind: u8, body: &[u8]) -> Option<Vec<u8>> {
    if !may_pay(body) {
        return None;
    }
    let mut plain = allocation::with_capacity(1 + VARINT_MAX + body.len()).ok()?;
    put_frame(&mut plain, kind, body);
    compress_all(&plain)
}

/// Whether the size and a sample of `plain` justify compressing all of it.
fn may_pay(plain: &[u8]) -> bool {
    if plain.len() <= 2 * SAMPLE {
        return plain.len() >= COMPRESS_MIN;
    }
    is_worth_it(SAMPLE, lz4_flex::block::compress(&plain[..SAMPLE]).len())
}

fn compress_all(plain: &[u8]) -> Option<Vec<u8>> {
    let room = lz4_flex::block::get_maximum_output_size(plain.len());
    let mut body = allocation::with_capacity(VARINT_MAX + room).ok()?;
    body.put_varint(plain.len() as u64);
    let start = body.len();
    body.resize(start + room, 0);
    let packed = lz4_flex::block::compress_into(plain, &mut body[start..]).ok()?;
    body.truncate(start + packed);
    is_worth_it(plain.len(), packed).then_some(body)
}

/// Decompresses the body of a frame. Fails if the result would have more than `limit` bytes, or if
/// there is no memory for it.
pub fn decompress(body: &[u8], limit: usize) -> Decoded<Vec<u8>> {
    let mut r = Reader::new(body);
    let len = r.count(limit)?;
    let packed = r.bytes(r.len())?;
    // LZ4 expands a byte to at most 255. Reject impossible lengths before memory is allocated.
    if len / 255 > packed.len() {
        return Err(Malformed);
    }
    let mut plain = allocation::zeroed(len).map_err(|_| Malformed)?;
    match lz4_flex::block::decompress_into(packed, &mut plain) {
        Ok(n) if n == len => Ok(plain),
        _ => Err(Malformed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn what_is_compressed_reads_back(words in vec(0u8..3, 0..40_000)) {
            let body = compress(&words);
            prop_assert_eq!(body.is_some(), words.len() >= COMPRESS_MIN);
            if let Some(body) = body {
                prop_assert!(body.len() < words.len());
                prop_assert_eq!(decompress(&body, words.len()), Ok(words.clone()));
                prop_assert_eq!(decompress(&body, words.len() - 1), Err(Malformed));
            }
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(bytes in vec(any::<u8>(), 0..300)) {
            if let Ok(plain) = decompress(&bytes, 10_000) {
                prop_assert!(plain.len() <= 10_000);
            }
        }
    }

    #[test]
    fn what_does_not_shrink_stays_as_it_is() {
        let mut state = 1u64;
        let noise: Vec<u8> = (0..100_000)
            .map(|_| {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                (state >> 56) as u8
            })
            .collect();
        assert_eq!(compress(&noise), None);
        assert_eq!(compress(&noise[..COMPRESS_MIN]), None);
    }

    #[test]
    fn a_length_that_cannot_be_true_is_malformed() {
        let mut body = Vec::new();
        body.put_varint(1 << 30);
        body.extend_from_slice(&[0; 16]);
        assert_eq!(decompress(&body, usize::MAX), Err(Malformed));
    }
}
