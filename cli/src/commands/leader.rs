//! `leader` and `elections`: print the leader of one election, or of all.

use cluster_gossip::Election;
use serde_json::Value;

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::Output;
use crate::output::directory::Directory;
use crate::output::elections::{candidates_text, json, leader_json, rules_text, text};
use crate::session::access::observer;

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

/// Lists the elections that have candidates.
pub fn list(options: &Options, out: &mut Output) -> Outcome {
    let node = observer(&options.access)?;
    let elections = node.elections()?;
    if out.is_json() {
        out.json(&elections.iter().map(json).collect())?;
    } else if !elections.is_empty() {
        let directory = Directory::read(&node)?;
        let row = |election: &Election| {
            let leader = election.leader.as_ref();
            [
                election.name.clone(),
                leader.map_or("(none)".into(), |leader| directory.label(leader.0.id())),
                leader.map_or("-".into(), |leader| leader.1.to_string()),
                election.candidates.len().to_string(),
                rules_text(election),
            ]
        };
        let rows: Vec<_> = elections.iter().map(row).collect();
        out.table(["ELECTION", "LEADER", "TERM", "CANDIDATES", "OPTIONS"], &rows)?;
    }
    if elections.is_empty() { Err(Failure::NotFound("no elections found".into())) } else { Ok(()) }
}
