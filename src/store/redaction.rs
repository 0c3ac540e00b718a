//! Removes credentials from an application's error text. Database drivers and HTTP clients quote
//! their connection string, and the text reaches logs, other members, the dashboard and the disk.

use std::ops::Range;

use crate::store::alerts::one_line;

const MASK: &str = "***";

/// How the names of credentials end in query strings and connection strings.
const NAMES: [&str; 10] = [
    "password",
    "passwd",
    "pass",
    "pwd",
    "secret",
    "token",
    "key",
    "signature",
    "sig",
    "credential",
];

/// At most `chars_max` characters of `error` on one line, without credentials.
pub(super) fn error_text(error: &str, chars_max: usize) -> String {
    // Truncation comes last, because it could cut off the `@` that marks a password.
    one_line(&masked(error), chars_max)
}

/// `error` without credentials.
pub(super) fn masked(error: &str) -> String {
    let mut spans: Vec<_> =
        userinfos(error).chain(parameters(error)).chain(fields(error)).collect();
    spans.sort_unstable_by_key(|span| span.start);
    let (mut text, mut copied) = (String::new(), 0);
    for span in spans.into_iter().filter(|span| !span.is_empty()) {
        if span.start >= copied {
            text.extend([&error[copied..span.start], MASK]);
        }
        copied = copied.max(span.end);
    }
    text + &error[copied..]
}

/// The pieces of `text` between separators, each with its offset.
fn pieces(text: &str, is_separator: fn(char) -> bool) -> impl Iterator<Item = (usize, &str)> {
    text.split(is_separator).map(|piece| (piece.as_ptr().addr() - text.as_ptr().addr(), piece))
}

/// The user and password of each URL. The user goes too, because it may be a token.
fn userinfos(text: &str) -> impl Iterator<Item = Range<usize>> {
    pieces(text, char::is_whitespace).filter_map(|(offset, word)| {
        let span = userinfo(word)?;
        Some(offset + span.start..offset + span.end)
    })
}

/// It ends at the word's last `@`, because passwords often have an unescaped `@` or `/`.
fn userinfo(word: &str) -> Option<Range<usize>> {
    let end = word.rfind('@')?;
    let mut starts = word[..end].match_indices("://").map(|(at, mark)| at + mark.len());
    let start = starts.find(|start| {
        let authority = word[*start..].split(['/', '?', '#']).next().unwrap_or_default();
        let after_colon = authority.rsplit_once(':').filter(|_| !authority.starts_with('['));
        let is_port = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
        authority.contains('@') || after_colon.is_some_and(|(_, text)| !is_port(text))
    });
    // The DSN of Go's MySQL driver has no scheme.
    let is_dsn = ["@tcp(", "@unix("].iter().any(|mark| word[end..].starts_with(mark));
    Some(start.or(is_dsn.then_some(0))?..end)
}

/// The values in `?access_token=VALUE`, `Password=VALUE;` and `password='VALUE'`.
fn parameters(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    text.match_indices('=').filter_map(move |(at, _)| {
        let before = text.get(end..at)?;
        let name = before.rsplit(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()?;
        let is_in_query = before[..before.len() - name.len()].ends_with(['?', '&']);
        let name = name.to_ascii_lowercase();
        // Outside a URL, a plain `key=` usually names a cache entry or a row.
        if !NAMES.iter().any(|end| name.ends_with(end)) || name == "key" && !is_in_query {
            return None;
        }
        let value = &text[at + 1..];
        let length = match value.chars().next().filter(|c| matches!(c, '"' | '\'')) {
            Some(quote) => value[1..].find(quote).map(|inner| inner + 2),
            None if is_in_query => value.find(|c: char| c.is_whitespace() || "&\"'".contains(c)),
            None => value.find(|c: char| c.is_whitespace() || c == ';'),
        };
        end = at + 1 + length.unwrap_or(value.len());
        Some(at + 1..end)
    })
}

/// The values in `Bearer VALUE` and `'password': 'VALUE'`, as printed headers and maps have them.
fn fields(text: &str) -> impl Iterator<Item = Range<usize>> {
    let marks = ["Bearer ", "password': '", "password\": \"", "password\":\""];
    marks.into_iter().flat_map(|mark| text.match_indices(mark)).map(|(at, mark)| {
        let (start, closing) = (at + mark.len(), &mark[mark.len() - 1..]);
        start..text[start..].find(closing).map_or(text.len(), |length| start + length)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_masked() {
        for (error, expected) in [
            ("no postgres://app:hunter2@db:5432/shop", "no postgres://***@db:5432/shop"),
            ("'redis://:hunter2@db' and amqp://a:b@mq", "'redis://***@db' and amqp://***@mq"),
            ("https://ghp_token@example.com/x", "https://***@example.com/x"),
            ("mysql://app:p@s/s#wörd@db/shop", "mysql://***@db/shop"),
            ("mysql://app:pa/ss@db/shop", "mysql://***@db/shop"),
            ("http://a/b,redis://u:p@c", "http://a/b,redis://***@c"),
            ("dial app:hunter2@tcp(db:3306)/shop", "dial ***@tcp(db:3306)/shop"),
            ("GET /a?key=k1&page=2&api_key=k2 failed", "GET /a?key=***&page=2&api_key=*** failed"),
            ("Host=db;Password=a&b=;Port=1", "Host=db;Password=***;Port=1"),
            ("user=app password='a b' host=db", "user=app password=*** host=db"),
            ("GET /a?pass=x with Bearer a.b failed", "GET /a?pass=*** with Bearer *** failed"),
            ("{'password': 'a b', 'port': 1}", "{'password': '***', 'port': 1}"),
            ("db://u:token=1@db?password=2", "db://***"),
        ] {
            assert_eq!(error_text(error, 100), expected);
        }
    }

    #[test]
    fn other_text_stays() {
        for error in [
            "no mail for ann@example.com at 10:30",
            "GET https://example.com:8443/users/ann@example.com",
            "GET http://[::1]/@ann",
            "no row with key=7, a == b, password=",
        ] {
            assert_eq!(error_text(error, 100), error);
        }
    }

    #[test]
    fn password_at_the_limit_is_not_revealed_by_truncation() {
        assert_eq!(error_text("redis://app:hunter2@db", 15), "redis://***@db");
    }
}
