//! A problem that `check` reports, and the limits that its examinations share.

use std::borrow::Borrow;

use cluster_gossip::{Member, MemberStatus};
use serde::Serialize;

use crate::session::guest::is_transient;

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
    /// Member id, address of a seed, or name of an election, a service or a schedule.
    pub subject: String,
    pub text: String,
    pub remedy: String,
    /// What is at fault, by the name that an operator knows. Empty for the cluster as a whole.
    pub culprit: String,
    /// The member names on each side of a partition, the smaller side first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sides: Vec<Vec<String>>,
    /// The registered service that is affected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// The schedule that is affected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule: Option<String>,
    /// The election that is affected, if the subject is a member.
    #[serde(skip)]
    pub election: Option<String>,
    /// Whether the subject is a dead member that its service no longer lacks.
    #[serde(skip)]
    pub is_replaced: bool,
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
        Finding {
            severity: Severity::Problem,
            kind,
            title,
            subject: subject.to_owned(),
            text,
            remedy: remedy.into(),
            culprit: subject.to_owned(),
            sides: Vec::new(),
            service: None,
            schedule: None,
            election: None,
            is_replaced: false,
        }
    }

    pub fn with_culprit(self, culprit: &str) -> Finding {
        Finding { culprit: culprit.to_owned(), ..self }
    }

    /// Blames the smaller side of a partition, even if this host observes from there.
    pub fn with_sides(self, far: &[Member], near: &[Member]) -> Finding {
        let mut sides = [far, near].map(|side| {
            let alive = side.iter().filter(|m| m.status() == MemberStatus::Alive);
            let mut names: Vec<String> =
                alive.filter(|m| !is_transient(m)).map(|m| name_of(m).to_owned()).collect();
            names.sort();
            names
        });
        sides.sort_by_key(Vec::len);
        Finding { culprit: first_of(&sides[0]), sides: sides.into(), ..self }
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

    /// The election whose page shows this finding.
    pub fn election_name(&self) -> Option<&String> {
        self.election.as_ref().or(self.is_about_election().then_some(&self.subject))
    }

    pub fn is_about_member(&self) -> bool {
        !(self.is_about_election()
            || self.subject.is_empty()
            || self.schedule.is_some()
            || matches!(self.kind, "drained" | "unconfirmed")
            || matches!(self.kind, "seed" | "split" | "missing" | "service_down" | "service_short"))
    }
}

/// A member's name and address.
pub fn label(member: &Member) -> String {
    format!("{} at {}", names(std::slice::from_ref(member)), member.address())
}

/// The first members of a list, and the number of the others.
pub fn names(members: &[Member]) -> String {
    first_of(&members.iter().map(name_of).collect::<Vec<_>>())
}

fn name_of(member: &Member) -> &str {
    if member.name().is_empty() { member.id() } else { member.name() }
}

pub fn first_of(all: &[impl Borrow<str>]) -> String {
    let names = &all[..all.len().min(NAMES_MAX)];
    match all.len() - names.len() {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}
