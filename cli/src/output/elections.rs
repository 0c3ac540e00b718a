//! Elections as text and as JSON.

use std::time::Duration;

use cluster_gossip::{Election, LeaderOptions, Member};
use serde_json::{Value, json};

use crate::output::directory::Directory;
use crate::output::member_json;
use crate::output::text::escape;

/// An election for people: `web-1 (5f3a9c01) leads "cron" in term 7; candidates: 3, ...`.
pub fn text(directory: &Directory, election: &Election) -> String {
    let (name, candidates) = (escape(&election.name), candidates_text(election));
    match &election.leader {
        Some((member, term)) => {
            let label = directory.label(member.id());
            format!("{label} leads \"{name}\" in term {term}; {candidates}")
        }
        None => format!("no leader for \"{name}\"; {candidates}"),
    }
}

pub fn candidates_text(election: &Election) -> String {
    format!("candidates: {}, {}", election.candidates.len(), rules_text(election))
}

/// The first candidate's options, unless they conflict with those of another candidate.
pub fn common_options(election: &Election) -> Option<LeaderOptions> {
    let (_, first) = election.candidates.first()?;
    let agrees = |other: &LeaderOptions| {
        other == first || (other.is_auto_quorum() && first.is_auto_quorum())
    };
    election.candidates.iter().all(|(_, options)| agrees(options)).then_some(*first)
}

/// The shortest and the longest lease of the candidates.
pub fn lease_range(election: &Election) -> (Duration, Duration) {
    let leases = || election.candidates.iter().map(|(_, options)| options.lease);
    (leases().min().unwrap_or_default(), leases().max().unwrap_or_default())
}

/// The options of an election for people.
pub fn rules_text(election: &Election) -> String {
    let (shortest, longest) = lease_range(election);
    match common_options(election) {
        None => "different options".to_owned(),
        Some(options) if shortest == longest => options_text(options),
        Some(options) => format!("{} to {longest:?}", options_text(options.lease(shortest))),
    }
}

/// The options of a candidate for people: `quorum 2, lease 3s`.
pub fn options_text(options: LeaderOptions) -> String {
    match options.quorum {
        0 => format!("no quorum required, lease {:?}", options.lease),
        LeaderOptions::QUORUM_AUTO => format!("quorum auto, lease {:?}", options.lease),
        quorum => format!("quorum {quorum}, lease {:?}", options.lease),
    }
}

pub fn leader_json((member, term): &(Member, u64)) -> Value {
    let mut object = member_json(member);
    object["term"] = (*term).into();
    object
}

/// An election as JSON.
pub fn json(election: &Election) -> Value {
    let candidate = |(member, options): &(Member, LeaderOptions)| {
        let (quorum, lease) = (options.quorum, options.lease.as_secs_f64());
        let mut object =
            json!({ "id": member.id(), "name": member.name(), "quorum": quorum, "lease": lease });
        if options.is_auto_quorum() {
            // Scripts expect a number. This is the value on the wire, which older CLIs print too.
            object["quorum"] = u32::MAX.into();
            object["auto_quorum"] = true.into();
        }
        object
    };
    json!({
        "name": election.name,
        "leader": election.leader.as_ref().map(leader_json),
        "candidates": election.candidates.iter().map(candidate).collect::<Vec<_>>(),
    })
}
