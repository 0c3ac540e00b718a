//! `check`: diagnoses the cluster, and names the remedy for each finding.

use std::collections::BTreeSet;

use cluster_gossip::{Entry, MemberStatus};
use serde_json::json;

use crate::failure::{Failure, Outcome};
use crate::health::applications::Applications;
use crate::health::finding::first_of;
use crate::health::probes::{self, Probes};
use crate::health::registry::Registry;
use crate::health::{Finding, Severity, candidates, diagnosis};
use crate::options::Options;
use crate::output::Output;
use crate::output::directory::Directory;
use crate::output::elections;
use crate::output::text::escape;
use crate::session::access::{Visitor, observer_and_spare};

/// Prints all findings. Fails if one of them is a problem.
pub fn check(options: &Options, out: &mut Output) -> Outcome {
    let (node, spare) = observer_and_spare(&options.access)?;
    let leaders = candidates::settled(&node, options.access.timeout)?;
    let shared = candidates::or_empty(node.get_shared_prefix(""))?;
    let (directory, keys) =
        (Directory::read(&node)?, Vec::from_iter(shared.iter().map(Entry::key)));
    let mut seeds = probes::seeds(&node, spare.as_deref())?;
    if seeds.len() == 1 && spare.is_none() {
        seeds.clear(); // `node` has the view of this seed
    }
    let probes = Probes::run(&Visitor::new(&options.access, &node)?, &node, &seeds, &[])?;
    let accused = node.accusations()?;
    let schedules = candidates::or_empty(node.schedules())?;
    let mut all = diagnosis::diagnose(&node, &accused, &probes, &leaders, &schedules)?;
    all.extend(Applications::read(&node)?.findings(&BTreeSet::new()));
    let [findings, mut warnings, notices] =
        [Severity::Problem, Severity::Warning, Severity::Notice]
            .map(|level| Vec::from_iter(all.iter().filter(|it| it.severity == level).cloned()));
    let members = node.members()?;
    let mut registry = Registry::default();
    registry.update(&node, &members, &accused)?;
    warnings.extend(registry.findings(&accused));
    let alive = members.iter().filter(|member| member.status() == MemberStatus::Alive).count();
    if out.is_json() {
        let row = |Finding { kind, subject, text, remedy, .. }: &Finding| {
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
        for (key, list) in [("warnings", &warnings), ("notices", &notices)] {
            if !list.is_empty() {
                all[key] = list.iter().map(row).collect();
            }
        }
        out.json(&all)?;
    } else {
        for election in &leaders {
            out.line(&elections::text(&directory, election))?;
        }
        if !keys.is_empty() {
            out.line(&format!("shared values: {}", escape(&first_of(&keys))))?;
        }
        for (level, list) in [("", &findings), ("warning: ", &warnings), ("notice: ", &notices)] {
            for Finding { kind, text, remedy, .. } in list {
                out.line(&format!("{level}{kind}: {}\n    {}", escape(text), escape(remedy)))?;
            }
        }
        out.line(&format!("members alive: {alive}, problems: {}", findings.len()))?;
    }
    if findings.is_empty() { Ok(()) } else { Err(Failure::Unhealthy) }
}
