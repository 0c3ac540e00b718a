//! Reads tags as people write them: `role=web rack=1`, `role="web"; rack=1`, `{role: web}`.

use super::names::check_tag;
use crate::config::list::{quoted, without_brackets};
use crate::config::parse::{self, Parsed};
use crate::seal::key::has_key;

/// The tags in the form `name=value,name=value`. Leaves an item that is no tag to the setting,
/// which refuses it.
pub(crate) fn read(text: &str, warnings: &mut Vec<String>) -> Parsed<String> {
    if has_misplaced_keys(text) {
        return Err("contains an encryption key, which all members would see".into());
    }
    if has_key(text) {
        // A SHA-256 hash looks the same, so this cannot be an error.
        let text = "tags: a value is 32 bytes in base64; all members see tags, so make sure that \
                    it is not an encryption key";
        warnings.push(text.into());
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

/// Whether the `keys` setting has ended up inside another value, as in `tags=a=b keys=KEY`.
pub(super) fn has_misplaced_keys(text: &str) -> bool {
    let mut words = text.split([' ', '\t', ',', ';']);
    words.any(|word| word.strip_prefix("keys=").is_some_and(has_key))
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
            let (name, rest) = text.split_at(name_length(text));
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

/// Length of an unquoted tag name. A colon ends it in `role:web`, but not in `app:role=web`.
fn name_length(text: &str) -> usize {
    let rest = text.trim_start_matches(|c| parse::is_in_tag_name(c) || c == ':');
    let name = &text[..text.len() - rest.len()];
    // In `hash:YQ==`, the equals signs are padding.
    let value = rest.strip_prefix('=').or_else(|| rest.strip_prefix(" = "));
    let has_value = value.is_some_and(|value| value.starts_with(|c| !"=,; ".contains(c)));
    if has_value && !name.contains(":/") && !name.ends_with(':') {
        return name.len();
    }
    text.find(['=', ':', ',']).unwrap_or(text.len())
}

/// The position of the `;name=value` parameters of a URL at the start of the value.
fn url_parameters(value: &str) -> Option<std::ops::Range<usize>> {
    let (word, padding) =
        (value.split_whitespace().next()?, value.len() - value.trim_start().len());
    let (url, parameters) = word.split_once(';')?;
    let is_url = url.contains("://") || url.starts_with("jdbc:");
    (is_url && !parameters.is_empty()).then(|| padding + url.len()..padding + word.len())
}

/// Length of a value without quotes. It ends at a comma, or at a blank or `;` before another tag.
fn bare_length(text: &str, separator: char, warnings: &mut Vec<String>) -> usize {
    let value = text.split(',').next().unwrap_or(text);
    let separates = |c: char| c == ';' || c.is_whitespace();
    let url = url_parameters(value).unwrap_or_default();
    if !url.is_empty() {
        let text = "tags: a ; inside a URL is part of the value; put the URL in quotes, and \
                    separate tags with commas";
        warnings.push(text.into());
    }
    let has_equals = |end| value[..url.start].contains('=') || value[url.end..end].contains('=');
    let next = value.char_indices().filter(|(at, _)| *at >= url.end).find(|(at, c)| {
        let after = &value[at + c.len_utf8()..];
        // In `name = a=b`, the blank belongs to the first equals sign.
        let is_padding = || value[..*at].trim().is_empty() && after.trim() == value.trim();
        separates(*c) && begins_tag(after, separator) && !is_padding()
    });
    match next {
        Some((at, _)) if !has_equals(at) => {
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
        None => value.trim_end().strip_suffix(';').unwrap_or(value).len().max(url.end),
    }
}

/// Whether the text begins with `name=`. An option such as `--level=3` is no tag.
fn begins_tag(text: &str, separator: char) -> bool {
    let after = text.trim_start_matches(parse::is_in_tag_name);
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && after.trim_start().starts_with(separator)
}
