//! `topics`: who listens on what.

use cluster_gossip::Listener;
use serde_json::json;

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::Output;
use crate::output::directory::Directory;
use crate::session::access::observer;

/// Lists the listeners of the topics that start with `prefix`.
pub fn topics(options: &Options, out: &mut Output, prefix: Option<&str>) -> Outcome {
    let node = observer(&options.access)?;
    let (mut listeners, directory) = (node.listeners(None)?, Directory::read(&node)?);
    listeners.retain(|listener| listener.topic.starts_with(prefix.unwrap_or_default()));
    if out.is_json() {
        let row = |Listener { topic, member, replies, .. }: &Listener| {
            let name = directory.name(member);
            json!({ "topic": topic, "member": member, "name": name, "replies": replies })
        };
        out.json(&listeners.iter().map(row).collect())?;
    } else if !listeners.is_empty() {
        let row = |Listener { topic, member, replies, .. }: &Listener| {
            [topic.clone(), directory.label(member), if *replies { "yes" } else { "no" }.into()]
        };
        out.table(
            ["TOPIC", "LISTENER", "REPLIES"],
            &listeners.iter().map(row).collect::<Vec<_>>(),
        )?;
    }
    if listeners.is_empty() { Err(Failure::NotFound("no listeners found".into())) } else { Ok(()) }
}
