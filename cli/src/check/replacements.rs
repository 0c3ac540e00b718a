//! Recognizes the member that has taken the place of a dead one.
//!
//! A process with a random ID never rejoins under that ID. Without this, a cluster would look
//! broken for `departed_grace` after its supervisor has restarted a crashed process.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use cluster_gossip::{Accusation, Member, MemberStatus, Node, Query};

use super::departure::Departure;
use super::finding::label;
use super::vacancies::Vacancies;
use crate::failure::Outcome;
use crate::guest::is_transient;
use crate::output::age;

/// Time without another death after which a crash loop counts as over.
const STABLE_AFTER: Duration = Duration::from_secs(60);

/// The replacements so far. They are remembered, because a rollout may replace them in turn.
pub(super) struct Replacements {
    /// By the ID of the dead member.
    successors: BTreeMap<String, Member>,
    vacancies: Vacancies,
    watching_since: Instant,
}

impl Replacements {
    pub(super) fn new() -> Replacements {
        Replacements {
            successors: BTreeMap::new(),
            vacancies: Vacancies::default(),
            watching_since: Instant::now(),
        }
    }

    pub(super) fn update(&mut self, node: &Node) -> Outcome {
        // Read first, so that a member that dies during this update is not taken to have left.
        let mut running = node.members()?;
        let dead = node.accusations()?.into_iter().filter(|each| each.status == MemberStatus::Dead);
        let mut dead: Vec<Departure> = dead.map(Departure::from).collect();
        running.retain(|member| !is_transient(member));
        self.vacancies.update(&running, &dead);
        running.retain(|member| member.status() == MemberStatus::Alive && member.is_synced());
        self.successors.retain(|id, _| dead.iter().any(|departure| departure.id == *id));
        dead.retain(|departure| !self.successors.contains_key(&departure.id));
        dead.sort_by_key(|departure| departure.age);
        // A refuted suspicion resets the status age, but a member writes its version only once.
        let versions = node.get(Query::key("cluster:version").departed())?;
        let ages: BTreeMap<_, _> = versions.iter().map(|e| (e.member(), age(e))).collect();
        self.vacancies.fill(&mut running, &ages, |member, left| {
            let is_namesake_of_dead = dead.iter().any(|each| each.name == member.name());
            !self.successors.values().any(|successor| successor.id() == member.id())
                && (member.name() == left.name || !is_namesake_of_dead)
        });
        // These come first: if A and B die and only A restarts, the new A must not count for B too.
        // All processes of a crash loop at one address are replaced by the one that stays up.
        for departure in &dead {
            if let Some(restarted) = running.iter().find(|m| departure.shares_address(m)) {
                self.successors.insert(departure.id.clone(), restarted.clone());
            }
        }
        dead.retain(|departure| !self.successors.contains_key(&departure.id));
        running.retain(|member| self.predecessor(member.id()).is_none());
        for departure in &dead {
            // An observer learns of earlier deaths, but not of members that left before it started.
            // A new replica may be the successor of one of those.
            let was_watching = departure.age < self.watching_since.elapsed();
            let replaces = |m: &Member| {
                (was_watching || m.name() == departure.name) && departure.has_replica(m, &ages)
            };
            if let Some(at) = running.iter().position(replaces) {
                self.successors.insert(departure.id.clone(), running.swap_remove(at));
            }
        }
        Ok(())
    }

    fn predecessor(&self, id: &str) -> Option<&str> {
        self.successors.iter().find(|(_, member)| member.id() == id).map(|(dead, _)| dead.as_str())
    }

    /// Whether this member is at least the third in a row to die, and has died just now.
    pub(super) fn is_crash_loop(&self, dead: &Accusation) -> bool {
        let first = self.predecessor(&dead.member).and_then(|id| self.predecessor(id));
        first.is_some() && dead.age < STABLE_AFTER
    }

    /// Name and address of the member that has replaced this ID.
    pub(super) fn of(&self, id: &str) -> Option<String> {
        self.successors.get(id).map(label)
    }
}
