//! What follows from several settings together.

use super::address::HostPort;
use super::ports::Ports;
pub use super::table::Settings;
use crate::model::{NAME_MAX, PUBLISHER_TAG, Sealing, StateDisk, Tags, WEIGHT_TAG, ZONE_TAG};

/// Minimum time for which a departed life is remembered, as a multiple of `suspicion_stalled`. A
/// member that was cut off can revive the others until it has noticed that they are gone.
const RECORD_STALLED_MIN: u32 = 4;

/// Upper limit of a `max_state_size` that the node chooses, in bytes. It holds four members with
/// the default `max_state_size_per_member`. More would let peers take much of a large host unasked.
pub const STATE_SIZE_MAX_DEFAULT: usize = 1 << 30;

/// Leaves time to depart within the 30 s that Kubernetes and ECS allow by default.
const JOB_STOP_TIME: std::time::Duration = std::time::Duration::from_secs(25);

impl Settings {
    /// Maximum memory in bytes for the entries of all members.
    pub fn state_size_max(&self) -> usize {
        if self.max_state_size == 0 { STATE_SIZE_MAX_DEFAULT } else { self.max_state_size }
    }

    /// The port or the range in `bind`; `None` if the system chooses the port.
    pub fn bind_ports(&self) -> Option<Ports> {
        HostPort::parse(&self.bind).ok()?.ports.filter(|ports| ports.first() > 0)
    }

    /// The ports of a seed that names none.
    pub fn seed_ports(&self) -> Ports {
        self.bind_ports().unwrap_or(Ports::DEFAULT)
    }

    /// The names under which the node takes packets: `cluster`, and `cluster_alias` if it is set.
    pub fn cluster_names(&self) -> impl Iterator<Item = &str> {
        [self.cluster.as_str(), &self.cluster_alias].into_iter().filter(|name| !name.is_empty())
    }

    /// The tags in the node's record: `tags` and `zone`.
    pub fn published_tags(&self) -> Tags {
        let mut tags = self.tags.clone();
        if !self.zone.is_empty() {
            tags.insert(ZONE_TAG.into(), self.zone.clone());
        }
        if self.weight != 1 {
            tags.insert(WEIGHT_TAG.into(), self.weight.to_string());
        }
        if self.require_peer {
            tags.insert(PUBLISHER_TAG.into(), "1".into());
        }
        tags
    }

    /// Time for which a departed life, a lifted ban and a deleted shared value are remembered.
    pub fn record_time(&self) -> std::time::Duration {
        self.departed_record.max(self.suspicion_stalled * RECORD_STALLED_MIN)
    }

    /// Time in which the work of a leader job must return at shutdown.
    pub fn job_stop_time(&self) -> std::time::Duration {
        if self.is_leave_timeout_explicit { self.leave_timeout } else { JOB_STOP_TIME }
    }

    /// Whether the node uses `shared_file`. Observers ignore it.
    pub fn has_shared_file(&self) -> bool {
        !self.shared_file.is_empty() && !self.observer
    }

    /// Whether the node saves its shared values, in `shared_file` or in `state_dir`.
    pub fn saves_shared(&self) -> bool {
        self.saves_for_good() || self.state_disk == StateDisk::Temporary
    }

    /// Whether the saved values outlast a reboot and a replacement of the node's container.
    pub fn saves_for_good(&self) -> bool {
        self.has_shared_file() || self.state_disk == StateDisk::Lasting
    }

    /// What the node's record states about sealing.
    pub fn sealing(&self) -> Sealing {
        Sealing { mode: self.seal, keys: self.keys.ids() }
    }

    /// Minimum of `max_packet` in bytes: the largest packet about this node alone. It has the id
    /// and tags, the id again as a target, the names of the cluster and the node, and 128 bytes for
    /// addresses, numbers and the seal.
    pub fn smallest_packet(&self) -> usize {
        // An empty id will become 32 random digits.
        let id = if self.id.is_empty() { 32 } else { self.id.len() };
        let tags = super::parse::tags_size(&self.published_tags());
        // The name may change while the node is open.
        128 + self.cluster.len() + NAME_MAX + 2 * id + tags
    }
}
