//! Reads a value from the JSON form in which the CLI prints it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_gossip::Value;
use serde::Deserialize;

/// Bytes or a message, as the command prints them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Binary {
    base64: String,
    #[serde(rename = "type")]
    type_url: Option<String>,
}

/// Converts JSON text to a value of the type that `kind` names.
pub fn parse(json: &str, kind: &str) -> Result<Value, String> {
    let binary = || {
        let Binary { base64, type_url } = serde_json::from_str(json).ok()?;
        Some((type_url, STANDARD.decode(base64).ok()?))
    };
    let (value, form) = match kind {
        "text" => (serde_json::from_str(json).ok().map(Value::Text), "a valid Unicode string"),
        "bool" => (json.parse().ok().map(Value::Bool), "true or false"),
        "int" => (json.parse().ok().map(Value::Int), "a signed integer of at most 64 bits"),
        // The quotes are those of "NaN" and "Infinity".
        "double" => (json.trim_matches('"').parse().ok().map(Value::Double), "a number"),
        "json" => return Ok(Value::Json(json.to_owned())),
        "bytes" => (binary().map(|(_, bytes)| Value::Bytes(bytes)), r#"{"base64":"..."}"#),
        "message" => (
            binary().and_then(|(url, bytes)| Some(Value::Message { type_url: url?, bytes })),
            r#"{"type":"URL","base64":"..."}"#,
        ),
        _ => {
            let types = "text int double bool json bytes message";
            return Err(format!("unknown type {kind:?}; use one of: {types}"));
        }
    };
    value.ok_or_else(|| format!("a value of type {kind} must be {form}"))
}
