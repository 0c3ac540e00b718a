//! Splits a list as people write it: with commas, semicolons or blanks, in brackets or quotes.

use std::net::Ipv6Addr;

use zeroize::Zeroizing;

/// The quote that closes this one. Word processors and chat programs make the curly ones.
pub(super) fn closing_quote(opening: char) -> Option<char> {
    match opening {
        '"' | '\'' => Some(opening),
        '\u{201c}' => Some('\u{201d}'),
        '\u{2018}' => Some('\u{2019}'),
        _ => None,
    }
}

/// What is between the quotes, if the whole text is in one pair of them.
fn inside_quotes(text: &str) -> Option<&str> {
    let opening = text.chars().next()?;
    let closing = closing_quote(opening)?;
    text[opening.len_utf8()..].strip_suffix(closing).filter(|inner| !inner.contains(closing))
}

/// What is in the quotes at the begin of the text, and the rest. In double quotes, a backslash
/// escapes only itself and the quote, so that Windows paths need no care.
pub(super) fn quoted(text: &str) -> Option<(Zeroizing<String>, &str)> {
    let mut chars = text.chars();
    let closing = closing_quote(chars.next()?)?;
    let mut inner = Zeroizing::new(String::with_capacity(text.len()));
    loop {
        match chars.next()? {
            '\\' if closing == '"' && chars.as_str().starts_with(['"', '\\']) => {
                inner.push(chars.next()?);
            }
            c if c == closing => return Some((inner, chars.as_str())),
            c => inner.push(c),
        }
    }
}

/// The text without the brackets around all of it. Those of an IPv6 address stay.
pub(super) fn without_brackets(text: &str) -> &str {
    let text = text.trim();
    let inner = [('[', ']'), ('{', '}'), ('(', ')')]
        .into_iter()
        .find_map(|(opening, closing)| text.strip_prefix(opening)?.strip_suffix(closing));
    let first = inner.and_then(|inner| inner.split([']', '%', '/']).next());
    match inner {
        Some(inner) if first.is_none_or(|first| first.parse::<Ipv6Addr>().is_err()) => inner.trim(),
        _ => text,
    }
}

/// The items of a list of addresses or keys. One separator may end the list; any other without an
/// item gives an empty one, because something is missing there.
pub(super) fn items(text: &str) -> Vec<&str> {
    let text = without_brackets(text);
    let text = inside_quotes(text).unwrap_or(text).trim();
    if text.is_empty() {
        return Vec::new();
    }
    let text = text.strip_suffix([',', ';']).unwrap_or(text);
    let mut items = Vec::new();
    for part in text.split([',', ';']).map(str::trim) {
        let whole = inside_quotes(part).unwrap_or(part);
        // Only a path may have blanks.
        if whole.is_empty() || whole.starts_with("file+") {
            items.push(whole);
        } else {
            items.extend(whole.split_whitespace().map(|item| inside_quotes(item).unwrap_or(item)));
        }
    }
    items
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_are_the_same_in_every_form() {
        for text in [
            "a:1,[::1]:2",
            "a:1 [::1]:2",
            "a:1; [::1]:2;",
            "a:1\n[::1]:2\n",
            "[a:1, [::1]:2,]",
            "['a:1', \"[::1]:2\"]",
            "(\"a:1\" \"[::1]:2\")",
            "\"a:1,[::1]:2\"",
        ] {
            assert_eq!(items(text), ["a:1", "[::1]:2"], "{text}");
        }
    }

    #[test]
    fn items_keep_addresses_paths_and_holes() {
        assert_eq!(items("[::1],[fe80::1%eth0]"), ["[::1]", "[fe80::1%eth0]"]);
        assert_eq!(items("[[::1]]"), ["[::1]"]);
        assert_eq!(items("file+/my seeds, b"), ["file+/my seeds", "b"]);
        assert_eq!(items("a,,b"), ["a", "", "b"]);
        assert_eq!(items("[ ]"), [""; 0]);
    }
}
