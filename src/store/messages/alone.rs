//! Keeps a publisher that has not found its cluster from sending to nobody in silence.
//!
//! For example, the web worker A has a secret, and the cron job B lacks it. A rejects B, so B
//! bootstraps a cluster of its own, in which a broadcast succeeds without a receiver.

use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;

use crate::error::{Error, Result, Status};
use crate::model::keys::TOPIC_PREFIX;
use crate::model::{PUBLISHER_TAG, SealMode};
use crate::store::Store;
use crate::time::Time;

impl Store {
    /// Notes a process that has rejected this node during the search for a cluster.
    pub(crate) fn note_rejection(&self, by: SocketAddr) {
        if !self.is_synced() {
            self.messages.rejected_by.lock().get_or_insert(by);
        }
    }

    /// Fails with `NotReady` while this node must find another member before it sends.
    pub(crate) fn check_peer(&self) -> Result<()> {
        // Two jobs with the same wrong settings find each other, which proves nothing.
        let has_peer = || self.members.has_any_without_tag(PUBLISHER_TAG);
        let (problem, peer) = if self.messages.requires_peer && !has_peer() {
            ("require_peer is on, and this node has", "a member without require_peer")
        } else if self.is_lost_job() {
            ("this process only sends, and its seeds have", "a web worker with an open node")
        } else {
            return Ok(());
        };
        let rejected_by = *self.messages.rejected_by.lock();
        let cause = match rejected_by {
            Some(by) => self.explain_rejection(by),
            None => format!(
                "check that {peer} is running, and that this process has the same cluster name, \
                 seeds and secret"
            ),
        };
        Err(Error::new(Status::NotReady, format!("{problem} found no other member: {cause}")))
    }

    /// Whether this is a backplane node whose seeds promise a cluster that it has never met. A node
    /// with a listener is a web worker, which may be the only one.
    fn is_lost_job(&self) -> bool {
        let flag = &self.messages.may_be_lost_job;
        if !flag.load(Relaxed) {
            return false;
        }
        let has_departed = || self.members.list(true).iter().any(|it| !it.status.is_present());
        let is_alone = || self.members.arrived() <= 1 && !has_departed();
        let is_lost = !self.hub.has_any_listener() && (is_alone() || self.is_among_lost_jobs());
        flag.fetch_and(is_lost, Relaxed) && is_lost
    }

    /// Whether a seed has rejected this node, and it has met only processes of its own host that do
    /// not listen either. Jobs with the same wrong secret find each other.
    fn is_among_lost_jobs(&self) -> bool {
        let is_on_one_host = || {
            let members = self.members.list(true);
            members.windows(2).all(|pair| pair[0].address.ip() == pair[1].address.ip())
        };
        let is_rejected = self.messages.rejected_by.lock().is_some();
        is_rejected
            && is_on_one_host()
            && self.get_prefix(Time::default(), None, TOPIC_PREFIX, true).is_empty()
    }

    /// Handles a message without receivers, and warns at most once.
    pub(super) fn warn_if_rejected(&self, now: Time) {
        let Some(by) = self.messages.rejected_by.lock().take() else { return };
        // With listeners on other topics, the node has found its cluster.
        if self.settings().backplane && self.listeners(now, None).is_empty() {
            let cause = self.explain_rejection(by);
            self.warn_of_unfinished_work("no_peer", format!("a message reached nobody: {cause}"));
        }
    }

    fn explain_rejection(&self, by: SocketAddr) -> String {
        let cause = if self.settings().seal == SealMode::Off {
            "requires encryption, which is off in this process"
        } else {
            "has a different secret, keys or cluster name"
        };
        format!(
            "the process at {by} has rejected this node, probably because it {cause}. Give both \
             the same secret (CLUSTER_GOSSIP_SECRET), or the same keys and seal"
        )
    }
}
