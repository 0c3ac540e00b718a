//! `check`: finds crashed, stopped, separated, banned and unsealed members, and names the remedy.
//!
//! One member cannot distinguish a lost host from a partition. The command therefore visits the
//! accused members itself, each with an observer of its own.

mod candidates;
mod finding;
mod paths;

use std::collections::BTreeSet;

use cluster_gossip::{Accusation, Ban, Cause, Entry, Member, MemberStatus, Node, SealMode};
use serde_json::json;

use crate::access::{observer_and_spare, visit};
use crate::directory::Directory;
use crate::elections;
use crate::failure::{Failure, Outcome};
use crate::options::{Access, Options};
use crate::output::{Output, ban_text};
use crate::text::escape;
use finding::{Finding, VISITS_MAX, first_of, names};

/// Prints all problems. Fails if there is one.
pub fn check(options: &Options, out: &mut Output) -> Outcome {
    let (node, spare) = observer_and_spare(&options.access)?;
    let members = node.members()?;
    let (leaders, shared) =
        (candidates::settled(&node, options.access.timeout)?, node.get_shared_prefix("")?);
    let (directory, keys) =
        (Directory::read(&node)?, Vec::from_iter(shared.iter().map(Entry::key)));
    let mut findings = examine(&options.access, &node, &members, spare.as_deref())?;
    findings.extend(leaders.iter().filter_map(candidates::examine));
    let alive = members.iter().filter(|member| member.status() == MemberStatus::Alive).count();
    if out.is_json() {
        let row = |Finding { kind, subject, text, remedy }: &Finding| {
            json!({
                "kind": kind, "subject": subject, "text": text, "remedy": remedy,
            })
        };
        let problems: Vec<_> = findings.iter().map(row).collect();
        let mut all = json!({ "alive": alive, "problems": problems });
        // Only if there are any, because scripts may compare the whole result.
        if !leaders.is_empty() {
            all["leaders"] = leaders.iter().map(elections::json).collect();
        }
        if !keys.is_empty() {
            all["shared"] = json!(keys);
        }
        out.json(&all)?;
    } else {
        for election in &leaders {
            out.line(&elections::text(&directory, election))?;
        }
        if !keys.is_empty() {
            out.line(&format!("shared values: {}", escape(&first_of(&keys))))?;
        }
        for Finding { kind, text, remedy, .. } in &findings {
            out.line(&format!("{kind}: {}\n    {}", escape(text), escape(remedy)))?;
        }
        out.line(&format!("members alive: {alive}, problems: {}", findings.len()))?;
    }
    if findings.is_empty() { Ok(()) } else { Err(Failure::Unhealthy) }
}

fn examine(
    access: &Access,
    node: &Node,
    members: &[Member],
    spare: Option<&str>,
) -> Outcome<Vec<Finding>> {
    let (cluster, seeds) = (node.setting("cluster")?, node.setting("seeds")?);
    let mut seeds: Vec<&str> = seeds.split(',').map(str::trim).collect();
    if seeds.len() == 1 {
        seeds.clear(); // `node` has the view of this seed
    }
    seeds.retain(|seed| Some(*seed) != spare);
    let mut accusations = node.accusations()?;
    // These need a visit most. A firewall that rejects packets can also fake an ended process.
    accusations.sort_by_key(|accusation| accusation.cause != Cause::Silent);
    let accused = accusations.iter().take(VISITS_MAX).map(|each| each.address.to_string());
    let addresses: Vec<String> = seeds.iter().map(|&seed| seed.into()).chain(accused).collect();
    let views: Vec<Outcome<Vec<Member>>> = std::thread::scope(|scope| {
        let cluster = &cluster;
        let start =
            |address: String| scope.spawn(move || Ok(visit(access, cluster, &address)?.members()?));
        let visits: Vec<_> = addresses.into_iter().map(start).collect();
        visits.into_iter().map(|visit| visit.join().expect("a visit does not panic")).collect()
    });
    let accused = accusations.iter().map(|accusation| {
        let runs = |m: &Member| m.id() == accusation.member && m.status() == MemberStatus::Alive;
        let side = views.iter().flatten().find(|view| view.iter().any(runs));
        of_accusation(accusation, side.map(Vec::as_slice))
    });
    let seeds = seeds.iter().zip(&views).filter_map(|(seed, view)| of_seed(seed, view, members));
    let mut findings: Vec<Finding> = accused.chain(seeds).collect();
    let directory = Directory::read(node)?;
    findings.extend(node.bans()?.iter().map(|ban| of_ban(&directory, ban)));
    findings.extend(paths::examine(access, node, members)?);
    findings.extend(of_sealing(members));
    Ok(findings)
}

/// Finds members whose keys protect nothing, because they take plain packets.
fn of_sealing(members: &[Member]) -> Option<Finding> {
    let is_open = |member: &&Member| member.has_keys() && member.seal() != SealMode::Require;
    let open: Vec<Member> = members.iter().filter(is_open).cloned().collect();
    let remedy = match members.iter().all(|member| member.seal() != SealMode::Off) {
        true => "Set seal=require on all members.",
        false => "Set keys and seal=accept on all members, and then seal=require.",
    };
    Some(Finding {
        kind: "unsealed",
        subject: open.first()?.id().to_owned(),
        text: format!("anyone can join, because encryption is not enforced on {}", names(&open)),
        remedy: remedy.to_owned(),
    })
}

/// `side`: the list of a visited member in which the accused member is alive.
fn of_accusation(accusation: &Accusation, side: Option<&[Member]>) -> Finding {
    let (kind, remedy) = match (side, accusation.cause) {
        (Some(_), _) if accusation.status == MemberStatus::Suspect => (
            "suspected",
            "It is running. If this recurs, look for packet loss or an overloaded host.".into(),
        ),
        (Some(side), _) => {
            let remedy = "Repair the network or firewall between the sides.";
            ("partition", format!("It is running, and its side has {}. {remedy}", names(side)))
        }
        (None, Cause::Refused | Cause::Replaced) => {
            ("crashed", "It exited without leaving. Check its log, and restart it.".into())
        }
        (None, Cause::Stalled) => {
            ("stalled", "Its process is paused or starved of CPU, or a firewall drops UDP.".into())
        }
        (None, Cause::None) => {
            let remedy =
                "Its host is down, or its process is paused or has exited. Check that host.";
            ("unreachable", remedy.into())
        }
        (None, _) => (
            "unreachable",
            "Its host is down or partitioned. Run this command on that host.".into(),
        ),
    };
    Finding { kind, subject: accusation.member.clone(), text: accusation.to_string(), remedy }
}

/// Compares the members that a seed lists with `members`.
fn of_seed(seed: &str, view: &Outcome<Vec<Member>>, members: &[Member]) -> Option<Finding> {
    let ids: BTreeSet<&str> = members.iter().map(Member::id).collect();
    let (kind, text, remedy) = match view {
        // Lists that overlap differ whenever a member joins or leaves.
        Ok(view) if view.iter().any(|member| ids.contains(member.id())) => return None,
        Ok(view) => (
            "split",
            format!("{seed} lists {}, but another seed lists {}", names(view), names(members)),
            "Give all members the same seeds, and allow traffic between them.",
        ),
        Err(failure) => (
            "seed",
            failure.text().unwrap_or(seed).to_owned(),
            "Start a member of this cluster there, or correct the address.",
        ),
    };
    Some(Finding { kind, subject: seed.to_owned(), text, remedy: remedy.to_owned() })
}

fn of_ban(directory: &Directory, ban: &Ban) -> Finding {
    Finding {
        kind: "banned",
        subject: ban.member.clone(),
        text: format!("{}, so its entries are hidden", ban_text(directory, ban)),
        remedy: "Run `unban` to lift the ban.".to_owned(),
    }
}
