//! How fast this node may work, and how long it waits: its health, load, floods, surges, budgets.
//!
//! The room only measures and answers. It sends nothing.

pub(in crate::engine) mod budgets;
pub(in crate::engine) mod flood;
pub(in crate::engine) mod health;
pub(in crate::engine) mod load;
pub(in crate::engine) mod surge;
pub(in crate::engine) mod timeouts;

use crate::time::Time;
use flood::Flood;
use health::LocalHealth;
use load::LoadMeter;
use surge::SurgeMeter;

/// The meters of a node.
#[derive(Debug)]
pub(in crate::engine) struct Pace {
    /// Lateness and pauses of this process.
    pub health: LocalHealth,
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
            load: LoadMeter::default(),
            flood: Flood::default(),
            surge: SurgeMeter::default(),
        }
    }
}
