//! Says why a node has not got the state of the cluster: one cause for each seed.

use cluster_gossip::{Node, NodeState, Result};

/// The library's words for a process that has closed a connection without answering as a member.
const STRANGER: &str = "another program accepts TCP connections there, or a member of another \
                        cluster, or with other keys";

/// Its words for a process that has accepted a connection, and has not closed it so far.
const SILENT: &str = "UDP is blocked on the way, the process is stopped, or it has another version";

/// The cause. `found`: the name of the cluster, if a seed has answered the request for it.
/// The seed `spare` gets no line, because the user has not given it.
pub fn explain(node: &Node, found: Option<&str>, spare: Option<&str>) -> Result<String> {
    let name = node.setting("cluster")?;
    if node.state() == NodeState::Joined {
        let text = "a member has answered, but its state does not arrive. The member is \
                    overloaded or has just ended, or TCP does not reach it";
        return Ok(text.to_owned());
    }
    let mut seeds = node.seed_results()?;
    // A line begins with "seed ADDRESS".
    seeds.retain(|line| line.split(' ').nth(1).map(|seed| seed.trim_end_matches(':')) != spare);
    let seeds = seeds.join("\n");
    let has_keys = !node.setting("keys")?.is_empty();
    Ok(match found {
        Some(found) if found != name => {
            format!("the cluster there is named {found:?}, not {name:?}: use --cluster {found}")
        }
        Some(_) if node.setting("seal")? == "require" => {
            "the member there answers plain packets, but no sealed ones: it lacks these keys".into()
        }
        Some(_) => format!(
            "a member of {name:?} runs there, but has not let this command in: see its log, and \
             its max_observers and max_members\n{seeds}"
        ),
        // A member of another plain cluster would have answered with its name. One of a sealed
        // cluster shows a stranger nothing, so it cannot be told from another program.
        None => {
            let sealed = match has_keys {
                true => format!("its keys or its cluster's name differ (here: {name:?})"),
                false => "its cluster is sealed and needs --keys-file and --cluster".to_owned(),
            };
            let stranger = format!("the process there is no member, or {sealed}");
            let silent =
                format!("UDP is blocked, the process is stopped or no member, or {sealed}");
            seeds.replace(STRANGER, &stranger).replace(SILENT, &silent)
        }
    })
}
