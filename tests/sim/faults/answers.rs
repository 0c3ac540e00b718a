//! Faults that test what hosts are told: consensus, topology, proofs, and the view of observers.

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::Fault;
use super::adversary::{PAUSE_MAX, Run, VOTE};
use crate::checks::observers;
use crate::run::MS;

/// Maximum number of observers that run at a time.
const OBSERVERS_MAX: usize = 3;

impl Run<'_> {
    /// Injects a fault of this group. Returns `false` if it is not possible now.
    pub(super) fn test_answers(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::Observe => self.observe(),
            Fault::Overwrite => self.overwrite(),
            Fault::RestartDissenter => return self.restart_dissenter(),
            Fault::ReplaceAll => return self.replace_all(),
            _ => unreachable!("{fault:?} is of another group"),
        }
        true
    }

    fn observe(&mut self) {
        let all = observers::running(&self.world);
        match all.choose(&mut self.world.rng).copied() {
            Some(n) if self.world.rng.random_bool(0.25) => {
                let pause = PAUSE_MAX.mul_f64(self.world.rng.random());
                self.world.pause(n, pause);
            }
            Some(n) if all.len() >= OBSERVERS_MAX => self.world.kill(n),
            _ => self.start_observer(),
        }
    }

    /// The large value takes longer than the small ones around it.
    fn overwrite(&mut self) {
        let (n, byte): (usize, u8) = (self.any(), self.world.rng.random());
        for (key, size) in [("over", 10), ("over", 30_000), ("after", 10)] {
            self.world.set(n, key, &vec![byte; size], None);
            let pause = MS / 10 * self.world.rng.random_range(0..3);
            self.advance(pause);
        }
    }

    fn restart_dissenter(&mut self) -> bool {
        let Some(dissenter) = self.victim() else { return false };
        let value = self.world.now.as_micros().to_le_bytes();
        for n in self.world.members() {
            self.world.set(n, VOTE, if n == dissenter { b"no" } else { &value }, None);
        }
        self.advance(500 * MS);
        // Otherwise the new process is there before the former one ends.
        if self.world.rng.random_bool(0.5) {
            let is_host_lost = self.world.rng.random_bool(0.5);
            self.end(dissenter, is_host_lost);
        }
        self.world.disturb(dissenter);
        self.again(dissenter, false, 0);
        self.advance(500 * MS);
        if self.world.rng.random_bool(0.5) {
            for n in self.world.members() {
                self.world.set(n, VOTE, &value, None);
            }
        }
        true
    }

    /// Once in a run, because other faults need members with a long past.
    fn replace_all(&mut self) -> bool {
        if std::mem::replace(&mut self.is_replaced, true) {
            return false;
        }
        let former = self.world.members();
        let [is_host_lost, keeps_ids] = [0.5, 0.25].map(|p| self.world.rng.random_bool(p));
        former.iter().for_each(|n| self.end(*n, is_host_lost));
        let pause = MS * self.world.rng.random_range(1..3000);
        self.advance(pause);
        let mut ids = std::collections::BTreeSet::new();
        for n in former {
            if keeps_ids && ids.insert(self.world.nodes[n].id.clone()) {
                self.again(n, true, 0);
            } else {
                self.join();
            }
        }
        self.name();
        true
    }
}
