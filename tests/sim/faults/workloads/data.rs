//! The workloads whose data must outlive its writer: shared values and bans.

use std::time::Duration;

use rand::{Rng, RngExt};

use crate::checks::durability::PERMANENT;
use crate::checks::{self, bans, shared};
use crate::faults::adversary::Run;
use crate::run::{MS, SECOND};
use crate::world::Disk;

/// Number of shared keys. Few, so that writers compete.
const KEYS: usize = 8;

/// Time to detect the last crash and to hand off its bans, on top of `departed_grace`.
const HANDOFF_TIME: Duration = Duration::from_secs(30);

impl Run<'_> {
    /// Lets the application of a member write shared values and ban ids at random.
    pub(in crate::faults) fn write_data(&mut self, node: usize) {
        if self.world.is_paused(node) {
            return;
        }
        if self.workloads.sharers.is_some() {
            let size = if self.world.rng.random_bool(0.05) { 30_000 } else { 8 };
            self.share(node, size);
        }
        if self.workloads.bans.is_some() && self.world.rng.random_bool(0.25) {
            let id = format!("{PERMANENT}{}", self.world.rng.random::<u32>());
            bans::ban(&mut self.world, node, &id);
        }
    }

    /// Deletes a shared key, or writes `size` incompressible bytes to it, sometimes with a TTL.
    pub(in crate::faults) fn share(&mut self, node: usize, size: usize) {
        if self.workloads.sharers.is_none() {
            return;
        }
        let key = format!("s{}", self.draw(KEYS));
        let mut bytes = vec![0; size];
        self.world.rng.fill_bytes(&mut bytes);
        let value = match self.draw(6) {
            0 => None,
            1 => Some((&bytes[..], Some(MS * self.world.rng.random_range(100..6000)))),
            _ => Some((&bytes[..], None)),
        };
        // It fails at a banned or unsynced node, and for the deletion of a missing key.
        let _ = shared::write(&mut self.world, node, &key, value);
    }

    /// The content of the `shared_file` of a process that starts, if it has one. A restarted
    /// process gets the file of its predecessor.
    pub(super) fn mount(&mut self, id: &str) -> Option<Disk> {
        // A short-lived twin may have started later than the process that is restarted.
        let instances = self.world.nodes.iter().enumerate().filter(|(_, node)| node.id == id);
        let last = instances.max_by_key(|(_, node)| (node.ended.is_none(), node.ended));
        let restarted = || last.map(|(number, _)| number);
        match self.workloads.sibling.take().or_else(restarted) {
            Some(former) => {
                self.world.nodes[former].settings.saves_shared().then(|| self.world.disk(former))
            }
            None => self.world.rng.random_bool(self.workloads.file_share).then(Disk::new),
        }
    }

    /// Checks that the permanent bans outlast the removal of all departed members. From then on
    /// they may be lifted.
    pub(in crate::faults) fn finish_bans(&mut self) -> Result<(), String> {
        if self.workloads.bans.is_none() {
            return Ok(());
        }
        let end = self.world.now + self.departed_grace() + HANDOFF_TIME;
        while self.world.now < end {
            self.advance(2 * SECOND);
            self.bury();
            checks::order(&mut self.world)?;
            self.check_workloads()?;
        }
        self.workloads.bans = None;
        Ok(())
    }
}
