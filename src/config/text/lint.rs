//! Warns about lines that a TOML or YAML parser would read differently. Never changes a value.

use super::lines::{LOAD_HINT, Line};
use crate::config::parse;
use crate::config::table::{Setting, Type};
use crate::seal::app_secret::SECRET_MIN;

/// Setting names that applications commonly use for something else.
const COMMON_NAMES: [&str; 13] = [
    "advertise",
    "bind",
    "cluster",
    "id",
    "keys",
    "log_level",
    "name",
    "profile",
    "secret",
    "seeds",
    "tags",
    "weight",
    "zone",
];

/// Whether the line is in a section that is named after this library.
pub(super) fn is_in_our_section(line: &Line) -> bool {
    let heading = line.heading.to_ascii_lowercase();
    heading.contains("gossip") || heading == "cluster"
}

/// `has_our_section` is true if any line of the text is in such a section.
pub(super) fn foreign_section(line: &Line, has_our_section: bool) -> Option<String> {
    let name = line.row.name();
    let is_foreign = !is_in_our_section(line) && (has_our_section || !line.heading.is_empty());
    (is_foreign && COMMON_NAMES.contains(&name)).then(|| {
        format!("{name} applies to this node, although it is not in a gossip section; {LOAD_HINT}")
    })
}

pub(super) fn foreign_syntax(line: &Line) -> Option<String> {
    let (name, value) = (line.row.name(), line.value.as_str());
    let is_yaml = line.has_colon && !value.starts_with(['"', '\'']);
    let has_indicator = |part: &str| part.trim_start().starts_with(['&', '*', '!', '|', '>']);
    let has_in_item = line.row.kind() == Type::List && value.split([',', ':']).any(has_indicator);
    let is_address = ["bind", "advertise"].contains(&name);
    let syntax = if is_yaml && (has_indicator(value) || has_in_item) {
        "a YAML anchor, alias, tag or block indicator"
    } else if is_yaml && (value.contains(" #") || ["Null", "NULL"].contains(&value)) {
        "a YAML comment or null"
    } else if line.row.kind() == Type::Text && !is_address && value.starts_with(['[', '{']) {
        "a list or map"
    } else if has_escape(value) {
        "an escape sequence"
    } else {
        return None;
    };
    Some(format!("{name} seems to contain {syntax}, which is taken literally; {LOAD_HINT}"))
}

/// `secret` is a valid tag name, so `tags = role=web secret=...` cannot be an error.
pub(super) fn misplaced_secret(line: &Line) -> Option<String> {
    let name = line.row.name();
    let is_assigned = |rest: &str| {
        let value = rest.trim_start().strip_prefix(['=', ':']).unwrap_or_default();
        let value = value.split(',').next().unwrap_or_default();
        value.len() >= SECRET_MIN || value.contains('$')
    };
    (!line.row.secret && line.value.split("secret").skip(1).any(is_assigned)).then(|| {
        format!(
            "secret is read as a part of {name}, so it is visible and encrypts nothing; if you \
             mean the setting, move it to its own line before {name}"
        )
    })
}

/// Whether a double-quoted string that is no Windows path has an escape that we do not decode.
fn has_escape(value: &str) -> bool {
    let value = zeroize::Zeroizing::new(value.replace("\\\\", "").replace("\\\"", ""));
    let mut strings = value.split('"').skip(1).step_by(2);
    strings.any(|text| text.contains('\\') && text.get(1..3) != Some(":\\"))
}

/// Programs commonly generate milliseconds, so a value that is not `is_handwritten` gets a warning
/// only if it is at most a tenth of the default.
pub(super) fn missing_unit(row: &Setting, value: &str, is_handwritten: bool) -> Option<String> {
    let number = parse::unitless(value).filter(|_| row.kind() == Type::Duration)?;
    let is_short = parse::duration(value)? <= parse::duration(row.default.to_str().ok()?)? / 10;
    (is_handwritten || is_short).then(|| {
        let name = row.name();
        format!("{name}: {number} is read as milliseconds; write {number}ms or {number}s")
    })
}
