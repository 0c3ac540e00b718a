//! Faults that strike many members at once. They start batches, groups, vouching and revival.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::adversary::Run;
use super::inject::Undo;
use super::{Fault, MASS_FAULTS, OPERATIONS};
use crate::run::{MS, SECOND};

impl Run<'_> {
    /// Injects a fault of this group. Returns `false` if it is not possible now.
    pub(super) fn strike_many(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::ManyWriters => self.many_writers(),
            Fault::ManyJoin => return self.many_join(),
            Fault::ManyEnd => return self.many_end(),
            Fault::Split => return self.split(),
            _ => unreachable!("{fault:?} is of another group"),
        }
        true
    }

    /// Injects a fault of another group while a mechanism is at work. That lasts for milliseconds,
    /// so the next fault of the run would miss it.
    fn interfere(&mut self) {
        let kinds = self.how.kinds();
        let other = kinds[self.draw(kinds.len())];
        // An operation would wait for the end of the partition that `split` holds open.
        if !MASS_FAULTS.contains(&other) && !OPERATIONS.contains(&other) {
            self.inject(other);
        }
    }

    /// Runs for a random time of up to `ms`.
    fn linger(&mut self, ms: u32) {
        let time = (MS * ms).mul_f64(self.world.rng.random());
        self.advance(time);
    }

    fn many_writers(&mut self) {
        for i in 0..240u8 {
            if i == 120 {
                self.interfere();
            }
            let (n, key) = (self.any(), format!("k{}", self.world.rng.random_range(0..12)));
            match self.world.rng.random_range(0..8) {
                0 => _ = self.world.delete(n, &key),
                1 => _ = self.world.set(n, &key, &[i; 300], Some(SECOND)),
                _ => _ = self.world.set(n, &key, &[i; 40], None),
            }
            self.advance(MS);
        }
    }

    fn many_join(&mut self) -> bool {
        let room = (self.how.members * 5 / 4).saturating_sub(self.world.members().len());
        if room < 2 {
            return false;
        }
        for _ in 0..room.min(self.how.members.div_ceil(2)) {
            self.join();
        }
        self.linger(100);
        self.interfere();
        true
    }

    fn many_end(&mut self) -> bool {
        let (before, how) = (self.world.members().len(), self.draw(3));
        for _ in 0..2 + self.draw(self.how.members.div_ceil(3)) {
            match self.victim() {
                Some(n) if how == 0 => self.world.leave(n),
                Some(n) => self.end(n, how == 1),
                None => break,
            }
        }
        self.world.members().len() < before
    }

    /// Holds other faults back while the halves are apart, so that no end of those joins them.
    fn split(&mut self) -> bool {
        if self.undo.iter().any(|(_, undo)| matches!(undo, Undo::Join)) {
            return false;
        }
        let mut members = self.world.members();
        members.shuffle(&mut self.world.rng);
        self.world.partition(&members[..members.len() / 2]);
        // From about the first death to beyond `departed_grace`.
        self.advance(3 * SECOND);
        let longest = [10_000, 60_000][self.draw(2)];
        self.linger(longest / 2);
        self.interfere();
        self.linger(longest / 2);
        self.undo(Undo::Join);
        self.linger(2000);
        self.interfere();
        true
    }
}
