//! Keeps the stage in this node's record in step with whether it is synced.

use crate::engine::Engine;
use crate::engine::discovery::joining::readiness::Readiness;
use crate::engine::membership::update;
use crate::model::JoinStage;

impl Engine {
    /// What this node is waiting for to become synced, in words.
    pub fn sync_progress(&self) -> String {
        Readiness::explain(&self.cx, &self.joining)
    }

    /// The members that have not confirmed this node's record, in words.
    pub fn announcement_progress(&self) -> String {
        self.announcement.describe(&self.cx)
    }

    /// Announces that this unsynced member has shared values from an earlier time: it has loaded
    /// them from its file, or has lost its view of the cluster in a very long pause.
    pub(in crate::engine) fn announce_stage(&mut self) {
        let cx = &mut self.cx;
        let was_synced = cx.members.local().claim.stage == JoinStage::Synced;
        if !cx.store.is_synced()
            && cx.members.role().joins()
            && (was_synced || cx.store.has_restored_shared())
        {
            update::set_own_stage(cx, JoinStage::Restored);
            self.settle();
        }
    }
}
