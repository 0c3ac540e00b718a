//! Derives the findings from an observer's state. `check`, `top` and the dashboard all use this.

use cluster_gossip::{
    Accusation, Ban, Cause, Election, Member, MemberStatus, Node, ScheduleStatus, SealMode,
};

use super::finding::{Finding, names};
use super::probes::Probes;
use super::warnings::{self, Published};
use super::{candidates, endpoints, jobs, orders, paths};
use crate::failure::Outcome;
use crate::output::ban_text;
use crate::output::directory::Directory;
use crate::session::guest::{TRANSIENT_TAG, is_transient};

pub(super) const REPAIR_NETWORK: &str = "Repair the network or firewall between the sides.";

/// All findings. Does not block.
pub fn diagnose(
    node: &Node,
    accusations: &[Accusation],
    probes: &Probes,
    elections: &[Election],
    schedules: &[ScheduleStatus],
) -> Outcome<Vec<Finding>> {
    let (members, directory) = (node.members()?, Directory::read(node)?);
    let (mut published, failures) = (Published::read(node)?, node.job_failures()?);
    published.forget_job_failures(&failures);
    let accused = |each: &Accusation| {
        of_accusation(each, probes.sides.get(&each.member).map(Vec::as_slice), &members)
    };
    // A command that is killed leaves no gap.
    let lasting = accusations.iter().filter(|each| !each.tags.contains_key(TRANSIENT_TAG));
    let mut findings: Vec<Finding> = lasting.map(accused).collect();
    findings.extend(probes.seeds.iter().cloned());
    findings.extend(node.bans()?.iter().map(|ban| of_ban(&directory, ban)));
    findings.extend(paths::examine(node, &members, &probes.without_tcp)?);
    findings.extend(of_sealing(&members));
    findings.extend(elections.iter().filter_map(|election| {
        let why = published.explain_vacancy(&directory, &election.name);
        // A partition cancels the leader's work, which often fails as a result.
        let failures = if accusations.is_empty() { &failures[..] } else { &[] };
        candidates::examine(election, why, failures)
    }));
    findings.extend(endpoints::examine(&directory, &node.services()?));
    findings.extend(schedules.iter().filter_map(jobs::of_schedule));
    for schedule in schedules {
        findings.extend(jobs::of_disagreement(&directory, schedule));
        findings.extend(orders::of_pause(&directory, schedule));
    }
    for drain in candidates::or_empty(node.drains())? {
        findings.extend(orders::of_drain(&directory, &drain));
    }
    findings.extend(jobs::of_failures(&directory, &failures));
    findings.extend(warnings::unsynced(&members));
    findings.extend(published.findings(&directory, &members));
    Ok(findings)
}

/// Finds members whose keys protect nothing, because they accept plaintext packets.
fn of_sealing(members: &[Member]) -> Option<Finding> {
    // A command such as `share` accepts both forms, and is gone before anyone can act.
    let is_open = |m: &&Member| m.has_keys() && m.seal() != SealMode::Require && !is_transient(m);
    let open: Vec<Member> = members.iter().filter(is_open).cloned().collect();
    let remedy = match members.iter().all(|member| member.seal() != SealMode::Off) {
        true => "Set seal=require on all members.",
        false => "Set keys and seal=accept on all members, and then seal=require.",
    };
    let text = format!("{}: anyone can join, because encryption is not enforced", names(&open));
    Some(Finding::new("unsealed", "Encryption not enforced", open.first()?.id(), text, remedy))
}

/// `side`: the live members in a visited member's list, if they include the accused member.
fn of_accusation(accusation: &Accusation, side: Option<&[Member]>, members: &[Member]) -> Finding {
    let finding = |kind, title, remedy: &str| {
        Finding::new(kind, title, &accusation.member, accusation.to_string(), remedy)
    };
    let unreachable = |remedy| finding("unreachable", "Member unreachable", remedy);
    match (side, accusation.cause) {
        (Some(_), _) if accusation.status == MemberStatus::Suspect => finding(
            "suspected",
            "Member suspected",
            "It is running. If this recurs, look for packet loss or an overloaded host.",
        ),
        (Some(side), _) => {
            let remedy =
                format!("It is running, and its side has {}. {REPAIR_NETWORK}", names(side));
            finding("partition", "Network partition", &remedy).with_sides(side, members)
        }
        (None, Cause::Refused | Cause::Replaced) => finding(
            "crashed",
            "Member crashed",
            "It exited without leaving. Check its log, and restart it.",
        ),
        (None, Cause::Stalled) => finding(
            "stalled",
            "Member paused or stalled",
            "Its process is paused or starved of CPU, or a firewall drops UDP. Resume or restart \
             it, or allow UDP.",
        ),
        (None, Cause::None) => unreachable(
            "Its host is down, or its process is paused or has exited. Check that host.",
        ),
        (None, _) if members.iter().any(|it| it.address().ip() == accusation.address.ip()) => {
            unreachable("Its host has other members, so its process has probably ended or hangs.")
        }
        (None, _) => unreachable(
            "Its host is down or partitioned. Run `cluster-gossip check` on that host. If it is \
             gone for good, pass the member to `cluster-gossip retire`.",
        ),
    }
}

fn of_ban(directory: &Directory, ban: &Ban) -> Finding {
    let member = directory.label(&ban.member);
    let text = ban_text(directory, ban).replacen(&member, &format!("{member} is banned"), 1);
    let text = format!("{text}. Its entries are hidden");
    let remedy = "To lift the ban, pass the member's ID to `cluster-gossip unban`.";
    Finding::new("banned", "Member banned", &ban.member, text, remedy)
}
