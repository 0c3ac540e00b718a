//! The handoff of a leaving node: it stays until a member that is not leaving holds its shared
//! values, journals and bans.
//!
//! The departure is announced first, so a process that cannot wait is not taken for crashed. The
//! node then queries its peers for two rows, its own and the peer's. One answer proves a handoff if
//! it shows that the peer holds the entries, knows of the departure, and has not left itself.
//!
//! All three are needed. Example: A and B leave together, and C stays. If B answers before it
//! leaves, it knows that the values of A have no publisher, and flushes them with its own. If B
//! answers afterwards, it does not count, and A waits for C.

use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::coordination::confirmation::{self, Confirmation, names};
use crate::engine::coordination::delivery::proof;
use crate::engine::link::outbox::Target;
use crate::engine::members::member::Member;
use crate::engine::membership::{inform, local};
use crate::error::Status;
use crate::model::event::Level;
use crate::model::keys::{JOURNAL_PREFIX, SHARED_PREFIX, key};
use crate::model::{JoinStage, LifeId, MemberStatus};
use crate::store::entries::entry::Entry;
use crate::time::Time;
use crate::wire::frame::{DigestRow, Frame, Purpose, Readable};

/// Number of peers that are queried together while no peer has exited. In a cluster of up to this
/// size every member gets the entries before the node ends; in a larger one, rumors pass them on.
const PEERS_MAX: usize = 32;

/// Time without a packet, besides a round trip, after which a peer is not waited for if another
/// peer holds the entries. It covers three queries.
const SILENCE: Duration = Duration::from_millis(250);

/// What a peer has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    Pending,
    Holds,
    /// Its limits refuse some of the entries.
    Refuses,
    /// It is leaving, or its process has ended.
    Gone,
}

#[derive(Debug)]
struct Peer {
    life: LifeId,
    answer: Answer,
    /// It has the cluster's state, so it needs only what this node publishes.
    is_synced: bool,
    /// A `READABLE` has shown that it can read all the entries.
    reads_all: bool,
    /// It was queried between two rounds.
    is_confirming: bool,
}

/// What a leaving node knows that others may have published.
#[derive(Clone, Copy, Debug)]
struct Knowledge {
    shared: bool,
    bans: bool,
}

impl Knowledge {
    /// Whether a member probably knows the same.
    fn is_known_to(self, cx: &Context, member: &Member) -> bool {
        if self.shared {
            return cx.store.mark_of(member.claim.nonce).is_some();
        }
        !self.bans || member.claim.stage == JoinStage::Synced
    }
}

/// A handoff in progress.
#[derive(Debug)]
pub(crate) struct Handoff {
    began: Time,
    until: Time,
    /// The peers whose answer is pending.
    pending: Confirmation,
    /// Sequence numbers of the entries that must outlive this node, ascending.
    seqs: Vec<u64>,
    knows: Knowledge,
    /// This node has republished everything that it knows.
    has_republished: bool,
    peers: Vec<Peer>,
}

fn outlives_owner(entry: &Entry) -> bool {
    let is_handed_off = entry.key().starts_with(SHARED_PREFIX) || entry.key() == key::BANNED;
    entry.key().starts_with(JOURNAL_PREFIX) || is_handed_off && !entry.head().deleted
}

/// Moves all writes so far into the log, and returns the numbers of those to flush.
fn collect(cx: &mut Context) -> Vec<u64> {
    local::drain_written(cx);
    cx.members.local().log.shown().filter(|e| outlives_owner(e)).map(Entry::seq).collect()
}

/// Whether this node has written journals or bans before finding its cluster. Its shared values do
/// not count, because an unsynced node has only defaults and those of its file.
pub(super) fn needs_join(cx: &mut Context) -> bool {
    if cx.store.is_synced() || cx.members.others().next().is_some() {
        return false;
    }
    local::drain_written(cx);
    let mut entries = cx.members.local().log.shown();
    entries.any(|entry| outlives_owner(entry) && !entry.key().starts_with(SHARED_PREFIX))
}

fn may_hold(cx: &Context, member: &Member) -> bool {
    member.is_present() && !cx.members.banned.contains(member.claim.life.id.as_str())
}

impl Handoff {
    /// Starts to flush, after the departure was announced. `None` if nothing can be lost.
    pub(super) fn start(cx: &mut Context) -> Option<Handoff> {
        debug_assert!(!cx.is_staying(), "a flush follows the announcement of the departure");
        // Members ignore the values and journals of a banned member.
        if cx.members.banned.contains(cx.members.local().claim.life.id.as_str()) {
            return None;
        }
        // This takes the lock of shared values, so it waits for a write that began before `leave`.
        let shared = cx.store.shared_size().0 > 0;
        let knows = Knowledge { shared, bans: !cx.members.banned.is_empty() };
        let seqs = collect(cx);
        let lacks_state = |member: &Member| may_hold(cx, member) && !knows.is_known_to(cx, member);
        if seqs.is_empty() && !cx.members.others().any(|(_, member)| lacks_state(member)) {
            return None;
        }
        // At exit other threads may still write. A newer version would leave a gap in place of an
        // entry, and a peer that holds the gap holds neither version.
        cx.pace.flood.hold_forever();
        cx.store.flush.begin();
        cx.log(Level::Debug, || format!("handoff: flushing {} entries", seqs.len()));
        let mut handoff = Handoff {
            began: cx.now,
            until: cx.now + cx.settings.leave_timeout,
            pending: Confirmation::new(&confirmation::LEAVING, cx.now),
            seqs,
            knows,
            has_republished: !knows.shared && !knows.bans,
            peers: Vec::new(),
        };
        handoff.add_peers(cx);
        Some(handoff)
    }

    /// The watermark that proves all entries.
    fn goal(&self) -> u64 {
        self.seqs.last().copied().unwrap_or(0)
    }

    /// Adds members that have not been queried, also those that have joined during the flush.
    fn add_peers(&mut self, cx: &Context) {
        let queried: HashSet<LifeId> = self.peers.iter().map(|peer| peer.life).collect();
        let new =
            cx.members.others().filter(|(life, m)| may_hold(cx, m) && !queried.contains(life));
        let mut new: Vec<_> = new.map(|(life, m)| (self.knows.is_known_to(cx, m), life)).collect();
        // Each node has another order, so that nodes that leave together use different peers.
        new.sort_unstable_by_key(|(is_synced, life)| (*is_synced, life.0 ^ cx.me().0));
        let count = self.pending.sweep_size().unwrap_or(0).max(PEERS_MAX);
        for (is_synced, life) in new.into_iter().rev().take(count) {
            self.peers.push(Peer {
                life,
                answer: Answer::Pending,
                is_synced,
                reads_all: false,
                is_confirming: false,
            });
            self.pending.add_members(cx, [life]);
            self.pending.reschedule(cx.now);
        }
    }

    /// Whether a peer has yet to answer, and probably will.
    fn is_awaited(&self, cx: &Context, peer: &Peer) -> bool {
        let silence = SILENCE + cx.members.rtt(peer.life).unwrap_or_default();
        let heard = self.pending.last_heard(cx, peer.life);
        peer.answer == Answer::Pending && heard.is_some_and(|heard| cx.now < heard + silence)
    }

    fn is_usable(&self, cx: &Context, peer: &Peer) -> bool {
        peer.answer == Answer::Holds || self.is_awaited(cx, peer)
    }

    /// Handles the rows of a statement.
    pub(super) fn on_rows(&mut self, cx: &mut Context, sender: LifeId, rows: &[DigestRow]) {
        let Some(at) = self.peers.iter().position(|peer| peer.life == sender) else { return };
        let row_of = |life| rows.iter().find(|row| row.nonce == life);
        let (goal, peer) = (self.goal(), &mut self.peers[at]);
        if peer.answer != Answer::Pending {
            return;
        }
        if row_of(sender).is_some_and(|row| row.status == MemberStatus::Left) {
            peer.answer = Answer::Gone;
            return;
        }
        let Some(own) = row_of(cx.me()).filter(|row| row.held.watermark >= goal) else { return };
        let withholds = cx.members.get(sender).is_some_and(|m| m.peer.contact().withholds);
        let is_proof = own.status == MemberStatus::Left && row_of(sender).is_some();
        if is_proof && (peer.reads_all || !withholds) {
            peer.answer = Answer::Holds;
        } else if !std::mem::replace(&mut peer.is_confirming, true)
            && let Some(to) = cx.members.target(sender)
        {
            self.query(cx, to);
        }
    }

    /// Handles `READABLE`.
    pub(super) fn on_readable(&mut self, sender: LifeId, readable: &Readable) {
        let (first, goal) = (self.seqs.first().copied().unwrap_or(1), self.goal());
        let Some(peer) = self.peers.iter_mut().find(|peer| peer.life == sender) else { return };
        let has_entry = |(from, to): &(u64, u64)| {
            self.seqs.get(self.seqs.partition_point(|seq| seq <= from)).is_some_and(|seq| seq <= to)
        };
        if peer.answer == Answer::Pending && readable.refused.iter().any(has_entry) {
            peer.answer = Answer::Refuses;
        }
        peer.reads_all = readable.range.0 < first && readable.range.1 >= goal;
    }

    /// Notes that a peer has answered on a TCP connection.
    pub(super) fn on_greeting_answered(&mut self, to: SocketAddr) {
        self.pending.on_greeting_answered(to);
    }

    /// Notes the result of a TCP connection.
    pub(super) fn on_connected(&mut self, now: Time, to: SocketAddr, reached: Reached) {
        self.pending.on_connected(now, to, reached);
    }

    /// Whether this node must republish all shared values and bans, also those that other members
    /// publish. True at most once; call [`Handoff::on_republished`] afterwards.
    ///
    /// Example: C has just joined through B, and A and B leave together. A does not know C, so only
    /// B can give it the values that A publishes.
    pub(super) fn must_republish(&mut self, cx: &Context) -> bool {
        self.notice_departures(cx);
        if !self.peers.iter().any(|peer| self.is_usable(cx, peer)) {
            self.add_peers(cx);
        }
        let mut usable = self.peers.iter().filter(|peer| self.is_usable(cx, peer)).peekable();
        !self.has_republished && usable.peek().is_some() && usable.all(|peer| !peer.is_synced)
    }

    /// Adds the republished entries to the flush.
    pub(super) fn on_republished(&mut self, cx: &mut Context) {
        let goal = self.goal();
        (self.seqs, self.has_republished) = (collect(cx), true);
        if self.goal() > goal {
            self.pending.reschedule(cx.now);
            for peer in &mut self.peers {
                peer.reads_all = false;
                if peer.answer == Answer::Holds {
                    peer.answer = Answer::Pending;
                    self.pending.add_members(cx, [peer.life]);
                }
            }
        }
    }

    /// Stops querying the peers that have answered or are gone. A peer that is only declared dead
    /// is forgotten, so that it is added again if it returns.
    fn notice_departures(&mut self, cx: &Context) {
        let exited = self.pending.take_exited(cx);
        self.peers.retain_mut(|peer| {
            if peer.answer == Answer::Pending && exited.contains(&peer.life) {
                peer.answer = Answer::Gone;
            }
            let is_absent = peer.answer == Answer::Pending
                && !cx.members.get(peer.life).is_some_and(|member| may_hold(cx, member));
            if is_absent || peer.answer != Answer::Pending {
                self.pending.remove(peer.life);
            }
            !is_absent
        });
    }

    /// Repeats the queries when they are due, or ends the flush. Returns whether it has ended.
    /// `is_announcing`: the node also waits for acknowledgements of its departure.
    pub(super) fn advance(&mut self, cx: &mut Context, is_announcing: bool) -> bool {
        let is_pending = self.peers.iter().any(|peer| peer.answer == Answer::Pending);
        let is_awaited = self.peers.iter().any(|peer| self.is_awaited(cx, peer));
        let is_needless = self.seqs.is_empty() || self.holders().next().is_some();
        // In a reload all known peers leave too, and the new workers appear a moment later.
        let is_validating = !cx.addresses.unproven.is_empty() && cx.now < self.began + SILENCE;
        let may_meet_peer = (is_validating || is_announcing) && !cx.store.is_frozen();
        if !is_pending && !may_meet_peer || is_needless && !is_awaited || self.until <= cx.now {
            self.end(cx);
            return true;
        }
        if self.pending.due() <= cx.now {
            self.peers.iter_mut().for_each(|peer| peer.is_confirming = false);
        }
        for to in self.pending.poll(cx) {
            self.query(cx, to);
        }
        false
    }

    pub(super) fn due(&self) -> Time {
        self.pending.due().min(self.until)
    }

    fn holders(&self) -> impl Iterator<Item = &Peer> {
        self.peers.iter().filter(|peer| peer.answer == Answer::Holds)
    }

    /// The peers that may not have been synced, and now hold everything that this node knows. There
    /// are none if it has flushed only its own entries because a synced member stayed.
    pub(super) fn unsynced_holders(&self) -> impl Iterator<Item = LifeId> {
        self.holders().filter(|peer| self.has_republished && !peer.is_synced).map(|peer| peer.life)
    }

    /// Queries a peer. Its answer also makes sync send the entries that it lacks.
    fn query(&self, cx: &mut Context, to: Target) {
        inform::send_records(cx, to, &[cx.me()]);
        cx.send(to, &Frame::ReadableQuery(self.seqs.first().map_or(0, |first| first - 1)));
        cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[cx.me(), to.nonce]));
    }

    fn end(&self, cx: &mut Context) {
        let holders: Vec<LifeId> = self.holders().map(|peer| peer.life).collect();
        let failure = if holders.is_empty() { self.failure(cx) } else { None };
        if let Some(why) = &failure {
            cx.warn_now("leave", Status::Timeout, why.clone());
        } else if !holders.is_empty() {
            cx.log(Level::Debug, || {
                format!("handoff: flushed to {}", names(cx, holders.iter().copied()))
            });
        }
        cx.store.end_flush(failure);
    }

    /// Why entries may be lost if no peer has confirmed the handoff. `None` if nobody stays, or if
    /// a member that may stay had received them earlier.
    fn failure(&self, cx: &mut Context) -> Option<String> {
        if needs_join(cx) {
            let why = "its journal entries or bans are lost: it stopped before it had joined a \
                       cluster; check the seeds, and call wait_synced first";
            return Some(why.to_owned());
        }
        let cx = &*cx;
        let answer = |life| self.peers.iter().find(|peer| peer.life == life).map(|p| p.answer);
        let may_stay = |(life, member): &(LifeId, &Member)| {
            member.claim.is_cut_off() || may_hold(cx, member) && answer(*life) != Some(Answer::Gone)
        };
        let staying: Vec<LifeId> =
            cx.members.others().filter(may_stay).map(|(life, _)| life).collect();
        let held = |life: &LifeId| proof::held_by(cx, *life).map_or(0, |held| held.watermark);
        let most = staying.iter().map(held).max().filter(|most| *most < self.goal())?;
        let missing = self.seqs.len() - self.seqs.partition_point(|seq| *seq <= most);
        let names = names(cx, staying.iter().copied());
        let cause = if staying.iter().all(|life| answer(*life) == Some(Answer::Refuses)) {
            format!("the limits of {names} refuse them; give all members the same limits")
        } else {
            let timeout = cx.settings.leave_timeout.as_secs_f64();
            format!(
                "{names} did not confirm them within {timeout} s; check the network, or raise \
                 leave_timeout"
            )
        };
        Some(format!("{missing} shared values, journal entries or ban lists may be lost: {cause}"))
    }
}
