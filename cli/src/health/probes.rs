//! The part of a diagnosis that needs the network, and can therefore take seconds.
//!
//! One member cannot distinguish a lost host from a partition. So the CLI visits the accused
//! members and the seeds itself, each with a separate observer.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use cluster_gossip::{Cause, Member, MemberStatus, Node};

use super::finding::{Finding, VISITS_MAX, names};
use super::paths;
use crate::failure::Outcome;
use crate::session::access::Visitor;

/// Where an accused member runs, and the names of the members that it can reach.
pub struct Side {
    pub address: SocketAddr,
    pub names: String,
}

/// What this host has found out by contacting members directly.
#[derive(Default)]
pub struct Probes {
    /// The accused members that are running, by ID.
    pub sides: BTreeMap<String, Side>,
    /// Seeds that do not respond, or belong to a separate cluster.
    pub seeds: Vec<Finding>,
    /// IDs of the members that respond over UDP only.
    pub without_tcp: BTreeSet<String>,
    /// Number of visits that have downloaded the cluster's state.
    pub downloads: usize,
}

impl Probes {
    pub fn run(visitor: &Visitor, node: &Node, seeds: &[String]) -> Outcome<Probes> {
        let mut accusations = node.accusations()?;
        // These need a visit most. A firewall that rejects packets can also fake an ended process.
        accusations.sort_by_key(|accusation| (accusation.cause != Cause::Silent, accusation.age));
        let accused = accusations.iter().take(VISITS_MAX).map(|each| each.address.to_string());
        let members = node.members()?;
        let views: Vec<Outcome<Vec<Member>>> = std::thread::scope(|scope| {
            let start = |address: String| scope.spawn(move || visitor.members_at(&address));
            let visits: Vec<_> = seeds.iter().cloned().chain(accused).map(start).collect();
            visits.into_iter().map(|visit| visit.join().expect("a visit does not panic")).collect()
        });
        let sides = accusations.into_iter().filter_map(|accusation| {
            let runs =
                |m: &Member| m.id() == accusation.member && m.status() == MemberStatus::Alive;
            let mut side = views.iter().flatten().find(|view| view.iter().any(runs))?.clone();
            side.retain(|member| member.status() == MemberStatus::Alive);
            Some((accusation.member, Side { address: accusation.address, names: names(&side) }))
        });
        let seeds = seeds.iter().zip(&views);
        Ok(Probes {
            sides: sides.collect(),
            seeds: seeds.filter_map(|(seed, view)| of_seed(seed, view, &members)).collect(),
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

/// Compares the members that a seed lists with `members`.
fn of_seed(seed: &str, view: &Outcome<Vec<Member>>, members: &[Member]) -> Option<Finding> {
    let ids: BTreeSet<&str> = members.iter().map(Member::id).collect();
    Some(match view {
        // Lists that overlap differ whenever a member joins or leaves.
        Ok(view) if view.iter().any(|member| ids.contains(member.id())) => return None,
        Ok(view) => Finding::new(
            "split",
            "Split brain",
            seed,
            format!("{seed} lists {}, but another seed lists {}", names(view), names(members)),
            "Give all members the same seeds, and allow traffic between them.",
        ),
        Err(failure) => Finding::new(
            "seed",
            "Seed not available",
            seed,
            failure.text().unwrap_or(seed).to_owned(),
            "Start a member of this cluster there, or correct the address.",
        ),
    })
}
