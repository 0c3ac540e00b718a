//! The topology: the set of present members as one hash, reported to the host and published after
//! membership has settled.

use std::time::Duration;

use prost::Message;
use rand::RngExt;

use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::engine::timers::Timer;
use crate::model::NodeState;
use crate::model::event::Level;
use crate::model::keys::key;
use crate::store::entries::writer::SetRequest;
use crate::store::members::topology::TopologyDigest;
use crate::wire::proto::cluster::ClusterTopology;

const TYPE_URL: &str = "type.googleapis.com/cluster.ClusterTopology";

/// Time without a change of membership after which the topology is reported. Each report is an
/// entry that all members get, so a rolling restart should cause few.
const SETTLE_TIME: Duration = Duration::from_secs(1);

/// Members publish at a random time within this time for each member. If all published at once,
/// they would overload the rumors.
const PUBLISH_SPREAD: Duration = Duration::from_millis(10);

/// The topology that was reported last.
#[derive(Debug, Default)]
pub(crate) struct Topology {
    /// `None` from a change until its report.
    settled: Option<TopologyDigest>,
    /// The reported version. Members that change and change back have the same digest, but hosts
    /// may have read those in between.
    version: u64,
    /// The version at the last change.
    latest: u64,
}

impl Topology {
    /// Follows a change of the ring. That of a banned member leaves the topology as it is, and must
    /// not delay its event.
    pub(crate) fn on_ring_changed(&mut self, cx: &mut Context) {
        let version = cx.store.members.version();
        if std::mem::replace(&mut self.latest, version) != version {
            self.on_changed(cx);
        }
    }

    /// Waits until membership has settled again, after a change of it or of the settings.
    pub(crate) fn on_changed(&mut self, cx: &mut Context) {
        self.settled = None;
        cx.timers.set(Timer::Topology, cx.now + SETTLE_TIME);
    }

    /// Takes the next step: the report to the host, then the publication.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        if !cx.is_active() {
            return;
        }
        match self.settled {
            None => self.report(cx),
            Some(topology) => publish(cx, topology),
        }
    }

    /// Reports the topology if it has changed since the last time, and plans to publish it.
    fn report(&mut self, cx: &mut Context) {
        let (topology, version) = (cx.store.members.digest(), cx.store.members.version());
        self.settled = Some(topology);
        if std::mem::replace(&mut self.version, version) != version {
            cx.store.hub.topology();
        }
        if !cx.members.role().writes() {
            return;
        }
        let spread = u32::try_from(topology.members)
            .map_or(PUBLISH_SPREAD, |members| PUBLISH_SPREAD * members);
        cx.timers.set(Timer::Topology, cx.now + spread.mul_f64(cx.rng.random()));
    }
}

/// Publishes the topology, or withdraws it in a cluster larger than `topology_members`.
fn publish(cx: &mut Context, topology: TopologyDigest) {
    // Thousands may wait for their admission. Each would leave a tombstone at all members.
    if cx.store.state() == NodeState::Starting {
        return cx.timers.set(Timer::Topology, cx.now + SETTLE_TIME);
    }
    let value =
        ClusterTopology { topology_hash: topology.hash, ..Default::default() }.encode_to_vec();
    // No topology is better than an outdated one.
    let is_small = topology.members <= cx.settings.topology_members;
    let request = is_small.then(|| SetRequest::if_changed(TYPE_URL, &value));
    if let Err(error) = local::publish(cx, key::TOPOLOGY, request) {
        cx.log(Level::Debug, || format!("cannot publish the topology: {error}"));
    }
}
