//! Counters of the engine. Plain numbers, because one thread at a time drives the engine.

use std::collections::VecDeque;

use crate::model::Histogram;
use crate::model::metric::{Family, Place, Reading, counters};
use crate::time::Time;
use crate::wire::frame::kind;

/// Number of frame counters: `other` at index 0, then one for each kind.
pub(in crate::engine) const FRAME_KINDS: usize = kind::METRICS.len();

/// Index of a frame in its counters. Unknown kinds count as `other`.
pub(in crate::engine) fn frame_slot(kind: u8) -> usize {
    kind::ALL.binary_search_by_key(&kind, |(number, _)| *number).map_or(0, |at| at + 1)
}

/// Maximum number of own writes whose acknowledgement is awaited, to measure the time. The
/// histogram needs only a sample, and a member without peers must not collect them without end.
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

const FRAMES: Family = Family::new("frames", "kind", "Frames");
const FRAME_BYTES: Family =
    Family::new("frame_bytes_sent", "kind", "Bytes of bodies of frames sent");
pub(in crate::engine) const DROPPED: Family = Family::new("dropped", "reason", "Packets dropped");

impl Counters {
    /// The counters of each kind of frame.
    pub(in crate::engine) fn frame_readings(&self) -> impl Iterator<Item = Reading> {
        const SENT: Family = FRAMES.with("direction", "sent");
        const RECEIVED: Family = FRAMES.with("direction", "received");
        kind::METRICS.iter().enumerate().flat_map(move |(slot, (kind, [sent, bytes, received]))| {
            let read = |name, help, counts: &[u64], family| {
                Reading::counter(name, help, counts[slot]).placed(Place::In(family, kind))
            };
            let bytes_help = "Bytes of bodies of frames of this kind sent";
            [
                read(sent, "Frames of this kind sent", &self.frames_sent, &SENT),
                read(bytes, bytes_help, &self.frame_bytes_sent, &FRAME_BYTES),
                read(received, "Frames of this kind received", &self.frames_received, &RECEIVED),
            ]
        })
    }
}

counters! {
    /// Counters since the start of the engine.
    #[derive(Clone, Debug)]
    pub struct Counters(u64, u64::clone) {
        /// Frames sent, by kind.
        frames_sent: [u64; FRAME_KINDS] = [0; FRAME_KINDS],
        /// Bytes of bodies of frames sent, by kind.
        frame_bytes_sent: [u64; FRAME_KINDS] = [0; FRAME_KINDS],
        /// Frames received, by kind.
        frames_received: [u64; FRAME_KINDS] = [0; FRAME_KINDS],
    };
    own {
        sends_failed: "Datagrams and messages that could not be sent",
        plain_received: "Plain packets accepted",
        received_former_key: "Sealed packets accepted that were not sealed with the first key of \
            this node",
        answers_withheld: "Packets from unproven addresses not answered: the answer would have \
            been larger than the packet",
        observers_accepted: "Requests of observers accepted",
        members_refused: "Members refused: there are max_members already",
        commits: "Committed offsets that have risen",
        commit_retreats: "Committed offsets that have fallen: a member holds less than before",
        deliveries_queried: "Members queried because a host waits until they hold an entry",
        equal_proofs: "Proofs by equal digests that a member holds everything that this node holds",
        tombstone_collections: "Collections of tombstones",
        contents_compared: "Comparisons by content that were answered",
        content_differences: "Owners whose entries differed from those at a peer with the same \
            sequence numbers",
        uploads_refused: "Members redirected to another one, because this node served as many as \
            it may",
        resets_received: "Segments received that belong to a reset",
        gaps_asked: "Requests for entries that no rumor has brought",
        batches_started: "Batches of the entries of several members sent by this node as collector",
        rumor_arcs_taken_over: "Ranges of the ring served without a member that has not \
            acknowledged twice",
        unreachables: "Reports of the network that an address is unreachable",
        suspicions: "Members suspected because of this node's own probes",
        confirmations: "Votes of other members for a suspicion of this node",
        deaths: "Members declared dead by this node",
        members_lost: "Members that have died or restarted without leaving, whoever has found it",
        members_banned: "Bans that have hidden a member here",
        terms_begun: "Terms in which this node has begun to lead",
        terms_lost: "Terms that have ended without a resignation",
        shared_inherited: "Shared values that this node has published again: their carrier was gone",
        shared_dropped: "Shared values dropped: malformed, or far beyond max_shared_size",
        members_revived: "Dead members that returned together after a partition",
        records_unproven: "Records dropped: their member has not answered at the address that they \
            state",
        pauses: "Pauses of this process",
        refutations: "Claims about this node that it has refuted",
    }
    family Family::new("datagrams", "direction", "Datagrams") => {
        datagrams_sent = "sent": "Datagrams sent",
        datagrams_received = "received": "Datagrams received",
    }
    family Family::new("datagram_bytes", "direction", "UDP payload in bytes") => {
        datagram_bytes_sent = "sent": "UDP payload sent, in bytes",
        datagram_bytes_received = "received": "UDP payload received, in bytes",
    }
    family Family::new("messages", "direction", "Messages on streams") => {
        messages_sent = "sent": "Messages sent on streams",
        messages_received = "received": "Messages received on streams",
    }
    family Family::new("message_bytes", "direction", "TCP payload in bytes") => {
        message_bytes_sent = "sent": "TCP payload sent, in bytes",
        message_bytes_received = "received": "TCP payload received, in bytes",
    }
    family DROPPED => {
        dropped_malformed = "malformed": "Packets dropped: not decodable",
        dropped_checksum = "checksum": "Packets dropped: wrong checksum",
        dropped_version = "version": "Packets dropped: of an unknown version of the wire format",
        dropped_cluster = "cluster": "Packets dropped: of another cluster",
        dropped_sealed = "sealed": "Packets dropped: sealed, but this node has no keys",
        dropped_key = "key": "Packets dropped: sealed with a key that this node does not have",
        dropped_plain = "plain": "Packets dropped: plain, but their sender or this node seals",
        dropped_forged = "forged": "Packets dropped: sealed, but changed or not made with the key",
        dropped_replayed = "replayed": "Packets dropped: sealed, but they had arrived before or \
            were very old",
        dropped_unknown_sender = "unknown_sender": "Packets dropped: from no known member",
        dropped_not_me = "not_me": "Packets dropped: sent to a former process at this address",
        dropped_own = "own": "Packets dropped: sent by this node itself",
        dropped_queue_full = "queue_full": "Packets not sent: the queue was full",
        dropped_not_member = "not_member": "Packets dropped: this node has left or failed",
        dropped_test_cut = "test_cut": "Packets not sent: the setting test_cut lists their address",
    }
    family Family::new("joins", "result", "Requests to join") => {
        joins_received = "received": "Requests to join received",
        joins_accepted = "accepted": "Requests to join accepted",
    }
    family Family::new("exchanges", "result", "Comparisons with other members") => {
        exchanges_started = "started": "Comparisons requested from other members",
        exchanges_equal = "equal": "Comparisons that found no difference",
        exchanges_different = "different": "Comparisons that found a difference",
    }
    family Family::new("segments", "result", "Segments of entries") => {
        segments_sent = "sent": "Segments of entries sent",
        segments_received = "received": "Segments of entries received",
        segments_useless = "useless": "Segments received without anything new",
        segments_unknown_owner = "unknown_owner": "Segments dropped: their owner is not known yet",
    }
    family Family::new("entries", "result", "Entries received or expired") => {
        entries_applied = "applied": "Entries of other members applied",
        entries_known = "known": "Entries received that were known already",
        entries_refused = "refused": "Entries received over a limit",
        entries_expired = "expired": "Entries whose time to live has ended",
    }
    family Family::new("rumors", "result", "Rumors of own entries") => {
        rumors_started = "started": "Rumors of own entries sent",
        rumors_repeated = "repeated": "Rumors repeated to members that have not acknowledged",
        rumors_held_back = "held_back": "Rumors delayed by their rate limit, or left to the gossip \
            interval",
    }
    family Family::new("connects", "result", "Connections to silent members") => {
        connects_accepted = "accepted": "Connections to silent members that were accepted: the \
            process is there and does not answer",
        connects_refused = "refused": "Connections to silent members that were refused: the host \
            is there, the process is not",
        connects_silent = "silent": "Connections to silent members that were not answered",
        connects_other = "other": "Connections to silent members that another process has accepted",
        connects_proxy = "proxy": "Connections to silent members that a proxy on this host has \
            accepted",
    }
    family Family::new("probes", "result", "Probes of members") => {
        probes_sent = "sent": "Probes sent, those for other members included",
        probes_indirect = "indirect": "Probes requested from other members, because there was no \
            direct answer",
        probes_failed = "failed": "Probes that failed: no answer, neither directly nor through \
            others",
    }
    family Family::new("claims", "result", "Claims about members") => {
        claims_told = "told": "Rumors of claims about members sent or passed on",
        claims_doubted = "doubted": "Claims ignored or verified first: old, or from an accuser \
            that was suspect itself",
        claims_implausible = "implausible": "Claims dropped: an incarnation that refutations \
            cannot have reached",
    }
    family Family::new("wrong_numbers", "result", "Wrong sequence numbers") => {
        numbers_implausible = "implausible": "Sequence numbers dropped: their owner cannot have \
            issued them",
        numbers_skipped = "skipped": "Times that this node has continued above a wrong number that \
            others had of its entries",
    }
}
