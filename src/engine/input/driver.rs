//! What the driver reports to the engine: packets, timers, the results of its other work, and waits
//! of hosts.

use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::coordination::delivery::Outcome;
use crate::engine::discovery::joining::bootstrap::addresses::ProbeEvent;
use crate::engine::discovery::observer::serving;
use crate::engine::effects::Effect;
use crate::engine::input::housekeeping;
use crate::engine::input::observer::needs_timer;
use crate::engine::link::paths::{IPV4_DATAGRAM, smaller};
use crate::engine::membership::expiry;
use crate::engine::membership::local;
use crate::engine::membership::renaming;
use crate::engine::membership::{pieces, removal};
use crate::engine::timers::Timer;
use crate::engine::{Engine, Path, Progress, Reached, Report, SendFailure};
use crate::error::Result;
use crate::model::Holders;
use crate::model::event::Level;
use crate::time::Time;

impl Engine {
    /// Handles a datagram. Never fails: bad packets are dropped and counted.
    pub fn handle_datagram(&mut self, now: Time, from: SocketAddr, bytes: &[u8]) {
        self.cx.counters.datagrams_received += 1;
        self.cx.counters.datagram_bytes_received += bytes.len() as u64;
        self.begin(now);
        self.handle_packet(from, Path::Datagram, bytes);
        self.finish();
    }

    /// Handles a message from a stream, whose first byte came at `began`. `from` is the far end of
    /// the connection, not a listening port. Returns whether it took long, so that datagrams should
    /// have their turn.
    pub fn handle_stream(
        &mut self,
        now: Time,
        began: Time,
        from: SocketAddr,
        bytes: &[u8],
    ) -> bool {
        self.cx.counters.messages_received += 1;
        self.cx.counters.message_bytes_received += bytes.len() as u64;
        self.begin(now);
        self.cx.began = began.min(now);
        self.handle_packet(from, Path::Stream, bytes);
        self.finish();
        self.work.is_large()
    }

    /// Notes that the socket has not been empty since `since`. Call it before the next datagram.
    ///
    /// Timers may fire in time while answers wait in the socket. Without this notice the node would
    /// repeat its requests, and make all queues longer.
    pub fn note_backlog(&mut self, now: Time, since: Time) {
        self.cx.now = now;
        self.cx.pace.note_delay(now, now.since(since));
        self.cx.pace.health.note_backlog(now, since);
    }

    /// Handles new writes of hosts to the store.
    pub fn handle_dirty(&mut self, now: Time) {
        self.begin(now);
        expiry::expire(&mut self.cx);
        if self.cx.members.role().writes() {
            self.heartbeat.on_changed(&mut self.cx);
        }
        local::drain_if_due(&mut self.cx);
        self.finish();
    }

    /// Handles the write of a shared value as the entry `seq`. Unlike other entries, it leaves for
    /// at least one peer at once, because its writer may end right after the call.
    pub fn handle_shared_write(&mut self, now: Time, seq: u64) {
        self.begin(now);
        if self.cx.is_staying() {
            local::drain_written(&mut self.cx);
            self.settle();
            self.rumors.push_to_one_peer(&mut self.cx, seq);
        }
        self.finish();
    }

    /// Fires the timers that are due.
    pub fn handle_timeout(&mut self, now: Time) {
        let late = now.since(self.next_timeout());
        self.begin(now);
        self.cx.times.lateness.add(late);
        expiry::expire(&mut self.cx);
        local::drain_if_due(&mut self.cx);
        self.settle();
        let mut last = None;
        while let Some(timer) = self.cx.timers.take_due(now, last) {
            self.on_timer(timer);
            self.settle();
            last = Some(timer);
        }
        self.finish();
    }

    fn on_timer(&mut self, timer: Timer) {
        let (is_exiting, cx) = (self.is_exiting(), &mut self.cx);
        let serves_flush =
            matches!(timer, Timer::Rumor | Timer::Hop | Timer::Leave | Timer::Messages);
        if !needs_timer(cx.members.role(), timer) || is_exiting && !serves_flush {
            return;
        }
        if matches!(
            timer,
            Timer::Exchange | Timer::Bootstrap | Timer::Observe | Timer::Housekeeping
        ) {
            renaming::follow(cx);
        }
        match timer {
            Timer::Expiry => expiry::expire(cx),
            Timer::Cut => local::drain_if_due(cx),
            Timer::Rumor => self.rumors.on_timeout(cx),
            Timer::Hop => self.rumors.on_hop_timeout(cx),
            Timer::Gap => self.sync.on_gap_timeout(cx),
            Timer::Suspicion => self.detector.on_suspicion_timeout(cx),
            Timer::Probe => self.detector.on_probe_timeout(cx),
            Timer::Reconnect => self.detector.on_reconnect_timeout(cx),
            Timer::Topology => self.topology.on_timeout(cx),
            Timer::Heartbeat => self.heartbeat.on_timeout(cx),
            Timer::Bans => self.bans.on_timeout(cx),
            Timer::Roster => self.on_roster_timeout(),
            Timer::Registry => self.on_registry_timeout(),
            Timer::Leases => self.leases.on_timeout(cx),
            Timer::Shared => self.carrier.on_timeout(cx, self.deliveries.lowest_awaited()),
            Timer::Content => {
                self.sync.on_content_timeout(cx);
                if cx.is_active() {
                    housekeeping::query_floors(cx);
                }
            }
            Timer::Repair => self.sync.on_repair_timeout(cx),
            Timer::Backlog => pieces::on_timeout(cx),
            Timer::Unproven => self.vouching.on_timeout(cx),
            Timer::Revival => self.revival.on_timeout(cx),
            Timer::Seeds => self.joining.on_timeout(cx),
            Timer::Hints => {
                self.hints.knock_if_due(cx, &self.joining.seeds);
                self.join_found();
            }
            Timer::Beacon => self.beacons.on_timeout(cx),
            Timer::Remember => self.remembering.on_timeout(cx),
            Timer::Admission => self.joining.newcomers.on_timeout(cx),
            Timer::Delivery => self.deliveries.on_timeout(cx),
            Timer::Messages => self.messaging.on_timeout(cx),
            Timer::Receipts => self.receipts.update(cx),
            Timer::Announcement => self.announcement.on_timeout(cx),
            // The lifecycle advances at the end of every call.
            Timer::Leave => {}
            Timer::Exchange => self.sync.on_interval(cx),
            Timer::Readiness => self.readiness.on_timeout(cx, &mut self.joining, &mut self.sync),
            Timer::Bootstrap => self.sync.on_bootstrap(cx),
            Timer::Observe => self.observing.on_timeout(cx, &mut self.sync, &mut self.joining),
            Timer::Notice => serving::on_notice_timeout(cx),
            Timer::TestCut => self.on_test_cut_timeout(),
            Timer::Housekeeping => self.keep_house(),
        }
    }

    /// Handles the addresses of a seed, or why it could not be resolved.
    pub fn handle_resolved(
        &mut self,
        now: Time,
        seed: &str,
        result: std::result::Result<Vec<SocketAddr>, String>,
    ) {
        self.begin(now);
        self.joining.seeds.on_resolved(&mut self.cx, seed, result, None);
        self.finish();
    }

    /// Like [`Engine::handle_resolved`], for a list of which some hosts are `missing`, for this
    /// reason.
    pub fn handle_resolved_in_part(
        &mut self,
        now: Time,
        seed: &str,
        addresses: Vec<SocketAddr>,
        missing: String,
    ) {
        self.begin(now);
        self.joining.seeds.on_resolved(&mut self.cx, seed, Ok(addresses), Some(missing));
        self.finish();
    }

    /// Handles the answer "yes" to an [`Action::IsOwn`](crate::engine::Action::IsOwn).
    pub fn handle_own_address(&mut self, now: Time, address: SocketAddr) {
        self.begin(now);
        self.joining.seeds.on_own_address(&mut self.cx, address);
        self.finish();
    }

    /// Handles a failure to send to `to`. `error` has the details in words.
    pub fn handle_send_failed(
        &mut self,
        now: Time,
        to: SocketAddr,
        path: Path,
        why: SendFailure,
        error: &str,
    ) {
        self.begin(now);
        let cx = &mut self.cx;
        let to = cx.outbox.routes.advertised(to);
        cx.counters.sends_failed += 1;
        // A lost datagram needs no action: its frames are sent again within a few round trips. A
        // host without network loses many.
        if why == SendFailure::TooBig {
            narrow(cx, to, smaller);
        } else if path == Path::Stream {
            forget_flights(cx, to);
        }
        self.joining.seeds.on_send_failed(to, error);
        cx.log(Level::Debug, || format!("sending to {to} failed: {error}"));
        if path == Path::Stream && !cx.members.role().follows_server() {
            self.detector.on_stream_failed(cx, to, why, error);
        }
        self.finish();
    }

    /// Handles the progress of a message that takes long. Call it about once a second for each.
    pub fn handle_progress(&mut self, now: Time, progress: Progress) {
        self.begin(now);
        let cx = &mut self.cx;
        match progress {
            Progress::Sent(to) => {
                let to = cx.outbox.routes.advertised(to);
                self.sync.on_sending(cx, to);
            }
            Progress::Received { sender, from } => {
                self.sync.on_receiving(cx, sender);
                self.detector.on_receiving(cx, sender, from);
            }
        }
        self.finish();
    }

    /// Handles the result of an [`Action::Connect`](crate::engine::Action::Connect).
    pub fn handle_connected(&mut self, now: Time, to: SocketAddr, reached: Reached) {
        self.begin(now);
        self.on_connected(to, reached);
        self.finish();
    }

    pub(in crate::engine) fn on_connected(&mut self, to: SocketAddr, reached: Reached) {
        self.follow_seal_of_seed(to, reached);
        let cx = &mut self.cx;
        let to = cx.outbox.routes.advertised(to);
        match reached {
            Reached::Accepted => cx.counters.connects_accepted += 1,
            Reached::Proxy => cx.counters.connects_proxy += 1,
            Reached::Refused => cx.counters.connects_refused += 1,
            Reached::Silent => cx.counters.connects_silent += 1,
            Reached::Other => cx.counters.connects_other += 1,
        }
        cx.log(Level::Debug, || format!("connection to {to}: {reached:?}"));
        // A member also closes the connection if it takes the greeting for a replay.
        if reached != Reached::Other || !cx.sealer.is_on() || !cx.silence.is_young() {
            self.detector.on_connected(cx, to, reached);
        }
        self.leases.on_connected(cx, to, reached);
        self.registry.iter_mut().for_each(|registry| registry.on_connected(cx, to, reached));
        self.joining.seeds.on_probe_event(cx, to, ProbeEvent::Connected(reached));
        // A proxy may close a connection although the member runs.
        if !(reached == Reached::Other && self.detector.is_behind_proxy(cx, to)) {
            self.lifecycle.on_connected(cx.now, to, reached);
        }
        self.note_vacancy(to, reached);
    }

    /// Handles a connection that was [`Reached::Accepted`], and whose greeting got no answer.
    pub fn handle_greeting_unanswered(&mut self, now: Time, to: SocketAddr) {
        self.begin(now);
        let to = self.cx.outbox.routes.advertised(to);
        self.detector.on_greeting_unanswered(&mut self.cx, to);
        self.joining.seeds.on_probe_event(&mut self.cx, to, ProbeEvent::GreetingUnanswered);
        self.finish();
    }

    /// Handles the answer of the expected member to a greeting.
    pub fn handle_greeting_answered(&mut self, now: Time, to: SocketAddr) {
        self.begin(now);
        let to = self.cx.outbox.routes.advertised(to);
        self.detector.on_greeting_answered(&mut self.cx, to);
        self.lifecycle.on_greeting_answered(to);
        self.joining.seeds.on_probe_event(&mut self.cx, to, ProbeEvent::GreetingAnswered);
        self.roster.iter_mut().for_each(|roster| roster.on_greeting_answered(&self.cx, to));
        self.finish();
    }

    /// Handles the result of an [`Action::Echo`](crate::engine::Action::Echo).
    pub fn handle_echo(&mut self, now: Time, to: SocketAddr, is_answered: bool) {
        self.begin(now);
        self.on_echo(to, is_answered);
        self.finish();
    }

    pub(in crate::engine) fn on_echo(&mut self, to: SocketAddr, is_answered: bool) {
        let to = self.cx.outbox.routes.advertised(to);
        self.cx.log(Level::Debug, || format!("ping to the host of {to} answered: {is_answered}"));
        self.detector.on_echo(&mut self.cx, to, is_answered);
    }

    /// Handles the network's report that a datagram to `to` could not be delivered.
    pub fn handle_report(&mut self, now: Time, to: SocketAddr, report: Report) {
        self.begin(now);
        let to = self.cx.outbox.routes.advertised(to);
        self.cx.counters.unreachables += u64::from(!matches!(report, Report::TooBig(_)));
        if report == Report::PortClosed {
            self.joining.seeds.on_port_closed(&mut self.cx, to);
        }
        match report {
            Report::TooBig(size) => narrow(&mut self.cx, to, |_| size),
            _ if self.observes() => self.on_unreachable_at_observer(to),
            _ => self.detector.on_unreachable(&mut self.cx, to, report == Report::PortClosed),
        }
        self.finish();
    }

    /// Handles a suspension of the machine. Unlike late timers, this also reveals a short one.
    pub fn handle_sleep(&mut self, now: Time, slept: Duration) {
        self.cx.now = now;
        let late = now.since(self.next_timeout().max(self.cx.pace.health.woke()));
        self.on_pause(slept.max(late));
        self.finish();
    }

    /// Handles a pause of this process. Members are not to blame for answers that it missed.
    pub(in crate::engine) fn on_pause(&mut self, pause: Duration) {
        let cx = &mut self.cx;
        cx.counters.pauses += 1;
        cx.is_only_member = false;
        cx.log(Level::Info, || format!("this process was paused for {:.1} s", pause.as_secs_f64()));
        cx.pace.health.note_pause(cx.now, pause);
        cx.sealer.end_salt();
        cx.effects.push(Effect::MayBeRestored);
        self.copies.on_pause(cx.now, pause);
        let own = cx.members.local().claim.address.ip();
        cx.members.hosts.on_pause(cx.now, pause, own);
        if pause >= cx.settings.departed_grace {
            // They may have held this node dead, and removed its entries.
            self.deliveries.forget_proofs(cx);
        }
        if pause >= cx.settings.record_time() {
            let addresses = removal::forget_everybody(cx);
            // Nobody can have lifted the bans of a node that was alone.
            if !addresses.is_empty() {
                self.bans.forget_own(cx);
            }
            self.carrier.on_absence(cx, cx.now.back(pause), cx.now);
            self.joining.rejoin(cx, addresses);
        }
        self.settle();
        if self.observes() {
            // If the lease has ended meanwhile, the server requests the record of this node.
            return self.observing.compare_now(&mut self.cx);
        }
        self.detector.on_pause(&mut self.cx, pause);
        if pause >= self.cx.settings.suspicion_min {
            // Other members may have declared this node dead.
            self.sync.bootstrap(&mut self.cx);
            self.joining.seeds.retry_all(&mut self.cx);
        }
        self.settle();
    }

    /// Handles a new address at which others reach this node.
    pub fn handle_address(&mut self, now: Time, address: SocketAddr) {
        self.begin(now);
        let former = self.cx.members.local().claim.address;
        if former != address {
            self.detector.on_address_changed(&mut self.cx);
            self.update_contact(|contact| contact.address = address);
            // Its notices would keep them waiting, while their requests go to the former address.
            serving::dismiss(&mut self.cx);
            self.copies.on_moved(&mut self.cx, former);
            self.cx.effects.push(Effect::MayBeRestored);
        }
        self.finish();
    }

    /// Watches until the members in `holders` hold the entry that this node has written with the
    /// number or position `seq`. The end is noted in `outcome`, and reported to the subscriptions
    /// of the watch `id`.
    ///
    /// # Errors
    /// `InvalidArgument`: this node has not written that number.
    pub fn add_delivery(
        &mut self,
        now: Time,
        id: u64,
        (seq, holders): (u64, Holders),
        outcome: Outcome,
    ) -> Result<()> {
        self.begin(now);
        local::drain_if_due(&mut self.cx);
        self.review_hosts(holders.counts_hosts());
        let result = self.deliveries.add(&mut self.cx, id, (seq, holders), outcome);
        self.finish();
        result
    }

    /// Ends a delivery, because its host does not wait any more.
    pub fn remove_delivery(&mut self, id: u64) {
        self.deliveries.remove(&mut self.cx, id);
    }

    /// Names the members that a delivery waits for; `None` if it has ended.
    pub fn explain_delivery(&self, id: u64) -> Option<String> {
        self.deliveries.explain(&self.cx, id)
    }
}

/// Counts the entries under way to the peers at an address as lost.
fn forget_flights(cx: &mut Context, to: SocketAddr) {
    for member in cx.members.iter_mut().filter(|m| m.claim.address == to) {
        if let Some(recent) = member.peer.recent_if_any() {
            recent.in_flight.clear();
            recent.oversized = Default::default();
            recent.acked_fast = 0;
        }
    }
}

/// Makes the datagrams to the peers at an address smaller. `size` gives the new maximum for the
/// present one.
fn narrow(cx: &mut Context, to: SocketAddr, size: impl Fn(usize) -> usize) {
    let there = cx.members.iter_mut().filter(|m| m.claim.address == to);
    for life in there.map(|m| m.claim.nonce).collect::<Vec<_>>() {
        let before = cx.outbox.limit_to(life);
        let limit = size(before).max(IPV4_DATAGRAM);
        // All large datagrams of a burst are reported.
        if limit < before {
            cx.outbox.paths.narrow(cx.now, life, limit);
            cx.log(Level::Info, || format!("the path to {to} limits datagrams to {limit} bytes"));
            forget_flights(cx, to);
        }
    }
}
