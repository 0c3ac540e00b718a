//! Checks JSON texts (RFC 8259), so that every language can read what a host has written.

use crate::error::{Error, Result, Status};

/// Maximum nesting of objects and lists. Parsers of all languages accept it.
const DEPTH_MAX: usize = 100;

/// Checks that the bytes are one JSON value in UTF-8. Fails with `InvalidArgument`.
pub fn check(bytes: &[u8]) -> Result<()> {
    let text = std::str::from_utf8(bytes).map_err(|error| {
        let message = format!("the JSON text is not UTF-8 at byte {}", error.valid_up_to());
        Error::new(Status::InvalidArgument, message)
    })?;
    let wrong = |at| {
        let message =
            format!("the JSON text is wrong at byte {at}, or has over {DEPTH_MAX} levels");
        Error::new(Status::InvalidArgument, message)
    };
    wrong_at(text).map_or(Ok(()), |at| Err(wrong(at)))
}

/// The offset in bytes at which a text is no JSON.
pub(super) fn wrong_at(text: &str) -> Option<usize> {
    let mut parser = Parser { text: text.as_bytes(), at: 0 };
    let is_whole = parser.value(DEPTH_MAX).is_some() && parser.skip_space() == text.len();
    (!is_whole).then_some(parser.at)
}

/// The functions return `None` where the text is wrong, at `at`.
pub(super) struct Parser<'a> {
    pub text: &'a [u8],
    pub at: usize,
}

impl Parser<'_> {
    pub(super) fn peek(&self) -> u8 {
        // No JSON text has a zero byte, so it stands for the end.
        self.text.get(self.at).copied().unwrap_or(0)
    }

    pub(super) fn skip_space(&mut self) -> usize {
        while matches!(self.peek(), b' ' | b'\t' | b'\n' | b'\r') {
            self.at += 1;
        }
        self.at
    }

    fn expect(&mut self, word: &[u8]) -> Option<()> {
        self.text[self.at..].starts_with(word).then(|| self.at += word.len())
    }

    pub(super) fn value(&mut self, depth: usize) -> Option<()> {
        self.skip_space();
        match self.peek() {
            b'{' => self.items(b'}', depth),
            b'[' => self.items(b']', depth),
            b'"' => self.string(),
            b't' => self.expect(b"true"),
            b'f' => self.expect(b"false"),
            b'n' => self.expect(b"null"),
            _ => self.number(),
        }
    }

    /// An object or a list, which ends with `end`.
    fn items(&mut self, end: u8, depth: usize) -> Option<()> {
        let depth = depth.checked_sub(1)?;
        self.at += 1;
        self.skip_space();
        if self.peek() == end {
            return self.expect(&[end]);
        }
        loop {
            if end == b'}' {
                self.skip_space();
                self.string()?;
                self.skip_space();
                self.expect(b":")?;
            }
            self.value(depth)?;
            self.skip_space();
            if self.peek() == end {
                return self.expect(&[end]);
            }
            self.expect(b",")?;
        }
    }

    fn string(&mut self) -> Option<()> {
        self.expect(b"\"")?;
        loop {
            match self.peek() {
                b'"' => return self.expect(b"\""),
                b'\\' => self.escape()?,
                0..=0x1f => return None,
                _ => self.at += 1,
            }
        }
    }

    fn escape(&mut self) -> Option<()> {
        self.at += 1;
        match self.peek() {
            b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't' => self.at += 1,
            b'u' => match self.unit()? {
                // Half a character stands for nothing: the other half must follow.
                0xd800..=0xdbff => {
                    self.expect(b"\\")?;
                    return (0xdc00..=0xdfff).contains(&self.unit()?).then_some(());
                }
                0xdc00..=0xdfff => return None,
                _ => {}
            },
            _ => return None,
        }
        Some(())
    }

    /// A `u` with four hexadecimal digits.
    fn unit(&mut self) -> Option<u16> {
        self.expect(b"u")?;
        let digits = self.text.get(self.at..self.at + 4)?;
        let is_hex = digits.iter().all(u8::is_ascii_hexdigit);
        let digits = std::str::from_utf8(digits).ok().filter(|_| is_hex)?;
        self.at += 4;
        u16::from_str_radix(digits, 16).ok()
    }

    fn number(&mut self) -> Option<()> {
        if self.peek() == b'-' {
            self.at += 1;
        }
        match self.peek() {
            b'0' => self.at += 1,
            _ => self.digits()?,
        }
        if self.peek() == b'.' {
            self.at += 1;
            self.digits()?;
        }
        if matches!(self.peek(), b'e' | b'E') {
            self.at += 1;
            if matches!(self.peek(), b'+' | b'-') {
                self.at += 1;
            }
            self.digits()?;
        }
        Some(())
    }

    /// At least one digit.
    fn digits(&mut self) -> Option<()> {
        let start = self.at;
        while self.peek().is_ascii_digit() {
            self.at += 1;
        }
        (self.at > start).then_some(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Pieces of JSON in any order are often valid, and else wrong in interesting ways.
        #[test]
        fn check_agrees_with_serde(pieces in proptest::collection::vec(
            proptest::sample::select(vec![
                "{", "}", "[", "]", ",", ":", "\"a\"", "\"", " ", "\n", "0", "1", "-", ".5", "e+1",
                "true", "null", "false", "\\u00e9", "\\ud83d\\ude00", "\\ud83d", "\\n", "\\x", "é",
                "{\"a\":", "[1,", "\u{1}",
            ]),
            0..12,
        )) {
            let text = pieces.concat();
            let by_serde = serde_json::from_str::<serde_json::Value>(&text);
            // serde_json also refuses numbers that no double holds.
            let is_number_out_of_range =
                by_serde.as_ref().is_err_and(|e| e.to_string().contains("out of range"));
            prop_assert_eq!(check(text.as_bytes()).is_ok(), by_serde.is_ok() || is_number_out_of_range);
        }
    }

    #[test]
    fn wrong_at_names_the_first_wrong_byte() {
        assert_eq!(wrong_at("{\"a\": [1, 2.5, {}], \"b\": null}"), None);
        for (text, at) in [("", 0), ("{\"a\" 1}", 5), ("[1, ]", 4), ("1 2", 2), ("[01]", 2)] {
            assert_eq!(wrong_at(text), Some(at), "{text}");
        }
        let nested = |depth| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        assert_eq!(wrong_at(&nested(DEPTH_MAX)), None);
        assert_eq!(wrong_at(&nested(DEPTH_MAX + 1)), Some(DEPTH_MAX));
    }
}
