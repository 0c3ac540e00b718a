//! Faults aimed at quorums and handoffs. Runs with workloads draw them.

use std::time::Duration;

use rand::RngExt;
use rand::seq::SliceRandom;

use crate::checks::observers;
use crate::faults::Fault;
use crate::faults::adversary::Run;
use crate::faults::inject::Undo;
use crate::run::MS;
use crate::world::{Start, Uplink};

/// The key that a process updates until its long pause, and again when it wakes.
const COUNTER: &str = "counter";

impl Run<'_> {
    /// Injects a fault of this group. Returns `false` if it is not possible now.
    pub(in crate::faults) fn strike_workloads(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::Resign => return self.resign(),
            Fault::SplitVoters => return self.split_voters(),
            Fault::CutLink => {
                let (a, b) = (self.any(), self.any());
                self.cut(&[(a, b), (b, a)]);
            }
            Fault::OneWaySplit => self.split_one_way(),
            Fault::LongPause => self.pause_beyond_grace(),
            Fault::StrandSeed => return self.strand_seed(),
            Fault::SlowUplink => self.slow_uplink(),
            Fault::Outage => return self.outage(),
            _ => unreachable!("{fault:?} is of another group"),
        }
        true
    }

    /// The longest `departed_grace` of any process.
    pub(super) fn departed_grace(&self) -> Duration {
        self.world.nodes.iter().map(|node| node.settings.departed_grace).max().unwrap_or_default()
    }

    /// Drops the packets from the first to the second member of each pair for a while.
    fn cut(&mut self, pairs: &[(usize, usize)]) {
        pairs.iter().filter(|(a, b)| a != b).for_each(|(a, b)| self.world.cuts.one_way(*a, *b));
        self.world.disturb_all();
        self.later(500, 20_000, Undo::OneWay);
    }

    fn slow_uplink(&mut self) {
        let rate = self.world.rng.random_range(250e3..2500e3);
        let queue = MS * self.world.rng.random_range(20..200);
        self.world.net.uplink = Some(Uplink { rate, queue });
        self.world.net.shares_uplink = self.world.rng.random_bool(0.5);
        self.world.disturb_all();
        self.later(2000, 20_000, Undo::Network);
    }

    fn split_one_way(&mut self) {
        let mut members = self.world.members();
        members.shuffle(&mut self.world.rng);
        let (senders, receivers) = members.split_at(self.draw(members.len()));
        let pairs = senders.iter().flat_map(|from| receivers.iter().map(|to| (*from, *to)));
        self.cut(&pairs.collect::<Vec<_>>());
    }

    /// The pause ends at about the time at which the others remove the member, or later. Another
    /// member may miss its last writes and sleep as long, so that it can offer outdated values.
    fn pause_beyond_grace(&mut self) {
        let (owner, bystander) = (self.any(), self.any());
        let dead_after = self.world.nodes[owner].settings.suspicion_stalled;
        let pause = dead_after + self.departed_grace() + MS * self.draw(10_000) as u32;
        self.world.oracle.note_pause(pause);
        self.world.backwards.watch(self.world.nodes[owner].nonce, COUNTER);
        self.count(owner);
        if bystander != owner && self.world.rng.random_bool(0.5) {
            self.advance(50 * MS);
            self.world.pause(bystander, pause);
            let (node, ms) = (&mut self.world.nodes[bystander], pause.as_millis() as u64);
            (node.udp_blocked, node.tcp_blocked) = (true, true);
            self.later(ms - 5000, ms - 4000, Undo::Unblock(bystander));
        }
        self.count(owner);
        self.world.pause(owner, pause);
        self.world.write_on_waking(owner, COUNTER);
    }

    /// Updates the counter a few times, between writes that fill datagrams.
    fn count(&mut self, node: usize) {
        for byte in 0..3 {
            self.world.set(node, COUNTER, &[byte], None);
            let (key, size) = (format!("k{}", self.draw(12)), [8, 1000, 5000][self.draw(3)]);
            self.world.set(node, &key, &vec![byte; size], None);
            self.write_data(node);
            let gap = MS * self.draw(5) as u32;
            self.world.run(gap);
        }
    }

    fn strand_seed(&mut self) -> bool {
        let Some(seed) = self.victim().filter(|_| self.world.cuts.is_empty()) else { return false };
        let mut side = observers::running(&self.world);
        side.retain(|_| self.world.rng.random_bool(0.5));
        self.end(seed, false);
        let address = self.world.nodes[seed].address;
        let seeds = vec![address.to_string()];
        side.push(self.join_from(Start { address: Some(address), seeds, ..Start::default() }));
        self.world.partition(&side);
        self.later(10_000, 90_000, Undo::Join);
        true
    }

    fn outage(&mut self) -> bool {
        let mut members = self.world.members();
        members.shuffle(&mut self.world.rng);
        let survivors = 1 + self.draw(2);
        if members.len() <= survivors {
            return false;
        }
        let is_host_lost = self.world.rng.random_bool(0.5);
        members[survivors..].iter().for_each(|node| self.end(*node, is_host_lost));
        self.update_name();
        self.later(1000, 60_000, Undo::Replenish);
        true
    }
}
