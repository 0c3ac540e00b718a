//! Keeps the stage in this node's record in step with whether it is synced.

use crate::engine::Engine;
use crate::engine::discovery::joining::readiness::Readiness;
use crate::engine::effects::Effect;
use crate::engine::membership::update;
use crate::model::JoinStage;

impl Engine {
    /// What this node is waiting for to become synced, in words.
    pub fn sync_progress(&self) -> String {
        Readiness::explain(&self.cx)
    }

    /// The members that have not confirmed this node's record, in words.
    pub fn announcement_progress(&self) -> String {
        self.announcement.describe(&self.cx)
    }

    /// Announces that this node has become synced, or has lost its view of the cluster.
    pub(in crate::engine) fn announce_stage(&mut self) {
        let cx = &mut self.cx;
        let stage = match (cx.store.is_synced(), cx.members.local().claim.stage) {
            (true, JoinStage::Restored | JoinStage::Joining) => JoinStage::Synced,
            (false, JoinStage::Joining) if cx.store.has_restored_shared() => JoinStage::Restored,
            // It returns from a very long pause, and still has the shared values of that time.
            (false, JoinStage::Synced) => JoinStage::Restored,
            _ => return,
        };
        if !cx.members.role().joins() || !cx.is_staying() {
            return;
        }
        // Peers sync from this node as soon as they see the stage. They must first learn that it
        // still has restored values to publish.
        self.carrier.on_ring_changed(cx);
        let is_known = cx.counters.datagrams_sent > 0;
        cx.members.edit_claim(cx.me(), |claim| {
            claim.contact_mut().stage = stage;
            claim.incarnation += u64::from(is_known);
        });
        update::report_stage(cx, cx.me());
        if is_known {
            cx.effects.push(Effect::Announce(cx.me()));
        }
        self.settle();
    }
}
