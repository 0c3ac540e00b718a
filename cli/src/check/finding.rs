//! A problem that `check` reports, and the limits that its examinations share.

use cluster_gossip::Member;

/// Maximum number of accused members to visit, because each visit reads the whole state.
pub const VISITS_MAX: usize = 8;

/// Maximum number of members that a finding names.
pub const NAMES_MAX: usize = 5;

/// A problem of the cluster.
pub struct Finding {
    /// One word for scripts.
    pub kind: &'static str,
    /// Member id, address of a seed, or name of an election.
    pub subject: String,
    pub text: String,
    pub remedy: String,
}

/// The first members of a list, and the number of the others.
pub fn names(members: &[Member]) -> String {
    let names = members.iter().map(|m| if m.name().is_empty() { m.id() } else { m.name() });
    first_of(&names.collect::<Vec<_>>())
}

pub fn first_of(all: &[&str]) -> String {
    let names = &all[..all.len().min(NAMES_MAX)];
    match all.len() - names.len() {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}
