//! Says why a node has not got the state of the cluster: one cause for each seed.

use cluster_gossip::{Node, NodeState, Result};

/// The library's words for a process that has closed a connection without answering as a member.
const STRANGER: &str = "the process that accepts TCP connections there is another program, a \
                        member of another cluster, or a member with different keys";

/// Its words for a process that has accepted a connection, and has not closed it so far.
const SILENT: &str = "UDP is blocked, the process is paused, or it runs an incompatible version";

/// The cause. `found`: the name of the cluster, if a seed has answered the request for it.
/// The seed `spare` gets no line, because the user has not given it.
pub fn explain(node: &Node, found: Option<&str>, spare: Option<&str>) -> Result<String> {
    let name = node.setting("cluster")?;
    if node.state() == NodeState::Joined {
        let text = "a member responded, but did not send the state. The member is overloaded, has \
                    just exited, or is unreachable over TCP";
        return Ok(text.to_owned());
    }
    let mut seeds = node.seed_results()?;
    // A line begins with "seed ADDRESS".
    seeds.retain(|line| line.split(' ').nth(1).map(|seed| seed.trim_end_matches(':')) != spare);
    let seeds = seeds.join("\n");
    if let Some(refusal) = node.user_refusal()?.filter(|_| found.is_none()) {
        return Ok(refusal);
    }
    let has_keys = !node.setting("keys")?.is_empty();
    Ok(match found {
        Some(found) if found != name => {
            format!(
                "the cluster at that address is named {found:?}, not {name:?}: use --cluster \
                 {found}"
            )
        }
        Some(_) if node.setting("seal")? == "require" => {
            "the member responds to plaintext packets but not to encrypted ones: it does not have \
             these keys or this secret"
                .into()
        }
        Some(_) => format!(
            "a member of {name:?} is running there, but did not admit the CLI: check its log, \
             max_observers and max_members\n{seeds}"
        ),
        // A member of another plain cluster would have answered with its name. One of a sealed
        // cluster shows a stranger nothing, so it cannot be told from another program.
        None => {
            let sealed = match has_keys {
                true => format!("its keys or cluster name differ (using {name:?})"),
                false => "its cluster is encrypted and needs --keys-file and --cluster, or \
                          CLUSTER_GOSSIP_SECRET and --cluster"
                    .to_owned(),
            };
            let stranger = format!("the process there is not a member, or {sealed}");
            let silent =
                format!("UDP is blocked, the process is paused or is not a member, or {sealed}");
            seeds.replace(STRANGER, &stranger).replace(SILENT, &silent) + port_hint(&seeds)
        }
    })
}

/// A member that started while its predecessor still ran has a later port of the default range.
fn port_hint(seeds: &str) -> &'static str {
    match seeds.lines().any(|line| line.contains(":4711: ") && line.contains("refused")) {
        true => "\nThe members may have taken other ports: omit :4711 to try 4711 to 4774",
        false => "",
    }
}
