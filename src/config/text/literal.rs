//! The syntax of the first releases: everything after the first `=` of a line is the value.
//!
//! A text such as `name='til 5` is invalid today, but must keep working. The fallback applies to
//! the whole text, so that `cluster="shop"` on another line still names the cluster that it did.

use super::tags::has_misplaced_keys;
use super::value::{Variables, variable};
use crate::config::table::{self, Setting};

/// The names and values of a text; `None` if those releases would have rejected its syntax.
pub(super) fn read(text: &str) -> Option<Vec<(&'static Setting, &str)>> {
    let newest = table::find("profile")?.index;
    let mut settings = Vec::new();
    for line in text.trim_start_matches('\u{feff}').lines().map(str::trim) {
        // With CR line endings, the first comment would hide all settings.
        if line.contains('\r') {
            return None;
        }
        if !line.is_empty() && !line.starts_with('#') {
            let (name, value) = line.split_once('=')?;
            let row = table::find(name.trim_end()).filter(|row| row.index <= newest)?;
            settings.push((row, Some(value.trim_start()).filter(|value| was_valid(row, value))?));
        }
    }
    Some(settings)
}

/// Excludes the list syntax that `Config::set` has learned since, and never publishes a key.
fn was_valid(row: &Setting, value: &str) -> bool {
    let is_plain = |item: &str| !item.trim().contains([' ', '\t', ';', '"', '\'', '$', '{', '(']);
    match row.name() {
        "seeds" | "keys" | "bind" | "advertise" => value.split(',').all(is_plain),
        "tags" if value.ends_with(',') => false,
        _ => !has_misplaced_keys(value),
    }
}

/// Whether the value has a `${NAME}` that cannot be expanded. Taken literally, `id=${POD}` would
/// give all replicas the same ID.
pub(super) fn has_missing_variable(value: &str, variables: Option<Variables>) -> bool {
    let is_name = |name: &&str| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    let references = value.split("${").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    let mut names = references.filter_map(|reference| reference.split(":?").next()).filter(is_name);
    let is_quoted = value.starts_with('\'') && value.ends_with('\'');
    !is_quoted && names.any(|name| variable(name, variables).is_err())
}
