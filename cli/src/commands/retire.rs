//! `retire`: counts dead members as having left, without banning their IDs.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use clap::Args;
use cluster_gossip::{Holders, Member, MemberStatus, Node};
use serde_json::json;

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::Output;
use crate::output::directory::Directory;
use crate::session::access::{Visitor, transient_member, witness};

/// Time in which a running member answers.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum length of the setting `seeds`.
const SEEDS_MAX: usize = 64;

/// The members of `retire`.
#[derive(Args, Debug)]
pub struct Lost {
    /// Name, id or short id of a dead member, or the name or IP address of a lost host.
    #[arg(value_name = "MEMBER", required = true)]
    pub members: Vec<String>,
    /// Treat each MEMBER as a full id, even if the member list no longer has it.
    #[arg(long)]
    pub exact_id: bool,
}

/// Whether a text is an IP address, alone or with a port or port range.
fn is_address(text: &str) -> bool {
    let first = text.split_once('-').map_or(text, |(first, _last_port)| first);
    text.parse::<IpAddr>().is_ok() || first.parse::<SocketAddr>().is_ok()
}

/// The member IDs and registry addresses that an argument stands for.
fn resolve(directory: &Directory, text: &str) -> Outcome<Vec<String>> {
    let mut ids = directory.dead_on_host(text);
    if is_address(text) {
        ids.push(directory.resolve_dead(text).unwrap_or_else(|_| text.to_owned()));
    } else if ids.is_empty() {
        ids.push(directory.resolve_dead(text)?);
    }
    Ok(ids)
}

/// Fails if this command can reach a member that the cluster cannot, because that member may lead.
fn check_silent(
    options: &Options,
    observer: &Node,
    ids: &[String],
    addresses: impl Iterator<Item = SocketAddr>,
) -> Outcome {
    let present = observer.members()?;
    let hosts: Vec<IpAddr> = ids.iter().filter_map(|id| id.parse().ok()).collect();
    let lost_hosts = hosts.iter().filter(|ip| present.iter().all(|it| it.address().ip() != **ip));
    let unused = addresses.filter(|at| present.iter().all(|it| it.address() != *at));
    let seeds: Vec<String> =
        lost_hosts.map(IpAddr::to_string).chain(unused.map(|at| at.to_string())).collect();
    let is_retired = |member: &Member| {
        let is_named =
            ids.iter().any(|id| id == member.id()) || hosts.contains(&member.address().ip());
        is_named && present.iter().all(|it| it.id() != member.id())
    };
    let visitor = Visitor::new(&options.access, observer)?.quiet().within(PROBE_TIMEOUT);
    let answers = seeds.chunks(SEEDS_MAX).flat_map(|some| visitor.members_at(&some.join(",")));
    match answers.flatten().find(is_retired) {
        None => Ok(()),
        Some(member) => Err(Failure::Other(format!(
            "member {:?} is still running at {}, but is cut off from the cluster; retiring it \
             could produce two leaders, so stop it first, or repair the network",
            member.id(),
            member.address()
        ))),
    }
}

/// Succeeds once all present members have the request.
pub fn run(options: &Options, out: &mut Output, lost: &Lost) -> Outcome {
    // Only an observer lists the members that died before it connected.
    let observer = witness(&options.access)?;
    let mut dead = observer.departures()?;
    dead.retain(|each| each.status == MemberStatus::Dead);
    let directory = Directory::read(&observer)?.with_departed(&dead);
    let ids = match lost.exact_id {
        true => lost.members.clone(),
        false => {
            let resolved = lost.members.iter().map(|text| resolve(&directory, text));
            resolved.collect::<Outcome<Vec<_>>>()?.concat()
        }
    };
    let addresses = dead.iter().filter(|each| ids.contains(&each.member)).map(|each| each.address);
    check_silent(options, &observer, &ids, addresses)?;
    drop(observer);
    let node = transient_member(&options.access)?;
    let seq = node.retire(&ids)?;
    node.wait_held(seq, Holders::Present, Some(options.access.timeout))?;
    node.leave(None)?;
    let line = |id: &String| match directory.has(id) {
        true => format!("{} is retired", directory.label(id)),
        false if is_address(id) => format!("elections no longer wait for {id}"),
        false => format!(
            "{} is not in the member list; any election that waited for this id has retired it",
            directory.label(id)
        ),
    };
    let lines: Vec<String> = ids.iter().map(line).collect();
    let members = ids.iter().map(|id| json!({ "member": id, "known": directory.has(id) }));
    out.result(&lines.join("\n"), &json!({ "retired": members.collect::<Vec<_>>() }))
}
