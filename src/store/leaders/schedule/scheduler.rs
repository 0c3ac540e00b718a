//! The state that a seat keeps for its schedule.

use super::planner::Schedule;
use crate::lock::Mutex;
use crate::time::Time;
use crate::wire::schedule::ScheduleRecord;

#[derive(Debug)]
pub(in crate::store::leaders) struct Scheduler {
    pub(super) schedule: Schedule,
    /// Only the engine takes this lock, and before all locks of the store.
    pub(super) memory: Mutex<Memory>,
}

#[derive(Debug, Default)]
pub(super) struct Memory {
    /// The latest term of this node, and when its handover delay ends.
    pub term: (u64, Time),
    /// This node's latest record, in case the shared value is deleted or overwritten.
    pub written: Option<ScheduleRecord>,
    /// The orders that this node has confirmed.
    pub confirmed: String,
}

impl Scheduler {
    pub(in crate::store::leaders) fn new(schedule: Schedule) -> Scheduler {
        Scheduler { schedule, memory: Mutex::default() }
    }
}
