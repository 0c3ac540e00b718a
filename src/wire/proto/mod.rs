//! Messages of Proto.Actor and of this library: generated from `proto/` by `make generate`.
#![allow(missing_docs, dead_code)] // generated whole: the .proto files document it

/// Package `cluster`.
pub mod cluster {
    include!("cluster.rs");
}

/// Package `cluster.gossip`.
pub mod gossip {
    include!("cluster.gossip.rs");
}

/// Package `cluster_gossip`.
pub mod cluster_gossip {
    include!("cluster_gossip.rs");
}

/// Type URL of [`cluster::MemberHeartbeat`].
pub const HEARTBEAT_TYPE: &str = "type.googleapis.com/cluster.MemberHeartbeat";
