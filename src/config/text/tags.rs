//! Reads tags as people write them: `role=web rack=1`, `role="web"; rack=1`, `{role: web}`.

use super::names::check_tag;
use crate::config::list::{quoted, without_brackets};
use crate::config::parse::{self, Parsed};
use crate::seal::key::has_key;

/// The tags in the form `name=value,name=value`. Leaves an item that is no tag to the setting,
/// which refuses it.
pub(super) fn read(text: &str, warnings: &mut Vec<String>) -> Parsed<String> {
    if has_key(text) {
        return Err("contains an encryption key, which all members would see".into());
    }
    let mut rest = without_brackets(text);
    let mut items = Vec::new();
    while !rest.is_empty() {
        let (item, after) = item(rest, warnings)?;
        if item.contains(',') {
            return Err("has a comma in a tag value, which is not allowed".into());
        }
        items.push(item);
        let after = after.trim_start();
        rest = after.strip_prefix([',', ';']).unwrap_or(after).trim_start();
        if !after.starts_with(',') {
            check_tag(rest.split(['=', ':']).next().unwrap_or(rest).trim_end())?;
        }
    }
    Ok(items.join(","))
}

/// Two lists of checked tags as one. Of two tags with one name, the later one stays.
pub(super) fn joined(earlier: &str, later: &str) -> String {
    let all = [earlier, later].into_iter().flat_map(|list| parse::tags(list).unwrap_or_default());
    parse::show_tags(&all.collect())
}

/// The first item of the text, and the rest.
fn item<'a>(text: &'a str, warnings: &mut Vec<String>) -> Parsed<(String, &'a str)> {
    let (name, rest) = match quoted(text) {
        Some((inner, rest)) => (inner.to_string(), rest),
        None => {
            let (name, rest) = text.split_at(text.find(['=', ':', ',']).unwrap_or(text.len()));
            (name.trim_end().to_owned(), rest)
        }
    };
    let separator = rest.trim_start().chars().next().unwrap_or('=');
    let Some(rest) = rest.trim_start().strip_prefix(['=', ':']) else { return Ok((name, rest)) };
    let (value, rest) = match quoted(rest.trim_start()) {
        Some((inner, after)) if after.is_empty() || after.starts_with([',', ';', ' ', '\t']) => {
            (inner.to_string(), after)
        }
        None if rest.trim_start().starts_with('"') => {
            return Err("has an unclosed quote".into());
        }
        _ => {
            let (value, rest) = rest.split_at(bare_length(rest, separator, warnings));
            (value.trim().to_owned(), rest)
        }
    };
    Ok((format!("{name}={value}"), rest))
}

/// Length of a value without quotes. It ends at a comma, or at a blank or `;` before another tag.
fn bare_length(text: &str, separator: char, warnings: &mut Vec<String>) -> usize {
    let value = text.split(',').next().unwrap_or(text);
    let separates = |c: char| c == ';' || c.is_whitespace();
    let next = value.char_indices().find(|(at, c)| {
        let after = &value[at + c.len_utf8()..];
        // In `name = a=b`, the blank belongs to the first equals sign.
        let is_padding = || value[..*at].trim().is_empty() && after.trim() == value.trim();
        separates(*c) && begins_tag(after, separator) && !is_padding()
    });
    match next {
        Some((at, _)) if !value[..at].contains('=') => {
            // The author of `type=text/html; charset=utf-8` means one tag.
            let text = "tags: a space or ; before name= starts another tag; separate tags with \
                        commas, or put the value in quotes";
            if warnings.last().is_none_or(|last| last != text) {
                warnings.push(text.into());
            }
            value[..at].trim_end_matches(separates).len()
        }
        Some(_) => {
            // A connection string or a query looks like this.
            let text = "tags: a value with several = counts as one tag; put it in quotes, or \
                        separate the tags with commas";
            warnings.push(text.into());
            value.len()
        }
        None => value.trim_end().strip_suffix(';').unwrap_or(value).len(),
    }
}

/// Whether the text begins with `name=`. An option such as `--level=3` is no tag.
fn begins_tag(text: &str, separator: char) -> bool {
    let after = text.trim_start_matches(parse::is_in_tag_name);
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && after.trim_start().starts_with(separator)
}
