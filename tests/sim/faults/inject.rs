//! How each kind of fault begins and ends.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::model::{Family, NodeState, SealMode};
use rand::RngExt;

use super::adversary::{PAUSE_MAX, Run};
use super::forge::Forger;
use super::lies::Lie;
use super::{Fault, roll_out};
use crate::checks::{bans, observers};
use crate::run::{MS, SECOND};
use crate::world::{Latency, Start};

/// Payload of a datagram with IPv6's minimum MTU.
const IPV6_DATAGRAM: usize = 1232;

/// Ends a fault that lasts.
#[derive(Clone, Debug)]
pub(super) enum Undo {
    Quick(usize),
    Join,
    OneWay,
    Unblock(usize),
    Network,
    Names,
    /// Any member lifts the bans of an id.
    Unban(String),
    SlowLink,
    /// Starts members until the cluster has its original size.
    Replenish,
}

/// Minimum number of members with both IP versions. The others reach each other through them.
const BOTH_MIN: usize = 1;

impl Run<'_> {
    /// Returns a member to remove, if more than half of the members remain.
    pub(super) fn victim(&mut self) -> Option<usize> {
        let victim = (self.world.members().len() > self.how.members / 2).then(|| self.any())?;
        let is_needed = self.has_both(victim) && self.connecting().count() <= BOTH_MIN;
        (!is_needed).then_some(victim)
    }

    fn has_both(&self, n: usize) -> bool {
        self.world.nodes[n].other_address.is_some()
    }

    /// IP versions of a host.
    fn versions(&self, n: usize) -> Family {
        match self.world.nodes[n].address {
            _ if self.has_both(n) || !self.mixes_versions => Family::Dual,
            SocketAddr::V4(_) => Family::V4,
            SocketAddr::V6(_) => Family::V6,
        }
    }

    /// Members with both IP versions.
    fn connecting(&self) -> impl Iterator<Item = usize> + '_ {
        self.world.members().into_iter().filter(move |n| self.has_both(*n))
    }

    /// Ends processes whose id another process has taken over, as their hosts would do.
    pub(super) fn bury(&mut self) {
        for n in 0..self.world.nodes.len() {
            if self.world.nodes[n].running()
                && self.world.nodes[n].store.state() == NodeState::Failed
            {
                self.world.kill(n);
            }
        }
    }

    /// Points the DNS name of the seeds to up to five running members.
    pub(super) fn name(&mut self) {
        let mut members = self.world.members();
        let mut addresses = Vec::new();
        for _ in 0..members.len().min(5) {
            let n = members.swap_remove(self.world.rng.random_range(0..members.len()));
            addresses.extend(self.world.nodes[n].addresses());
        }
        self.world.dns.set("seeds.test", addresses);
        self.world.dns.down = false;
    }

    /// Starts a process with a new id.
    pub(super) fn join(&mut self) -> usize {
        self.join_from(Start::default())
    }

    /// Starts a member. It gets the usual seeds in addition to those in `start`.
    pub(super) fn join_from(&mut self, start: Start) -> usize {
        self.join_with(Family::Dual, start)
    }

    /// Starts an observer whose host has the IP versions of all members.
    pub(super) fn start_observer(&mut self) {
        let id = format!("o{}", self.world.nodes.len());
        self.start_with(Family::Dual, Start { id, ..Start::default() }, true);
    }

    /// Starts a process. Without an id in `start`, the process gets a new one.
    fn start(&mut self, mut start: Start, observer: bool) -> usize {
        if start.id.is_empty() {
            start.id = format!("m{}", self.born);
            self.born += 1;
        }
        start.seeds.push("seeds.test:4000".to_owned());
        let members = self.world.members();
        if !members.is_empty() {
            let first = self.connecting().next().unwrap_or(members[0]);
            for n in [first, self.any()] {
                let addresses = self.world.nodes[n].addresses();
                start.seeds.extend(addresses.map(|address| address.to_string()));
            }
        }
        let mut drawn = self.how.draw_settings(&mut self.world.rng);
        drawn.observer = observer;
        if self.step > 0 {
            roll_out::adopt(&mut drawn, self.step);
        }
        self.spawn(start, drawn)
    }

    /// Starts a member whose host has these IP versions.
    fn join_with(&mut self, versions: Family, start: Start) -> usize {
        self.start_with(versions, start, false)
    }

    fn start_with(&mut self, versions: Family, mut start: Start, observer: bool) -> usize {
        let number = self.world.nodes.len() as u16;
        let v6 = SocketAddr::from(([0xfd00, 0, 0, 0, 0, 0, 0, number], 4000));
        if versions == Family::V6 && start.address.is_none() {
            start.address = Some(v6);
        }
        let node = self.start(start, observer);
        if self.mixes_versions {
            self.world.set_other_address(node, (versions == Family::Dual).then_some(v6));
        }
        node
    }

    /// Schedules the end of a fault, in `from` to `to` milliseconds.
    pub(super) fn later(&mut self, from: u64, to: u64, undo: Undo) {
        let d = MS
            * u32::try_from(self.world.rng.random_range(from..to)).expect("a few minutes at most");
        self.undo.push((self.world.now + d, undo));
    }

    /// Ends the faults that are due.
    pub(super) fn end_faults(&mut self) {
        let now = self.world.now;
        let (over, open): (Vec<_>, Vec<_>) = self.undo.drain(..).partition(|(at, _)| *at <= now);
        self.undo = open;
        if self.step > 0 {
            self.finish_step();
        }
        over.into_iter().for_each(|(_, undo)| self.undo(undo));
    }

    pub(super) fn undo(&mut self, undo: Undo) {
        match undo {
            Undo::Quick(n) => self.world.slow(n, Duration::ZERO),
            Undo::Join => {
                self.world.cuts.join();
                self.world.disturb_all();
            }
            Undo::OneWay => {
                let sides: Vec<usize> =
                    (0..self.world.nodes.len()).filter(|n| self.world.cuts.side(*n) != 0).collect();
                self.world.cuts.heal();
                self.world.cuts.partition(&sides);
                self.world.disturb_all();
            }
            Undo::Unblock(n) => {
                (self.world.nodes[n].udp_blocked, self.world.nodes[n].tcp_blocked) = (false, false);
                self.world.nodes[n].datagram_max = usize::MAX;
                self.world.disturb(n);
            }
            Undo::Network | Undo::SlowLink => {
                self.world.net = self.calm.clone();
                self.world.disturb_all();
            }
            Undo::Names => self.name(),
            Undo::Replenish => {
                (self.world.members().len()..self.how.members).for_each(|_| _ = self.join());
                self.update_name();
            }
            Undo::Unban(id) => self.unban(id),
        }
    }

    /// Lets a random member lift the bans of an id. If this member does not know them, another one
    /// tries later.
    fn unban(&mut self, id: String) {
        let n = self.any();
        let stands = |n: usize| bans::at(&self.world.nodes[n]).iter().any(|ban| ban.id == id);
        let lifts = !self.world.is_paused(n) && stands(n);
        if lifts {
            // A subscription that begins during the ban must deliver the member's entries too.
            let other = self.any();
            self.world.subscribe_anew(other);
            bans::unban(&mut self.world, n, &id);
        } else if self.world.members().into_iter().any(stands) {
            self.later(500, 10_000, Undo::Unban(id));
        }
    }

    pub(super) fn end(&mut self, n: usize, host: bool) {
        if host { self.world.lose_host(n) } else { self.world.kill(n) }
    }

    /// Starts a new life of `n`, which has ended. The wall clock of its host is `back_ms` behind.
    pub(super) fn again(&mut self, n: usize, same_address: bool, back_ms: u64) {
        let node = &self.world.nodes[n];
        let free = same_address && self.world.at(node.address) == Some(n) && !node.host_lost;
        let versions = self.versions(n);
        let start = Start {
            id: node.id.clone(),
            address: free.then_some(node.address),
            back_ms,
            ..Start::default()
        };
        self.depose(&start.id);
        self.join_with(versions, start);
    }

    /// Injects a fault. Returns `false` if this kind is not possible now.
    pub(super) fn inject(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::Kill
            | Fault::LoseHost
            | Fault::Restart
            | Fault::RestartClockBack
            | Fault::OtherAtAddress
            | Fault::Twin
            | Fault::Leave
            | Fault::LeaveWhileJoining
            | Fault::Join
            | Fault::OneVersion => self.change_processes(fault),
            Fault::Pause
            | Fault::Slow
            | Fault::BlockUdp
            | Fault::BlockTcp
            | Fault::BlackHole
            | Fault::Move => self.disturb_process(fault),
            Fault::HotKey | Fault::ManyKeys | Fault::DeleteAll | Fault::Ban => {
                self.call_host(fault)
            }
            Fault::ManyWriters | Fault::ManyJoin | Fault::ManyEnd | Fault::Split => {
                self.strike_many(fault)
            }
            Fault::Observe | Fault::Overwrite | Fault::RestartDissenter | Fault::ReplaceAll => {
                self.test_answers(fault)
            }
            Fault::Resign
            | Fault::SplitVoters
            | Fault::CutLink
            | Fault::OneWaySplit
            | Fault::LongPause
            | Fault::StrandSeed
            | Fault::SlowUplink
            | Fault::Outage => self.strike_workloads(fault),
            Fault::Rollout
            | Fault::Reload
            | Fault::ScaleUp
            | Fault::ScaleDown
            | Fault::CleanExit
            | Fault::FullRestart
            | Fault::SlowLink => self.operate(fault),
            Fault::Lie => self.lie(),
            Fault::Reseal => self.begin_step(),
            Fault::Partition
            | Fault::Isolate
            | Fault::OneWayCut
            | Fault::Loss
            | Fault::Delay
            | Fault::Duplicates
            | Fault::Reordering
            | Fault::FlippedBits
            | Fault::NarrowStreams
            | Fault::NamesChange
            | Fault::NamesDown
            | Fault::Attacker => self.disturb_network(fault),
        }
    }

    /// Faults that end or start processes.
    fn change_processes(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::Kill | Fault::LoseHost => {
                let Some(n) = self.victim() else { return false };
                self.end(n, fault == Fault::LoseHost);
            }
            Fault::Restart | Fault::RestartClockBack => {
                let Some(n) = self.victim() else { return false };
                let host = self.draw(3) == 0;
                self.end(n, host);
                let gap = MS * self.world.rng.random_range(1..3000);
                self.advance(gap);
                let back = if fault == Fault::RestartClockBack { 3_600_000 } else { 0 };
                let same = self.draw(2) == 0;
                self.again(n, same, back);
            }
            Fault::OtherAtAddress => {
                let Some(n) = self.victim() else { return false };
                self.end(n, false);
                let (address, versions) = (Some(self.world.nodes[n].address), self.versions(n));
                self.join_with(versions, Start { address, ..Start::default() });
            }
            Fault::Twin => {
                let n = self.any();
                if self.world.nodes[n].store.state() != NodeState::Joined {
                    return false;
                }
                self.world.disturb(n);
                self.again(n, false, 0);
            }
            Fault::Leave => {
                let Some(n) = self.victim() else { return false };
                self.world.leave(n);
            }
            Fault::LeaveWhileJoining => {
                let newcomer = self.join();
                let joins_for = MS / 10 * self.world.rng.random_range(0..300);
                self.advance(joins_for);
                self.world.leave(newcomer);
            }
            Fault::Join | Fault::OneVersion => {
                if self.world.members().len() >= self.how.members * 5 / 4 {
                    return false;
                }
                let versions = match fault {
                    Fault::Join => Family::Dual,
                    _ => [Family::V4, Family::V6][self.draw(2)],
                };
                self.join_with(versions, Start::default());
            }
            _ => unreachable!("{fault:?} is of another group"),
        }
        true
    }

    /// Faults of a process that keeps running.
    fn disturb_process(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::Pause => {
                let (n, longest) = (self.any(), PAUSE_MAX.as_millis() as u32);
                let d = self.world.rng.random_range(50..longest);
                self.world.pause(n, MS * d);
            }
            Fault::Slow => {
                let (n, work) = (self.any(), self.world.rng.random_range(1..30));
                self.world.slow(n, MS * work);
                self.later(500, 15_000, Undo::Quick(n));
            }
            Fault::BlockUdp | Fault::BlockTcp => {
                let n = self.any();
                let node = &mut self.world.nodes[n];
                *(if fault == Fault::BlockUdp {
                    &mut node.udp_blocked
                } else {
                    &mut node.tcp_blocked
                }) = true;
                self.world.disturb(n);
                self.later(500, 20_000, Undo::Unblock(n));
            }
            Fault::BlackHole => {
                let n = self.any();
                self.world.nodes[n].datagram_max = IPV6_DATAGRAM;
                self.world.disturb(n);
                self.later(500, 60_000, Undo::Unblock(n));
            }
            Fault::Move => {
                let n = self.any();
                let i = self.undo.len() as u16 + 5000;
                let address = SocketAddr::new(self.world.nodes[n].address.ip(), i);
                if self.world.at(address).is_some() {
                    return false;
                }
                self.world.move_to(n, address);
            }
            _ => unreachable!("{fault:?} is of another group"),
        }
        true
    }

    /// Faults of the network and of the name server.
    fn disturb_network(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::Partition | Fault::Isolate => {
                let members = [self.world.members(), observers::running(&self.world)].concat();
                let share = if fault == Fault::Isolate { 0.05 } else { 0.4 };
                let mut side: Vec<usize> =
                    members.into_iter().filter(|_| self.world.rng.random_bool(share)).collect();
                if side.is_empty() {
                    side.push(self.any());
                }
                self.world.partition(&side);
                self.later(500, 40_000, Undo::Join);
            }
            Fault::OneWayCut => {
                let (from, to) = (self.any(), self.any());
                if from == to {
                    return false;
                }
                self.world.cuts.one_way(from, to);
                self.world.disturb(from);
                self.world.disturb(to);
                self.later(500, 20_000, Undo::OneWay);
            }
            Fault::Loss
            | Fault::Delay
            | Fault::Duplicates
            | Fault::Reordering
            | Fault::FlippedBits => {
                let net = &mut self.world.net;
                match fault {
                    Fault::Loss => net.loss = [0.1, 0.2, 0.5][self.world.rng.random_range(0..3)],
                    Fault::Delay => net.latency = Latency::uniform(MS, 200 * MS),
                    Fault::Duplicates => net.duplicate = 0.2,
                    Fault::Reordering => (net.reorder, net.reorder_by) = (0.3, 300 * MS),
                    _ => net.corrupt = 0.05,
                }
                self.world.disturb_all();
                self.later(500, 10_000, Undo::Network);
            }
            Fault::NarrowStreams => {
                self.world.net.bandwidth = 100e3;
                self.later(500, 10_000, Undo::Network);
            }
            Fault::Attacker => {
                let is_off = |n: &usize| self.world.nodes[*n].settings.seal == SealMode::Off;
                if self.world.members().iter().all(is_off) {
                    return false;
                }
                self.world.net.attacked = 0.2;
                self.later(500, 20_000, Undo::Network);
            }
            Fault::NamesChange => self.name(),
            Fault::NamesDown => {
                self.world.dns.down = true;
                self.later(500, 20_000, Undo::Names);
            }
            _ => unreachable!("{fault:?} is of another group"),
        }
        true
    }

    /// Calls of a host that load the cluster: many writes at once, and bans.
    fn call_host(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::HotKey => {
                let n = self.any();
                for i in 0..100u8 {
                    self.world.set(n, "hot", &[i; 50], None);
                    self.advance(MS / 10);
                }
            }
            Fault::ManyKeys => {
                let n = self.any();
                for i in 0..60 {
                    self.world.set(n, &format!("many{i}"), &[i; 40], Some(SECOND * 20));
                }
            }
            Fault::DeleteAll => {
                let n = self.any();
                let keys: Vec<String> = self.world.nodes[n]
                    .store
                    .get_prefix(self.world.now, Some(&self.world.nodes[n].id), "", true)
                    .iter()
                    .map(|v| v.entry.key().to_owned())
                    .collect();
                keys.iter()
                    .filter(|k| !k.starts_with("cluster:"))
                    .for_each(|k| _ = self.world.delete(n, k));
            }
            Fault::Ban => {
                let (by, whom) = (self.any(), self.any());
                let id = self.world.nodes[whom].id.clone();
                if self.world.nodes[by].id == id || self.world.is_paused(by) {
                    return false;
                }
                bans::ban(&mut self.world, by, &id);
                self.depose(&id);
                self.later(500, 30_000, Undo::Unban(id));
            }
            _ => unreachable!("{fault:?} is of another group"),
        }
        true
    }

    /// Lets a member state wrong numbers of another one to a third. Entries that their owner has
    /// never written would fail the checks during the run, so that only `tests/protocol/hostile`
    /// has them.
    fn lie(&mut self) -> bool {
        let (liar, at, owner) = (self.any(), self.any(), self.any());
        if liar == owner || at == liar || self.world.is_paused(at) {
            return false;
        }
        let node = &self.world.nodes[owner];
        let (life, issued) = (node.nonce, node.engine.held()[&node.id]);
        let number = issued + [1, 10, 1000, 1 << 30][self.draw(4)];
        let lies = [Lie::Held(number), Lie::Floor(number), Lie::Announcement(number)];
        let frame = lies[self.draw(3)].frame(life, issued);
        self.world.disturb(at);
        self.world.disturb(owner);
        Forger::member(&self.world, liar).send(&mut self.world, at, &[frame]);
        true
    }

    pub(super) fn draw(&mut self, to: usize) -> usize {
        self.world.rng.random_range(0..to)
    }
}
