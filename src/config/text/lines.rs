//! Finds the names and values in a text. Skips comments and headings, and joins long lists.

use zeroize::Zeroizing;

use super::names::{bad, check_tag, keyword, named, setting};
use crate::config::list::closing_quote;
use crate::config::shown_unless_secret;
use crate::config::table::{Setting, Type};
use crate::error::{Error, Result};
use crate::seal::key::Key;

/// The remedy for a text in another format.
pub(super) const LOAD_HINT: &str =
    "use load (--load in the CLI) for TOML, YAML, JSON or .env files";

/// A setting in a text.
pub(super) struct Line<'a> {
    /// Number of its first line, from 1.
    pub number: usize,
    /// Number of the line that begins its section; 0 before the first one.
    pub section: usize,
    /// Name of the enclosing section, for warnings; empty at the top level.
    pub heading: &'a str,
    /// Whether it is written as `name: value`.
    pub has_colon: bool,
    pub row: &'static Setting,
    /// The value with its quotes, without comments.
    pub value: Zeroizing<String>,
}

/// A line with content.
#[derive(Clone, Copy)]
pub(super) struct Content<'a> {
    pub number: usize,
    indent: usize,
    pub text: &'a str,
}

/// The trimmed lines that are neither blank nor comments. They may end in LF, CR LF or CR.
pub(super) fn contents(text: &str) -> impl Iterator<Item = Content<'_>> {
    let lines = text.lines().flat_map(|line| line.split('\r')).zip(1..);
    lines.filter_map(|(line, number)| {
        // Files that were joined have a byte order mark in the middle, and DOS ends with Ctrl-Z.
        let line = line.trim_start_matches('\u{feff}').trim_end_matches('\u{1a}');
        let text = line.trim();
        // One key in 4,096 begins with two slashes.
        let is_key = || text.split_inclusive('=').next().and_then(Key::parse).is_some();
        let has_slashes = text.starts_with("//") && !is_key();
        let is_comment = text.starts_with(['#', ';']) || has_slashes || text == "---";
        let indent = line.len() - line.trim_start().len();
        (!text.is_empty() && !is_comment).then_some(Content { number, indent, text })
    })
}

/// The name, the separator and the rest of a line.
pub(super) fn split(line: &str) -> Option<(&str, char, &str)> {
    let line = match line.split_once(char::is_whitespace) {
        Some(("export", rest)) => rest,
        _ => line,
    };
    let (at, separator) = line.char_indices().find(|(_, c)| matches!(c, '=' | ':'))?;
    Some((line[..at].trim(), separator, &line[at + 1..]))
}

/// The name in a line like `[name]`.
fn heading(line: &str) -> Option<&str> {
    let (name, rest) = line.strip_prefix('[')?.split_once(']')?;
    let is_whole = rest.is_empty() || rest.trim_start().starts_with(['#', ';']);
    (is_whole && !name.contains([':', ',', '='])).then(|| name.trim())
}

/// The settings of a text. An error comes with the number of its line.
pub(super) fn read(text: &str) -> std::result::Result<Vec<Line<'_>>, (usize, Error)> {
    let all: Vec<Content> = contents(text).collect();
    let (mut lines, mut section, mut rest) = (Vec::new(), (0, ""), all.as_slice());
    // Unlike a `[section]`, a YAML section has only the lines that are indented further.
    let mut indent_min = 0;
    while let Some((first, others)) = rest.split_first() {
        rest = others;
        match read_one(*first, &mut rest).map_err(|error| (first.number, error))? {
            Found::Section(name) => {
                section = (first.number, name);
                indent_min = if heading(first.text).is_some() { 0 } else { first.indent + 1 };
            }
            Found::Nothing => {}
            Found::Value(row, value) => {
                check_section(section.1, row).map_err(|error| (first.number, error))?;
                let heading = match heading(first.text) {
                    Some(table) if table.contains('.') => table,
                    _ if first.indent < indent_min => "",
                    _ => section.1,
                };
                let has_colon = split(first.text).is_some_and(|parts| parts.1 == ':');
                let (number, section) = (first.number, section.0);
                lines.push(Line { number, section, heading, has_colon, row, value });
            }
        }
    }
    Ok(lines)
}

/// Refuses a setting that its section gives another meaning.
fn check_section(section: &str, row: &Setting) -> Result<()> {
    let name = row.name();
    match (section.to_ascii_lowercase().as_str(), name) {
        ("cluster", "name" | "id") => Err(bad(format!(
            "{name} sets this member's {name}, even in the cluster section; write cluster = NAME \
             to name the cluster, or move {name} to another section"
        ))),
        ("labels" | "meta" | "metadata", _) => Err(bad(format!(
            "{name} would be read as a setting, not a tag; rename the section to tags, or move \
             {name} out of it"
        ))),
        _ => Ok(()),
    }
}

enum Found<'a> {
    Section(&'a str),
    Nothing,
    Value(&'static Setting, Zeroizing<String>),
}

/// Reads the line `first`, and takes the lines that continue it from `rest`.
fn read_one<'a>(first: Content<'a>, rest: &mut &[Content]) -> Result<Found<'a>> {
    if let Some(name) = heading(first.text) {
        // Its lines would be read as settings otherwise, and `name` or `zone` without an error.
        let table = name.rsplit('.').next().and_then(setting).filter(|row| row.name() == "tags");
        let Some(row) = table else { return Ok(Found::Section(name)) };
        return list(row, "", rest, |next, _| {
            Ok(heading(next.text).is_none() && check_item(row, next)?)
        });
    }
    if first.text.starts_with('{') {
        return Err(bad(format!(
            "settings cannot be JSON; write one name = value per line, or {LOAD_HINT}"
        )));
    }
    let Some((name, separator, value)) = split(first.text) else {
        return Err(bad(format!(
            "{} is not of the form name=value",
            shown_unless_secret(first.text)
        )));
    };
    let is_yaml = separator == ':';
    let is_nested = |next: &Content| next.indent > first.indent;
    let is_block = value.trim().is_empty() || value.trim().starts_with("# ");
    if is_yaml && is_block && keyword(name).is_none() && rest.first().is_some_and(is_nested) {
        return Ok(Found::Section(name));
    }
    let Some(row) = named(name)? else { return Ok(Found::Nothing) };
    let value = match without_comment(row, value)? {
        "null" | "~" if is_yaml => "",
        "|" | "|-" | ">" | ">-" if is_yaml => {
            return Err(bad(format!(
                "{}: put the value on the same line, after the colon",
                row.name()
            )));
        }
        value => value,
    };
    if row.kind() != Type::List {
        return Ok(Found::Value(row, Zeroizing::new(value.to_owned())));
    }
    list(row, value, rest, |next, so_far| {
        let is_open = so_far.starts_with(['[', '{', '(']) && depth(so_far) > 0;
        let is_setting = split(next.text).is_some_and(|(name, ..)| keyword(name).is_some());
        let is_item = !is_setting && heading(next.text).is_none();
        // In `dir=C:\data\`, the backslash belongs to the path.
        let is_broken = so_far.strip_suffix('\\').is_some_and(|s| s.ends_with([' ', ',', ';']));
        let is_clear = is_open
            || next.text.starts_with("- ")
            || is_block && is_nested(next) && (is_yaml || is_item);
        let is_meant = is_broken || so_far.ends_with(',') && is_nested(next);
        let may_be_item = is_item || row.name() == "tags" && is_setting;
        Ok(is_clear || is_meant && may_be_item && check_item(row, next)?)
    })
}

/// Refuses a line of a list that may also be a setting; otherwise `true`.
fn check_item(row: &Setting, line: &Content) -> Result<bool> {
    let name = split(line.text).map_or("", |(name, ..)| name);
    let refused = |why| bad(format!("{}: line {} {why}", row.name(), line.number));
    check_tag(name).map(|()| true).map_err(refused)
}

/// Number of brackets that are not closed.
fn depth(text: &str) -> usize {
    let count = |brackets: [char; 3]| text.matches(brackets).count();
    count(['[', '{', '(']).saturating_sub(count([']', '}', ')']))
}

/// Joins `begin` and the lines that `continues` accepts, with commas.
fn list(
    row: &'static Setting,
    begin: &str,
    rest: &mut &[Content],
    continues: impl Fn(&Content, &str) -> Result<bool>,
) -> Result<Found<'static>> {
    let mut value = Zeroizing::new(begin.to_owned());
    // A longer value is refused, and each further line would search it again.
    while value.len() <= crate::config::VALUE_LEN_MAX
        && let Some((next, others)) = rest.split_first()
        && continues(next, &value)?
    {
        *rest = others;
        let item = without_comment(row, next.text.strip_prefix("- ").unwrap_or(next.text))?;
        let end = value.trim_end_matches('\\').trim_end().len();
        value.truncate(end);
        if !value.is_empty() && !value.ends_with([',', ';', '[', '{', '(']) {
            value.push(',');
        }
        value.push_str(item);
    }
    Ok(Found::Value(row, value))
}

/// The value of a variable without comments. A list may have several lines.
pub(super) fn of_variable(row: &'static Setting, text: &str) -> Result<Zeroizing<String>> {
    if row.kind() == Type::List && text.trim().contains('\n') {
        let all: Vec<Content> = contents(text).collect();
        if let Found::Value(_, value) = list(row, "", &mut all.as_slice(), |_, _| Ok(true))? {
            return Ok(value);
        }
    }
    Ok(Zeroizing::new(without_comment(row, text)?.to_owned()))
}

/// The trimmed value before its comment. A comment begins after a blank and outside of quotes, so
/// `a#b` has none. Neither has `till #7`.
fn without_comment<'a>(row: &Setting, value: &'a str) -> Result<&'a str> {
    let (mut quote, mut before) = (None, '=');
    let mut chars = value.char_indices();
    while let Some((at, c)) = chars.next() {
        let after = &value[at + c.len_utf8()..];
        match (quote, c) {
            (Some('"'), '\\') if after.starts_with(['"', '\\']) => drop(chars.next()),
            (Some(closing), _) => quote = (c != closing).then_some(closing),
            (None, ';') if before.is_whitespace() && row.kind() == Type::List => {
                return Err(bad(format!(
                    "{}: a ; after a space is ambiguous; use # for a comment, or a comma between \
                     items",
                    row.name()
                )));
            }
            (None, '#' | ';' | '/') if before.is_whitespace() => {
                let is_number = c == '#' && after.starts_with(|c: char| c.is_ascii_digit());
                if !is_number && (c != '/' || after.starts_with("/ ")) {
                    return Ok(value[..at].trim());
                }
            }
            (None, '#') if at == 0 && after.starts_with(' ') => return Ok(""),
            // An apostrophe inside of a word opens no quote.
            (None, _) if before.is_whitespace() || "=:,;[{(".contains(before) => {
                quote = closing_quote(c).filter(|closing| after.contains(*closing));
            }
            _ => {}
        }
        before = c;
    }
    Ok(value.trim())
}
