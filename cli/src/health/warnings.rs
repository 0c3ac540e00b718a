//! What members report about themselves: their warnings, and that they are not synced.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::{Entry, JobFailure, Member, MemberStatus, Node, Value};

use super::finding::{Finding, Severity, first_of, label};
use crate::failure::Outcome;
use crate::output::directory::Directory;
use crate::output::{age, time};

/// The key under which members publish their warnings.
const KEY: &str = "cluster:warnings";

/// A join that takes longer is reported. It exceeds the default `bootstrap_timeout`.
const JOIN_TIME: Duration = Duration::from_secs(15);

/// Cause, title and remedy of the warnings about a node that cannot join.
#[rustfmt::skip]
const ABOUT_STRANGERS: [[&str; 3]; 6] = [
    ["cluster", "A node has the wrong cluster name",
     "Set the same `cluster` on the sender, or remove this cluster from its seeds."],
    ["key", "A node has the wrong encryption key",
     "Give the sender the same `secret` or `keys`, and the same `cluster`, as the members."],
    ["plain", "A node has no encryption key",
     "Set `secret`, or `keys` and `seal`, on the sender."],
    ["sealed", "A node encrypts, but the cluster has no key",
     "Use the same `keys` and `seal` on the sender and on the members."],
    ["version", "A node runs an incompatible version", "Upgrade the older application."],
    ["unreached", "A node advertises an unreachable address",
     "Correct its `advertise` setting, or allow UDP through the firewall."],
];

/// The same for warnings about the member itself.
#[rustfmt::skip]
const ABOUT_MEMBERS: &[[&str; 3]] = &[
    ["limit", "Writes fail at a limit", "Raise the named limit on all members, or store less."],
    ["refused", "Entries exceed a member's limit",
     "Use the same limits on all members, and then write the entry again or delete it."],
    ["memory", "Memory limit reached",
     "Raise `max_state_size` if it is named, or else the process's memory limit, or store less."],
    ["max_members", "Member limit reached", "Raise `max_members` on all members."],
    ["journal_limit", "Journal messages are evicted early",
     "Lower `keep`, or raise the named limit on all members."],
    ["slow_listener", "A slow listener loses messages",
     "Make the listener read faster, or raise `max_message_buffer`."],
    ["stalled_receiver", "A member does not acknowledge messages",
     "Resume the receiver or repair the network to it, or raise `max_message_buffer`."],
    ["bans", "Bans cannot be published", "Lift the bans that you no longer need."],
    ["shared_file", "Shared values file has a problem",
     "Check the disk space, and the permissions of the named file."],
    ["unsaved", "No member saves the shared values",
     "Give at least one member a volume, and set its `state_dir` to that path."],
    ["keys_file", "Keys file was not applied",
     "Correct the file, or install the new key on the other members first."],
    ["mtu", "Large packets are lost",
     "Lower `max_packet` on all members, or fix the MTU, which is retested after ten minutes."],
    ["resources", "Out of file descriptors or memory",
     "Raise the limit (`ulimit -n`), or look for a leak in the application."],
    ["replayed", "Packets are rejected as replays",
     "Restart the named member if it was restored from a snapshot."],
    ["shared_value", "A shared value is ignored",
     "Write it again with `cluster-gossip share --type`, or delete it."],
    ["job_blocked", "A leader's event loop is blocked",
     "Move blocking calls to a thread. If the application is deadlocked, restart it."],
    ["job_failed", "A leader job is failing", "Fix the cause that the error names."],
    ["job_ended", "A failure has ended a leader job",
     "Restart these members, and leave the job's retry option on so that it recovers by itself."],
    ["job_returned", "A leader job keeps returning immediately",
     "Make its work run until the term ends."],
    ["leader_overrun", "A leader's work outlived its term",
     "Check for cancellation more often, or use a longer lease."],
    ["registry", "The registry is incomplete",
     "Make `registry` list every running member, including those that are not ready."],
    ["test_cut", "Traffic is cut by a test setting", "Clear `test_cut` on these members."],
];

/// The warnings whose message names the culprit, which is not the member that reports it.
const ABOUT_OTHERS: [&str; 4] = ["registry", "replayed", "shared_value", "stalled_receiver"];

/// The published messages by cause, each with the entry that carries it.
pub(super) struct Published(BTreeMap<String, Vec<(String, Entry)>>);

impl Published {
    pub(super) fn read(node: &Node) -> Outcome<Published> {
        let mut by_cause = BTreeMap::<_, Vec<_>>::new();
        for entry in node.get(KEY)? {
            let Some(Value::Text(lines)) = entry.value() else { continue };
            for (cause, text) in lines.lines().filter_map(|line| line.split_once(' ')) {
                by_cause.entry(cause.into()).or_default().push((text.into(), entry.clone()));
            }
        }
        Ok(Published(by_cause))
    }

    /// Drops the `job_failed` warnings of the members that also publish their last failures, which
    /// stay visible for longer.
    pub(super) fn forget_job_failures(&mut self, failures: &[JobFailure]) {
        if let Some(warnings) = self.0.get_mut("job_failed") {
            warnings.retain(|(_, entry)| failures.iter().all(|it| it.member != entry.member()));
        }
    }

    fn of(&self, cause: &str) -> impl Iterator<Item = &(String, Entry)> {
        self.0.get(cause).into_iter().flatten()
    }

    /// A candidate's own explanation of why an election has no leader.
    pub(super) fn explain_vacancy(&self, directory: &Directory, name: &str) -> Option<String> {
        let start = format!("election {name:?} ");
        let (text, entry) = self.of("no_leader").find(|(text, _)| text.starts_with(&start))?;
        let (_, why) = text.split_once("cannot lead: ")?;
        Some(format!("{} cannot lead: {why}", directory.label(entry.member())))
    }

    /// The notice about members that accept plaintext from the network without having chosen to.
    pub(super) fn plaintext(&self, directory: &Directory) -> Option<Finding> {
        let open = self.of("plaintext").map(|(_, entry)| directory.display_name(entry.member()));
        let open: Vec<&str> = open.collect();
        let text = format!(
            "{}: anyone who can reach the gossip port can join, read and write",
            first_of(&open)
        );
        let remedy = "Give all members the same `secret` or keys, and then set `seal=require`.";
        let finding = Finding::new("plaintext", "Traffic is not encrypted", "", text, remedy);
        (!open.is_empty()).then(|| finding.with_severity(Severity::Notice))
    }

    /// One finding for each distinct message.
    pub(super) fn findings(&self, directory: &Directory, members: &[Member]) -> Vec<Finding> {
        let ages: BTreeMap<String, Duration> = members
            .iter()
            .filter(|member| member.status() == MemberStatus::Alive)
            .map(|member| (member.address().to_string(), member.status_age()))
            .collect();
        // A warning about a stranger is obsolete once a member has joined at that address.
        let has_joined = |text: &str, entry: &Entry| {
            let mut named = text.split([' ', ',', ';']).filter_map(|word| ages.get(word));
            named.any(|alive_for| *alive_for < age(entry))
        };
        let mut findings = Vec::new();
        for row @ [kind, title, remedy] in ABOUT_STRANGERS.iter().chain(ABOUT_MEMBERS) {
            let mut reporters = BTreeMap::<&str, Vec<&str>>::new();
            for (text, entry) in self.of(kind) {
                if !(ABOUT_STRANGERS.contains(row) && has_joined(text, entry)) {
                    reporters.entry(text).or_default().push(entry.member());
                }
            }
            for (text, ids) in reporters {
                let labels: Vec<String> = ids.iter().map(|id| directory.label(id)).collect();
                let who = first_of(&labels.iter().map(String::as_str).collect::<Vec<_>>());
                let remedy = format!("{remedy} This clears a minute after the last occurrence.");
                // The reporter of a stranger is not at fault.
                let subject = if ABOUT_STRANGERS.contains(row) { "" } else { ids[0] };
                // Members store a shared value as an entry with this prefix.
                let text = text.replace("\"cluster:=", "the shared value \"");
                let finding = Finding::new(kind, title, subject, text, remedy);
                findings.push(attribute(finding, &who).with_severity(Severity::Warning));
            }
        }
        findings
    }
}

/// Adds the reporters to a published warning, so that its text starts with the culprit.
fn attribute(mut finding: Finding, reporters: &str) -> Finding {
    let message = std::mem::take(&mut finding.text);
    if !finding.subject.is_empty() && !ABOUT_OTHERS.contains(&finding.kind) {
        finding.text = format!("{reporters} reports: {message}");
        return finding;
    }
    finding.text = format!("{message} (reported by {reporters})");
    let mut words = message.split([' ', ',', ';']).map(|word| word.trim_end_matches([':', '.']));
    let address = words.find(|word| word.parse::<SocketAddr>().is_ok());
    let member = message.strip_prefix("member ").and_then(|rest| rest.split(' ').next());
    let culprit = address.or(member).or_else(|| message.split('"').nth(1)).unwrap_or_default();
    if finding.subject.is_empty() && address.is_some() && !message.starts_with(culprit) {
        finding.text = format!("{culprit} cannot join: {}", finding.text);
    }
    match culprit.parse::<SocketAddr>() {
        // A stranger retries from changing ports, and each new culprit would be a new alert.
        Ok(sender) if finding.subject.is_empty() => finding.with_culprit(&sender.ip().to_string()),
        _ => finding.with_culprit(culprit),
    }
}

/// Members that have joined, but do not get the cluster's state.
pub(super) fn unsynced(members: &[Member]) -> impl Iterator<Item = Finding> {
    let has_source = members.iter().any(Member::is_synced);
    let remedy = if has_source {
        "It owns no keys and cannot read shared values yet. Allow UDP and TCP between it and \
         all members, and check that it is not overloaded."
    } else {
        "No member is synced, so the cluster is waiting for a silent seed. Start that seed, \
         correct `seeds`, or set a `bootstrap_timeout` above 0."
    };
    let is_stuck = move |member: &&Member| {
        member.status() == MemberStatus::Alive
            && !member.is_synced()
            && (!has_source || member.status_age() >= JOIN_TIME)
    };
    members.iter().filter(is_stuck).map(move |member| {
        let text = format!("{} is not synced after {}", label(member), time(member.status_age()));
        Finding::new("unsynced", "Member not synced", member.id(), text, remedy)
            .with_severity(if has_source { Severity::Warning } else { Severity::Problem })
    })
}
