//! Makes the texts of others safe to show, and matches wildcard patterns.

use std::fmt::Write;

use cluster_gossip::has_key;

/// Whether a character can change the terminal, reorder or break a line, or hide in a name.
/// Joiners are none of these, because scripts and emoji need them. `dom.mjs` has the same list.
fn is_unsafe(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}')
        || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}')
}

/// `write` gives the form of each unsafe character.
fn replace(text: &str, write: impl Fn(&mut String, char) -> std::fmt::Result) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        if is_unsafe(c) {
            // Writing to a String cannot fail.
            let _ = write(&mut safe, c);
        } else {
            safe.push(c);
        }
    }
    safe
}

/// A text as one line, with escapes such as `\n` and `\u{202e}`.
pub fn escape(text: &str) -> String {
    replace(text, |safe, c| write!(safe, "{}", c.escape_default()))
}

/// As [`escape`], but keeps the ends of lines.
pub fn escape_lines(text: &str) -> String {
    text.split('\n').map(escape).collect::<Vec<_>>().join("\n")
}

/// A message without the keys that a slip has put among the arguments.
pub fn hide_keys(text: &str) -> String {
    let ends_word = |c: char| c.is_whitespace() || matches!(c, '\'' | '"');
    let hide = |part: &str| match part.trim_end_matches(ends_word) {
        word if has_key(word) => part.replacen(word, "(a key, not shown)", 1),
        _ => part.to_owned(),
    };
    text.split_inclusive(ends_word).map(hide).collect()
}

/// A value as one line of JSON. Parsers read the escapes as the original characters.
pub fn json_text(value: &serde_json::Value) -> String {
    // Compact JSON has unsafe characters only in strings, and each fits four digits.
    replace(&value.to_string(), |safe, c| write!(safe, "\\u{:04x}", u32::from(c)))
}

/// The word for a number that JSON lacks, as protobuf's JSON and JavaScript spell it.
pub fn non_finite(value: f64) -> Option<&'static str> {
    match value {
        f64::INFINITY => Some("Infinity"),
        f64::NEG_INFINITY => Some("-Infinity"),
        _ => value.is_nan().then_some("NaN"),
    }
}

/// The text format of Prometheus, whose labels need a second backslash before an escape.
pub fn escape_metrics(text: &str) -> String {
    replace(text, |safe, c| match c {
        '\n' => safe.write_char(c),
        _ => write!(safe, "\\{}", c.escape_default()),
    })
}

/// The first `max` characters, and a mark if there are more.
pub fn clip(text: &str, max: usize) -> String {
    match text.char_indices().nth(max) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Whether a text fits a pattern, in which `*` stands for any text.
pub fn fits(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    let skip = |text| {
        middle
            .split('*')
            .try_fold(text, |text: &str, part| Some(&text[text.find(part)? + part.len()..]))
    };
    between.and_then(skip).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ODD: &str = "a\u{1b}\u{7f}\u{9b}\u{202e}\u{2066}\n";

    #[test]
    fn unsafe_characters_are_escaped_and_scripts_stay() {
        assert_eq!(escape(ODD), r"a\u{1b}\u{7f}\u{9b}\u{202e}\u{2066}\n");
        assert_eq!(escape("שלום 東京 👩\u{200d}🔧"), "שלום 東京 👩\u{200d}🔧");
        assert_eq!(escape_lines("a\r\nb"), "a\\r\nb");
        assert_eq!(escape_metrics("m{a=\"\u{202e}\"} 1\n"), "m{a=\"\\\\u{202e}\"} 1\n");
    }

    #[test]
    fn json_is_safe_and_means_the_same() {
        let value = serde_json::json!({ ODD: [ODD] });
        let text = json_text(&value);
        assert!(!text.chars().any(is_unsafe), "{text:?}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&text).unwrap(), value);
    }

    #[test]
    fn star_stands_for_any_text() {
        for pattern in ["web-10", "web*", "*10", "*", "w*b*1*", "web-*10"] {
            assert!(fits(pattern, "web-10"), "{pattern}");
        }
        for pattern in ["web-1", "*1", "web-1*10", "w*1*b*", ""] {
            assert!(!fits(pattern, "web-10"), "{pattern}");
        }
    }
}
