//! Observing: how an observer finds a member that serves it, and keeps it.
//!
//! 1. The observer sends `OBSERVE` to its seeds, and gets a `CHALLENGE` as a newcomer does.
//! 2. It answers one of them. That member sends its own record and serves the observer, or sends
//!    the record of another member, to which the observer turns.
//! 3. The observer compares with its server each second. If the server is gone or does not answer,
//!    it turns to random members and to its seeds. It is not synced until it has caught up again.
//! 4. If the server holds entries and does not send them, the observer turns to their owner.

use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::discovery::joining::first_request::send_join;
use crate::engine::discovery::joining::join::Joining;
use crate::engine::discovery::observer::mirror::Mirror;
use crate::engine::link::outbox::Target;
use crate::engine::members::member::Member;
use crate::engine::membership::follow;
use crate::engine::sync::Sync;
use crate::engine::timers::Timer;
use crate::error::Status;
use crate::model::event::Level;
use crate::model::{LifeId, MemberStatus, NodeState};
use crate::time::Time;
use crate::wire::frame::{Frame, Observe, Record};

/// Time for which a member may accept this node after the answer to its challenge. More than a
/// round trip; a later answer is for a former try.
const ACCEPT_TIMEOUT: Duration = Duration::from_millis(500);

/// Interval of comparisons with the server, which renew the lease. The lease outlasts several of
/// them, so that lost packets do not end it.
const INTERVAL: Duration = Duration::from_secs(1);

/// First of these intervals, as between a newcomer's comparisons, because the host waits for the
/// sync. It doubles up to [`INTERVAL`].
const INTERVAL_MIN: Duration = Duration::from_millis(50);

/// Interval at which a request without an answer is repeated, and number of requests after which
/// the server counts as lost. Together about one `INTERVAL`: a needless change of server costs
/// little.
const REPEAT_INTERVAL: Duration = Duration::from_millis(250);
const UNANSWERED_MAX: u8 = 3;

/// Time without any packet of the server after which it may count as lost, however many requests
/// are open: the path may be long.
const SILENT_MIN: Duration = Duration::from_secs(1);

/// Maximum number of members to which this node is sent on within [`HOPS_INTERVAL`]. Then it waits
/// for the next try, because full members would send it round in a circle.
const HOPS_MAX: u32 = 4;

/// Time within which these members are counted: long enough for a handshake with each.
const HOPS_INTERVAL: Duration = Duration::from_secs(1);

/// Time without a server after which the host is notified. Another member usually takes over within
/// a few round trips.
const OUTDATED_AFTER: Duration = Duration::from_secs(2);

/// Time without progress after which the server cannot send the entries of an owner. Longer than
/// the pause between its repeats.
const WITHHELD_AFTER: Duration = Duration::from_secs(5);

/// How far the entries of an owner have arrived: the watermark, and the position of a reset.
type Arrived = (u64, Option<u64>);

/// Makes the server of an observer adopt its changed record. Does nothing at a member.
pub(crate) fn report_record(cx: &mut Context) {
    if let Some(to) = cx.members.target(follow::server(cx)) {
        send_join(cx, to.address);
    }
}

/// The search for a server.
#[derive(Debug, Default)]
pub(crate) struct Observing {
    /// The member whose challenge was answered, and until when it may accept.
    expected: Option<(LifeId, Time)>,
    /// Number of members that have sent this node on since the given time.
    hops: (u32, Time),
    /// Interval until the next comparison or try.
    pause: Duration,
    /// When the last server was lost; `None` while there is one, and before the first.
    lost: Option<Time>,
    /// Owners of which the server holds more than this node, and since when nothing has arrived.
    lacking: HashMap<LifeId, (Arrived, Time)>,
    /// The member to which this node has turned although it has a server.
    wanted: LifeId,
    mirror: Mirror,
}

impl Observing {
    /// Whether to answer the challenge of a member. Several may come, and one server is enough.
    pub(crate) fn expects(&mut self, cx: &Context, from: LifeId) -> bool {
        let server = follow::server(cx);
        let is_free = self.expected.is_none_or(|(life, until)| life == from || until <= cx.now);
        let is_expected =
            is_free && (server == LifeId::NONE || [server, self.wanted].contains(&from));
        if is_expected {
            self.expected = Some((from, cx.now + ACCEPT_TIMEOUT));
        }
        is_expected
    }

    /// Handles the records that a member sends in answer to `OBSERVE`. Returns whether it serves
    /// this node from now on.
    pub(crate) fn on_answer(&mut self, cx: &mut Context, from: Target, records: &[Record]) -> bool {
        if !self.expected.is_some_and(|(life, until)| life == from.nonce && until > cx.now) {
            return false;
        }
        if records.first().is_some_and(|first| first.status == MemberStatus::Dead) {
            return false; // a later packet of the answer has overtaken the first one
        }
        self.expected = None;
        let Some(first) = records.first() else {
            cx.warn("observers", Status::Limit, || {
                let address = from.address;
                format!("{address} cannot serve more observers; raise its max_observers")
            });
            return false;
        };
        if first.nonce != from.nonce {
            follow::hand_on(cx);
            if self.hops.1 + HOPS_INTERVAL <= cx.now {
                self.hops = (0, cx.now);
            }
            self.hops.0 += 1;
            if self.hops.0 <= HOPS_MAX {
                send_join(cx, first.address);
            }
            return false;
        }
        follow::set_server(cx, from.nonce);
        (self.pause, self.wanted) = (INTERVAL_MIN, LifeId::NONE);
        self.lacking.clear();
        self.mirror = Mirror::default();
        cx.outbox.routes.learn(first.address, from.address, cx.members.len());
        cx.timers.set(Timer::Observe, cx.now + self.pause);
        true
    }

    /// Reports that a member serves this node, unless the record in its answer has shown that it is
    /// gone.
    pub(crate) fn on_served(&mut self, cx: &mut Context) {
        if follow::server(cx) != LifeId::NONE {
            self.lost = None;
            cx.set_state(NodeState::Joined, "a member serves this observer");
        }
    }

    /// Compares with the server, or looks for another one.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context, sync: &mut Sync, joining: &mut Joining) {
        let server = follow::server(cx);
        let now = cx.now;
        let is_silent = |m: &Member| {
            m.peer.contact().unanswered >= UNANSWERED_MAX
                && m.peer.contact().heard + SILENT_MIN <= now
        };
        let is_fit = |m: &&Member| m.is_present() && !is_silent(m);
        let Some(member) = cx.members.get(server).filter(is_fit) else {
            return self.seek(cx, joining);
        };
        // If late answers arrive, the path is longer than the interval of repeats.
        let contact = member.peer.contact();
        let is_waiting = contact.request.as_ref().is_some_and(|sent| sent.sent >= contact.heard);
        let to = member.claim.target();
        let doubted = follow::doubted(cx);
        cx.request_records(to, &doubted);
        sync.request(cx, server);
        self.turn_to_owner(cx, sync);
        self.mirror.step(cx, sync.is_receiving(cx));
        self.pause = Backoff::new(INTERVAL_MIN).up_to(INTERVAL).after(self.pause);
        let pause = if is_waiting { REPEAT_INTERVAL.min(self.pause) } else { self.pause };
        cx.timers.set(Timer::Observe, cx.now + pause);
    }

    /// Turns to the owner of entries that the server holds and does not send. It may have refused
    /// more of them than it can name, or be of a version that names none.
    fn turn_to_owner(&mut self, cx: &mut Context, sync: &Sync) {
        let (now, server) = (cx.now, follow::server(cx));
        let before = std::mem::take(&mut self.lacking);
        // Entries may wait behind those of a long transfer.
        let Some(member) = cx.members.get(server).filter(|_| !sync.is_receiving(cx)) else {
            return;
        };
        let stated = &member.peer.recent().committed;
        for owner in stated.owners().into_iter().filter(|owner| *owner != server) {
            let Some(log) = cx.members.get(owner).filter(|m| m.is_present()).map(|m| &m.log) else {
                continue;
            };
            let arrived = (log.held().watermark, log.reset_pos());
            if Some(arrived.0) < stated.watermark(owner) {
                let same = before.get(&owner).filter(|(known, _)| *known == arrived);
                self.lacking.insert(owner, same.copied().unwrap_or((arrived, now)));
            }
        }
        let longest = self.lacking.iter_mut().min_by_key(|(owner, (_, since))| (*since, **owner));
        if let Some((owner, (_, since))) =
            longest.filter(|(_, (_, at))| *at + WITHHELD_AFTER <= now)
            && let Some(to) = cx.members.target(*owner)
        {
            (self.wanted, *since) = (*owner, now);
            follow::hand_on(cx);
            send_join(cx, to.address);
        }
    }

    /// Compares with the server at once, if there is one.
    pub(crate) fn compare_now(&mut self, cx: &mut Context) {
        if follow::server(cx) != LifeId::NONE {
            self.pause = INTERVAL_MIN;
            cx.timers.set(Timer::Observe, cx.now);
        }
    }

    /// Looks for another server at once, because this one is gone or does not know this node.
    pub(crate) fn on_lost(&mut self, cx: &mut Context, server: LifeId) {
        if server != LifeId::NONE && server == follow::server(cx) {
            self.leave_server(cx);
            cx.timers.set(Timer::Observe, cx.now);
        }
    }

    fn leave_server(&mut self, cx: &mut Context) {
        let former = follow::server(cx);
        follow::hand_on(cx);
        follow::set_server(cx, LifeId::NONE);
        cx.outbox.routes.forget_detours();
        (self.lost, self.pause) = (self.lost.or(Some(cx.now)), INTERVAL_MIN);
        let claim = cx.members.claim(former);
        let name = claim.map_or_else(String::new, |claim| claim.label());
        cx.log(Level::Info, || format!("member {name} no longer serves this observer"));
    }

    fn seek(&mut self, cx: &mut Context, joining: &mut Joining) {
        if follow::server(cx) != LifeId::NONE {
            self.leave_server(cx);
        }
        let outdated = self.lost.map_or(Time::NEVER, |lost| lost + OUTDATED_AFTER);
        if outdated <= cx.now && cx.is_active() {
            cx.set_state(NodeState::Starting, "no member serves this observer");
            cx.warn("unserved", Status::Timeout, || {
                "no member serves this observer, so its member list and entries are stale; it \
                 keeps retrying its seeds and the members that it knows"
                    .to_owned()
            });
        }
        let is_fit =
            |m: &Member| m.claim.status == MemberStatus::Alive && m.peer.contact().unanswered == 0;
        for life in cx.members.pick_peers(&mut cx.rng, 1, is_fit) {
            let Some(to) = cx.members.target(life) else { continue };
            send_join(cx, to.address);
        }
        joining.seeds.retry_all(cx);
        self.pause = Backoff::new(INTERVAL_MIN).up_to(cx.settings.join_retry_max).after(self.pause);
        let next = cx.now + self.pause;
        cx.timers.set(Timer::Observe, if outdated > cx.now { next.min(outdated) } else { next });
    }
}

/// Tells the server that this observer ends, so that no step of an encryption rollout waits for the
/// end of its lease. The notice may be lost.
pub(in crate::engine) fn sign_off(cx: &mut Context) {
    if let Some(to) = cx.members.target(follow::server(cx)).filter(|_| cx.is_active()) {
        let own = cx.members.local().claim.to_record(cx.now);
        let record = Record { status: MemberStatus::Left, ..own };
        cx.send(to, &Frame::Observe(Observe { token: 0, is_handed_on: true, record }));
    }
}
