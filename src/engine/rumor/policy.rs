//! The numbers in which the kinds of rumor differ: one row for each kind.

use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::engine::pace::controller::TREE_FANOUT;
use crate::engine::pace::timeouts::Wait::{self, BatchHop, ClaimHop, Hop, LateClaimHop, Submit};
use crate::wire::frame::Frame;

/// Maximum size in bytes of a payload. With all heads, it fits a datagram on nearly every path.
pub(super) const RUMOR_BYTES_MAX: usize = 1200;

/// Bytes of a frame besides its payload: a range, an id and a witness take 29. The rest is for
/// ages, which grow on the way.
pub(super) const RUMOR_HEAD_BYTES: usize = 64;

/// Bytes per second that a kind of rumor may retransmit. A fifteenth of 1 Gbit/s leaves a congested
/// link to the application.
pub(super) const RATE: f64 = 8e6;

/// Maximum bytes in one burst. Each of the four receivers gets 64 KiB, which fits its socket.
const BURST: f64 = 256.0 * 1024.0;

/// Number of tries of a hop before other members get its branch. One repeat covers a lost packet.
/// After two failures, the member is the more likely cause.
pub(super) const BRANCH_TRIES: usize = 2;

/// Bytes that a payload may have.
pub(super) fn rumor_room(cx: &Context) -> usize {
    cx.outbox.room().saturating_sub(RUMOR_HEAD_BYTES).min(RUMOR_BYTES_MAX)
}

/// Declares each kind with its policy, so that neither can lack the other.
macro_rules! kinds {
    ($($kind:ident: $policy:ident,)*) => {
        /// A kind of rumor. Its number is its place in [`POLICIES`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum Kind {
            $($kind,)*
        }

        /// The policies, in the order of [`Kind`].
        pub(super) const POLICIES: &[Policy] = &[$($policy,)*];
    };
}

kinds! {
    Entries: ENTRIES,
    Claims: CLAIMS,
    Batches: BATCHES,
    Groups: GROUPS,
}

impl Kind {
    pub(super) fn policy(self) -> &'static Policy {
        &POLICIES[self as usize]
    }
}

/// How the hops of one kind are sent and repeated.
pub(super) struct Policy {
    /// The frame that acknowledges a hop by its id. `None`: the receiver states what it has.
    pub ack: Option<fn(u32) -> Frame<'static>>,
    /// The timeout of each try, as a multiple of a wait.
    pub tries: &'static [(u32, Wait)],
    /// A lower number of tries, and the condition under which it applies.
    pub fewer_tries: (usize, IsStrained),
    /// Number of members that may fail in one branch. Then the branch is left to sync.
    pub failed_max: usize,
    /// Whether suspects get it. They may be too slow for it, and sync brings them less.
    pub reaches_suspects: bool,
    /// Bytes per second and in one burst. Each kind has a budget of its own, so that entries cannot
    /// delay claims.
    pub budget: (f64, f64),
    /// Whether acknowledgements pace the first tries, so that only failures use the budget.
    pub is_paced: bool,
    /// Number of copies of the payload that a failed try takes out of the budget.
    pub failure_cost: usize,
    /// How a payload reaches its collector; `None` if each origin starts its own tree.
    pub submission: Option<Submission>,
}

/// Whether further tries to a peer would do more harm than good. The flag is set if half of the
/// budget is used.
type IsStrained = fn(&Context, &Member, bool) -> bool;

/// How an origin chooses and tries a collector.
pub(super) struct Submission {
    /// The timeout of each try, as in [`Policy::tries`].
    pub tries: &'static [(u32, Wait)],
    /// Time that is added to it, by the number of collectors that have failed before.
    pub patience: Backoff,
    /// Time for which a collector is passed over after it has failed.
    pub avoided: Duration,
    /// Whether a collector must be responsive, and know all members.
    pub needs_established: bool,
}

/// The entries of one owner.
const ENTRIES: Policy = Policy {
    ack: None,
    // The later tries are small queries. Their pauses grow to outlast a short stop of the peer,
    // and end within a default gossip interval in a LAN.
    tries: &[(1, Hop), (1, Hop), (1, Hop), (1, Hop), (2, Hop), (4, Hop), (8, Hop)],
    // Under load, later entries show a member its gaps without queries.
    fewer_tries: (BRANCH_TRIES, |cx, _, _| cx.pace.load.is_high(cx.now)),
    // So many silent members in a row suggest a partition, and each try multiplies the hops.
    failed_max: 4,
    reaches_suspects: true,
    budget: (RATE, BURST),
    is_paced: true,
    // A failure can cost a take-over, which sends that many copies.
    failure_cost: TREE_FANOUT,
    submission: None,
};

/// The claims of one origin.
const CLAIMS: Policy = Policy {
    ack: None,
    // With half as many and 20 % loss, every seventh rumor would miss one of 100 members.
    tries: &[
        (1, ClaimHop),
        (1, ClaimHop),
        (1, LateClaimHop),
        (1, LateClaimHop),
        (1, LateClaimHop),
        (1, LateClaimHop),
        (1, LateClaimHop),
        (1, LateClaimHop),
    ],
    // A member that does not answer is more likely gone or overloaded then.
    fewer_tries: (4, |cx, _, is_budget_low| is_budget_low || cx.pace.surge.is_high(cx.now)),
    // About 125 claims a second, after a burst of 500. More come only in a surge, as groups.
    budget: (64e3, BURST),
    is_paced: false,
    ..ENTRIES
};

/// The entries of many owners, under load.
const BATCHES: Policy = Policy {
    ack: Some(Frame::BatchAck),
    // Each try is a full datagram for a member that is busy. The next batch shows it its gaps.
    tries: &[(1, BatchHop), (2, BatchHop), (3, BatchHop)],
    // A repeat only adds to the queue of a member that is late again and again.
    fewer_tries: (1, |_, peer, _| peer.peer.contact().missed_ack),
    reaches_suspects: false,
    // The owners already slow down while their batches are late.
    failure_cost: 1,
    submission: Some(Submission {
        // One try more than a branch gets, because two collectors fill their datagrams less.
        tries: &[(1, Submit); BRANCH_TRIES + 1],
        // The segments of all owners wait in its socket. If one collector after the other is late,
        // all members are probably overloaded.
        patience: Backoff::new(Duration::from_millis(30)).by(4.0),
        // Long enough for the detector to accuse a collector that has crashed.
        avoided: Duration::from_secs(5),
        // Load may begin with the cluster, when no member is established.
        needs_established: false,
    }),
    ..ENTRIES
};

/// The claims of many origins, in a surge.
const GROUPS: Policy = Policy {
    ack: Some(Frame::GroupAck),
    // In a surge, a silent member is probably among those that have gone.
    tries: &[(1, ClaimHop); BRANCH_TRIES],
    fewer_tries: (BRANCH_TRIES, |_, _, _| false),
    // Most members may be behind a partition. If nine of ten are, 24 tries find a live one for
    // 92 % of the branches.
    failed_max: 24,
    reaches_suspects: false,
    // Groups that have waited for proofs leave together: 400 of them fit.
    budget: (RATE, 2e6),
    is_paced: false,
    // Failures are usual here, and must not use up the budget of the take-overs.
    failure_cost: 1,
    submission: Some(Submission {
        tries: &[(1, ClaimHop); BRANCH_TRIES],
        // Many collectors in a row may be gone, so each gets little time.
        patience: Backoff::new(Duration::ZERO),
        // One that has failed is not responsive, and so not established, until it answers again.
        avoided: Duration::ZERO,
        // A newcomer would have to prove all addresses first, and its tree would miss members.
        needs_established: true,
    }),
};
