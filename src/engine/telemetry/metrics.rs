//! Counters of the engine. Plain numbers, because one thread at a time drives the engine.

use std::collections::VecDeque;

use crate::model::Histogram;
use crate::time::Time;
use crate::wire::frame::kind;

/// Number of frame counters: `other` at index 0, then one for each kind.
pub(in crate::engine) const FRAME_KINDS: usize = kind::METRICS.len();

/// Index of a frame in its counters. Unknown kinds count as `other`.
pub(in crate::engine) fn frame_slot(kind: u8) -> usize {
    kind::ALL.binary_search_by_key(&kind, |(number, _)| *number).map_or(0, |at| at + 1)
}

/// Maximum number of own writes whose acknowledgement is awaited, to measure the time.
const AWAITED_MAX: usize = 64;

/// Times that the engine measures.
#[derive(Clone, Debug, Default)]
pub struct Times {
    /// Round trips to members.
    pub rtt: Histogram,
    /// How late timers fire.
    pub lateness: Histogram,
    /// From a write of this node to the first acknowledgement by another member.
    pub acknowledged: Histogram,
    /// Highest number of this node's entries at some times, while no other member has it.
    awaited: VecDeque<(u64, Time)>,
}

impl Times {
    /// Name without prefix, description and distribution of each.
    pub fn list(&self) -> [(&'static str, &'static str, &Histogram); 3] {
        [
            ("rtt_seconds", "Round trips to other members", &self.rtt),
            ("timer_lateness_seconds", "Time by which timers fire too late", &self.lateness),
            (
                "set_acknowledged_seconds",
                "Time from a write of this node until another member has acknowledged it",
                &self.acknowledged,
            ),
        ]
    }

    /// Notes that this node has written entries up to `seq`.
    pub(in crate::engine) fn note_written(&mut self, now: Time, seq: u64) {
        if self.awaited.len() < AWAITED_MAX {
            self.awaited.push_back((seq, now));
        }
    }

    /// Notes that another member holds this node's entries up to `seq`.
    pub(in crate::engine) fn note_acknowledged(&mut self, now: Time, seq: u64) {
        while let Some((_, written)) = self.awaited.front().filter(|(awaited, _)| *awaited <= seq) {
            self.acknowledged.add(now.since(*written));
            self.awaited.pop_front();
        }
    }
}

/// One metric.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// for metric in &node.metrics()? {
///     println!("{} = {}: {}", metric.name, metric.value, metric.help);
/// }
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metric {
    /// Name without prefix.
    pub name: &'static str,
    /// Description.
    pub help: &'static str,
    /// True for a gauge, which can fall; false for a counter.
    pub gauge: bool,
    /// Value.
    pub value: u64,
}

macro_rules! counters {
    ($($name:ident: $help:literal,)*) => {
        /// Counters since the start of the engine.
        #[derive(Clone, Debug)]
        pub struct Counters {
            $(#[doc = $help] pub $name: u64,)*
            /// Frames sent, by kind.
            pub frames_sent: [u64; FRAME_KINDS],
            /// Bytes of bodies of frames sent, by kind.
            pub frame_bytes_sent: [u64; FRAME_KINDS],
            /// Frames received, by kind.
            pub frames_received: [u64; FRAME_KINDS],
        }

        impl Default for Counters {
            fn default() -> Counters {
                Counters {
                    $($name: 0,)*
                    frames_sent: [0; FRAME_KINDS],
                    frame_bytes_sent: [0; FRAME_KINDS],
                    frames_received: [0; FRAME_KINDS],
                }
            }
        }

        impl Counters {
            /// All counters as metrics.
            pub fn metrics(&self) -> Vec<Metric> {
                let counter = |name, help, value| Metric { name, help, gauge: false, value };
                let mut all = vec![$(counter(stringify!($name), $help, self.$name),)*];
                for (i, [sent, bytes, received]) in kind::METRICS.iter().enumerate() {
                    all.push(counter(sent, "Frames of this kind sent", self.frames_sent[i]));
                    let help = "Bytes of bodies of frames of this kind sent";
                    all.push(counter(bytes, help, self.frame_bytes_sent[i]));
                    let help = "Frames of this kind received";
                    all.push(counter(received, help, self.frames_received[i]));
                }
                all
            }
        }
    };
}

counters! {
    datagrams_sent: "Datagrams sent",
    datagram_bytes_sent: "UDP payload sent, in bytes",
    datagrams_received: "Datagrams received",
    datagram_bytes_received: "UDP payload received, in bytes",
    messages_sent: "Messages sent on streams",
    message_bytes_sent: "TCP payload sent, in bytes",
    messages_received: "Messages received on streams",
    message_bytes_received: "TCP payload received, in bytes",
    sends_failed: "Datagrams and messages that could not be sent",
    dropped_malformed: "Packets dropped: not decodable",
    dropped_checksum: "Packets dropped: wrong checksum",
    dropped_version: "Packets dropped: of an unknown version of the wire format",
    dropped_cluster: "Packets dropped: of another cluster",
    dropped_sealed: "Packets dropped: sealed, but this node has no keys",
    dropped_key: "Packets dropped: sealed with a key that this node does not have",
    dropped_plain: "Packets dropped: plain, but their sender or this node seals",
    dropped_forged: "Packets dropped: sealed, but changed or not made with the key",
    dropped_replayed: "Packets dropped: sealed, but they had arrived before or were very old",
    plain_received: "Plain packets accepted",
    received_former_key: "Sealed packets accepted that were not sealed with the first key of this \
        node",
    dropped_unknown_sender: "Packets dropped: from no known member",
    dropped_not_me: "Packets dropped: sent to a former process at this address",
    dropped_own: "Packets dropped: sent by this node itself",
    dropped_queue_full: "Packets not sent: the queue was full",
    dropped_not_member: "Packets dropped: this node has left or failed",
    answers_withheld: "Packets from unproven addresses not answered: the answer would have been \
        larger than the packet",
    joins_received: "Requests to join received",
    joins_accepted: "Requests to join accepted",
    observers_accepted: "Requests of observers accepted",
    members_refused: "Members refused: there are max_members already",
    exchanges_started: "Comparisons requested from other members",
    exchanges_equal: "Comparisons that found no difference",
    exchanges_different: "Comparisons that found a difference",
    segments_sent: "Segments of entries sent",
    segments_received: "Segments of entries received",
    segments_useless: "Segments received without anything new",
    segments_unknown_owner: "Segments dropped: their owner is not known yet",
    entries_applied: "Entries of other members applied",
    entries_known: "Entries received that were known already",
    entries_refused: "Entries received over a limit",
    entries_expired: "Entries whose time to live has ended",
    commits: "Committed offsets that have risen",
    commit_retreats: "Committed offsets that have fallen: a member holds less than before",
    deliveries_queried: "Members queried because a host waits until they hold an entry",
    equal_proofs: "Proofs by equal digests that a member holds everything that this node holds",
    tombstone_collections: "Collections of tombstones",
    contents_compared: "Comparisons by content that were answered",
    content_differences: "Owners whose entries differed from those at a peer with the same \
        sequence numbers",
    uploads_refused: "Members redirected to another one, because this node served as many as it \
        may",
    resets_received: "Segments received that belong to a reset",
    gaps_asked: "Requests for entries that no rumor has brought",
    rumors_started: "Rumors of own entries sent",
    batches_started: "Batches of the entries of several members sent by this node as collector",
    rumors_repeated: "Rumors repeated to members that have not acknowledged",
    rumor_arcs_taken_over: "Ranges of the ring served without a member that has not acknowledged \
        twice",
    rumors_held_back: "Rumors delayed by their rate limit, or left to the gossip interval",
    connects_accepted: "Connections to silent members that were accepted: the process is there \
        and does not answer",
    connects_refused: "Connections to silent members that were refused: the host is there, the \
        process is not",
    connects_silent: "Connections to silent members that were not answered",
    connects_other: "Connections to silent members that another process has accepted",
    connects_proxy: "Connections to silent members that a proxy on this host has accepted",
    probes_sent: "Probes sent, those for other members included",
    probes_indirect: "Probes requested from other members, because there was no direct answer",
    probes_failed: "Probes that failed: no answer, neither directly nor through others",
    unreachables: "Reports of the network that an address is unreachable",
    suspicions: "Members suspected because of this node's own probes",
    confirmations: "Votes of other members for a suspicion of this node",
    deaths: "Members declared dead by this node",
    members_lost: "Members that have died or restarted without leaving, whoever has found it",
    members_banned: "Bans that have hidden a member here",
    members_revived: "Dead members that returned together after a partition",
    claims_told: "Rumors of claims about members sent or passed on",
    claims_doubted: "Claims ignored or verified first: old, or from an accuser that was suspect \
        itself",
    claims_implausible: "Claims dropped: an incarnation that refutations cannot have reached",
    records_unproven: "Records dropped: their member has not answered at the address that they \
        state",
    numbers_implausible: "Sequence numbers dropped: their owner cannot have issued them",
    numbers_skipped: "Times that this node has continued above a wrong number that others had of \
        its entries",
    pauses: "Pauses of this process",
    refutations: "Claims about this node that it has refuted",
}
