//! Extracts the `CLUSTER_GOSSIP_*` variables from an application's `.env` file.
//!
//! The format has no standard, and each library rejects lines that another accepts. So other lines
//! are never an error here. They are parsed only to skip multi-line values and to expand `${NAME}`.

use std::cell::Cell;
use std::collections::BTreeMap;

use zeroize::Zeroizing;

use super::lint;
use super::tree::{Lines, Node, Value, error_at};
use crate::config::parse::Parsed;
use crate::config::text::names::{is_service_link, named, without_prefix};
use crate::config::text::secret;
use crate::config::text::value::{Variables, filled};
use crate::error::Result;

/// Maximum total size in bytes of the expanded values. Variables can multiply each other's size.
const EXPANSION_MAX: usize = 16 << 20;

/// Returns a map of settings, with variables expanded. Ignores the `skipped` settings.
pub(super) fn parse(
    text: &str,
    environment: Variables,
    skipped: &[&str],
    warnings: &mut Vec<String>,
) -> Result<Node> {
    let (lines, mut rest, expansion) = (Lines::of(text), text, Cell::new(0usize));
    let mut defined = BTreeMap::<&str, Option<Zeroizing<String>>>::new();
    let mut settings = BTreeMap::new();
    while !rest.is_empty() {
        let line = lines.at(text.len() - rest.len());
        let Some((name, written)) = next_assignment(&mut rest) else { continue };
        let lookup = |name: &str| {
            let earlier = || Some(defined.get(name)?.as_ref()?.to_string());
            let value: String = environment(name).or_else(earlier)?;
            // Counted here, because a value that turns out to be invalid has cost time too.
            expansion.set(expansion.get() + value.len());
            Some(value)
        };
        if let Ok((None, text)) = &written {
            warnings
                .extend(lint::shell_syntax(name, text).map(|why| format!("line {line}: {why}")));
        }
        let is_secret = without_prefix(name).is_some_and(|it| it.eq_ignore_ascii_case("secret"));
        let value = written.and_then(|(quote, text)| match quote {
            None | Some('"') if is_secret => evaluate_secret(quote, text, &lookup),
            _ => evaluate(quote, text, &lookup),
        });
        let content = value.as_ref().map_or("", |value| value.as_str());
        if expansion.get() > EXPANSION_MAX {
            let why = format!("variables expand to more than {} MiB", EXPANSION_MAX >> 20);
            return Err(error_at(line, why));
        }
        if without_prefix(name).is_some() && !is_service_link(name, content) {
            let row = named(name).map_err(|error| error.within(format!("line {line}")))?;
            if let Some(name) = row.map(|row| row.name()).filter(|name| !skipped.contains(name)) {
                value.as_ref().map_err(|why| error_at(line, format!("{name}: the value {why}")))?;
                settings.insert(name, Value::scalar(content).at(line));
            }
        }
        defined.insert(name, value.ok());
    }
    Ok(Value::Map(settings.into_iter().map(|(name, node)| (name.into(), node)).collect()).at(1))
}

/// A value's quote character, if it has one, and the text inside.
type Written<'a> = (Option<char>, &'a str);

/// Consumes one line, or several for a quoted value. Returns `None` if it assigns nothing.
fn next_assignment<'a>(rest: &mut &'a str) -> Option<(&'a str, Parsed<Written<'a>>)> {
    let start =
        rest.trim_start_matches(|c: char| c == '\u{feff}' || c != '\n' && c.is_whitespace());
    let start = start.strip_prefix("export").filter(|s| s.starts_with(BLANKS)).unwrap_or(start);
    let line;
    (line, *rest) = split_line(start);
    if line.starts_with('#') {
        return None;
    }
    let Some((name, value)) = line.split_once(['=', ':']) else {
        // A name alone is Docker's way to pass on a variable of the environment.
        let (name, _) = line.trim().split_once(BLANKS)?;
        return Some((name, Err("has no = before it".into())));
    };
    let tail = start[name.len() + 1..].trim_start_matches(BLANKS);
    let written = match tail.chars().next() {
        Some(quote @ ('"' | '\'' | '`')) => match quoted(&tail[1..], quote) {
            Some((inner, after)) => {
                *rest = after;
                Ok((Some(quote), inner))
            }
            None => Err("has an unclosed quote, or text after its closing quote".into()),
        },
        Some('\u{201c}' | '\u{2018}') => Err("has typographic quotes; use \" or '".into()),
        _ => {
            let comment = value.match_indices('#').find(|(at, _)| value[..*at].ends_with(BLANKS));
            Ok((None, value[..comment.map_or(value.len(), |(at, _)| at)].trim()))
        }
    };
    Some((name.trim(), written))
}

const BLANKS: [char; 2] = [' ', '\t'];

fn split_line(text: &str) -> (&str, &str) {
    text.split_once(['\n', '\r']).unwrap_or((text, ""))
}

/// The text up to the closing quote, and the following lines. The quote must end its line.
/// Otherwise, a stray quote would hide all variables up to the next quoted value.
fn quoted(text: &str, quote: char) -> Option<(&str, &str)> {
    for (at, _) in text.match_indices(quote) {
        let is_escaped =
            text[..at].bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1;
        let after = text[at + 1..].trim_start_matches(BLANKS);
        let is_last = after.is_empty() || after.starts_with(['#', '\r', '\n']);
        // In `'C:\data\'`, the backslash is no escape.
        if !is_escaped || is_last && quote != '"' {
            return is_last.then(|| (&text[..at], split_line(after).1));
        }
    }
    None
}

fn evaluate_secret(
    quote: Option<char>,
    text: &str,
    variables: Variables,
) -> Parsed<Zeroizing<String>> {
    if quote.is_some() && text.contains('\\') {
        return Err("has a backslash, which tools read differently; use single quotes".into());
    }
    secret::expand(text, Some(variables))
}

fn evaluate(quote: Option<char>, text: &str, variables: Variables) -> Parsed<Zeroizing<String>> {
    match quote {
        None => return filled(text, Some(variables)),
        Some('\'') => return Ok(Zeroizing::new(text.replace("\\'", "'"))),
        Some('`') => return Err("is in backticks, but commands are not run; use \" or '".into()),
        Some(_) => {}
    }
    let (mut value, mut rest) = (Zeroizing::new(String::new()), text);
    while value.len() <= crate::config::VALUE_LEN_MAX {
        let Some((before, after)) = rest.split_once('\\') else {
            value.push_str(&filled(rest, Some(variables))?);
            break;
        };
        value.push_str(&filled(before, Some(variables))?);
        let escaped = match after.chars().next() {
            Some('n') => Some('\n'),
            Some('r') => Some('\r'),
            Some('t') => Some('\t'),
            other => other.filter(|c| "\"\\$".contains(*c)),
        };
        value.push(escaped.unwrap_or('\\'));
        rest = &after[usize::from(escaped.is_some())..];
    }
    Ok(value)
}
