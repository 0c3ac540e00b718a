//! How fast this node may work, and how long it waits: its health, load, floods, surges, budgets.
//!
//! The room only measures and answers. It sends nothing. Rooms ask it [`questions`] and for
//! [`timeouts`].

pub(in crate::engine) mod budgets;
pub(in crate::engine) mod congestion;
pub(in crate::engine) mod controller;
pub(in crate::engine) mod flood;
pub(in crate::engine) mod health;
pub(in crate::engine) mod load;
mod questions;
pub(in crate::engine) mod repeat_guard;
pub(in crate::engine) mod surge;
pub(in crate::engine) mod timeouts;

use std::time::Duration;

use crate::engine::tuning::Tuning;
use crate::model::LifeId;
use crate::time::Time;
use congestion::Congestion;
use controller::Controller;
use flood::Flood;
use health::LocalHealth;
use load::LoadMeter;
use surge::SurgeMeter;

/// The meters of a node.
#[derive(Debug)]
pub(in crate::engine) struct Pace {
    /// Lateness and pauses of this process.
    pub health: LocalHealth,
    /// Queueing delay in the network.
    pub congestion: Congestion,
    /// Flow control for this node's entries.
    pub controller: Controller,
    /// Whether many members write at once.
    pub load: LoadMeter,
    /// Whether hosts write faster than rumors can carry.
    pub flood: Flood,
    /// Whether many members change at once.
    pub surge: SurgeMeter,
}

impl Pace {
    /// A healthy node in a quiet cluster.
    pub(in crate::engine) fn new(now: Time) -> Pace {
        Pace {
            health: LocalHealth::new(now),
            congestion: Congestion::default(),
            controller: Controller::default(),
            load: LoadMeter::default(),
            flood: Flood::default(),
            surge: SurgeMeter::default(),
        }
    }

    /// Notes how long a timer or a packet may have waited for this node.
    pub(in crate::engine) fn note_delay(&mut self, now: Time, delay: Duration) {
        self.health.note_lateness(now, delay);
        self.load.note_delay(now, delay);
    }

    /// Notes the highest sequence number of this node that a member holds.
    pub(in crate::engine) fn note_ack(&mut self, now: Time, peer: LifeId, highest: u64) {
        // Under load, repairs wait for about as long as this node's own entries take.
        if let Some(time) = self.controller.clock.on_ack(now, peer, highest) {
            self.load.note_queue_time(time);
        }
    }

    /// Notes that the other side of a partition is back. All members learn of that in a moment.
    pub(in crate::engine) fn note_revival(
        &mut self,
        now: Time,
        revived: usize,
        members: usize,
        tuning: &Tuning,
    ) {
        self.surge.note_claims(now, revived, members, tuning);
        self.surge.note_spreading(now);
    }
}
