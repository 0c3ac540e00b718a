//! Warns about values that a shell or a settings file would read differently.

use super::tree::{Node, Value};
use crate::config::table::Setting;
use crate::config::text::names::without_prefix;
use crate::config::text::tags;
use crate::config::{NAME_SHOWN_MAX, parse};

/// Finds a `$NAME`, which TOML, YAML and JSON files do not expand.
pub(super) fn bare_variable(row: &Setting, node: &Node) -> Option<String> {
    let text = match &*node.value {
        Value::Scalar(text) if !row.secret => text,
        Value::List(items) => return items.iter().find_map(|item| bare_variable(row, item)),
        Value::Map(entries) => return entries.iter().find_map(|tag| bare_variable(row, &tag.1)),
        _ => return None,
    };
    let is_variable = |word: &&str| {
        word.starts_with(|c: char| c.is_ascii_uppercase())
            && !word.contains(char::is_lowercase)
            && word.len() <= NAME_SHOWN_MAX
    };
    let name = text.split('$').skip(1).map(leading_name).find(is_variable)?;
    Some(format!(
        "{} contains ${name}, which is taken literally; write ${{{name}}} for the environment \
         variable",
        row.name()
    ))
}

/// Finds a string such as `role=web zone=eu`, which is one tag here, but two in a settings file.
pub(super) fn joined_tags(row: &Setting, node: &Node, text: &str) -> Option<String> {
    if row.name() != "tags" || matches!(*node.value, Value::Map(_)) {
        return None;
    }
    let count = parse::tags(text).ok()?.len();
    // A settings file rejects `role=web cluster=a` as ambiguous.
    let is_same = tags::read(text, &mut Vec::new()).is_ok_and(|it| it.split(',').count() <= count);
    (count > 0 && !is_same).then(|| {
        "tags: a space or ; does not start another tag in this file; separate tags with commas, as \
         in role=web,zone=eu, or write them as a map"
            .to_owned()
    })
}

/// Finds a second assignment or a final `;` in the unquoted value of a `.env` variable.
pub(super) fn shell_syntax(variable: &str, value: &str) -> Option<&'static str> {
    let setting = without_prefix(variable);
    // Tags and keys look like assignments, and a list may end with a separator.
    let is_list =
        |name: &str| ["tags", "seeds", "keys"].iter().any(|it| name.eq_ignore_ascii_case(it));
    let is_single = setting.is_some_and(|name| !is_list(name));
    let is_assignment = |word: &str| {
        let name = leading_name(word);
        let is_relevant = is_single || without_prefix(name).is_some();
        is_relevant && !name.is_empty() && word[name.len()..].starts_with('=')
    };
    if value.split([' ', '\t', ';']).skip(1).any(is_assignment) {
        Some(
            "the second assignment is read as a part of the first value; write one NAME=value per \
             line, or put the value in quotes",
        )
    } else if is_single && value.ends_with(';') {
        Some(
            "the final ; is read as a part of the value; write NAME=value without it, or put the \
             value in quotes",
        )
    } else {
        None
    }
}

fn leading_name(text: &str) -> &str {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next().unwrap_or_default()
}
