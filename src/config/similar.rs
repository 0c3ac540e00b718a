//! Finds the settings that a host may have meant by an unknown name.

use super::table::ROWS;

/// Maximum number of suggestions. More would not fit one line of an error.
const SHOWN_MAX: usize = 3;

/// Maximum length of a name that is compared, which bounds the work. It is over twice that of the
/// longest setting, so a longer name is similar to none.
const LENGTH_MAX: usize = 64;

/// The settings with the most similar names, in the order of the table; none if no name is similar.
///
/// Finds slips of the keyboard, other ways to write a name (`gossip-interval`), and names without
/// their first or last words (`fanout`).
pub(super) fn similar(name: &str) -> Vec<&'static str> {
    let given: String = name
        .chars()
        .map(|c| if c == '-' || c == '.' { '_' } else { c.to_ascii_lowercase() })
        .collect();
    if given.is_empty() || given.chars().count() > LENGTH_MAX {
        return Vec::new();
    }
    let slips: Vec<_> =
        ROWS.iter().filter_map(|row| Some((slips(&given, row.name())?, row))).collect();
    let least = slips.iter().map(|(slips, _)| *slips).min();
    let nearest = slips.into_iter().filter(|(slips, _)| Some(*slips) == least);
    nearest.map(|(_, row)| row.name()).take(SHOWN_MAX).collect()
}

/// Number of slips that turn a setting's name into `given`; `None` if they are too many to be
/// slips. A slip inserts, deletes or replaces a character, or swaps two. Left out words count as
/// one.
fn slips(given: &str, name: &str) -> Option<usize> {
    let distance = |name| strsim::osa_distance(given, name);
    let length = given.chars().count();
    // Parts are short and many, so they match by chance more easily, and get fewer slips.
    let whole = Some(distance(name)).filter(|slips| *slips <= (length / 3).max(1));
    let parts = name.match_indices('_').flat_map(|(at, _)| [&name[..at], &name[at + 1..]]);
    let parts = parts.map(distance).filter(|slips| *slips <= length / 5);
    whole.into_iter().chain(parts.map(|slips| slips + 1)).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn similar_finds_slips_and_missing_words() {
        for (given, meant) in [
            ("sedes", "seeds"),
            ("clustr", "cluster"),
            ("clutser", "cluster"),
            ("Cluster", "cluster"),
            ("gossip-intervall", "gossip_interval"),
            ("gossipFanout", "gossip_fanout"),
            ("fanout", "gossip_fanout"),
            ("fanuot", "gossip_fanout"),
            ("level", "log_level"),
            ("keys_per_member", "max_keys_per_member"),
            ("tag", "tags"),
        ] {
            assert_eq!(similar(given), [meant], "{given}");
        }
        assert_eq!(similar("timeout"), ["probe_timeout", "leave_timeout", "bootstrap_timeout"]);
        assert_eq!(similar("interval").len(), SHOWN_MAX);
        for given in ["", "colour", "x", "port", "größe", &"x".repeat(1000)] {
            assert_eq!(similar(given), [""; 0], "{given}");
        }
    }
}
