//! Lets a test watch a run event by event, and read each packet as it is sent.

use std::net::SocketAddr;

use cluster_gossip::time::Time;

use super::World;

/// A packet that a node has sent. The network may still lose it.
#[derive(Clone, Debug)]
pub struct Sent {
    pub sender: usize,
    pub to: SocketAddr,
    pub is_stream: bool,
    pub bytes: Vec<u8>,
}

impl World {
    /// Handles the next event and returns true. If no event is due by `until`, advances the clock
    /// to that time and returns false.
    pub fn step_until(&mut self, until: Time) -> bool {
        let is_due = self.agenda.next().is_some_and(|at| at <= until);
        if is_due {
            self.step();
        } else {
            self.now = until;
        }
        is_due
    }
}
