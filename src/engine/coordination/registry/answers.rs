//! Remembers the registry's answers, and what they say about this node.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::registry::rules::Standing;
use crate::model::Listing;
use crate::time::Time;

/// The lookup interval of a node that has campaigned. Members rely on each other's interval, so no
/// release may lengthen it.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);

/// The lowest TTL, because even an uncached answer takes time to arrive.
const TTL_MIN: Duration = Duration::from_secs(1);

/// Route 53, and so AWS Cloud Map, returns at most this many records, without a truncation flag.
pub(super) const RECORDS_CAP: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Answers {
    /// The last answer, and when it came. The start of this node until then.
    pub last: Listing,
    pub received_at: Time,
    /// Why the last lookup failed.
    pub error: Option<String>,
    pub standing: Standing,
    /// The address under which this node was listed, and when it first was.
    listed: Option<(SocketAddr, Time)>,
    /// The first of the latest answers that all omit this node.
    omitted_since: Option<Time>,
    /// The highest TTL so far, because a cache reports only the time that remains.
    ttl_max: Option<Duration>,
    records_max: usize,
    /// An answer with [`RECORDS_CAP`] records has listed a live member, and omitted a peer.
    has_shown_cap: bool,
}

/// Replaces loopback addresses with this host's. Debian resolves a host's own name to 127.0.1.1.
pub(super) fn localize(listing: &mut Listing, own: SocketAddr) {
    if own.ip().is_loopback() {
        return;
    }
    for mut endpoint in std::mem::take(&mut listing.endpoints) {
        if endpoint.address.ip().is_loopback() {
            endpoint.address.set_ip(own.ip());
        }
        listing.endpoints.insert(endpoint);
    }
}

impl Answers {
    pub(super) fn new(now: Time) -> Answers {
        Answers { received_at: now, ..Answers::default() }
    }

    pub(super) fn ttl(&self, cx: &Context) -> Duration {
        let explicit = Some(cx.settings.registry_ttl).filter(|ttl| !ttl.is_zero());
        explicit.or(self.ttl_max).unwrap_or(Listing::TTL_ASSUMED).max(TTL_MIN)
    }

    /// The time after which every candidate knows of a change of the registry.
    pub(super) fn lag(&self, cx: &Context) -> Duration {
        self.ttl(cx) + INTERVAL
    }

    /// When the last answer becomes older than a cached answer can be.
    pub(super) fn expiry(&self, cx: &Context) -> Time {
        self.received_at + self.lag(cx)
    }

    pub(super) fn is_current(&self, cx: &Context) -> bool {
        !self.last.endpoints.is_empty() && cx.now < self.expiry(cx)
    }

    pub(super) fn was_listed(&self) -> bool {
        self.listed.is_some()
    }

    /// Counts a change of address as a drop, because it looks like one to members that missed it.
    pub(super) fn note_move(&mut self, own: SocketAddr) -> bool {
        let Some((address, _)) = self.listed.as_mut().filter(|it| it.0 != own) else {
            return false;
        };
        *address = own;
        self.standing = Standing::Unlisted;
        true
    }

    /// Records an answer whose lookup began at `asked_at`. `known` are the addresses of the other
    /// live members that a complete answer must list.
    pub(super) fn record(
        &mut self,
        cx: &Context,
        listing: Listing,
        asked_at: Time,
        known: &[SocketAddr],
    ) {
        let own = cx.members.local().claim.address;
        self.ttl_max = self.ttl_max.max(listing.ttl);
        (self.last, self.received_at, self.error) = (listing, cx.now, None);
        let is_listed = self.last.contains(own);
        if is_listed {
            self.listed.get_or_insert((own, cx.now));
        }
        // Without this, two name servers would take turns to list and to omit each new pod.
        let is_established = self.listed.is_some_and(|(_, since)| since + self.lag(cx) <= cx.now);
        let is_full = self.is_full(cx);
        // This node's own absence proves no cap, because it may have been replaced.
        let is_omitted = |at: &SocketAddr| !self.last.contains(*at);
        let lists_any = is_listed || !known.iter().all(is_omitted);
        self.has_shown_cap |= is_full && lists_any && known.iter().any(is_omitted);
        let is_partial = is_full && self.has_shown_cap;
        if is_partial || is_listed {
            self.omitted_since = None;
            self.standing = if is_partial { Standing::Unknown } else { Standing::Listed };
        } else if !self.was_listed() {
            self.standing = Standing::NeverListed;
        } else if is_established && self.standing != Standing::Unlisted {
            let is_final = *self.omitted_since.get_or_insert(cx.now) + self.ttl(cx) <= asked_at;
            self.standing =
                if is_final && !is_full { Standing::Unlisted } else { Standing::Omitted };
        }
    }

    /// Whether the last answer may have been cut off. Its size alone proves nothing, because a
    /// Deployment may have exactly that many pods.
    fn is_full(&mut self, cx: &Context) -> bool {
        let is_ipv4 = cx.members.local().claim.address.is_ipv4();
        let count = self.last.endpoints.iter().filter(|it| it.address.is_ipv4() == is_ipv4).count();
        self.records_max = self.records_max.max(count);
        count == RECORDS_CAP && self.records_max == count && !cx.settings.is_registry_a_file()
    }
}
