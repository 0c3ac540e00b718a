//! Recognizes secrets that a stranger could guess: placeholders, paths and repetitions.
//!
//! A generated secret can begin with `./`, or begin and end with `%`. So delimiters alone prove
//! nothing, and the text between them must read like a name too.

use crate::seal::app_secret::SECRET_MIN;

/// The delimiters of variables and commands in shells and template languages.
const DELIMITERS: [(&str, &str); 7] =
    [("${{", "}}"), ("${", "}"), ("$(", ")"), ("#{", "}"), ("{{", "}}"), ("<", ">"), ("`", "`")];

/// Where secret files usually are.
const DIRECTORIES: [&str; 9] =
    ["/etc/", "/home/", "/mnt/", "/opt/", "/run/", "/secrets/", "/srv/", "/var/", "C:\\"];

fn consists_of(text: &str, punctuation: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || punctuation.contains(c))
}

fn has_uppercase(text: &str) -> bool {
    text.contains(|c: char| c.is_ascii_uppercase())
}

fn has_lowercase(text: &str) -> bool {
    text.contains(|c: char| c.is_ascii_lowercase())
}

/// Whether `text` reads like an identifier or a path. Random text mixes both cases with digits, or
/// has other punctuation.
fn is_name(text: &str) -> bool {
    let has_digit = text.contains(|c: char| c.is_ascii_digit());
    consists_of(text, "_-./\\:") && !(has_uppercase(text) && has_lowercase(text) && has_digit)
}

/// Whether `text` is spelled like an environment variable.
fn is_variable(text: &str) -> bool {
    has_uppercase(text) && !has_lowercase(text) && consists_of(text, "_")
}

fn within<'a>(text: &'a str, (opening, closing): (&str, &str)) -> Option<&'a str> {
    text.strip_prefix(opening)?.strip_suffix(closing)
}

/// Whether `text` is a variable or a command that was not expanded.
pub(super) fn is_placeholder(text: &str) -> bool {
    // No generator puts spaces into a secret. The operators are those of `${NAME:-default}`.
    let is_expression = |inner: &str| {
        let operand = [":-", ":?", ":="].iter().find_map(|operator| inner.split_once(operator));
        inner.contains(' ')
            || consists_of(inner, "_-./\\:")
            || operand.is_some_and(|(name, _)| is_variable(name))
    };
    let is_bare_variable =
        |name: &str| is_variable(name) || name.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    let has_variable = |(opening, closing): (&str, &str)| {
        let mut references = text.split(opening).skip(1).filter_map(|it| it.split_once(closing));
        references.any(|(name, _)| is_variable(name))
    };
    DELIMITERS.into_iter().filter_map(|pair| within(text, pair)).any(is_expression)
        || text.strip_prefix('$').or(within(text, ("%", "%"))).is_some_and(is_bare_variable)
        || is_name(&text.replace(['$', '{', '}', '(', ')'], "").to_ascii_lowercase())
            && [("${", "}"), ("$(", ")")].into_iter().any(has_variable)
}

fn is_path(text: &str) -> bool {
    let text = text.strip_prefix("file://").unwrap_or(text);
    let starts_with_any = |starts: &[&str]| starts.iter().any(|start| text.starts_with(start));
    // One base64 secret in 64 begins with a slash.
    starts_with_any(&DIRECTORIES) && consists_of(text, "_-./\\: ")
        || starts_with_any(&["/", "./", "../", "~/"]) && is_name(&text[1..]) && !has_uppercase(text)
}

/// Whether `text` only repeats a short part. A part of half the minimum length may be a random
/// password that was doubled to reach the minimum.
fn is_repetition(text: &str) -> bool {
    let bytes = text.as_bytes();
    let mut periods = (1..SECRET_MIN / 2).take_while(|period| 2 * period <= bytes.len());
    periods.any(|period| bytes[period..] == bytes[..bytes.len() - period])
}

/// What makes `secret` guessable, and the remedy. Neither quotes the secret.
pub(super) fn flaw(secret: &str) -> Option<(&'static str, &'static str)> {
    let secret = secret.trim().trim_matches(['"', '\'']);
    if is_placeholder(secret) {
        Some(("looks like a variable that was not expanded", "define that variable first"))
    } else if is_path(secret) {
        Some(("looks like a path", "use secret_file to read a file"))
    } else if is_repetition(secret) {
        Some(("repeats a short text", "generate a secret with `openssl rand -base64 32`"))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn placeholders_paths_and_repetitions_are_guessable() {
        for (secret, expected) in [
            ("${THE_SECRET_OF_THE_SHOP_CLUSTER_2}", "not expanded"),
            ("\"${THE_SECRET_OF_THE_SHOP_CLUSTER}\" ", "not expanded"),
            ("${THE_SECRET_OF_THE_SHOP_CLUSTER:?}", "not expanded"),
            ("$THE_SECRET_OF_THE_SHOP_K8S_CLUSTER", "not expanded"),
            ("%THE_SECRET_OF_THE_SHOP_CLUSTER%", "not expanded"),
            ("$(TheSecretOfTheShopClusterInAzure)", "not expanded"),
            ("$(openssl rand -base64 32 | tr -d =)", "not expanded"),
            ("{{ vault_shop_cluster_gossip_secret }}", "not expanded"),
            ("{{.Values.clusterGossip.sharedSecret}}", "not expanded"),
            ("${{secrets.CLUSTER_GOSSIP_SECRET}}", "not expanded"),
            ("{{.Values.k8s.clusterGossip.sharedSecret}}", "not expanded"),
            ("${ssm:/prod/Shop2/cluster-gossip-secret}", "not expanded"),
            ("$cluster_gossip_secret_for_production", "not expanded"),
            ("file:///run/secrets/cluster_gossip_secret", "path"),
            ("shop-production-${APPLICATION_SECRET}", "not expanded"),
            ("<put-your-cluster-gossip-secret-here>", "not expanded"),
            ("/run/secrets/Shop2_cluster_gossip_secret", "path"),
            ("/data/shop/config/cluster-gossip.secret", "path"),
            ("./secrets/shop/cluster-gossip.secret", "path"),
            ("xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", "repeats"),
            ("changemechangemechangemechangemech", "repeats"),
            ("01234567890123456789012345678901", "repeats"),
        ] {
            assert!(flaw(secret).is_some_and(|(what, _)| what.contains(expected)), "{secret}");
        }
    }

    #[test]
    fn random_secrets_are_not_guessable() {
        let chars = |ranges: &[(char, char)], more: &str| -> Vec<char> {
            ranges.iter().flat_map(|(first, last)| *first..=*last).chain(more.chars()).collect()
        };
        let hex = chars(&[('0', '9'), ('a', 'f')], "");
        let base64 = chars(&[('0', '9'), ('a', 'z'), ('A', 'Z')], "+/");
        let django = chars(&[('0', '9'), ('a', 'z')], "!@#$%^&*(-_=+)");
        let printable = chars(&[('!', '~')], "");
        let mut rng = SmallRng::seed_from_u64(1);
        let mut random = |alphabet: &[char], length| -> String {
            (0..length).map(|_| alphabet[rng.random_range(0..alphabet.len())]).collect()
        };
        for alphabet in [&hex, &base64, &django, &printable] {
            for secret in (0..5000).map(|_| random(alphabet, SECRET_MIN)) {
                assert_eq!(flaw(&secret), None, "{secret}");
            }
        }
        assert_eq!(flaw(&random(&base64, SECRET_MIN / 2).repeat(2)), None);
        // Also if chance puts delimiters at the ends.
        for (start, end) in DELIMITERS.into_iter().chain([("%", "%"), ("$", ""), ("./", "")]) {
            for middle in (0..100).map(|_| random(&printable, SECRET_MIN)) {
                assert_eq!(flaw(&[start, &middle, end].concat()), None, "{start}{middle}{end}");
            }
        }
    }
}
