//! A problem that `check` reports, and the limits that its examinations share.

use cluster_gossip::Member;
use serde::Serialize;

/// Maximum number of accused members to visit, because each visit reads the whole state.
pub const VISITS_MAX: usize = 8;

/// Maximum number of members that a finding names.
pub const NAMES_MAX: usize = 5;

/// How much a finding matters. The most severe one sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Makes `check` fail.
    Problem,
    /// Needs attention, but does not change the exit status of `check`.
    Warning,
    /// Does not affect the cluster's health.
    Notice,
}

/// Something that is wrong with the cluster.
#[derive(Clone, Serialize)]
pub struct Finding {
    pub severity: Severity,
    /// One word for scripts.
    pub kind: &'static str,
    /// The kind as a heading.
    pub title: &'static str,
    /// Member id, address of a seed, or name of an election.
    pub subject: String,
    pub text: String,
    pub remedy: String,
}

impl Finding {
    /// A finding with [`Severity::Problem`].
    pub fn new(
        kind: &'static str,
        title: &'static str,
        subject: &str,
        text: String,
        remedy: impl Into<String>,
    ) -> Finding {
        let (subject, remedy) = (subject.to_owned(), remedy.into());
        Finding { severity: Severity::Problem, kind, title, subject, text, remedy }
    }

    pub fn with_severity(self, severity: Severity) -> Finding {
        Finding { severity, ..self }
    }

    pub fn is_about_election(&self) -> bool {
        matches!(
            self.kind,
            "options" | "quorum" | "surplus" | "leaderless" | "electing" | "abandoned"
        )
    }

    pub fn is_about_member(&self) -> bool {
        !(self.is_about_election()
            || self.subject.is_empty()
            || matches!(self.kind, "seed" | "split"))
    }
}

/// A member's name and address.
pub fn label(member: &Member) -> String {
    format!("{} at {}", names(std::slice::from_ref(member)), member.address())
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
