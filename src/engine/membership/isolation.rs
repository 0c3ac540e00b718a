//! Notices that this node is cut off from most other members, or was from all for very long.
//!
//! After a long time the others have then forgotten what has ended on their side, such as lifted
//! bans, and this node must not bring it back. Members and their entries need no care: this node
//! has forgotten them too.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::membership::deaths;
use crate::error::Status;
use crate::model::event::Level;
use crate::time::Time;

/// Time in which both sides of a healed partition find each other. A member that appears later is
/// no sign that this node has missed anything.
const MERGE_TIME: Duration = Duration::from_secs(60);

/// Interval at which the members of a side that is cut off try their seeds, all of them together.
/// So a seed gets as many packets from a side as from one probing member.
const SIDE_SEED_INTERVAL: Duration = Duration::from_secs(1);

/// The last time without any other member.
#[derive(Debug)]
pub(in crate::engine) struct Isolation {
    since: Time,
    /// When another member was there again.
    ended: Option<Time>,
    /// Most members that were there lately are out of reach.
    is_cut_off: bool,
    /// When `is_cut_off` became true. It stays set until this node's side is no longer a minority.
    minority_since: Option<Time>,
    /// Another member has been present at some time.
    had_company: bool,
}

impl Isolation {
    /// A new node knows nobody.
    pub(in crate::engine) fn new(now: Time) -> Isolation {
        Isolation {
            since: now,
            ended: None,
            is_cut_off: false,
            minority_since: None,
            had_company: false,
        }
    }

    /// Whether most members that were there lately are out of reach.
    pub(in crate::engine) fn is_cut_off(&self) -> bool {
        self.is_cut_off
    }

    /// Like [`Isolation::is_cut_off`], but from the first accusation to the end of the outage.
    ///
    /// If A loses its network, it declares B, C and D dead one by one, and a watcher must not act
    /// on the first of these deaths either.
    pub(in crate::engine) fn is_partitioned(&self, cx: &Context) -> bool {
        let census = cx.members.census();
        let is_probed = cx.members.role().is_listed() && census.reached > 0;
        self.minority_since.is_some()
            || census.lost > census.reached + 1
            || (is_probed && census.lost > 0 && cx.is_deaf())
    }

    /// Maximum pause between two tries of a seed while this node is cut off. The others may have
    /// moved, and then only a seed leads to them. No node tries more often than a newcomer, because
    /// all members may be cut off from each other.
    pub(in crate::engine) fn seed_pause(&self, cx: &Context) -> Option<Duration> {
        let side = cx.members.census().reached as u32 + 1;
        self.is_cut_off.then(|| cx.settings.join_retry_max.max(SIDE_SEED_INTERVAL * side))
    }

    /// Compares the members that answer with those that do not, and reports a change to the host.
    /// It is the first sign of a partition. Members whose process has ended do not count.
    pub(in crate::engine) fn look(&mut self, cx: &mut Context) {
        let census = cx.members.census();
        let (reached, lost) = (census.reached + 1, census.lost);
        let is_cut_off = lost > reached;
        if is_cut_off {
            self.minority_since.get_or_insert(cx.now);
        } else {
            self.minority_since.take_if(|since| lost + count_forgotten(cx, *since) <= reached);
        }
        if std::mem::replace(&mut self.is_cut_off, is_cut_off) == is_cut_off {
            return;
        }
        if is_cut_off {
            let all = lost + reached;
            cx.warn_now(
                "isolated",
                Status::Timeout,
                format!(
                    "{lost} of the {all} members that were recently present are unreachable: this \
                     node is probably cut off from the cluster"
                ),
            );
        } else {
            cx.log(Level::Warn, || "most members are reachable again".to_owned());
        }
    }

    /// When this node lost its last peer, if it meets the first one again now, later than departed
    /// members are remembered. Call it before [`Isolation::ends`].
    pub(in crate::engine) fn long_absence(&self, cx: &Context) -> Option<Time> {
        let is_ending = self.had_company && self.ended.is_none() && cx.members.peer_count() > 0;
        (is_ending && cx.now.since(self.since) >= cx.settings.record_time()).then_some(self.since)
    }

    /// Follows a change of the present members. Returns true, once, if others ran while this node
    /// was cut off for longer than departed members are remembered.
    pub(in crate::engine) fn ends(&mut self, cx: &Context) -> bool {
        if cx.members.peer_count() == 0 {
            if self.ended.take().is_some() {
                self.since = cx.now;
            }
            return false;
        }
        self.had_company = true;
        let ended = *self.ended.get_or_insert(cx.now);
        if ended.since(self.since) < cx.settings.record_time() || ended + MERGE_TIME < cx.now {
            return false;
        }
        // A member that has started later does not show that there was another side.
        let has_run =
            cx.members.others().any(|(_, m)| m.is_present() && m.claim.since <= self.since);
        if has_run {
            self.since = cx.now;
        }
        has_run
    }
}

/// Number of unreachable members that the census has dropped after `departed_grace`. Deaths that it
/// had already dropped at `since` belong to an earlier outage.
fn count_forgotten(cx: &Context, since: Time) -> usize {
    let earliest = since.back(cx.settings.departed_grace);
    let deaths = deaths::unreplaced(cx);
    deaths.iter().filter(|claim| claim.is_cut_off() && claim.since >= earliest).count()
}
