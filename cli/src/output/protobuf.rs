//! Shows the fields of a protobuf message as JSON text: by name if a descriptor set has its type,
//! and otherwise by number.
//!
//! prost-reflect decodes the message. Its own text format is not used, because that escapes all
//! non-ASCII text, orders maps randomly, and nests unknown fields without a limit.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{LazyLock, OnceLock};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_gossip::Value as Stored;
use prost_reflect::prost::encoding::{WireType, decode_varint};
use prost_reflect::{
    DescriptorPool, DynamicMessage, Kind, MessageDescriptor, ReflectMessage, UnknownField, Value,
};
use serde_json::json;

use crate::failure::{Failure, Outcome};
use crate::output::text::{json_text, non_finite};

/// Maximum size in bytes of a message that is decoded, because lists decode every value.
const SIZE_MAX: usize = 1 << 20;

/// Maximum number of nested messages. Any member can write a value, so it must not be able to
/// overflow the stack.
const DEPTH_MAX: usize = 32;

/// The well-known types, and those of `--descriptor-set`.
static TYPES: OnceLock<DescriptorPool> = OnceLock::new();

/// A type without fields, for which every field is unknown.
static UNKNOWN_TYPE: LazyLock<MessageDescriptor> = LazyLock::new(|| ().descriptor());

/// Reads the descriptor sets. Call it before any message is shown.
pub fn load_descriptor_sets(paths: &[PathBuf]) -> Outcome {
    if paths.is_empty() {
        return Ok(());
    }
    let mut types = DescriptorPool::global();
    for path in paths {
        let failed = |why| Failure::Usage(format!("--descriptor-set {}: {why}", path.display()));
        let bytes = std::fs::read(path).map_err(|error| failed(error.to_string()))?;
        types.decode_file_descriptor_set(bytes.as_slice()).map_err(|error| {
            let command = "protoc --include_imports --descriptor_set_out=FILE";
            failed(format!("{error}; create the file with `{command}`"))
        })?;
    }
    TYPES.get_or_init(|| types);
    Ok(())
}

/// The fields as one line of JSON, or `None` if the message is malformed or too large.
pub fn fields(type_url: &str, bytes: &[u8]) -> Option<String> {
    (bytes.len() <= SIZE_MAX).then(|| decode(type_url, bytes)).flatten().map(|it| message(&it, 0))
}

/// The fields of a value for JSON output, or `None` if it is not a message.
pub fn fields_json(value: Option<&Stored>) -> Option<serde_json::Value> {
    let Some(Stored::Message { type_url, bytes }) = value else { return None };
    serde_json::from_str(&fields(type_url, bytes)?).ok()
}

/// Whether these bytes are an encoded message of any type.
pub fn is_well_formed(bytes: &[u8]) -> bool {
    decode_by_number(bytes).is_some()
}

/// The full name of a type, such as `shop.Order`.
pub fn type_name(type_url: &str) -> &str {
    type_url.rsplit('/').next().unwrap_or(type_url)
}

/// A message that does not match its descriptor is still shown by number.
fn decode(type_url: &str, bytes: &[u8]) -> Option<DynamicMessage> {
    let known = TYPES.get_or_init(DescriptorPool::global).get_message_by_name(type_name(type_url));
    known.and_then(|it| DynamicMessage::decode(it, bytes).ok()).or_else(|| decode_by_number(bytes))
}

fn decode_by_number(bytes: &[u8]) -> Option<DynamicMessage> {
    DynamicMessage::decode(UNKNOWN_TYPE.clone(), bytes).ok()
}

fn message(decoded: &DynamicMessage, depth: usize) -> String {
    if depth >= DEPTH_MAX {
        return string("(nested too deeply)");
    }
    if let Some((type_url, packed)) = unpack_any(decoded) {
        return object([
            ("@type".into(), string(&type_url)),
            ("value".into(), message(&packed, depth + 1)),
        ]);
    }
    let mut fields = Vec::new();
    for field in decoded.descriptor().fields() {
        // A switch that is off is not encoded, but an operator needs to see it.
        if decoded.has_field(&field) || !field.supports_presence() {
            let text = known(&decoded.get_field(&field), &field.kind(), depth);
            fields.push((field.name().to_owned(), text));
        }
    }
    for (field, value) in decoded.extensions() {
        fields.push((format!("[{}]", field.full_name()), known(value, &field.kind(), depth)));
    }
    let mut by_number = BTreeMap::<u32, Vec<String>>::new();
    for field in decoded.unknown_fields() {
        let text = unknown(field, depth).unwrap_or_else(|| "null".into());
        by_number.entry(field.number()).or_default().push(text);
    }
    for (number, mut values) in by_number {
        let text = if values.len() == 1 { values.remove(0) } else { list(values) };
        fields.push((number.to_string(), text));
    }
    object(fields)
}

fn unpack_any(decoded: &DynamicMessage) -> Option<(String, DynamicMessage)> {
    if decoded.descriptor().full_name() != "google.protobuf.Any" {
        return None;
    }
    let type_url = decoded.get_field_by_name("type_url")?.as_str()?.to_owned();
    let packed = decode(&type_url, decoded.get_field_by_name("value")?.as_bytes()?)?;
    Some((type_url, packed))
}

fn known(value: &Value, kind: &Kind, depth: usize) -> String {
    match value {
        Value::Bool(value) => value.to_string(),
        Value::I32(value) => value.to_string(),
        Value::I64(value) => value.to_string(),
        Value::U32(value) => value.to_string(),
        Value::U64(value) => value.to_string(),
        Value::F32(value) => double(widen(*value)),
        Value::F64(value) => double(*value),
        Value::String(text) => string(text),
        Value::Bytes(bytes) => binary(bytes),
        Value::EnumNumber(number) => match kind.as_enum().and_then(|it| it.get_value(*number)) {
            Some(constant) => string(constant.name()),
            None => number.to_string(),
        },
        Value::Message(nested) => message(nested, depth + 1),
        Value::List(items) => list(items.iter().map(|item| known(item, kind, depth)).collect()),
        Value::Map(entries) => {
            let of_values = kind.as_message().map(|entry| entry.map_entry_value_field().kind());
            let of_values = of_values.as_ref().unwrap_or(kind);
            object(BTreeMap::from_iter(entries).into_iter().map(|(key, value)| {
                let name = key.as_str().map(str::to_owned);
                let name = name.unwrap_or_else(|| known(&key.clone().into(), kind, depth));
                (name, known(value, of_values, depth))
            }))
        }
    }
}

/// The encoding does not state a field's type, so this shows the most likely reading.
fn unknown(field: &UnknownField, depth: usize) -> Option<String> {
    let mut encoded = Vec::new();
    field.encode(&mut encoded);
    let mut rest = encoded.as_slice();
    decode_varint(&mut rest).ok()?;
    let key_size = encoded.len() - rest.len();
    // The bits of an integer almost never give a float of an everyday magnitude.
    let number = |float: f64, integer: i64| match (1e-9..1e15).contains(&float.abs()) {
        true => double(float),
        false => integer.to_string(),
    };
    Some(match field.wire_type() {
        WireType::Varint => decode_varint(&mut rest).ok()?.cast_signed().to_string(),
        WireType::SixtyFourBit => {
            let bytes = rest.try_into().ok()?;
            number(f64::from_le_bytes(bytes), i64::from_le_bytes(bytes))
        }
        WireType::ThirtyTwoBit => {
            let bytes = rest.try_into().ok()?;
            number(widen(f32::from_le_bytes(bytes)), i32::from_le_bytes(bytes).into())
        }
        WireType::LengthDelimited => {
            decode_varint(&mut rest).ok()?;
            text_or_message(rest, depth)
        }
        // A group ends with a key that is as long as its first one.
        WireType::StartGroup | WireType::EndGroup => {
            message(&decode_by_number(rest.get(..rest.len().checked_sub(key_size)?)?)?, depth + 1)
        }
    })
}

/// Short text is often a valid message too, while a message nearly always has control characters.
fn text_or_message(bytes: &[u8], depth: usize) -> String {
    let text = str::from_utf8(bytes).ok();
    if let Some(text) = text.filter(|text| !text.contains(char::is_control)) {
        return string(text);
    }
    let is_binary = |c: char| c.is_control() && !c.is_whitespace();
    match (decode_by_number(bytes), text) {
        (Some(nested), _) => message(&nested, depth + 1),
        (None, Some(text)) if !text.contains(is_binary) => string(text),
        (None, _) => binary(bytes),
    }
}

/// The double with the same shortest decimal form, so that 0.1 does not become 0.10000000149.
fn widen(value: f32) -> f64 {
    value.to_string().parse().unwrap_or(value.into())
}

fn double(value: f64) -> String {
    non_finite(value).map_or_else(|| json!(value).to_string(), string)
}

fn binary(bytes: &[u8]) -> String {
    json!({ "base64": STANDARD.encode(bytes) }).to_string()
}

fn string(text: &str) -> String {
    json_text(&json!(text))
}

fn list(items: Vec<String>) -> String {
    format!("[{}]", items.join(", "))
}

fn object(fields: impl IntoIterator<Item = (String, String)>) -> String {
    let fields = fields.into_iter().map(|(name, value)| format!("{}: {value}", string(&name)));
    format!("{{{}}}", fields.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use prost_reflect::prost::encoding::bytes;

    use super::*;

    #[test]
    fn unknown_type_is_shown_by_number() {
        for (bytes, expected) in [
            (&b""[..], "{}"),
            (b"\x50\x01\x10\x02\x10\x03", r#"{"2": [2, 3], "10": 1}"#),
            (b"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", r#"{"1": -1}"#),
            (b"\x09\0\0\0\0\0\0\xe8\x3f\x15\xcd\xcc\xcc\x3d", r#"{"1": 0.75, "2": 0.1}"#),
            (b"\x09\x07\0\0\0\0\0\0\0", r#"{"1": 7}"#),
            (
                b"\x0a\x02hi\x12\x02\xc3\xa9\x1a\x02\x08\x01",
                r#"{"1": "hi", "2": "é", "3": {"1": 1}}"#,
            ),
            (b"\x0a\x01\xff\x13\x08\x01\x14", r#"{"1": {"base64":"/w=="}, "2": {"1": 1}}"#),
            (b"\x0a\x03\xe2\x80\xae", r#"{"1": "\u202e"}"#),
        ] {
            assert_eq!(fields("a/b.C", bytes).as_deref(), Some(expected));
        }
        assert_eq!(fields("a/b.C", b"\x0a\x05ab"), None);
    }

    #[test]
    fn message_that_does_not_match_its_type_is_shown_by_number() {
        let duration = |bytes: &[u8]| fields("a/google.protobuf.Duration", bytes).unwrap();
        assert_eq!(duration(b"\x08\x05\x18\x01"), r#"{"seconds": 5, "nanos": 0, "3": 1}"#);
        assert_eq!(duration(b"\x0a\x02hi"), r#"{"1": "hi"}"#);
    }

    #[test]
    fn deep_nesting_is_cut_off() {
        let nested = (0..20_000).fold(b"\x08\x01".to_vec(), |inner, _| {
            let mut outer = Vec::new();
            bytes::encode(1, &inner, &mut outer);
            outer
        });
        assert_eq!(fields("a/b.C", &nested).unwrap().matches('{').count(), DEPTH_MAX);
    }
}
