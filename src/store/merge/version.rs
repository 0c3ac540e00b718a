//! Versions, in the order of Semantic Versioning.

use semver::{BuildMetadata, Prerelease};

/// A version. Equal versions are ordered by their text, so that all nodes choose the same one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version {
    /// Without trailing zeros.
    numbers: Vec<u64>,
    /// The empty one is the highest.
    pre_release: Prerelease,
    pub text: String,
}

impl Version {
    /// Reads any count of numbers between dots, perhaps after a `v`. After two numbers or more, a
    /// pre-release and build metadata may follow; after one, `2024-01-15` would be a pre-release.
    pub(super) fn parse(text: &str) -> Option<Version> {
        let version = text.strip_prefix('v').unwrap_or(text);
        let (mut numbers, pre_release) = match numbers(version) {
            Some(numbers) => (numbers, Prerelease::EMPTY),
            None => {
                let (version, build) = split(version, '+')?;
                let (version, pre_release) = split(version, '-')?;
                BuildMetadata::new(build).ok()?;
                (numbers(version).filter(|all| all.len() > 1)?, Prerelease::new(pre_release).ok()?)
            }
        };
        while numbers.last() == Some(&0) {
            numbers.pop();
        }
        Some(Version { numbers, pre_release, text: text.to_owned() })
    }
}

fn numbers(text: &str) -> Option<Vec<u64>> {
    text.split('.').map(|number| number.parse().ok()).collect()
}

/// The texts before and behind the first `mark`; `None` if nothing follows the mark.
fn split(text: &str, mark: char) -> Option<(&str, &str)> {
    match text.split_once(mark) {
        Some((_, "")) => None,
        parts => Some(parts.unwrap_or((text, ""))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_have_the_order_of_semantic_versioning() {
        let rising = "0 0.9 1.0.0-2 1.0.0-10 1.0.0-alpha 1.0.0-alpha.1 1.0.0-alpha.beta 1.0.0-beta \
            v1.0.0-beta.2+z 1.0.0-beta.11 1.0-rc.1 1.0.0-rc.2 1.0.0+b-5.007 1.0.0.1 1.02 v1.9 1.12 \
            1.13.0-x-y 1.13.0 7.0 +8 2024.01.15";
        let all = Vec::from_iter(rising.split(' ').map(|text| Version::parse(text).expect(text)));
        for pair in all.windows(2) {
            assert!(pair[0] < pair[1], "{pair:?}");
        }
    }

    #[test]
    fn other_texts_are_no_versions() {
        let wrong = ["", "v", "latest", "1.", "1.x", " 1.2", "-1", "2024-01-15", "1.2.3 beta"];
        let suffixes = ["1.2.3-", "1.2.3+", "1.2.3-+b", "1.2.3-rc..1", "1.2.3-rc.01", "1.2.3+a+b"];
        for text in wrong.into_iter().chain(suffixes) {
            assert_eq!(Version::parse(text), None, "{text:?}");
        }
    }
}
