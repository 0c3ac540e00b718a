//! Turns a written value into the one that it means: removes quotes, fills in variables, and
//! refuses what a shell or a template should have replaced.

use zeroize::Zeroizing;

use super::names::{bad, keyword};
use super::tags;
use crate::config::list::{closing_quote, quoted};
use crate::config::parse::Parsed;
use crate::config::table::{Setting, Type};
use crate::config::{NAME_SHOWN_MAX, VALUE_LEN_MAX, refusal};
use crate::error::Result;

/// Looks up an environment variable.
pub(crate) type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Characters without width, which come along when a value is copied from a page.
const INVISIBLE: [char; 3] = ['\u{200b}', '\u{2060}', '\u{feff}'];

/// The value that `text` means. `text` is trimmed, and has no comment.
pub(super) fn read(
    row: &Setting,
    text: &str,
    variables: Option<Variables>,
    warnings: &mut Vec<String>,
) -> Result<Zeroizing<String>> {
    if text.len() > VALUE_LEN_MAX {
        return Err(bad(format!("{}: the value is longer than {VALUE_LEN_MAX} bytes", row.name())));
    }
    let value = unwrapped(row, text, variables, warnings).and_then(|value| match row.name() {
        "tags" => tags::read(&value, warnings).map(Zeroizing::new),
        _ => Ok(value),
    });
    value.map_err(|why| refusal(row, text, &why))
}

fn unwrapped(
    row: &Setting,
    text: &str,
    variables: Option<Variables>,
    warnings: &mut Vec<String>,
) -> Parsed<Zeroizing<String>> {
    let is_list = row.kind() == Type::List;
    let value = match quoted(text) {
        Some((inner, "")) if text.starts_with('\'') => return Ok(inner),
        Some((inner, "")) => inner,
        _ if is_list => Zeroizing::new(text.to_owned()),
        _ => Zeroizing::new(check_bare(text)?.to_owned()),
    };
    if let Some(c) = value.chars().find(|c| INVISIBLE.contains(c)) {
        return Err(format!("contains the invisible character U+{:04X}; remove it", u32::from(c)));
    }
    if is_identity(row) && quoted(text).is_none() && may_have_comment(text) {
        return Err(
            "may contain a comment; start a comment with a # between spaces, or put the value in \
             quotes"
                .into(),
        );
    }
    let mut whole = Zeroizing::new(String::with_capacity(value.len()));
    let mut rest = value.as_str();
    while !rest.is_empty() {
        let (open, literal) = if is_list { up_to_literal(rest) } else { (rest, "") };
        rest = &rest[open.len() + literal.len()..];
        if has_placeholder(row, open) {
            let why = "contains a placeholder that was not expanded; write ${NAME} for a variable, \
                       or put the value in single quotes to keep it literally";
            // Routes and rules in tags have such forms.
            if row.name() != "tags" || open.contains("$(") {
                return Err(why.into());
            }
            warnings.push(format!("tags: a value {why}"));
        }
        whole.push_str(&filled(open, variables)?);
        whole.push_str(literal);
    }
    Ok(whole)
}

fn is_identity(row: &Setting) -> bool {
    ["cluster", "cluster_alias", "id"].contains(&row.name())
}

/// Whether a shell or template engine should probably have replaced a part of the text.
pub(crate) fn has_placeholder(row: &Setting, text: &str) -> bool {
    is_template(text) || is_identity(row) && has_loose_placeholder(text)
}

/// The part of a list before its first item or value in single quotes, and that with its quotes.
fn up_to_literal(text: &str) -> (&str, &str) {
    let opens = |at: &usize| *at == 0 || text[..*at].ends_with(['=', ':', ',', ';', '[', ' ']);
    let begin = text.match_indices('\'').map(|(at, _)| at).find(opens);
    match begin.and_then(|at| Some((at, text[at + 1..].find('\'')?))) {
        Some((at, length)) => (&text[..at], &text[at..at + length + 2]),
        None => (text, ""),
    }
}

/// Whether the text looks like `#random`, `shop# live` or `shop //live`. In the name of a cluster,
/// a comment would split it, and in an id it would make all hosts one member.
fn may_have_comment(text: &str) -> bool {
    let has_mark = text.contains(['#', ';']) || text.contains("//");
    text.starts_with('#') || has_mark && text.contains(char::is_whitespace)
}

/// Whether the text has a form like `$host`, `%H`, `{host}` or `<host>`, which other values may
/// mean as it stands.
fn has_loose_placeholder(text: &str) -> bool {
    text.char_indices().any(|(at, c)| {
        let after = &text[at + c.len_utf8()..];
        let is_letter = |c: char| c.is_ascii_alphabetic();
        match c {
            '$' => {
                after.starts_with(is_letter) && after[name_length(after)..].starts_with(is_letter)
            }
            '%' => after.starts_with(is_letter) && !after.get(..2).is_some_and(is_hex),
            '{' if !text[..at].ends_with('$') => {
                after.trim_start_matches(|c| is_letter(c) || c == '_').starts_with('}')
            }
            '<' => after.contains('>'),
            _ => false,
        }
    })
}

fn is_hex(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Refuses a single value without quotes that has a part of another syntax.
fn check_bare(text: &str) -> Parsed<&str> {
    let remedy = "if it is part of the value, put the whole value in quotes";
    let odd = |quote: char| text.ends_with(quote) && text.matches(quote).count() == 1;
    if text.starts_with(|c| closing_quote(c).is_some()) || odd('"') {
        return Err(format!("has an unmatched quote; {remedy}"));
    }
    if text.starts_with('=') || text.starts_with("> ") || text.ends_with([',', ';']) {
        return Err(format!("begins or ends with a separator; {remedy}"));
    }
    let mut words = text.split([' ', '\t', ',', ';']).skip(1);
    match words.find_map(|word| keyword(word.split_once('=')?.0)) {
        Some(other) => {
            Err(format!("contains the setting {}, which needs its own line", other.name()))
        }
        None => Ok(text),
    }
}

/// Whether the text has a form like `$(hostname)`, `{{ name }}` or `%COMPUTERNAME%`.
fn is_template(text: &str) -> bool {
    let has = |opening: &str, closing: &str| {
        text.split_once(opening).is_some_and(|(_, rest)| rest.contains(closing))
    };
    // Two hex digits between percent signs are part of a URL.
    let is_name = |part: &&str| part.len() > 2 && name_length(part) == part.len();
    let parts: Vec<&str> = text.split('%').collect();
    let windows = parts.len() > 2 && parts[1..parts.len() - 1].iter().any(is_name);
    has("$(", ")") || has("{{", "}}") || has("`", "`") || windows
}

/// Length of the name in capitals at the begin of the text.
fn name_length(text: &str) -> usize {
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        return 0;
    }
    text.bytes().take_while(|b| b.is_ascii_uppercase() || b.is_ascii_digit() || *b == b'_').count()
}

/// Replaces `${NAME}`, `${NAME:-default}` and `$NAME`.
pub(crate) fn filled(mut text: &str, variables: Option<Variables>) -> Parsed<Zeroizing<String>> {
    let mut value = Zeroizing::new(String::with_capacity(text.len()));
    while let Some((before, rest)) = text.split_once('$') {
        value.push_str(before);
        let (reference, after) = match rest.strip_prefix('{') {
            Some(inner) => inner.split_once('}').ok_or("has a ${ without its }")?,
            None => rest.split_at(name_length(rest)),
        };
        let is_word = !rest.starts_with('{') && after.starts_with(char::is_alphabetic);
        if reference.is_empty() || is_word {
            value.push('$');
            text = rest;
        } else {
            value.push_str(&variable(reference, variables)?);
            text = after;
        }
        if value.len() > VALUE_LEN_MAX {
            return Err(format!(
                "is longer than {VALUE_LEN_MAX} bytes after expanding its variables"
            ));
        }
    }
    value.push_str(text);
    Ok(value)
}

/// The value of `NAME` or `NAME:-default`.
pub(crate) fn variable(reference: &str, variables: Option<Variables>) -> Parsed<Zeroizing<String>> {
    let (name, default) = match reference.split_once(":-") {
        Some((name, default)) => (name, Some(default)),
        None => (reference, None),
    };
    let is_name = name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
    if !is_name || name.len() > NAME_SHOWN_MAX || default.is_some_and(|text| text.contains('$')) {
        return Err("contains a variable in a form other than ${NAME} or ${NAME:-default}".into());
    }
    let Some(variables) = variables else {
        return Err(format!(
            "contains the variable {name}, but variables are expanded only in settings files; use \
             a file, or put the value in single quotes to keep it literally"
        ));
    };
    let value = variables(name).filter(|value| !value.is_empty());
    value.or(default.map(str::to_owned)).map(Zeroizing::new).ok_or_else(|| {
        let remedy = "export it, or write ${NAME:-default}";
        format!("contains the variable {name}, which is unset or empty; {remedy}")
    })
}
