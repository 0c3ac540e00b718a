//! Reads the text of a keys file.

use zeroize::Zeroizing;

use super::lines::{contents, split};
use super::names::setting;
use crate::config::list::closing_quote;
use crate::config::parse::Parsed;
use crate::seal::key::{Key, KeyRing, has_key};

/// The keys in the text. They may stand in quotes and brackets, after `keys=`, and before comments.
/// The error is the end of a sentence that begins with the file, and shows nothing of its content.
pub(crate) fn keys_of_file(text: &str) -> Parsed<KeyRing> {
    let separates = |c: char| {
        c.is_whitespace() || ",;[]\u{201d}\u{2019}".contains(c) || closing_quote(c).is_some()
    };
    // With room for all, so that no copy stays behind when it grows.
    let mut keys = Zeroizing::new(String::with_capacity(text.len() + 1));
    for line in contents(text) {
        let content = line.text.strip_prefix("- ").unwrap_or(line.text);
        let content = [" ;", "\t;", " // ", "#"]
            .iter()
            .fold(content, |text, comment| text.split(comment).next().unwrap_or(text));
        let content = match split(content).and_then(|(name, _, rest)| Some((setting(name)?, rest)))
        {
            Some((row, rest)) if row.name() == "keys" => rest,
            Some(_) => {
                let number = line.number;
                return Err(format!(
                    "contains a setting on line {number}; it must contain only keys"
                ));
            }
            None => content,
        };
        let comment = &line.text[line.text.find(" ;").unwrap_or(line.text.len())..];
        if !comment.contains('#') && has_key(comment) {
            return Err(format!(
                "has a key after a ; on line {}; put the key on its own line",
                line.number
            ));
        }
        for word in content.split(separates).filter(|word| !word.is_empty()) {
            if Key::parse(word).is_none() {
                return Err(format!(
                    "has an invalid key on line {} ({} characters); a key is 32 bytes in base64, \
                     44 characters ending in =, as printed by `cluster-gossip keygen`",
                    line.number,
                    word.chars().count()
                ));
            }
            keys.push_str(word);
            keys.push(',');
        }
    }
    match KeyRing::parse(keys.trim_end_matches(','))? {
        keys if keys.is_empty() => Err("contains no key".into()),
        keys => Ok(keys),
    }
}
