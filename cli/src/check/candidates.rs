//! Finds elections that can have two leaders, or none.

use cluster_gossip::{Election, LeaderOptions, Member};

use super::finding::{Finding, NAMES_MAX, names};
use crate::elections::{common_options, options_text};

/// The problem of an election, if it has one.
pub(super) fn examine(election: &Election) -> Option<Finding> {
    let (name, count) = (&election.name, election.candidates.len());
    let stand = |quorum| format!("\"{name}\" has quorum {quorum} and {count} candidate(s)");
    let (kind, text, remedy) = match common_options(election).map(|options| options.quorum) {
        None => (
            "options",
            format!("the candidates for \"{name}\" use different options: {}", sides(election)),
            "Give all candidates the same quorum and lease. To change them, use a new name.".into(),
        ),
        Some(quorum) if count < quorum => (
            "quorum",
            format!("{}, so no leader can be elected", stand(quorum)),
            format!("Start {} more, or repair the network to them.", quorum - count),
        ),
        Some(quorum) if quorum > 0 && count >= 2 * quorum => (
            "surplus",
            format!("{}, so a partition can produce two leaders", stand(quorum)),
            format!(
                "Run at most {}, or use a new name with quorum {}.",
                2 * quorum - 1,
                count / 2 + 1
            ),
        ),
        Some(_) => return None,
    };
    Some(Finding { kind, subject: name.clone(), text, remedy })
}

/// The first sets of options, each with its candidates.
fn sides(election: &Election) -> String {
    let mut sides: Vec<(LeaderOptions, Vec<Member>)> = Vec::new();
    for (member, options) in &election.candidates {
        match sides.iter_mut().find(|(known, _)| known == options) {
            Some((_, members)) => members.push(member.clone()),
            None => sides.push((*options, vec![member.clone()])),
        }
    }
    let side = |(options, members): &(_, Vec<_>)| {
        format!("{} at {}", options_text(*options), names(members))
    };
    sides.iter().take(NAMES_MAX).map(side).collect::<Vec<_>>().join("; ")
}
