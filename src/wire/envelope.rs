//! Envelopes: the length-prefixed messages, requests and replies in a lane's byte stream.

use super::codec::{Decoded, Malformed, Put, Reader, varint_len};
use super::value::type_url;

/// Maximum size in bytes of a message's encoded value.
pub const VALUE_MAX: usize = 4 << 20;

/// Upper bound in bytes for everything in an envelope except its value.
pub const HEAD_MAX: usize = 1 << 10;

/// Maximum size in bytes of the length prefix.
const PREFIX_MAX: usize = 4;

/// Type URLs that are sent as their index, because they are longer than many values.
const COMMON_TYPES: [&str; 6] =
    ["", type_url::TEXT, type_url::BOOL, type_url::INT, type_url::DOUBLE, type_url::JSON];

/// Takes the place of that index if the type URL follows in full.
const OTHER_TYPE: u8 = 0xff;

/// The kind that no envelope has. It replaces the kind of a request that has expired in its lane,
/// so that the receiver skips the request, and all offsets stay valid.
pub const VOID: u8 = 0;

/// What an envelope carries. The numbers are request IDs, which the requester chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A message for all of the node's listeners.
    Message,
    /// A message for one of them.
    MessageForOne,
    /// A request, with its ID and its timeout in milliseconds.
    Request(u64, u64),
    /// A handler's reply.
    Reply(u64),
    /// A handler's error. The value is the reason.
    Failure(u64),
    /// No handler has seen the request. The value is the reason.
    Refusal(u64),
    /// Messages were lost here: on the topic, or on any topic if it is empty.
    Gap,
}

/// One item of a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Envelope<'a> {
    /// What it carries.
    pub kind: Kind,
    /// At most 255 bytes; empty in the answer to a request.
    pub topic: &'a str,
    /// At most 255 bytes; empty for plain bytes.
    pub type_url: &'a str,
    /// The encoded value.
    pub value: &'a [u8],
}

impl<'a> Envelope<'a> {
    /// The size of the envelope that `bytes` start with; `None` if its prefix is incomplete.
    pub fn size_at(bytes: &[u8]) -> Decoded<Option<usize>> {
        let Some(last) = bytes.iter().take(PREFIX_MAX).position(|byte| byte & 0x80 == 0) else {
            return if bytes.len() < PREFIX_MAX { Ok(None) } else { Err(Malformed) };
        };
        Ok(Some(last + 1 + Reader::new(bytes).count(VALUE_MAX + HEAD_MAX)?))
    }

    /// Decodes exactly one envelope, with its prefix. Returns `None` for an unknown kind.
    pub fn decode(bytes: &'a [u8]) -> Decoded<Option<Envelope<'a>>> {
        let r = &mut Reader::new(bytes);
        r.varint()?;
        let kind = match r.u8()? {
            1 => Kind::Message,
            2 => Kind::MessageForOne,
            3 => Kind::Request(r.varint()?, r.varint()?),
            4 => Kind::Reply(r.varint()?),
            5 => Kind::Failure(r.varint()?),
            6 => Kind::Refusal(r.varint()?),
            7 => Kind::Gap,
            _ => return Ok(None),
        };
        let topic_len = r.u8()?.into();
        let topic = std::str::from_utf8(r.bytes(topic_len)?).map_err(|_| Malformed)?;
        let type_url = match r.u8()? {
            OTHER_TYPE => r.text()?,
            index => COMMON_TYPES.get(usize::from(index)).ok_or(Malformed)?,
        };
        Ok(Some(Envelope { kind, topic, type_url, value: r.bytes(r.len())? }))
    }

    fn code_and_numbers(&self) -> (u8, impl Iterator<Item = u64>) {
        let (code, numbers) = match self.kind {
            Kind::Message => (1, [None, None]),
            Kind::MessageForOne => (2, [None, None]),
            Kind::Request(id, timeout_ms) => (3, [Some(id), Some(timeout_ms)]),
            Kind::Reply(id) => (4, [Some(id), None]),
            Kind::Failure(id) => (5, [Some(id), None]),
            Kind::Refusal(id) => (6, [Some(id), None]),
            Kind::Gap => (7, [None, None]),
        };
        (code, numbers.into_iter().flatten())
    }

    fn type_index(&self) -> Option<usize> {
        COMMON_TYPES.iter().position(|common| *common == self.type_url)
    }

    fn body_size(&self) -> usize {
        let numbers: usize = self.code_and_numbers().1.map(varint_len).sum();
        let type_url = self.type_index().map_or(2 + self.type_url.len(), |_| 1);
        1 + numbers + 1 + self.topic.len() + type_url + self.value.len()
    }

    /// The encoded size in bytes, with the prefix.
    pub fn size(&self) -> usize {
        let body = self.body_size();
        varint_len(body as u64) + body
    }

    /// The position of the kind within the encoded envelope.
    pub fn kind_offset(&self) -> usize {
        varint_len(self.body_size() as u64)
    }

    /// Appends the envelope.
    pub fn put(&self, out: &mut Vec<u8>) {
        let (code, numbers) = self.code_and_numbers();
        out.put_varint(self.body_size() as u64);
        out.push(code);
        numbers.for_each(|number| out.put_varint(number));
        out.put_text(self.topic);
        match self.type_index() {
            Some(index) => out.push(index as u8),
            None => {
                out.push(OTHER_TYPE);
                out.put_text(self.type_url);
            }
        }
        out.extend_from_slice(self.value);
    }
}
