//! Runs the diagnosis continuously, for `top` and the dashboard.
//!
//! Unlike a single `check`, a monitor has a history. It can tell a failover from a lasting vacancy,
//! and a crash that was repaired from one that still needs attention.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cluster_gossip::{
    Accusation, Cause, Config, Election, Member, MemberStatus, Node, NodeState, ScheduleStatus,
};

use super::abandoned::Abandoned;
use super::applications::Applications;
use super::candidates::election_time;
use super::diagnosis::{REPAIR_NETWORK, diagnose};
use super::finding::{Finding, Severity, VISITS_MAX, first_of};
use super::groups::{self, Group};
use super::history::History;
use super::lost_members::LostMembers;
use super::lost_values::LostValues;
use super::probes::{self, Probes};
use super::registry::{Registry, Verdict};
use super::replacements::Replacements;
use super::replicas::ROLLOUT_TIME;
use super::restarts::Restarts;
use super::snapshot::Snapshot;
use super::versions;
use super::warnings::Published;
use crate::failure::Outcome;
use crate::options::Access;
use crate::output::directory::Directory;
use crate::session::access::Visitor;

/// Time without progress after which a visit fails, unless `--timeout` is given. It is long enough
/// to learn why an address is silent.
const VISIT_TIMEOUT: Duration = Duration::from_secs(3);

/// Time between probes while there are problems, and while there are none.
const INTERVAL_UNHEALTHY: Duration = Duration::from_secs(5);
const INTERVAL_HEALTHY: Duration = Duration::from_secs(30);

/// Average bytes per second that visits may download, because each visit reads the whole state.
const DOWNLOAD_RATE: f64 = (1 << 20) as f64;

/// The facts whose change makes the last probes obsolete.
#[derive(Default, PartialEq)]
struct Symptoms {
    is_connected: bool,
    accused: Vec<(String, MemberStatus, Cause)>,
    lost: BTreeSet<String>,
}

/// The finding of an observer that no member serves.
pub fn unreachable_cluster(cause: String) -> Finding {
    let remedy = "Check that the members are running, that this host can reach them, and that it \
                  uses their cluster name and keys. The connection is retried.";
    Finding::new("disconnected", "Cluster not reachable", "", cause, remedy)
}

/// A continuous diagnosis. Probes run in the background.
pub struct Monitor {
    node: Arc<Node>,
    visitor: Arc<Visitor>,
    seeds: Vec<String>,
    /// The seeds that have been members. Losing one is normal during a rollout.
    proven_seeds: BTreeSet<String>,
    probes: Probes,
    probing: Option<JoinHandle<Outcome<Probes>>>,
    probed_at: Instant,
    probed_symptoms: Symptoms,
    vacant_since: BTreeMap<String, Instant>,
    elections: Vec<Election>,
    schedules: Vec<ScheduleStatus>,
    abandoned: Abandoned,
    history: History,
    replacements: Replacements,
    restarts: Restarts,
    lost_members: LostMembers,
    lost_values: LostValues,
    registry: Registry,
    groups: BTreeMap<String, Group>,
    applications: Applications,
}

impl Monitor {
    /// `spare` is the seed that the user has not given.
    pub fn new(access: &Access, node: Arc<Node>, spare: Option<&str>) -> Outcome<Monitor> {
        let timeout = if access.is_timeout_given { access.timeout } else { VISIT_TIMEOUT };
        let access = Access { timeout, ..access.clone() };
        Ok(Monitor {
            visitor: Arc::new(Visitor::new(&access, &node)?.quiet()),
            seeds: probes::seeds(&node, spare)?,
            applications: Applications::new(&node)?,
            node,
            proven_seeds: BTreeSet::new(),
            probes: Probes::default(),
            probing: None,
            probed_at: Instant::now(),
            probed_symptoms: Symptoms::default(),
            vacant_since: BTreeMap::new(),
            elections: Vec::new(),
            schedules: Vec::new(),
            abandoned: Abandoned::default(),
            history: History::new(),
            replacements: Replacements::default(),
            restarts: Restarts::default(),
            lost_members: LostMembers::default(),
            lost_values: LostValues::default(),
            registry: Registry::default(),
            groups: BTreeMap::new(),
        })
    }

    /// Diagnoses the cluster. Does not block. Call it about once a second.
    pub fn poll(&mut self) -> Outcome<Snapshot> {
        let accused = self.node.accusations()?;
        self.collect_probes();
        self.groups.clear();
        let is_connected = self.node.state() == NodeState::Joined;
        let mut findings = if is_connected { self.examine(&accused)? } else { self.disconnected() };
        findings.sort_by_key(|finding| finding.severity);
        let is_healthy = findings.iter().all(|finding| finding.severity != Severity::Problem);
        let interval = if is_healthy { INTERVAL_HEALTHY } else { INTERVAL_UNHEALTHY };
        self.probe_if_due(&accused, is_connected, interval)?;
        Ok(Snapshot {
            findings,
            elections: self.elections.clone(),
            schedules: self.schedules.clone(),
            running: self.applications.running().clone(),
            groups: self.groups.clone(),
            lost_members: self.lost_members.list(),
            present: self.node.members()?.iter().map(|member| member.id().to_owned()).collect(),
        })
    }

    fn examine(&mut self, accused: &[Accusation]) -> Outcome<Vec<Finding>> {
        // These fail for a moment whenever the observer changes its server.
        if let Ok(elections) = self.node.elections() {
            self.elections = elections;
        }
        if let Ok(schedules) = self.node.schedules() {
            self.schedules = schedules;
        }
        let grace =
            Config::parse_duration(&self.node.setting("departed_grace")?).unwrap_or_default();
        self.abandoned.update(&self.elections, grace);
        self.abandoned.forget(&self.schedules);
        let members = self.node.members()?;
        self.lost_members.update(&self.node, accused, &members)?;
        let lost = self.lost_members.list();
        let now = self.history.update(&self.node, &lost)?;
        self.history.prune(now, ROLLOUT_TIME);
        self.replacements.update(self.history.runs(), now);
        let mut dead = [accused, &lost].concat();
        self.probes.sides.retain(|id, _| dead.iter().any(|each| each.member == *id));
        dead.retain(|each| each.status == MemberStatus::Dead);
        self.registry.update(&self.node, &members, &dead)?;

        let mut findings =
            diagnose(&self.node, accused, &self.probes, &self.elections, &self.schedules)?;
        for finding in &mut findings {
            let death = dead.iter().find(|death| death.member == finding.subject);
            match (finding.kind, death) {
                ("crashed" | "unreachable" | "stalled", Some(death)) => {
                    self.review_death(finding, death)
                }
                ("seed", _) if self.proven_seeds.contains(&finding.subject) => {
                    finding.severity = Severity::Notice;
                }
                _ => {}
            }
        }
        self.review_lost(&mut findings, &lost, &members);
        let replaced = findings.iter().filter(|found| found.is_replaced);
        let replaced: BTreeSet<&String> = replaced.map(|found| &found.subject).collect();
        dead.retain(|death| !replaced.contains(&death.member));
        self.groups = groups::count(&members, &dead, &self.registry);
        let successor = |id: &str| self.replacements.successor(id).map(str::to_owned);
        self.applications.update(&self.node, &lost, successor)?;
        findings.extend(self.applications.findings(&dead.iter().map(|it| &*it.member).collect()));

        self.review_vacancies(&mut findings);
        if let Ok(versions) = self.node.shared_versions() {
            self.lost_values.update(versions, &members);
            findings.extend(versions::skew(&self.node, &members)?);
        }
        let directory = Directory::read(&self.node)?.with_departed(&lost);
        findings.extend(self.lost_values.finding());
        findings.extend(self.registry.findings(&dead));
        findings.extend(self.registry.suggestion(&self.node)?);
        findings.extend(self.abandoned.findings(grace));
        findings.extend(self.restarts.update(&members));
        findings.extend(Published::read(&self.node)?.plaintext(&directory));
        findings.extend(self.incomplete_view()?);
        findings.iter_mut().for_each(|finding| name_culprit(finding, &directory));
        Ok(findings)
    }

    /// Adds the findings of the members that died more than `departed_grace` ago.
    fn review_lost(
        &mut self,
        findings: &mut Vec<Finding>,
        lost: &[Accusation],
        members: &[Member],
    ) {
        for death in lost {
            let address = death.address.to_string();
            if findings.iter().any(|found| found.kind == "split" && found.subject == address) {
                continue;
            }
            if let Some(side) = self.probes.sides.get(&death.member) {
                findings.push(probes::split_brain(&address, side, members));
                continue;
            }
            let mut finding = self.lost_members.finding(death);
            let is_decided = match self.registry.verdict(death) {
                // A member that may never have been listed is judged by its port first.
                Some(Verdict::Dropped) => {
                    self.registry.has_listed(death) || finding.severity != Severity::Problem
                }
                Some(_) => true,
                None if self.registry.is_pending() => false,
                None => self.replacements.of(&death.member).is_some(),
            };
            if is_decided {
                self.review_death(&mut finding, death);
            }
            if finding.is_replaced {
                self.lost_members.close(&death.member);
            }
            findings.push(finding);
        }
    }

    /// Decides whether a death has been repaired: by the registry, or else by an estimate.
    fn review_death(&self, finding: &mut Finding, death: &Accusation) {
        let repair = match self.registry.verdict(death) {
            Some(Verdict::Listed) => {
                finding.severity = Severity::Problem;
                finding.text += ". The registry still lists it";
                finding.remedy = "Restart it, or repair its host or network. If it is gone for \
                                  good, remove it from the registry."
                    .into();
                return;
            }
            Some(Verdict::Dropped) => {
                Some(("Dead member removed", "The registry does not list it".to_owned()))
            }
            Some(Verdict::Replaced) => {
                Some(("Dead member replaced", "A new member has its address".to_owned()))
            }
            None => {
                let successor = self.replacements.of(&death.member);
                successor.map(|label| ("Dead member replaced", format!("Replaced by {label}")))
            }
        };
        if let Some((title, how)) = repair {
            let is_loop = self.replacements.is_crash_loop(death);
            finding.severity = if is_loop { Severity::Warning } else { Severity::Notice };
            finding.title = if is_loop { "Member keeps crashing" } else { title };
            finding.is_replaced = true;
            finding.text += &format!(". {how}");
            finding.remedy = "Check its log to find out why it stopped.".into();
        } else if let Some((serving, desired)) = self.replacements.shrunk(&finding.subject) {
            (finding.severity, finding.title) = (Severity::Warning, "Fewer replicas after a crash");
            finding.text += &format!(
                ". Its service recovered, but members have left since then, and it has {serving} \
                 of {desired} replicas"
            );
            finding.remedy = "Restart the member, unless the service was scaled down.".into();
        }
    }

    /// Reports an election without a leader as a warning for as long as a failover may take.
    fn review_vacancies(&mut self, findings: &mut Vec<Finding>) {
        let before = std::mem::take(&mut self.vacant_since);
        for election in self.elections.iter().filter(|election| election.leader.is_none()) {
            let name = &election.name;
            let since = before.get(name).copied().unwrap_or_else(Instant::now);
            self.vacant_since.insert(name.clone(), since);
            if since.elapsed() < election_time(election) {
                findings.retain(|found| found.kind != "leaderless" || found.subject != *name);
            }
            if !findings.iter().any(|found| found.is_about_election() && found.subject == *name) {
                let text = format!("\"{name}\" has no leader at the moment");
                let remedy = "Wait for one lease. If it lasts longer, the cause is shown here.";
                let finding = Finding::new("electing", "Election in progress", name, text, remedy);
                findings.push(finding.with_severity(Severity::Warning));
            }
        }
    }

    fn incomplete_view(&self) -> Outcome<Option<Finding>> {
        let metrics = self.node.metrics()?;
        let refused = ["entries_refused", "members_refused"].map(|name| metrics.get(name));
        Ok(refused.iter().any(|count| *count > Some(0)).then(|| {
            let text = "the CLI has dropped entries or members that exceed its own limits".into();
            let remedy = "Start it with the members' limits, for example with their `--config`.";
            Finding::new("incomplete", "This view may be incomplete", "", text, remedy)
                .with_severity(Severity::Notice)
        }))
    }

    /// Everything else that the observer knows is stale.
    fn disconnected(&self) -> Vec<Finding> {
        let text = format!("no member responds to this host (seeds: {})", self.seeds.join(", "));
        let causes = self.probes.seeds.iter().filter(|finding| finding.kind == "seed");
        std::iter::once(unreachable_cluster(text)).chain(causes.cloned()).collect()
    }

    fn collect_probes(&mut self) {
        if let Some(thread) = self.probing.take_if(|thread| thread.is_finished()) {
            self.probes = thread.join().ok().and_then(Result::ok).unwrap_or_default();
            self.probed_at = Instant::now();
            let failed = &mut self.probes.seeds;
            failed.retain(|found| found.kind == "split" || self.seeds.contains(&found.subject));
            let has_failed = |seed: &String| failed.iter().any(|found| found.subject == *seed);
            self.proven_seeds.extend(self.seeds.iter().filter(|seed| !has_failed(seed)).cloned());
            self.lost_members.record_ports(&self.probes.ports);
        }
    }

    fn probe_if_due(
        &mut self,
        accused: &[Accusation],
        is_connected: bool,
        interval: Duration,
    ) -> Outcome {
        let lost = self.lost_members.list();
        let symptom = |each: &Accusation| (each.member.clone(), each.status, each.cause);
        let symptoms = Symptoms {
            is_connected,
            accused: accused.iter().map(symptom).collect(),
            lost: lost.iter().map(|death| death.member.clone()).collect(),
        };
        let state_bytes = self.node.metrics()?.get("state_bytes").unwrap_or(0) as f64;
        let pause =
            Duration::from_secs_f64(self.probes.downloads as f64 * state_bytes / DOWNLOAD_RATE);
        let pause = if symptoms == self.probed_symptoms { pause.max(interval) } else { pause };
        // The other side of a long partition can only be found at these addresses.
        let absent = lost.iter().map(|death| death.address);
        let absent =
            absent.chain(self.registry.missing(accused).into_iter().map(|gap| gap.address));
        let mut targets: BTreeSet<String> =
            absent.take(VISITS_MAX).map(|at| at.to_string()).collect();
        targets.extend(self.seeds.iter().cloned());
        if is_connected {
            targets.remove(self.registry.name());
            // A seed that is in the member list needs no visit.
            self.node.members()?.iter().for_each(|m| _ = targets.remove(&m.address().to_string()));
            self.probes.seeds.retain(|finding| targets.contains(&finding.subject));
        }
        if self.probing.is_none() && self.probed_at.elapsed() >= pause {
            let (node, visitor) = (self.node.clone(), self.visitor.clone());
            let run = move || Probes::run(&visitor, &node, &Vec::from_iter(targets), &lost);
            (self.probing, self.probed_symptoms) = (Some(std::thread::spawn(run)), symptoms);
        }
        Ok(())
    }
}

/// Replaces a member's ID by its name, and starts a partition's text with the smaller side.
fn name_culprit(finding: &mut Finding, directory: &Directory) {
    if let [_, larger] = finding.sides.as_slice() {
        finding.text =
            format!("{} cannot reach {}. {}", finding.culprit, first_of(larger), finding.text);
        if finding.kind == "partition" {
            finding.remedy = REPAIR_NETWORK.into();
        }
    } else if finding.is_about_member() {
        finding.culprit = directory.display_name(&finding.culprit).to_owned();
    }
}
