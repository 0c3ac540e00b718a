//! `leader`, and elections as the other commands show them.

use std::time::Duration;

use cluster_gossip::{Election, LeaderOptions, Member};
use serde_json::{Value, json};

use crate::access::observer;
use crate::directory::Directory;
use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::{Output, member_json};
use crate::text::escape;

/// Prints the leader under a name.
pub fn leader(options: &Options, out: &mut Output, name: &str) -> Outcome {
    let node = observer(&options.access)?;
    // Refuses an impossible name. Only the elections have the term.
    node.leader(name)?;
    let election = node.elections()?.into_iter().find(|election| election.name == name);
    let why = match &election {
        Some(election @ Election { leader: Some(leader), .. }) => {
            return out.result(&text(&Directory::read(&node)?, election), &leader_json(leader));
        }
        Some(election) => candidates_text(election),
        None => "there are no candidates".to_owned(),
    };
    if out.is_json() {
        out.json(&Value::Null)?;
    }
    Err(Failure::NotFound(format!("no leader for {name:?}: {why}")))
}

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

fn candidates_text(election: &Election) -> String {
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

fn leader_json((member, term): &(Member, u64)) -> Value {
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
