//! `retire`: counts dead members as having left, without banning their IDs.

use clap::Args;
use cluster_gossip::Holders;
use serde_json::json;

use crate::failure::Outcome;
use crate::options::Options;
use crate::output::Output;
use crate::output::directory::Directory;
use crate::session::access::{transient_member, witness};

/// The members of `retire`.
#[derive(Args, Debug)]
pub struct Lost {
    /// Name, id or short id of a dead member.
    #[arg(value_name = "MEMBER", required = true)]
    pub members: Vec<String>,
    /// Treat each MEMBER as a full id, even if the member list no longer has it.
    #[arg(long)]
    pub exact_id: bool,
}

/// Succeeds once all present members have the request.
pub fn run(options: &Options, out: &mut Output, lost: &Lost) -> Outcome {
    // Only an observer lists the members that died before it connected.
    let directory = Directory::read(&witness(&options.access)?)?;
    let resolve = |text: &String| match lost.exact_id {
        true => Ok(text.clone()),
        false => directory.resolve_dead(text),
    };
    let ids: Vec<String> = lost.members.iter().map(resolve).collect::<Outcome<_>>()?;
    let node = transient_member(&options.access)?;
    let seq = node.retire(&ids)?;
    node.wait_held(seq, Holders::All, Some(options.access.timeout))?;
    node.leave(None)?;
    let line = |id: &String| match directory.has(id) {
        true => format!("{} is retired", directory.label(id)),
        false => format!(
            "{} is not in the member list; any election that waited for this id has retired it",
            directory.label(id)
        ),
    };
    let lines: Vec<String> = ids.iter().map(line).collect();
    let members = ids.iter().map(|id| json!({ "member": id, "known": directory.has(id) }));
    out.result(&lines.join("\n"), &json!({ "retired": members.collect::<Vec<_>>() }))
}
