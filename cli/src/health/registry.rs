//! Compares the members with the registry, which says who should be running.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use cluster_gossip::{Accusation, Endpoint, Listing, Member, MemberStatus, Node, Value};

use super::finding::{Finding, Severity};
use crate::failure::Outcome;
use crate::session::guest::is_transient;

/// How far the list can lag behind a rollout: an observer's lookup interval plus the usual TTL.
const LAG: Duration = Duration::from_secs(15);

/// The key under which members publish the name of their registry, in the first line.
const KEY: &str = "cluster:registry";

/// What the registry says about a dead member.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Verdict {
    /// It is listed, and no other member has its place.
    Listed,
    Dropped,
    /// Another member has its address.
    Replaced,
}

/// The last comparison. It is empty without a registry.
#[derive(Default)]
pub struct Registry {
    name: String,
    listing: Listing,
    error: Option<String>,
    /// The listed endpoints without a member, and when the list's lag stops explaining that.
    gaps: BTreeMap<Endpoint, Instant>,
    occupied: BTreeSet<SocketAddr>,
    /// Whether each member was listed while it was alive, by ID.
    was_listed: BTreeMap<String, bool>,
}

impl Registry {
    /// `dead` are the dead members that are still reported.
    pub fn update(&mut self, node: &Node, members: &[Member], dead: &[Accusation]) -> Outcome {
        let Some((listing, error)) = node.registry_listing()? else { return Ok(()) };
        let lasting = || members.iter().filter(|member| !is_transient(member));
        self.occupied = lasting().map(Member::address).collect();
        let taken: BTreeSet<_> =
            self.occupied.iter().flat_map(|at| listing.covering(*at)).collect();
        // A gap in the first answer may be hours old.
        let lag = if self.listing.endpoints.is_empty() { Duration::ZERO } else { LAG };
        let due = |gap: &Endpoint| self.gaps.get(gap).copied().unwrap_or(Instant::now() + lag);
        let gaps = listing.endpoints.iter().filter(|endpoint| !taken.contains(endpoint));
        self.gaps = gaps.map(|gap| (*gap, due(gap))).collect();
        let ids = lasting().map(Member::id).chain(dead.iter().map(|each| &*each.member));
        let ids: BTreeSet<&str> = ids.collect();
        self.was_listed.retain(|id, _| ids.contains(id.as_str()));
        for member in lasting().filter(|member| member.status() == MemberStatus::Alive) {
            *self.was_listed.entry(member.id().into()).or_default() |=
                listing.contains(member.address());
        }
        for death in dead.iter().filter(|death| listing.contains(death.address)) {
            self.was_listed.insert(death.member.clone(), true);
        }
        self.name = node.setting("registry")?;
        self.listing = listing;
        self.error = error;
        Ok(())
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Whether the first lookup is still running.
    pub(super) fn is_pending(&self) -> bool {
        !self.name.is_empty() && self.error.is_none() && self.listing.endpoints.is_empty()
    }

    pub(super) fn lists(&self, member: &Member) -> bool {
        self.listing.contains(member.address())
    }

    /// Whether this node has seen the member in the list.
    pub(super) fn has_listed(&self, dead: &Accusation) -> bool {
        self.was_listed.get(&dead.member) == Some(&true)
    }

    /// `None` if the registry cannot tell: it never listed the member, its lookup fails, or it
    /// lists only a host or port range on which other members run.
    pub(super) fn verdict(&self, dead: &Accusation) -> Option<Verdict> {
        if self.listing.covering(dead.address).any(|endpoint| self.gaps.contains_key(endpoint)) {
            return Some(Verdict::Listed);
        }
        if self.listing.contains(dead.address) {
            return self.occupied.contains(&dead.address).then_some(Verdict::Replaced);
        }
        let is_current = self.error.is_none() && !self.listing.endpoints.is_empty();
        let is_outsider = self.was_listed.get(&dead.member) == Some(&false);
        (is_current && !is_outsider).then_some(Verdict::Dropped)
    }

    /// The listed endpoints that have neither a member nor a `dead` member to name.
    pub(super) fn missing(&self, dead: &[Accusation]) -> Vec<Endpoint> {
        let is_named = |gap: &Endpoint| dead.iter().any(|death| gap.covers(death.address));
        self.gaps.keys().copied().filter(|gap| !is_named(gap)).collect()
    }

    /// Reports the missing endpoints, and a failing lookup.
    pub fn findings(&self, dead: &[Accusation]) -> Vec<Finding> {
        let name = &self.name;
        let missing = self.missing(dead).into_iter().map(|gap| {
            let text = format!("{gap} is in the registry {name}, but is not a member");
            let remedy = "Unless it is just starting or stopping, check its process, its log and \
                          its network. If it is gone for good, remove it from the registry.";
            let is_due = self.gaps[&gap] <= Instant::now();
            Finding::new("missing", "Listed, but not a member", &gap.to_string(), text, remedy)
                .with_severity(if is_due { Severity::Problem } else { Severity::Notice })
        });
        let failure = self.error.as_ref().map(|why| {
            let text = format!("{name} gives this host no complete answer: {why}");
            let remedy = "Correct `registry`, or repair its source. The last list stays in use.";
            Finding::new("registry_lookup", "Registry not readable", "", text, remedy)
                .with_severity(Severity::Warning)
                .with_culprit(name)
        });
        missing.chain(failure).collect()
    }

    /// Suggests the members' registry if this node has none. It is not adopted, because a member
    /// must not choose the files that this host reads.
    pub(super) fn suggestion(&self, node: &Node) -> Outcome<Option<Finding>> {
        if !self.name.is_empty() {
            return Ok(None);
        }
        let statements = node.get(KEY)?;
        let Some(Value::Text(statement)) = statements.first().and_then(|entry| entry.value())
        else {
            return Ok(None);
        };
        let name = statement.lines().next().unwrap_or_default();
        let text = format!("{name} is the members' registry, but this view does not use it");
        let remedy = "Pass it with `--registry` to see every listed member that is missing.";
        let finding = Finding::new("registry_unused", "Registry not compared", "", text, remedy);
        Ok(Some(finding.with_severity(Severity::Notice).with_culprit(name)))
    }
}
