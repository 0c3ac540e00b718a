//! What hosts and the driver request of the engine for elections.

use std::sync::Arc;

use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::model::{Clocks, LeaderOptions, Voters};
use crate::store::leaders::Seat;
use crate::time::Time;

impl Engine {
    /// Whether the driver must call [`Engine::set_clocks`] before each input.
    pub fn reads_clocks(&self) -> bool {
        self.leases.is_active()
    }

    /// Sets the clocks for the next input. They must be read after that input has arrived:
    /// otherwise a pause in between would shorten a grant.
    pub fn set_clocks(&mut self, clocks: Clocks) {
        self.cx.clocks = clocks;
    }

    /// Stands as a candidate. `seat` shows from now on whether this node leads.
    ///
    /// # Errors
    /// `InvalidArgument`: the name or the options, or this node stands under the name already.
    /// `BadSetting`: another candidate has other options. `Limit`: too many names. `Observer`,
    /// `Left`, `Banned`, `IdTaken`.
    pub fn stand(
        &mut self,
        (now, clocks): (Time, Clocks),
        seat: Arc<Seat>,
        options: LeaderOptions,
    ) -> Result<()> {
        self.set_clocks(clocks);
        self.begin(now);
        let result = self.leases.add(&mut self.cx, seat.clone(), options);
        if result.is_ok() {
            self.cx.store.add_seat(seat, options.lease);
        }
        self.finish();
        result
    }

    /// Ends a candidacy, and gives its lease back. `why` is the error for hosts that wait.
    pub fn resign(&mut self, now: Time, seat: &Seat, why: &Error) {
        self.begin(now);
        self.leases.remove(&mut self.cx, seat, why);
        self.finish();
    }

    /// This node's voter configuration in an election in which it has campaigned.
    pub fn voters(&self, name: &str) -> Option<&Voters> {
        self.leases.voters(name)
    }

    /// Why this node does not lead under a name.
    pub fn explain_candidacy(&self, name: &str) -> String {
        self.leases.explain(&self.cx, name)
    }
}
