//! The part of a diagnosis that needs the network, and can therefore take seconds.
//!
//! One member cannot distinguish a lost host from a partition. So the CLI visits the accused
//! members and the seeds itself, each with a separate observer.

use std::collections::{BTreeMap, BTreeSet};

use cluster_gossip::{Accusation, Cause, Member, MemberStatus, Node};

use super::finding::{Finding, VISITS_MAX, names};
use super::paths::{self, Port};
use crate::failure::Outcome;
use crate::session::access::Visitor;

/// What this host has found out by contacting members directly.
#[derive(Default)]
pub struct Probes {
    /// The accused members that are running, by ID, with the members that they can reach.
    pub sides: BTreeMap<String, Vec<Member>>,
    /// The state of each lost member's port, by ID.
    pub ports: BTreeMap<String, Port>,
    /// Seeds that do not respond, or belong to a separate cluster.
    pub seeds: Vec<Finding>,
    /// IDs of the members that respond over UDP only.
    pub without_tcp: BTreeSet<String>,
    /// Number of visits that have downloaded the cluster's state.
    pub downloads: usize,
}

impl Probes {
    /// `lost` are the members that have been dead for longer than `departed_grace`.
    pub fn run(
        visitor: &Visitor,
        node: &Node,
        seeds: &[String],
        lost: &[Accusation],
    ) -> Outcome<Probes> {
        let mut accusations = node.accusations()?;
        // These need a visit most. A firewall that rejects packets can also fake an ended process.
        accusations.sort_by_key(|accusation| (accusation.cause != Cause::Silent, accusation.age));
        let accused = accusations.iter().take(VISITS_MAX).map(|each| each.address.to_string());
        let views: Vec<Outcome<Vec<Member>>> = std::thread::scope(|scope| {
            let start = |address: String| scope.spawn(move || visitor.members_at(&address));
            let visits: Vec<_> = seeds.iter().cloned().chain(accused).map(start).collect();
            visits.into_iter().map(|visit| visit.join().expect("a visit does not panic")).collect()
        });
        let members = node.members()?;
        let sides = accusations.iter().chain(lost).filter_map(|accusation| {
            let runs =
                |m: &Member| m.id() == accusation.member && m.status() == MemberStatus::Alive;
            let mut side = views.iter().flatten().find(|view| view.iter().any(runs))?.clone();
            side.retain(|member| member.status() == MemberStatus::Alive);
            Some((accusation.member.clone(), side))
        });
        let seeds =
            seeds.iter().zip(&views).filter_map(|(seed, view)| of_seed(seed, view, &members));
        let mut seeds: Vec<Finding> = seeds.collect();
        if seeds.iter().any(|found| found.kind == "split") && !is_running(visitor, &members, &views)
        {
            seeds.retain(|found| found.kind != "split");
        }
        Ok(Probes {
            sides: sides.collect(),
            ports: paths::ports(lost),
            seeds,
            without_tcp: paths::without_tcp(visitor, &members),
            downloads: views.iter().flatten().count(),
        })
    }
}

/// The seeds that the user has given.
pub fn seeds(node: &Node, spare: Option<&str>) -> Outcome<Vec<String>> {
    let all = node.setting("seeds")?;
    Ok(all.split(',').map(str::trim).filter(|seed| Some(*seed) != spare).map(Into::into).collect())
}

/// Whether the observer's own side still exists. After a full restart its member list is empty or
/// outdated, and the new cluster would look like a second cluster.
fn is_running(visitor: &Visitor, members: &[Member], views: &[Outcome<Vec<Member>>]) -> bool {
    let alive = members.iter().filter(|member| member.status() == MemberStatus::Alive);
    let visit = |member: &Member| visitor.members_at(&member.address().to_string()).ok();
    views.iter().flatten().any(|view| overlaps(view, members))
        || alive.take(VISITS_MAX).filter_map(visit).any(|view| overlaps(&view, members))
}

fn overlaps(view: &[Member], members: &[Member]) -> bool {
    let ids: BTreeSet<&str> = members.iter().map(Member::id).collect();
    view.iter().any(|member| ids.contains(member.id()))
}

/// The finding for an address whose member lists `view`, while the observer lists `members`.
pub(super) fn split_brain(address: &str, view: &[Member], members: &[Member]) -> Finding {
    let text =
        format!("{address} lists {}, but another seed lists {}", names(view), names(members));
    let remedy = "Repair the network between the sides, and give all members the same seeds.";
    Finding::new("split", "Split brain", address, text, remedy).with_sides(view, members)
}

/// Compares the members that a seed lists with `members`.
fn of_seed(seed: &str, view: &Outcome<Vec<Member>>, members: &[Member]) -> Option<Finding> {
    Some(match view {
        // Lists that overlap differ whenever a member joins or leaves.
        Ok(view) if view.is_empty() || overlaps(view, members) => return None,
        Ok(view) => split_brain(seed, view, members),
        Err(failure) => Finding::new(
            "seed",
            "Seed not available",
            seed,
            format!("{seed}: {}", failure.text().unwrap_or("no response")),
            "Start a member of this cluster there, or correct the address.",
        ),
    })
}
