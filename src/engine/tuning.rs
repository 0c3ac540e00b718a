//! The thresholds at which the engine changes to its mechanisms for large or busy clusters.
//!
//! They are no settings: each node has [`Tuning::default`]. The simulator shrinks them, so that a
//! dozen members reach these mechanisms under random faults. So a new threshold that a small
//! cluster never reaches belongs here, and into the draw in `tests/sim/faults/small.rs`.
//!
//! Each value only chooses between ways that all members understand, so members need not agree on
//! it. A number that both sides of a packet rely on is wire format, and belongs in `wire`.

/// Number of members up to which work for each pair of members is cheap: 128² round trips, or one
/// row for each member in a few datagrams.
const SMALL_CLUSTER: usize = 128;

/// Number of changes of members that no longer happen one by one: a quarter of a small cluster.
const MANY_CHANGES: usize = SMALL_CLUSTER / 4;

/// Thresholds of the engine. Each field states the values with which the protocol is correct.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tuning {
    /// Minimum number of members for a surge, in which claims travel in groups and seeds admit at a
    /// pace. With fewer, a tree for each claim is cheap, and faster. Any value.
    pub surge_members: usize,
    /// Number of claims within the meter's window that start a surge. About a datagram of records
    /// without tags, so that a group saves more than its wait costs. 1 or more.
    pub surge_claims: usize,
    /// Number of claims in a group that postpone comparisons of tables. A group that is half full
    /// shows that more are under way. 1 or more.
    pub spreading_claims: usize,
    /// Number of peers from which members that join together announce in groups that they are
    /// synced, and batch their versions. With fewer, that saves few packets. Any value.
    pub grouped_stage_peers: usize,

    /// Number of peers from which a rumor counts fully towards load without a sign of strain. With
    /// fewer peers, batches save fewer packets, and a rumor counts proportionally less. 1 or more.
    pub load_peers: usize,
    /// Number of times that the owner of arriving entries must change within the meter's window for
    /// load. A lower value saves packets sooner, and adds a collector's wait sooner. 1 or more.
    pub load_changes: u32,
    /// Maximum fanout of an entry rumor. The acknowledgements arrive together, and must fit the
    /// default socket buffer of Linux. Any value.
    pub fanout_max: usize,

    /// Number of members up to which each new record gets a `PROVE`, because that is faster than
    /// vouching. Any value.
    pub proven_members: usize,
    /// Number of records that get a `PROVE` at a time in a larger cluster. Further ones become
    /// candidates for vouching. Any value.
    pub proofs_at_once: usize,
    /// Minimum number of candidates that get a `PROVE` in each round of vouching. More of them save
    /// rounds at the start of a cluster, and cost round trips. Any value.
    pub proofs_per_round: usize,
    /// Number of candidates that postpone comparisons of tables, which would only find these lives.
    /// 1 or more.
    pub learning_candidates: usize,

    /// Minimum number of dead members that are revived together. Fewer refute one by one, which
    /// needs nobody's word. `side_sample` or more.
    pub side_members: usize,
    /// Number of dead members that a statement must show alive to start a revival. Single ones may
    /// have died a moment ago. 1 or more.
    pub side_stated: usize,
    /// Number of members of a side that get a `PROVE`. More of them cost round trips, and make a
    /// false side less likely to pass. 1 to `side_members`.
    pub side_sample: usize,
    /// Number of members of the sample that need not answer, because one may have just crashed.
    /// Less than `side_sample`.
    pub side_silent: usize,
    /// Number of lives in a range of a `SIDE_QUERY`. Longer ranges make the query smaller, and list
    /// more lives for each one that differs. 1 or more.
    pub side_range: usize,

    /// Maximum number of rows of recent changes in a statement: about as many as fit a datagram.
    /// A larger difference needs the whole table. 1 to the length of the change log.
    pub recent_rows: usize,
    /// Number of members up to which tables are compared row by row, which costs no more than a
    /// round trip with sums over buckets. Any value.
    pub rows_only_members: usize,
    /// Number of members above which a table has four times as many buckets. At this size, a bucket
    /// that differs costs about 16 rows. Any value.
    pub coarse_bucket_members: usize,
    /// Maximum number of datagrams for a table. A longer one goes on a stream, because a burst may
    /// overflow the peer's socket buffer. Any value.
    pub table_datagrams: usize,
    /// Number of missing records from which they are requested from one peer at a time, because all
    /// peers would send the same. 1 or more.
    pub many_records: usize,
    /// Maximum number of records that are sent for a range without a request. A peer that lacks
    /// more compares with several members at once, and would get all from each. 1 or more.
    pub absent_records: usize,
    /// Maximum number of peers that are served on streams at a time; `BUSY` sends others on. More
    /// of them would share the bandwidth, and all finish later. 2 or more: half is for members.
    pub uploads: usize,

    /// Maximum number of second-hand suspicions that are timed at once. If thousands were overdue
    /// together, all members would probe all suspects. 1 or more.
    pub watched_suspects: usize,
    /// Number of observers from which a member sends new ones to a random member. That costs them a
    /// round trip, and keeps the seeds from serving all. Any value.
    pub observers_served: usize,
    /// Number of members from which the nodes of a process share their claims. Sharing saves memory
    /// for each pair of node and member, and rounds the times of claims. Any value.
    pub shared_claims_members: usize,
}

impl Tuning {
    /// The packets that batching saves with this many peers, relative to a large cluster: 0 to 1.
    pub(crate) fn load_share(&self, peers: usize) -> f32 {
        (peers as f32 / self.load_peers as f32).min(1.0)
    }
}

impl Default for Tuning {
    fn default() -> Tuning {
        Tuning {
            surge_members: SMALL_CLUSTER,
            surge_claims: 16,
            spreading_claims: 8,
            grouped_stage_peers: MANY_CHANGES,
            load_peers: 4 * SMALL_CLUSTER,
            load_changes: 32,
            fanout_max: 256,
            proven_members: SMALL_CLUSTER,
            proofs_at_once: MANY_CHANGES,
            proofs_per_round: 16,
            learning_candidates: SMALL_CLUSTER,
            side_members: MANY_CHANGES,
            side_stated: 8,
            side_sample: 8,
            side_silent: 1,
            side_range: 8,
            recent_rows: 60,
            rows_only_members: SMALL_CLUSTER,
            coarse_bucket_members: 1024,
            table_datagrams: 8,
            many_records: MANY_CHANGES,
            absent_records: SMALL_CLUSTER,
            uploads: 4,
            watched_suspects: SMALL_CLUSTER,
            observers_served: 8,
            shared_claims_members: SMALL_CLUSTER,
        }
    }
}
