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
            ("rtt_seconds", "Round-trip time to other members", &self.rtt),
            (
                "timer_lateness_seconds",
                "Delay between a timer's deadline and its firing",
                &self.lateness,
            ),
            (
                "set_acknowledged_seconds",
                "Time from a local write until another member acknowledges it",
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
const FRAME_BYTES: Family = Family::new("frame_bytes_sent", "kind", "Frame body bytes sent");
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
            let bytes_help = "Frame body bytes sent for this frame type";
            [
                read(sent, "Frames of this type sent", &self.frames_sent, &SENT),
                read(bytes, bytes_help, &self.frame_bytes_sent, &FRAME_BYTES),
                read(received, "Frames of this type received", &self.frames_received, &RECEIVED),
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
        plain_received: "Plaintext packets accepted",
        received_former_key: "Encrypted packets accepted that used a key other than this node's \
                              first key",
        answers_withheld: "Packets from unvalidated addresses left unanswered, because the \
                           response would have been larger",
        observers_accepted: "Observer requests accepted",
        members_refused: "Members rejected because max_members was reached",
        commits: "Committed offsets that advanced",
        commit_retreats: "Committed offsets that moved back, because a member holds less than \
                          before",
        deliveries_queried: "Members queried because the application is waiting for them to hold \
                             an entry",
        equal_proofs: "Matching digests that proved a member holds everything that this node holds",
        tombstone_collections: "Tombstone garbage collections",
        contents_compared: "Content comparisons that were answered",
        content_differences: "Owners whose entries differed from a peer's copy despite equal \
                              sequence numbers",
        uploads_refused: "Members redirected to another member, because this node was at its \
                          stream limit",
        resets_received: "Segments received that belong to a reset",
        gaps_asked: "Requests for entries that did not arrive by rumor",
        batches_started: "Multi-member entry batches that this node sent as a collector",
        rumor_arcs_taken_over: "Ring ranges taken over from a member that missed two \
                                acknowledgements",
        unreachables: "Address-unreachable errors reported by the network",
        suspicions: "Members suspected because of this node's own probes",
        confirmations: "Votes from other members that confirmed a suspicion raised by this node",
        deaths: "Members declared dead by this node",
        members_lost: "Members that died or restarted without leaving, as detected by any member",
        members_banned: "Bans that hid a member on this node",
        terms_begun: "Terms in which this node became leader",
        terms_bootstrapped: "Terms won with an automatic quorum but without a voter majority: in a \
                             new election, or after most voters had terminated",
        terms_lost: "Terms that ended without a resignation",
        shared_inherited: "Shared values that this node republished after their holder departed",
        shared_dropped: "Shared values dropped: malformed, or far beyond max_shared_size",
        members_revived: "Dead members that returned together after a partition",
        records_unproven: "Member records dropped because the member did not respond at its \
                           advertised address",
        pauses: "Pauses of this process",
        refutations: "Claims about this node that it refuted",
    }
    family Family::new("datagrams", "direction", "Datagrams") => {
        datagrams_sent = "sent": "Datagrams sent",
        datagrams_received = "received": "Datagrams received",
    }
    family Family::new("datagram_bytes", "direction", "UDP payload in bytes") => {
        datagram_bytes_sent = "sent": "UDP payload sent, in bytes",
        datagram_bytes_received = "received": "UDP payload received, in bytes",
    }
    family Family::new("messages", "direction", "TCP messages") => {
        messages_sent = "sent": "TCP messages sent",
        messages_received = "received": "TCP messages received",
    }
    family Family::new("message_bytes", "direction", "TCP payload in bytes") => {
        message_bytes_sent = "sent": "TCP payload sent, in bytes",
        message_bytes_received = "received": "TCP payload received, in bytes",
    }
    family DROPPED => {
        dropped_malformed = "malformed": "Packets dropped: not decodable",
        dropped_checksum = "checksum": "Packets dropped: wrong checksum",
        dropped_version = "version": "Packets dropped: unknown wire format version",
        dropped_cluster = "cluster": "Packets dropped: from another cluster",
        dropped_sealed = "sealed": "Packets dropped: encrypted, but this node has no keys",
        dropped_key = "key": "Packets dropped: encrypted with a key that this node does not have",
        dropped_plain = "plain": "Packets dropped: plaintext, but the sender or this node uses \
                                  encryption",
        dropped_forged = "forged": "Packets dropped: encrypted, but failed authentication",
        dropped_replayed = "replayed": "Packets dropped: encrypted, but replayed or too old",
        dropped_unknown_sender = "unknown_sender": "Packets dropped: from an unknown sender",
        dropped_not_me = "not_me": "Packets dropped: addressed to a previous process at this \
                                    address",
        dropped_own = "own": "Packets dropped: sent by this node itself",
        dropped_queue_full = "queue_full": "Packets dropped: full send queue, or out of memory",
        dropped_not_member = "not_member": "Packets dropped: this node has left or failed",
        dropped_test_cut = "test_cut": "Packets not sent: the setting test_cut lists their address",
    }
    family Family::new("joins", "result", "Join requests") => {
        joins_received = "received": "Join requests received",
        joins_accepted = "accepted": "Join requests accepted",
    }
    family Family::new("exchanges", "result", "Anti-entropy exchanges with other members") => {
        exchanges_started = "started": "Anti-entropy exchanges started by this node",
        exchanges_equal = "equal": "Anti-entropy exchanges that found no difference",
        exchanges_different = "different": "Anti-entropy exchanges that found a difference",
    }
    family Family::new("segments", "result", "Segments of entries") => {
        segments_sent = "sent": "Segments of entries sent",
        segments_received = "received": "Segments of entries received",
        segments_useless = "useless": "Segments received without anything new",
        segments_unknown_owner = "unknown_owner": "Segments dropped: their owner is not known yet",
    }
    family Family::new("entries", "result", "Entries received or expired") => {
        entries_applied = "applied": "Entries of other members applied",
        entries_known = "known": "Duplicate entries received",
        entries_refused = "refused": "Entries received that exceeded a limit",
        entries_expired = "expired": "Entries whose TTL expired",
    }
    family Family::new("rumors", "result", "Rumors of this node's entries") => {
        rumors_started = "started": "Rumors of this node's entries sent",
        rumors_repeated = "repeated": "Rumors retransmitted to members that did not acknowledge \
                                       them",
        rumors_held_back = "held_back": "Writes delayed by flow control, and rumors left to \
            anti-entropy",
    }
    family Family::new("connects", "result", "TCP probes of unresponsive members") => {
        connects_accepted = "accepted": "TCP probes that were accepted: the process exists but \
                                         does not respond",
        connects_refused = "refused": "TCP probes that were refused: the host is up but the \
                                       process is gone",
        connects_silent = "silent": "TCP probes that got no response",
        connects_other = "other": "TCP probes that a different process accepted",
        connects_proxy = "proxy": "TCP probes that a proxy on this host accepted",
    }
    family Family::new("probes", "result", "Probes of members") => {
        probes_sent = "sent": "Probes sent, including those on behalf of other members",
        probes_indirect = "indirect": "Indirect probes requested after a direct probe got no \
                                       response",
        probes_failed = "failed": "Probes that got no response, directly or indirectly",
    }
    family Family::new("claims", "result", "Claims about members") => {
        claims_told = "told": "Rumors of claims about members sent or forwarded",
        claims_doubted = "doubted": "Claims ignored or verified first: old, or from an accuser \
            that was suspect itself",
        claims_implausible = "implausible": "Claims dropped until their member confirms them, \
                                             or because of an impossible incarnation number",
    }
    family Family::new("wrong_numbers", "result", "Invalid sequence numbers") => {
        numbers_implausible = "implausible": "Sequence numbers dropped: their owner cannot have \
            issued them",
        numbers_skipped = "skipped": "Times this node skipped past an invalid sequence number that \
                                      others held for its entries",
    }
}
