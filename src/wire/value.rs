//! Plain values: bytes, text, booleans, integers, floating-point numbers and JSON. Every binding
//! reads them as types of its language.
//!
//! A value on the wire is a `google.protobuf.Any`: type URL and bytes. An empty type URL means
//! plain bytes. The wrapper messages of `google/protobuf/wrappers.proto` mean the scalar that they
//! wrap. `application/json` means a JSON text. Any other type URL means a message that hosts
//! define.

use crate::collections::allocation;
use crate::error::Result;
use crate::wire::codec::VARINT_MAX;
use crate::wire::records::{Content, records};

/// Kind of a value, with its content if it is plain.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Plain<'a> {
    /// No value: the entry was deleted.
    None,
    /// Bytes: the type URL is empty.
    Bytes(&'a [u8]),
    /// `StringValue`.
    Text(&'a str),
    /// `BoolValue`.
    Bool(bool),
    /// `Int64Value`; also the other integer wrappers, where the number fits.
    Int(i64),
    /// `DoubleValue`, `FloatValue`.
    Double(f64),
    /// A structured value, as JSON text.
    Json(&'a str),
    /// Any other type URL, or a wrapper whose bytes are malformed.
    Message,
}

/// The message in an encoded `google.protobuf.Any`, if its type has this full name.
pub fn unpack_any(any: &[u8], name: &str) -> Option<Vec<u8>> {
    let any: prost_types::Any = prost::Message::decode(any).ok()?;
    (any.type_url.rsplit_once('/')?.1 == name).then_some(any.value)
}

impl Plain<'_> {
    /// The kind of value, `GOSSIP_VALUE_*` of the C header.
    pub fn kind(&self) -> i32 {
        match self {
            Plain::None => 0,
            Plain::Bytes(_) => 1,
            Plain::Text(_) => 2,
            Plain::Bool(_) => 3,
            Plain::Int(_) => 4,
            Plain::Double(_) => 5,
            Plain::Message => 6,
            Plain::Json(_) => 7,
        }
    }

    /// The boolean or number that a text or a JSON scalar spells, as an operator would type it.
    pub fn parsed(&self) -> Option<Plain<'static>> {
        let (Plain::Text(text) | Plain::Json(text)) = self else { return None };
        let text = text.trim().to_ascii_lowercase();
        let double = || text.parse().ok().filter(|number: &f64| number.is_finite());
        match text.as_str() {
            "true" | "on" | "yes" => Some(Plain::Bool(true)),
            "false" | "off" | "no" => Some(Plain::Bool(false)),
            _ => text.parse().ok().map(Plain::Int).or_else(|| double().map(Plain::Double)),
        }
    }

    /// The other values that this value stands for, if a reader cannot use its own type: the
    /// boolean or number that it spells, and the boolean for 0 or 1.
    pub(crate) fn conversions(&self) -> impl Iterator<Item = Plain<'static>> + use<> {
        let parsed = self.parsed();
        let switch = match parsed.map_or_else(|| self.as_int(), |parsed| parsed.as_int()) {
            Some(number @ (0 | 1)) => Some(Plain::Bool(number == 1)),
            _ => None,
        };
        parsed.into_iter().chain(switch)
    }

    /// The number as an integer, if that is exact. Members write whole numbers as either type.
    pub fn as_int(&self) -> Option<i64> {
        const END: f64 = (1u64 << 63) as f64;
        match *self {
            Plain::Int(n) => Some(n),
            Plain::Double(d) if d.fract() == 0.0 && (-END..END).contains(&d) => Some(d as i64),
            _ => None,
        }
    }

    /// The number as a floating-point number, if that is exact.
    pub fn as_double(&self) -> Option<f64> {
        match *self {
            Plain::Double(d) => Some(d),
            Plain::Int(n) => Some(n as f64).filter(|d| *d as i128 == i128::from(n)),
            _ => None,
        }
    }
}

/// Type URLs of the wrappers that [`encode`] writes.
pub mod type_url {
    /// Type URL of [`Plain::Text`](super::Plain::Text).
    pub const TEXT: &str = "type.googleapis.com/google.protobuf.StringValue";
    /// Type URL of [`Plain::Bool`](super::Plain::Bool).
    pub const BOOL: &str = "type.googleapis.com/google.protobuf.BoolValue";
    /// Type URL of [`Plain::Int`](super::Plain::Int).
    pub const INT: &str = "type.googleapis.com/google.protobuf.Int64Value";
    /// Type URL of [`Plain::Double`](super::Plain::Double).
    pub const DOUBLE: &str = "type.googleapis.com/google.protobuf.DoubleValue";
    /// Type URL of [`Plain::Json`](super::Plain::Json): its media type.
    pub const JSON: &str = "application/json";
}

/// The name of the type in a type URL. The part before the last slash is a place to look it up.
pub(super) fn type_name(type_url: &str) -> &str {
    type_url.rsplit('/').next().unwrap_or(type_url)
}

/// Reads a value. Total: a wrapper that does not decode is [`Plain::Message`].
///
/// `BytesValue` is a message like any other, because the entry's bytes are not the bytes that it
/// wraps.
pub fn read<'a>(type_url: &str, value: &'a [u8], deleted: bool) -> Plain<'a> {
    if deleted {
        return Plain::None;
    }
    if type_url.is_empty() {
        return Plain::Bytes(value);
    }
    if type_url == type_url::JSON {
        return std::str::from_utf8(value).map_or(Plain::Message, Plain::Json);
    }
    let Some(wrapper) = type_name(type_url).strip_prefix("google.protobuf.") else {
        return Plain::Message;
    };
    let plain = match wrapper {
        "StringValue" => text(value),
        "BoolValue" => varint_field(value).map(|n| Plain::Bool(n != 0)),
        "Int64Value" => varint_field(value).map(|n| Plain::Int(n as i64)),
        "Int32Value" => varint_field(value).map(|n| Plain::Int(i64::from(n as i32))),
        "UInt32Value" => varint_field(value).map(|n| Plain::Int(i64::from(n as u32))),
        "UInt64Value" => varint_field(value).and_then(|n| i64::try_from(n).ok()).map(Plain::Int),
        "DoubleValue" => double(value),
        "FloatValue" => float(value),
        _ => None,
    };
    plain.unwrap_or(Plain::Message)
}

/// Type URL and bytes of a plain value; both empty for [`Plain::None`] and [`Plain::Message`],
/// which are not plain.
///
/// A value equal to the type's default has no bytes, as in proto3.
pub fn encode(plain: Plain<'_>) -> (&'static str, Vec<u8>) {
    encode_into(plain, Vec::with_capacity(size_bound(plain)))
}

/// Like [`encode`], but fails if there is no memory. For values that the application supplies.
pub(crate) fn try_encode(plain: Plain<'_>) -> Result<(&'static str, Vec<u8>)> {
    Ok(encode_into(plain, allocation::with_capacity(size_bound(plain))?))
}

fn size_bound(plain: Plain<'_>) -> usize {
    let content = match plain {
        Plain::Bytes(bytes) => bytes.len(),
        Plain::Json(text) | Plain::Text(text) => text.len(),
        _ => 0,
    };
    1 + VARINT_MAX + content
}

fn encode_into(plain: Plain<'_>, mut out: Vec<u8>) -> (&'static str, Vec<u8>) {
    const FIELD_1_VARINT: u8 = 1 << 3;
    const FIELD_1_FIXED64: u8 = 1 << 3 | 1;
    const FIELD_1_BYTES: u8 = 1 << 3 | 2;
    let (url, rest): (_, &[u8]) = match plain {
        Plain::None | Plain::Message => ("", &[]),
        Plain::Bytes(bytes) => ("", bytes),
        Plain::Json(text) => (type_url::JSON, text.as_bytes()),
        Plain::Text("") => (type_url::TEXT, &[]),
        Plain::Text(text) => {
            out.push(FIELD_1_BYTES);
            put_varint(&mut out, text.len() as u64);
            (type_url::TEXT, text.as_bytes())
        }
        Plain::Bool(false) => (type_url::BOOL, &[]),
        Plain::Bool(true) => (type_url::BOOL, &[FIELD_1_VARINT, 1]),
        Plain::Int(0) => (type_url::INT, &[]),
        Plain::Int(n) => {
            out.push(FIELD_1_VARINT);
            put_varint(&mut out, n as u64);
            (type_url::INT, &[])
        }
        // Compare the bits, because minus zero is not the default.
        Plain::Double(d) if d.to_bits() == 0 => (type_url::DOUBLE, &[]),
        Plain::Double(d) => {
            out.push(FIELD_1_FIXED64);
            (type_url::DOUBLE, &d.to_le_bytes())
        }
    };
    out.extend_from_slice(rest);
    (url, out)
}

/// Offset in bytes of `text` within `value`. `text` must come from the [`Plain::Text`] that
/// [`read`] returned for this `value`.
pub fn text_offset(value: &[u8], text: &str) -> usize {
    // An empty text may be a literal that lies elsewhere.
    if text.is_empty() { 0 } else { text.as_ptr().addr() - value.as_ptr().addr() }
}

fn put_varint(out: &mut Vec<u8>, mut n: u64) {
    while n >= 0x80 {
        out.push(n as u8 | 0x80);
        n >>= 7;
    }
    out.push(n as u8);
}

fn text(value: &[u8]) -> Option<Plain<'_>> {
    let mut found = "";
    for field in records(value) {
        match field.ok()? {
            (1, Content::Bytes(bytes)) => found = std::str::from_utf8(bytes).ok()?,
            (1, _) => return None,
            _ => {}
        }
    }
    Some(Plain::Text(found))
}

fn varint_field(value: &[u8]) -> Option<u64> {
    let mut found = 0;
    for field in records(value) {
        match field.ok()? {
            (1, Content::Varint(n)) => found = n,
            (1, _) => return None,
            _ => {}
        }
    }
    Some(found)
}

fn double(value: &[u8]) -> Option<Plain<'_>> {
    let mut found = 0.0;
    for field in records(value) {
        match field.ok()? {
            (1, Content::Fixed64(bits)) => found = f64::from_bits(bits),
            (1, _) => return None,
            _ => {}
        }
    }
    Some(Plain::Double(found))
}

fn float(value: &[u8]) -> Option<Plain<'_>> {
    let mut found = 0.0;
    for field in records(value) {
        match field.ok()? {
            (1, Content::Fixed32(bits)) => found = f32::from_bits(bits),
            (1, _) => return None,
            _ => {}
        }
    }
    Some(Plain::Double(f64::from(found)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use prost::Message;

    fn url(name: &str) -> String {
        format!("type.googleapis.com/google.protobuf.{name}")
    }

    /// Decodes the same bytes with `prost`.
    fn by_prost(name: &str, value: &[u8]) -> Option<Owned> {
        Some(match name {
            "StringValue" => Owned::Text(String::decode(value).ok()?),
            "BoolValue" => Owned::Bool(bool::decode(value).ok()?),
            "Int64Value" => Owned::Int(i64::decode(value).ok()?),
            "Int32Value" => Owned::Int(i32::decode(value).ok()?.into()),
            "UInt32Value" => Owned::Int(u32::decode(value).ok()?.into()),
            "UInt64Value" => Owned::Int(u64::decode(value).ok()?.try_into().ok()?),
            "DoubleValue" => Owned::Bits(f64::decode(value).ok()?.to_bits()),
            "FloatValue" => Owned::Bits(f64::from(f32::decode(value).ok()?).to_bits()),
            _ => return None,
        })
    }

    #[derive(Debug, PartialEq)]
    enum Owned {
        Text(String),
        Bool(bool),
        Int(i64),
        Bits(u64),
    }

    fn owned(plain: Plain<'_>) -> Option<Owned> {
        match plain {
            Plain::Text(t) => Some(Owned::Text(t.into())),
            Plain::Bool(b) => Some(Owned::Bool(b)),
            Plain::Int(n) => Some(Owned::Int(n)),
            Plain::Double(d) => Some(Owned::Bits(d.to_bits())),
            Plain::None | Plain::Bytes(_) | Plain::Json(_) | Plain::Message => None,
        }
    }

    const WRAPPERS: [&str; 8] = [
        "StringValue",
        "BoolValue",
        "Int64Value",
        "Int32Value",
        "UInt32Value",
        "UInt64Value",
        "DoubleValue",
        "FloatValue",
    ];

    /// Bytes that are often messages of few fields, some of them unknown, some cut or wrong.
    fn almost_messages() -> impl Strategy<Value = Vec<u8>> {
        let field = prop_oneof![
            (1u8..4, any::<u64>()).prop_map(|(n, v)| {
                let mut out = vec![n << 3];
                put_varint(&mut out, v);
                out
            }),
            (1u8..4, any::<u64>())
                .prop_map(|(n, v)| [&[n << 3 | 1][..], &v.to_le_bytes()].concat()),
            (1u8..4, any::<u32>())
                .prop_map(|(n, v)| [&[n << 3 | 5][..], &v.to_le_bytes()].concat()),
            (1u8..4, "[a-zé\0]{0,9}").prop_map(|(n, v)| [
                &[n << 3 | 2, v.len() as u8][..],
                v.as_bytes()
            ]
            .concat()),
            (2u8..4, 0u8..9).prop_map(|(n, v)| vec![n << 3 | 3, 8, v, n << 3 | 4]),
            proptest::collection::vec(any::<u8>(), 0..6),
        ];
        (proptest::collection::vec(field, 0..4), 0usize..64).prop_map(|(fields, cut)| {
            let mut all = fields.concat();
            if cut < 8 {
                all.truncate(all.len().saturating_sub(cut));
            }
            all
        })
    }

    proptest! {
        #[test]
        fn any_bytes_read_as_prost_reads_them(value in almost_messages()) {
            for name in WRAPPERS {
                let ours = read(&url(name), &value, false);
                prop_assert_eq!(owned(ours), by_prost(name, &value), "{}", name);
            }
        }

        #[test]
        fn texts_survive(text in any::<String>()) {
            let (type_url, value) = encode(Plain::Text(&text));
            prop_assert_eq!(&value, &text.encode_to_vec());
            prop_assert_eq!(read(type_url, &value, false), Plain::Text(&text));
            let Plain::Text(read) = read(type_url, &value, false) else { unreachable!() };
            let at = text_offset(&value, read);
            prop_assert_eq!(&value[at..at + read.len()], text.as_bytes());
        }

        #[test]
        fn integers_survive(n in any::<i64>()) {
            let (type_url, value) = encode(Plain::Int(n));
            prop_assert_eq!(&value, &n.encode_to_vec());
            prop_assert_eq!(read(type_url, &value, false), Plain::Int(n));
        }

        #[test]
        fn doubles_survive_bit_by_bit(bits in any::<u64>()) {
            let (type_url, value) = encode(Plain::Double(f64::from_bits(bits)));
            prop_assert_eq!(owned(read(type_url, &value, false)), Some(Owned::Bits(bits)));
        }
    }

    #[test]
    fn defaults_have_no_bytes_and_read_back() {
        for plain in [
            Plain::Text(""),
            Plain::Bool(false),
            Plain::Int(0),
            Plain::Double(0.0),
            Plain::Bytes(b""),
        ] {
            let (type_url, value) = encode(plain);
            assert!(value.is_empty(), "{plain:?}");
            assert_eq!(read(type_url, &value, false), plain);
        }
        let (type_url, value) = encode(Plain::Double(-0.0));
        assert_eq!(owned(read(type_url, &value, false)), Some(Owned::Bits((-0.0f64).to_bits())));
    }

    #[test]
    fn what_is_not_plain_is_a_message() {
        assert_eq!(read("type.googleapis.com/shop.Order", b"\x08\x01", false), Plain::Message);
        assert_eq!(read(&url("BytesValue"), b"\x0a\x01x", false), Plain::Message);
        assert_eq!(read(&url("StringValue"), b"\x0a\x01\xff", false), Plain::Message);
        assert_eq!(read(&url("StringValue"), b"\x0a\x7f", false), Plain::Message);
        assert_eq!(read(&url("UInt64Value"), &u64::MAX.encode_to_vec(), false), Plain::Message);
        assert_eq!(read(&url("UInt64Value"), &7u64.encode_to_vec(), false), Plain::Int(7));
    }

    #[test]
    fn deleted_and_untyped() {
        assert_eq!(read(&url("StringValue"), b"", true), Plain::None);
        assert_eq!(read("", b"\0x", false), Plain::Bytes(b"\0x"));
        assert_eq!(read("application/json", b"{}", false), Plain::Json("{}"));
        assert_eq!(read("application/json", b"\xff", false), Plain::Message);
        assert_eq!(encode(Plain::Json("[1]")), ("application/json", b"[1]".to_vec()));
        assert_eq!(encode(Plain::Message), ("", Vec::new()));
        assert_eq!(encode(Plain::None), ("", Vec::new()));
    }

    #[test]
    fn kinds_have_the_numbers_of_the_header() {
        let kinds = [
            Plain::None,
            Plain::Bytes(b""),
            Plain::Text(""),
            Plain::Bool(true),
            Plain::Int(1),
            Plain::Double(1.0),
            Plain::Message,
            Plain::Json("{}"),
        ];
        assert_eq!(kinds.map(|k| k.kind()), [0, 1, 2, 3, 4, 5, 6, 7]);
    }

    #[test]
    fn numbers_read_as_both_types_where_that_is_exact() {
        let big = 1i64 << 53;
        for (n, d) in [(0, Some(0.0)), (-7, Some(-7.0)), (big, Some(big as f64)), (big + 1, None)] {
            assert_eq!((Plain::Int(n).as_int(), Plain::Int(n).as_double()), (Some(n), d), "{n}");
        }
        assert_eq!(Plain::Int(i64::MIN).as_double(), Some(i64::MIN as f64));
        assert_eq!(Plain::Int(i64::MAX).as_double(), None);
        for (d, n) in [(3.0, Some(3)), (0.7, None), (i64::MIN as f64, Some(i64::MIN))] {
            assert_eq!(
                (Plain::Double(d).as_double(), Plain::Double(d).as_int()),
                (Some(d), n),
                "{d}"
            );
        }
        for d in [-(i64::MIN as f64), f64::INFINITY, f64::NAN] {
            assert_eq!(Plain::Double(d).as_int(), None, "{d}");
        }
        assert_eq!((Plain::Bool(true).as_int(), Plain::Text("1").as_double()), (None, None));
    }

    #[test]
    fn groups_cannot_nest_without_end() {
        let deep = [vec![2 << 3 | 3; 500], vec![2 << 3 | 4; 500]].concat();
        assert_eq!(read(&url("Int64Value"), &deep, false), Plain::Message);
    }
}
