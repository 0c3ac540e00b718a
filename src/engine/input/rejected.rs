//! Counts packets that are dropped before their frames are read, and warns of wrong settings.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::error::Status;
use crate::model::{LifeId, SealMode};
use crate::time::Time;
use crate::wire::packet::{self, Reject};
use crate::wire::sealed;

/// Time within which a sender that tries each of its keys has shown a common one. It sends those
/// packets together, so this only covers their reordering.
const KEY_TIMEOUT: Duration = Duration::from_millis(500);

/// Number of packets with the id of an own key that must fail before this node warns of another
/// key. A single one may have been changed on its way.
const FORGED_MIN: u32 = 3;

/// Time within which they must arrive. It covers that many tries of a newcomer.
const FORGED_TIMEOUT: Duration = Duration::from_secs(15);

/// Warns of a sender that has no key in common with this node. A single packet does not show that,
/// because a newcomer tries each of its keys.
#[derive(Debug, Default)]
pub(in crate::engine) struct ForeignKey {
    sender: Option<Failing>,
    /// Sender and time of the last genuine packet.
    genuine: (LifeId, Time),
    /// A sender that has sent only plaintext so far, and since when.
    plain: Option<(LifeId, SocketAddr, Time)>,
}

/// A sender of which no packet has opened since one has failed.
#[derive(Debug)]
struct Failing {
    head: sealed::Head,
    from: SocketAddr,
    since: Time,
    /// Number of packets that are missing for a warning.
    missing: u32,
}

impl ForeignKey {
    /// Notes a sealed packet that has opened.
    pub(in crate::engine) fn on_genuine(&mut self, now: Time, life: LifeId) {
        self.genuine = (life, now);
        self.sender.take_if(|sender| sender.head.sender == life);
        self.plain.take_if(|(sender, ..)| *sender == life);
    }

    /// Notes a refused plaintext packet. A node with `seal=accept`, such as the CLI, sends its
    /// first request in both forms, so this alone does not show that the sender lacks keys.
    pub(in crate::engine) fn on_plain(
        &mut self,
        cx: &Context,
        from: SocketAddr,
        head: packet::Head,
    ) {
        let has_keys = head.target == LifeId::NONE && cx.sealer.arrivals.contains(head.sender);
        if cx.settings.seal == SealMode::Require && !has_keys {
            self.plain.get_or_insert((head.sender, from, cx.now));
        }
    }

    /// Notes a sealed packet that has not opened.
    pub(in crate::engine) fn on_rejected(
        &mut self,
        cx: &Context,
        from: SocketAddr,
        bytes: &[u8],
        why: Reject,
    ) {
        let head = packet::head_of(bytes).map(|head| sealed::read_head(bytes, head.cluster));
        let (Some(Ok(head)), Reject::Key(_) | Reject::Forged) = (head, why) else { return };
        let is_forged = why == Reject::Forged;
        if self.genuine.0 == head.sender && cx.now.since(self.genuine.1) < KEY_TIMEOUT
            || is_forged && cx.sealer.arrivals.contains(head.sender)
        {
            return;
        }
        match &mut self.sender {
            Some(known) if known.head.sender == head.sender || known.missing == 0 => {
                known.missing = known.missing.saturating_sub(1);
            }
            Some(_) if is_forged => {}
            place => {
                let missing = if is_forged { FORGED_MIN - 1 } else { 0 };
                *place = Some(Failing { head, from, since: cx.now, missing });
            }
        }
    }

    /// Warns if that is due. Call it about once a second.
    pub(in crate::engine) fn look(&mut self, cx: &mut Context) {
        if let Some((_, from, _)) = self.plain.take_if(|(.., at)| cx.now.since(*at) >= KEY_TIMEOUT)
        {
            cx.warn("plain", Status::BadSetting, || {
                format!(
                    "received plaintext packets from {from}, but this node has seal=require. Set \
                     `keys` and `seal` on the sender too, or the same `secret`"
                )
            });
        }
        let is_over = |sender: &mut Failing| {
            cx.now.since(sender.since)
                >= if sender.missing == 0 { KEY_TIMEOUT } else { FORGED_TIMEOUT }
        };
        let Some(Failing { head, from, missing: 0, .. }) = self.sender.take_if(is_over) else {
            return;
        };
        let (id, own) = (head.key, cx.settings.keys.ids());
        cx.warn("key", Status::BadSetting, || {
            let same = if own.contains(id) { ", although one of them has the same id" } else { "" };
            format!(
                "packets from {from} are encrypted with key {id:02x}, which is not among this \
                 node's `keys` ({own}){same}"
            )
        });
    }
}

/// Warns the host if it has given keys, but packets stay plain.
pub(in crate::engine) fn warn_of_unused_keys(cx: &mut Context) {
    if cx.settings.seal == SealMode::Off && !cx.settings.keys.is_empty() {
        cx.warn("unsealed", Status::BadSetting, || {
            "this node has keys, but seal=off: its packets are not encrypted, and anyone can join. \
             Set seal=require; in a running cluster, first set seal=accept on all members"
                .to_owned()
        });
    }
}

/// Counts a packet by the reason for which it was dropped.
pub(in crate::engine) fn count(cx: &mut Context, from: SocketAddr, reject: Reject) {
    match reject {
        Reject::Malformed => cx.counters.dropped_malformed += 1,
        Reject::Checksum => cx.counters.dropped_checksum += 1,
        Reject::Cluster => {
            cx.counters.dropped_cluster += 1;
            cx.warn("cluster", Status::InvalidArgument, || {
                format!(
                    "received packets for another cluster from {from}; its `cluster` setting \
                     differs from this node's (counted in dropped_cluster)"
                )
            });
        }
        Reject::Version(version) => {
            cx.counters.dropped_version += 1;
            cx.warn("version", Status::NotSupported, || {
                format!(
                    "received packets with wire format version {version} from {from}; this node \
                     supports only version {}",
                    packet::VERSION
                )
            });
        }
        Reject::Sealed => {
            cx.counters.dropped_sealed += 1;
            cx.warn("sealed", Status::BadSetting, || {
                format!(
                    "received encrypted packets from {from}, but this node has no keys. Set `keys` \
                     and `seal` to match the cluster, or the same `secret`"
                )
            });
        }
        Reject::Key(_) => cx.counters.dropped_key += 1,
        Reject::Plain => cx.counters.dropped_plain += 1,
        Reject::Forged => cx.counters.dropped_forged += 1,
        Reject::Replayed => cx.counters.dropped_replayed += 1,
    }
}
