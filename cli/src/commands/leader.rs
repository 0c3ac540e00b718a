//! `leader`: prints the leader of an election.

use cluster_gossip::Election;
use serde_json::Value;

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::Output;
use crate::output::directory::Directory;
use crate::output::elections::{candidates_text, leader_json, text};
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
