//! Keeps reporting dead members after `departed_grace`, when the member list drops them.
//!
//! A lost member is reported until it returns, is replaced or is retired. The cluster's records
//! supply the deaths from before the monitor started.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use cluster_gossip::{Accusation, Cause, Member, MemberStatus, Node, Query};

use super::finding::{Finding, Severity};
use super::paths::{Port, may_be_running};
use crate::failure::Outcome;
use crate::output::directory::Directory;
use crate::output::time;
use crate::session::guest::TRANSIENT_TAG;

/// The key of a `retire` request, which has member IDs separated by NUL bytes.
const RETIRED_KEY: &str = "cluster:retired";

/// Above this number, only the deaths that the cluster still records are kept.
const REMEMBERED_MAX: usize = 1024;

struct Lost {
    death: Accusation,
    read_at: Instant,
    port: Option<Port>,
    /// The cluster still has the record, which must not reopen the finding.
    is_closed: bool,
}

#[derive(Default)]
pub(super) struct LostMembers(BTreeMap<String, Lost>);

impl LostMembers {
    /// `accused` are the recent deaths, which the diagnosis reports.
    pub(super) fn update(
        &mut self,
        node: &Node,
        accused: &[Accusation],
        members: &[Member],
    ) -> Outcome {
        let mut recorded = BTreeSet::new();
        for death in node.departures()? {
            let id = death.member.clone();
            if death.status == MemberStatus::Left || death.tags.contains_key(TRANSIENT_TAG) {
                self.0.remove(&id);
                continue;
            }
            recorded.insert(id.clone());
            let lost = Lost { death, read_at: Instant::now(), port: None, is_closed: false };
            self.0.entry(id).or_insert(lost);
        }
        for id in members.iter().map(Member::id).chain(accused.iter().map(|each| &*each.member)) {
            self.0.remove(id);
        }
        for request in node.get(Query::key(RETIRED_KEY).departed())? {
            for id in String::from_utf8_lossy(request.bytes()).split('\0') {
                if !recorded.contains(id) {
                    self.close(id);
                }
            }
        }
        let addresses: BTreeSet<_> = members.iter().map(Member::address).collect();
        let has_room = self.0.len() <= REMEMBERED_MAX;
        self.0.retain(|id, lost| {
            lost.is_closed |= addresses.contains(&lost.death.address);
            recorded.contains(id) || (has_room && !lost.is_closed)
        });
        Ok(())
    }

    /// Stops reporting a member.
    pub(super) fn close(&mut self, id: &str) {
        if let Some(lost) = self.0.get_mut(id) {
            lost.is_closed = true;
        }
    }

    pub(super) fn record_ports(&mut self, ports: &BTreeMap<String, Port>) {
        for (id, lost) in &mut self.0 {
            lost.port = match (lost.port, ports.get(id).copied()) {
                // The accept queue of a hung process fills up, and then connections time out.
                (Some(Port::Open), Some(Port::Silent)) | (_, None) => lost.port,
                (_, port) => port,
            };
        }
    }

    /// The members to report, starting with those that are most likely to be running.
    pub(super) fn list(&self) -> Vec<Accusation> {
        let mut open: Vec<&Lost> = self.0.values().filter(|lost| !lost.is_closed).collect();
        open.sort_by_key(|lost| (lost.port != Some(Port::Open), !may_be_running(&lost.death)));
        let current = |lost: &Lost| {
            let mut death = lost.death.clone();
            death.age += lost.read_at.elapsed();
            death
        };
        open.into_iter().map(current).collect()
    }

    /// The finding for a member of [`LostMembers::list`].
    pub(super) fn finding(&self, death: &Accusation) -> Finding {
        let id = &death.member;
        let label = Directory::default().label_as(id, &death.name);
        let text = format!("{label} at {}: dead for {}", death.address, time(death.age));
        let port = self.0.get(id).and_then(|lost| lost.port);
        if port == Some(Port::Open) {
            let text = format!("{text}, and its port was still open");
            let remedy = "Resume or restart its process, or allow UDP to it. If it is gone for \
                          good, pass its name or full ID to `cluster-gossip retire`.";
            return Finding::new("stalled", "Member paused or stalled", id, text, remedy);
        }
        let severity = match port {
            // The death stays a problem until the port has been tested.
            None if may_be_running(death) => Severity::Problem,
            // Its accept queue may have filled up before the monitor started.
            Some(Port::Silent) if death.cause == Cause::Stalled => Severity::Warning,
            _ => Severity::Notice,
        };
        let remedy = "Restart it, or repair its host or network. If it has been replaced or is \
                      gone for good, pass its name or full ID to `cluster-gossip retire`.";
        Finding::new("lost", "Member still missing", id, text, remedy).with_severity(severity)
    }
}
