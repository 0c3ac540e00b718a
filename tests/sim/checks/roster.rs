//! Hosts that follow the roster as the providers for Proto.Actor do, and the checks of their lists.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::time::Time;

use crate::run::MS;
use crate::world::{Start, World};

/// The value of `roster_key`.
pub const KEY: &str = "member";

/// What the host of one process has read. Processes are named by their node numbers.
#[derive(Debug, Default)]
pub struct Host {
    /// `None` until the process is admitted.
    pub list: Option<BTreeSet<usize>>,
    /// The processes that have vanished from the list, and when.
    pub dropped: BTreeMap<usize, Time>,
    /// When and why the process was excluded.
    pub exclusion: Option<(Time, String)>,
    /// When the process ended, or began to leave.
    ended: Option<Time>,
    /// Version of the last list.
    version: u64,
    /// It was banned, or its id was taken, while it ran. Others then drop it without a majority.
    is_deposed: bool,
    is_observer: bool,
}

impl Host {
    /// Notes the next list. A dropped process must not return.
    fn read(&mut self, now: Time, list: BTreeSet<usize>) -> Result<(), String> {
        if let Some(back) = list.iter().find(|node| self.dropped.contains_key(node)) {
            return Err(format!("roster: the dropped process {back} has returned"));
        }
        let former = self.list.take().unwrap_or_default();
        self.dropped.extend(former.difference(&list).map(|node| (*node, now)));
        self.list = Some(list);
        Ok(())
    }
}

/// The hosts of all processes that have a roster.
#[derive(Debug, Default)]
pub struct Hosts(pub BTreeMap<usize, Host>);

impl Hosts {
    /// Starts a process that applies for the roster, or follows it if it is an observer.
    pub fn spawn(
        &mut self,
        world: &mut World,
        start: Start,
        change: impl FnOnce(&mut Settings),
    ) -> usize {
        let node = world.spawn(start, |settings| {
            settings.roster_key = KEY.to_owned();
            change(settings);
        });
        self.apply(world, node);
        node
    }

    /// Lets a new process with the setting `roster_key` apply.
    pub fn apply(&mut self, world: &mut World, node: usize) {
        world.set(node, KEY, b"", None);
        let is_observer = world.nodes[node].settings.observer;
        self.0.insert(node, Host { is_observer, ..Host::default() });
    }

    /// Runs the world. Hosts read their lists, and leave when they are excluded.
    pub fn run(&mut self, world: &mut World, time: Duration) -> Result<(), String> {
        let end = world.now + time;
        while world.now < end {
            world.run(20 * MS);
            self.poll(world)?;
        }
        Ok(())
    }

    /// Lets each host read its list once. Returns how many are excluded and begin to leave.
    pub fn poll(&mut self, world: &mut World) -> Result<usize, String> {
        let mut excluded = 0;
        for (&node, host) in self.0.iter_mut().filter(|(_, host)| host.ended.is_none()) {
            if !world.nodes[node].running() || world.nodes[node].leaving {
                host.ended = Some(world.now);
                continue;
            }
            let store = &world.nodes[node].store;
            if world.is_paused(node) || store.roster_version().is_ok_and(|v| v == host.version) {
                continue;
            }
            match store.roster(world.now) {
                Ok((version, views)) => {
                    host.version = version;
                    let lives = views.iter().map(|view| view.entry.head().life.nonce);
                    let list = lives.filter_map(|life| world.oracle.node(life)).collect();
                    host.read(world.now, list).map_err(|why| format!("{why} at {node}"))?;
                }
                Err(error) => {
                    host.exclusion = Some((world.now, error.message().to_owned()));
                    host.ended = Some(world.now);
                    world.leave(node);
                    excluded += 1;
                }
            }
        }
        Ok(excluded)
    }

    /// Notes that the running processes with this id are banned, or get a successor.
    pub fn depose(&mut self, world: &World, id: &str) {
        for (node, host) in &mut self.0 {
            host.is_deposed |= world.nodes[*node].running() && world.nodes[*node].id == id;
        }
    }

    /// Whether a host had dropped a deposed process by `time`. The guarantee assumes that a voter
    /// which counts as ended takes no part any more.
    fn has_dropped_deposed(&self, node: usize, time: Time) -> bool {
        let is_deposed = |other: &usize| self.0.get(other).is_some_and(|host| host.is_deposed);
        self.0[&node].dropped.iter().any(|(other, at)| *at <= time && is_deposed(other))
    }

    /// Checks that no process has dropped another that had dropped it and still took part.
    pub fn check_drops(&self) -> Result<(), String> {
        for (a, host) in &self.0 {
            for (b, first) in &host.dropped {
                let second = self.0.get(b).and_then(|other| other.dropped.get(a));
                if let Some(second) = second.filter(|second| first <= second)
                    && host.ended.is_none_or(|ended| *second < ended)
                    && ![a, b].into_iter().any(|n| self.has_dropped_deposed(*n, *second))
                {
                    return Err(format!(
                        "roster: {a} has dropped {b} at {first:?}, and {b} has dropped {a} at \
                         {second:?}"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Checks that no observer has dropped one of these healthy members unless a member has too.
    /// Observers that have since stopped count, because Proto.Actor gossips their block lists.
    fn check_observers(&self, members: &BTreeSet<usize>) -> Result<(), String> {
        for member in members.iter().filter(|member| !self.0[member].is_deposed) {
            let droppers = || self.0.iter().filter(|(_, host)| host.dropped.contains_key(member));
            if let Some((observer, _)) = droppers().next()
                && droppers().all(|(_, host)| host.is_observer)
            {
                return Err(format!("roster: observer {observer} dropped healthy member {member}"));
            }
        }
        Ok(())
    }

    /// Checks, after all faults, that each running host lists exactly the running members. So
    /// nobody that runs has dropped one of them. Returns these members.
    pub fn at_rest(&self, world: &World) -> Result<Vec<usize>, String> {
        let running = || self.0.iter().filter(|(node, _)| world.nodes[**node].running());
        let members = running().map(|(node, _)| *node);
        let members: BTreeSet<usize> =
            members.filter(|node| !world.nodes[*node].settings.observer).collect();
        // An observer without a server keeps its last list.
        for (node, host) in running().filter(|_| !members.is_empty()) {
            if host.list.as_ref() != Some(&members) {
                return Err(format!("roster: {node} lists {:?}, but {members:?} run", host.list));
            }
        }
        self.check_observers(&members)?;
        Ok(members.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_dropped_only_by_an_observer_is_found() {
        let dropper = |is_observer| {
            let dropped = BTreeMap::from([(0, Time::from_micros(1))]);
            Host { is_observer, dropped, ..Host::default() }
        };
        let mut hosts = Hosts(BTreeMap::from([(0, Host::default()), (1, dropper(true))]));
        assert!(hosts.check_observers(&BTreeSet::from([0])).is_err());
        hosts.0.insert(2, dropper(false));
        assert!(hosts.check_observers(&BTreeSet::from([0])).is_ok());
    }

    #[test]
    fn mutual_drop_and_return_are_found() {
        let (mut hosts, now) = (Hosts::default(), Time::from_micros(1));
        for node in [0, 1] {
            assert!(hosts.check_drops().is_ok());
            let host = hosts.0.entry(node).or_default();
            host.read(now, BTreeSet::from([0, 1])).unwrap();
            host.read(now, BTreeSet::from([node])).unwrap();
            assert!(host.read(now, BTreeSet::from([0, 1])).is_err());
        }
        assert!(hosts.check_drops().is_err());
        hosts.0.values_mut().for_each(|host| host.ended = Some(now + MS));
        assert!(hosts.check_drops().is_err(), "both ran at that time");
        hosts.0.values_mut().for_each(|host| host.ended = Some(now));
        assert!(hosts.check_drops().is_ok());
    }
}
