//! Reads `secret` from a file. Generated secrets contain `$`, `%` and brackets, so the usual rules
//! for variables would change them, and the errors would quote parts of them.

use zeroize::Zeroizing;

use super::value::{Variables, filled};
use crate::config::guessable::is_placeholder;
use crate::config::list::quoted;
use crate::config::parse::Parsed;

/// The secret that a value in a settings file means. `text` is trimmed, and has no comment.
pub(super) fn read(text: &str, variables: Option<Variables>) -> Parsed<Zeroizing<String>> {
    match quoted(text) {
        Some((inner, "")) if text.starts_with('\'') => Ok(inner),
        Some((inner, "")) => expand(&inner, variables),
        _ => expand(text, variables),
    }
}

/// Expands a value that consists of one variable, and takes any other value literally.
pub(crate) fn expand(text: &str, variables: Option<Variables>) -> Parsed<Zeroizing<String>> {
    let is_within = |opening, closing| text.starts_with(opening) && text.ends_with(closing);
    let is_name = |name: &str| name.bytes().all(|b| matches!(b, b'A'..=b'Z' | b'0'..=b'9' | b'_'));
    if is_within("${", "}") || text.strip_prefix('$').is_some_and(is_name) {
        return filled(text, variables);
    }
    let mut references = text.split("${").skip(1).filter_map(|rest| rest.split_once('}'));
    // Taken literally, these would be secrets that anyone who has the template knows.
    if is_placeholder(text) || references.any(|reference| is_name(reference.0)) {
        return Err("contains a placeholder that was not expanded; write ${NAME} as the whole \
                    value, or set CLUSTER_GOSSIP_SECRET"
            .into());
    }
    Ok(Zeroizing::new(text.to_owned()))
}
